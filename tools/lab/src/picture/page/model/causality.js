// Which events of a run can have caused which.
import { KIND, WHAT } from "./file.js";
/** @import { Group } from "./file.js" */
/** @import { Run } from "./run.js" */

/**
 * The causal cone: for each event, 1 if it happened before this one, 2 if after, and 3 for this event itself.
 * @param {Run} run
 * @param {number} event
 */
export function causalCone(run, event) {
  const cone = new Uint8Array(run.length);
  const known = new Int32Array(run.names.length).fill(-1);
  known[run.node[event]] = event;
  for (let earlier = event; earlier >= 0; earlier--) {
    if (earlier > known[run.node[earlier]]) continue;
    cone[earlier] = 1;
    if (run.kind[earlier] === KIND.RECEIVED) {
      const sent = run.sending[earlier];
      known[run.node[sent]] = Math.max(known[run.node[sent]], sent);
    }
  }
  const reached = new Uint8Array(run.names.length);
  reached[run.node[event]] = 1;
  for (let later = event + 1; later < run.length; later++) {
    const sent = run.sending[later];
    if (run.kind[later] === KIND.RECEIVED && (cone[sent] === 2 || sent === event)) reached[run.node[later]] = 1;
    if (reached[run.node[later]]) cone[later] = 2;
  }
  cone[event] = 3;
  return cone;
}

/**
 * The causal chain with the fewest messages from one event to a later one; null if there is none.
 * @param {Run} run
 * @param {number} from
 * @param {number} to
 */
export function causalChain(run, from, to) {
  const cost = new Int32Array(run.length).fill(-1);
  const before = new Int32Array(run.length).fill(-1);
  const lastOf = new Int32Array(run.names.length).fill(-1);
  cost[from] = 0;
  lastOf[run.node[from]] = from;
  for (let event = from + 1; event <= to; event++) {
    const here = lastOf[run.node[event]];
    if (here >= 0) [cost[event], before[event]] = [cost[here], here];
    const sent = run.sending[event];
    if (run.kind[event] === KIND.RECEIVED && cost[sent] >= 0 && (here < 0 || cost[sent] + 1 < cost[here])) {
      [cost[event], before[event]] = [cost[sent] + 1, sent];
    }
    if (cost[event] >= 0) lastOf[run.node[event]] = event;
  }
  if (cost[to] < 0) return null;
  const chain = [];
  for (let event = to; event >= 0; event = before[event]) {
    const isEnd = event === from || event === to;
    const isMessage = run.kind[event] === KIND.RECEIVED && before[event] === run.sending[event];
    if (isMessage) chain.push(event, run.sending[event]);
    else if (isEnd) chain.push(event);
  }
  return { events: [...new Set(chain)].reverse(), messages: cost[to] };
}

/**
 * An event's transitive causes, oldest first.
 * @param {Run} run
 * @param {number} event
 */
export function causesOf(run, event) {
  const reasons = [];
  for (let reason = event; reason >= 0; reason = run.cause[reason]) reasons.push(reason);
  return reasons.reverse();
}

/**
 * An entry's life cycle: started, sent, stored, committed, applied, acknowledged. Each group has its own log.
 * @param {Run} run
 * @param {number} index
 * @param {Group | undefined} group
 */
export function lifeOfEntry(run, index, group) {
  /** @type {number[]} */
  const life = [];
  const seen = new Set();
  /** @type {(event: number, ...key: unknown[]) => void} */
  const once = (event, ...key) => {
    const name = key.join(" ");
    if (!seen.has(name)) life.push(event);
    seen.add(name);
  };
  for (let event = 0; event < run.length; event++) {
    if (run.groupOf(run.node[event]) !== group) continue;
    const sent = run.sending[event];
    const isAbout = run.first[sent] > 0 && run.first[sent] <= index && index <= run.last[sent];
    const kind = run.kind[event];
    // If a message is retransmitted, only the first copy to arrive counts.
    const arrives = kind === KIND.RECEIVED && isAbout;
    if (arrives && !seen.has(`${run.node[sent]} ${run.node[event]}`)) {
      once(sent, run.node[sent], run.node[event]);
      life.push(event);
    }
    if (isAbout && [KIND.SAVED, KIND.TOOK, KIND.APPLIED].includes(kind)) once(event, kind, run.node[event]);
  }
  const { changes } = run;
  changes.event.forEach((event, number) => {
    const commits = changes.what[number] === WHAT.COMMIT && changes.old[number] < index && changes.value[number] >= index;
    if (commits && run.groupOf(changes.server[number]) === group) once(event, "commit", changes.server[number]);
  });
  for (const operation of run.file.operations) {
    // The file does not record which group's log contains an operation.
    if (!group && operation.entry === index) life.push(operation.called, ...(operation.returned === null ? [] : [operation.returned]));
  }
  return [...new Set(life)].sort((one, other) => one - other);
}
