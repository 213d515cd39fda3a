// A seeded property test of the function from actions to selections, on stored traces. It needs no browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";

import { firstSelection, update } from "../../../tools/lab/src/picture/page/model/actions.js";
import { fromAddress, toAddress } from "../../../tools/lab/src/picture/page/model/address.js";
import { rebase } from "../../../tools/lab/src/picture/page/model/rebase.js";
import { callsOf, locationOf, momentOf, nodeOf, positionOf } from "../../../tools/lab/src/picture/page/model/selection.js";
import { stateAt } from "../../../tools/lab/src/picture/page/model/state.js";
import { TracedRun } from "../../../tools/lab/src/picture/page/model/traced_run.js";
/** @import { UserAction } from "../../../tools/lab/src/picture/page/model/actions.js" */
/** @import { Selection } from "../../../tools/lab/src/picture/page/model/selection.js" */

/** With steps and their order; with steps only; with paths only; with groups; and without any code. */
const TRACES = ["order.trace", "selects.trace", "executed-lines.trace", "groups.lab", "run.lab"].map((name) => `staff/released/${name}`);

const SEEDS = 12;
const ACTIONS = 60;

/** @param {string} path */
const read = (path) => new TracedRun(JSON.parse(gunzipSync(readFileSync(path)).toString()));

/**
 * Returns a function that draws a whole number below its argument.
 * @param {number} seed
 */
function generator(seed) {
  let state = seed;
  return (/** @type {number} */ limit) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
}

/**
 * An action that the page could dispatch.
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {(limit: number) => number} below
 * @returns {UserAction}
 */
function anyAction(run, selection, below) {
  /** @type {<T>(items: readonly T[]) => T} */
  const pick = (items) => items[below(items.length)];
  const direction = pick([-1, 1]);
  const event = below(run.length);
  const activation = below(run.steps.activations.length);
  const position = { activation, step: below(run.steps.activations[activation]?.steps.length ?? 0) };
  const location = pick([...run.steps.lines, "nowhere.rs:1"]);
  const node = below(run.names.length);
  /** @type {(UserAction | false)[]} */
  const actions = [
    { type: "seek", time: below(2 * run.end) - 5 }, { type: "moveTo", time: below(run.end) },
    { type: "event", event, isSecond: below(3) === 0 }, { type: "codeOfEvent", event }, { type: "message", event },
    run.variables.at.length > 0 && { type: "write", write: below(run.variables.at.length) },
    run.steps.has(position) && { type: "step", position },
    { type: "nextStep", kind: pick(/** @type {const} */ (["into", "over", "out"])), direction }, { type: "nextStep", kind: "into", direction },
    { type: "nextHit", direction, isOnSameNode: below(2) === 0 }, { type: "line", location }, { type: "listHits", location },
    selection.write !== null && { type: "lineOnPath", location },
    { type: "frame", frame: below(4) }, run.isSelectable(node) && { type: "node", node },
    { type: "index", index: pick([null, 1, 2]), group: below(run.groups.length) }, { type: "shard", shard: below(8) },
    { type: "tab", tab: pick(/** @type {const} */ (["story", "messages", "events"])) },
    { type: "mode", mode: pick(/** @type {const} */ (["shards", "cluster", "diagram"])) },
    { type: "failure", opensCode: pick([undefined, true]) }, { type: "back" }, { type: "closeCode" },
  ];
  return pick(actions.filter((action) => action !== false));
}

/** @param {Selection} selection An address does not say how the reader has arrived at a step. */
const withoutHistory = (selection) => ({ ...selection, code: selection.code && { ...selection.code, hasSkipped: false } });

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 */
function assertCoherent(run, selection) {
  const { code, cursor } = selection;
  assert.ok(Object.isFrozen(selection));
  assert.ok(code || (!selection.hitLine && selection.write === null), "hits and writes need their code");
  assert.ok(code?.kind !== "step" || (cursor.kind === "step" && code.frame < callsOf(run, selection).length), "a call is on the cursor's stack");
  assert.ok(selection.second === null || selection.event !== null);
  assert.equal(typeof locationOf(run, selection), "string");

  const { time, event, writes } = momentOf(run, cursor);
  const { after, at } = run.variables;
  assert.ok((run.at[event] ?? 0) <= time && (at[writes - 1] ?? 0) <= time, "nothing is shown before its time");
  assert.ok((after[writes - 1] ?? 0) <= event + 1 && event < (after[writes] ?? Infinity), "events and writes are cut at one point");
  stateAt(run, { time, event, writes }, run.groupOf(nodeOf(run, selection)));
}

for (const path of TRACES) {
  test(`any actions on ${path} lead to a coherent selection, which survives a reload and a save`, () => {
    const run = read(path);
    const again = read(path);
    for (let seed = 1; seed <= SEEDS; seed++) {
      const below = generator(seed);
      let selection = firstSelection(run);
      for (let count = 0; count < ACTIONS; count++) {
        const action = anyAction(run, selection, below);
        const before = structuredClone(selection);
        const context = `seed ${seed}: ${JSON.stringify(action)} on ${JSON.stringify(before)}`;
        const next = update(run, selection, action);
        assert.deepEqual([selection, update(again, selection, action)], [before, next], `impure; ${context}`);
        selection = next;
        assert.doesNotThrow(() => assertCoherent(run, selection), context);

        const pairs = Object.entries(toAddress(run, selection)).filter(([, value]) => value !== null);
        const reloaded = fromAddress(run, firstSelection(run), new URLSearchParams(pairs.map(([name, value]) => [name, String(value)])));
        assert.deepEqual(withoutHistory(reloaded), withoutHistory(selection), `reloaded; ${context}`);

        const saved = rebase(run, again, selection);
        assertCoherent(again, saved);
        /** @param {Selection} one */
        const seen = (one) => [momentOf(run, one.cursor).time, positionOf(one), locationOf(run, one), one.hitLine, one.mode];
        assert.deepEqual(seen(saved), seen(selection), `saved; ${context}`);
      }
      for (let count = 0; count < 5; count++) selection = update(run, selection, { type: "back" });
      assert.deepEqual([selection.code, selection.index, selection.event], [null, null, null], "Escape undoes everything");
    }
  });
}

test("a selection of one run is coherent in any other", () => {
  const runs = TRACES.map(read);
  const below = generator(1);
  for (const run of runs) {
    let selection = firstSelection(run);
    for (let count = 0; count < ACTIONS; count++) {
      selection = update(run, selection, anyAction(run, selection, below));
      for (const other of runs) assertCoherent(other, rebase(run, other, selection));
    }
  }
});

test("an address that names what the run lacks is ignored", () => {
  const run = read(TRACES[0]);
  const asked = "e=99999999&t=x&code=99999.0&at=write.-1&write=1e9&node=999&frame=7&second=a&tab=none&group=Q&statement=9";
  assertCoherent(run, fromAddress(run, firstSelection(run), new URLSearchParams(asked)));
});
