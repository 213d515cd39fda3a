// Tests a real cluster through three Node.js client libraries. staff/ci/cluster runs this with a port.
// Each library uses a single connection, and sends requests without waiting for replies.

import assert from "node:assert/strict";
import { createRequire } from "node:module";

// Unlike `import`, this looks in NODE_PATH.
const require = createRequire(import.meta.url);
const { createClient } = require("redis");
const { Redis } = require("ioredis");
const { Batch, GlideClient } = require("@valkey/valkey-glide");

const host = "127.0.0.1";
const port = Number(process.argv[2]);

// For each library: how to connect, how to set a key only if it is absent, how to send a transaction and a pipeline
// that set and get a key, and how to close.
const libraries = {
  redis: {
    keepsOrder: true,
    connect: () => createClient({ socket: { host, port } }).connect(),
    take: (store, key, value) => store.set(key, value, { condition: "NX" }),
    transaction: (store, key, value) => store.multi().set(key, value).get(key).exec(),
    pipeline: (store, key, value) => store.multi().set(key, value).get(key).execAsPipeline(),
    close: (store) => store.close(),
  },
  ioredis: {
    keepsOrder: true,
    connect: async () => new Redis({ host, port }),
    take: (store, key, value) => store.set(key, value, "NX"),
    transaction: (store, key, value) => store.multi().set(key, value).get(key).exec(),
    pipeline: async (store, key, value) => {
      const results = await store.pipeline().set(key, value).get(key).exec();
      return results.map(([error, reply]) => error ?? reply);
    },
    close: (store) => store.quit(),
  },
  "@valkey/valkey-glide": {
    // This library may reorder concurrent requests.
    keepsOrder: false,
    connect: () => GlideClient.createClient({ addresses: [{ host, port }], requestTimeout: 10_000 }),
    take: (store, key, value) => store.set(key, value, { conditionalSet: "onlyIfDoesNotExist" }),
    transaction: (store, key, value) => store.exec(new Batch(true).set(key, value).get(key), true),
    pipeline: (store, key, value) => store.exec(new Batch(false).set(key, value).get(key), true),
    close: (store) => store.close(),
  },
};

for (const [name, library] of Object.entries(libraries)) {
  const store = await library.connect();
  const key = `from ${name}`;
  assert.equal(await store.set(key, "one"), "OK");
  assert.equal(await store.get(key), "one");
  assert.equal(await store.get("nobody"), null);
  assert.deepEqual(await library.pipeline(store, key, "two"), ["OK", "two"]);

  // SET NX fails on an existing key, and concurrent increments each return a distinct number.
  const taken = [await library.take(store, `${key}: owner`, "me"), await library.take(store, `${key}: owner`, "you")];
  assert.deepEqual(taken, ["OK", null]);
  const counted = await Promise.all(Array.from({ length: 100 }, () => store.incr(`${key}: count`)));
  assert.deepEqual(new Set(counted), new Set(Array.from({ length: 100 }, (_, number) => number + 1)));

  // Pipelined requests take effect in order, and the replies arrive in the same order.
  const replies = [];
  for (let number = 0; number < 100; number += 1) {
    replies.push(store.set(key, `${number}`), store.get(key), store.get(key));
  }
  const numbers = Array.from({ length: 100 }, (_, number) => `${number}`);
  const expected = numbers.flatMap((number) => ["OK", number, number]);
  const received = await Promise.all(replies);
  if (library.keepsOrder) assert.deepEqual(received, expected);

  // A rejected transaction changes nothing.
  const before = await store.get(key);
  await assert.rejects(library.transaction(store, key, "refused"));
  assert.equal(await store.get(key), before);
  await library.close(store);
  console.log(`Node's ${name}: ok`);
}
