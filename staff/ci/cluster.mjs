// Tests a real cluster through three Node.js client libraries. staff/ci/cluster runs this with a port, followed by
// the command that controls the cluster. node-redis and ioredis have their default settings.
// Each library uses a single connection, and sends requests without waiting for replies.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";

// Unlike `import`, this looks in NODE_PATH.
const require = createRequire(import.meta.url);
const { createClient } = require("redis");
const { Redis } = require("ioredis");
const { Batch, GlideClient } = require("@valkey/valkey-glide");

const host = "127.0.0.1";
const port = Number(process.argv[2]);
const control = (...words) => execFileSync(process.argv[3], [...process.argv.slice(4), ...words]);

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
  const remove = () => store.del([key]);
  assert.deepEqual([await remove(), await remove()], [1, 0]);

  // Requests and replies that exceed the sockets' buffers are each executed once.
  const large = "x".repeat(60_000);
  await store.set(key, large);
  const once = store.incr(`${key}: once`);
  const pairs = Array.from({ length: 200 }, () => [store.set(key, large), store.get(key)]);
  assert.deepEqual(await Promise.all([once, ...pairs.flat()]), [1, ...pairs.flatMap(() => ["OK", large])]);

  // Without a majority, the server replies before the library gives up, and the command is executed at most once.
  control("cut", "0", "1");
  control("cut", "0", "2");
  await assert.rejects(store.incr(`${key}: unknown`), /the outcome is unknown/);
  control("heal");
  // The server's client keeps trying, so the increment takes effect once the majority is back.
  const deadline = Date.now() + 60_000;
  let counter;
  while ((counter = await store.get(`${key}: unknown`)) === null) assert.ok(Date.now() < deadline);
  assert.equal(counter, "1");
  await library.close(store);
  console.log(`Node's ${name}: ok`);
}
