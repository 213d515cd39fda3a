// The holders of a lock at any moment, from what its clients' calls have returned, and what its resource has replied.
/** @import { LockEvent } from "./file.js" */
/** @import { Moment, Run } from "./run.js" */

/** @typedef {{from: number, to: number, phase: "waiting" | "holding" | "releasing", token: string}} Tenure */

const PHASES = /** @type {const} */ ({ waits: "waiting", acquired: "holding", releases: "releasing" });

export class Locks {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    const all = run.file.locks ?? [];
    /** The nodes of the resources, one for each lock. */
    this.resources = [...new Set(all.map(({ resource }) => resource))].sort((one, other) => one - other);
    /** @type {LockEvent[][]} By node. A reply is listed under its client and its resource. */
    this.events = run.names.map(() => []);
    for (const event of all) {
      this.events[event.node].push(event);
      if (event.step === "accepted" || event.step === "rejected") this.events[event.resource].push(event);
    }
    /** By node: when it was in `acquire`, between `acquire` and `release`, or in `release`. */
    this.tenures = run.names.map((_, node) => this.tenuresOf(node));
  }

  /** @param {number} node */
  tenuresOf(node) {
    const { run } = this;
    /** @type {Tenure[]} */
    const tenures = [];
    for (const { at_us, step, token = "" } of this.events[node]) {
      const phase = Reflect.get(PHASES, step);
      const last = tenures.at(-1);
      if (last && (phase || step === "released")) last.to = Math.min(last.to, at_us);
      if (!phase) continue;
      const crash = run.cluster.crashes[node].find((event) => run.at[event] >= at_us);
      tenures.push({ from: at_us, to: crash === undefined ? Infinity : run.at[crash], phase, token });
    }
    return tenures;
  }

  /**
   * A client's part in its lock, or a resource's last replies; undefined for any other node.
   * @param {number} node
   * @param {Moment} moment
   */
  at(node, moment) {
    const { time } = moment;
    if (this.events[node].length === 0) return undefined;
    const past = this.events[node].filter(({ at_us }) => at_us <= time);
    const tenure = this.tenures[node].findLast(({ from, to }) => from <= time && time < to);
    const isResource = this.resources.includes(node);
    const since = past.filter(({ at_us }) => isResource || at_us >= (tenure?.from ?? Infinity));
    const asked = since.findLast(({ step }) => step === "is_held" || step === "is_not_held");
    const reply = since.findLast(({ step }) => step === "accepted" || step === "rejected");
    return {
      isResource, phase: tenure?.phase, token: tenure?.token ?? "",
      /** Counts the run's locks from 1. */
      number: this.resources.indexOf(this.events[node][0].resource) + 1,
      /** The last result of `is_held`, if the test has called that. A paused client's is out of date. */
      isHeld: !asked || this.run.cluster.faultOf(node, moment) ? undefined : asked.step === "is_held",
      reply: reply && { isAccepted: reply.step === "accepted", client: this.run.names[reply.node], token: reply.token ?? "" },
    };
  }
}
