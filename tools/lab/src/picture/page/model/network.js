// The messages of a run, and where each one is at any moment.
import { KIND } from "./file.js";
/** @import { Moment, Run } from "./run.js" */

/**
 * @typedef {object} Message
 * @property {number} event The send event.
 * @property {number} from
 * @property {number} to
 * @property {string} kind See `Run.classOf`.
 * @property {boolean} isReply
 * @property {number} sent
 * @property {number} delay The time that it takes to cross its link.
 * @property {number} since When this copy appeared; later than `sent` for a scenario's duplicate.
 * @property {number} held This and the following times are infinite if the event never happens.
 * @property {number} lost
 * @property {number} received
 */

/** The servers finish reacting to an action or a message within this time. */
export const REACTION_TIME = 100;

export class Network {
  /** @type {Map<number, string>} By send event, a scenario's names, such as `S0->S1 AppendEntries reply 3`. */
  names = new Map();
  /** @type {number[] | undefined} */
  cachedSteps;

  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    const delays = run.ends.filter((end) => run.kind[end] === KIND.RECEIVED).map((end) => run.at[end] - run.at[run.sending[end]]);
    /** The median delay, which also stands in for that of a message that never arrived. */
    this.latency = Math.max(run.scenario?.header.latency_us ?? new Float64Array(delays).sort()[delays.length >> 1] ?? 0, 1);
    if (run.scenario) this.nameMessages();
    this.messages = this.readMessages();
  }

  nameMessages() {
    const { run } = this;
    const counts = new Map();
    run.kind.forEach((kind, event) => {
      if (kind !== KIND.REQUEST && kind !== KIND.REPLY) return;
      const [from, to, rpc] = [run.names[run.node[event]], run.names[run.other[event]], run.nameOf(event)];
      const series = `${from}->${to} ${/^[\p{L}\p{N}]+$/u.test(rpc) ? rpc : JSON.stringify(rpc)}${kind === KIND.REPLY ? " reply" : ""}`;
      counts.set(series, (counts.get(series) ?? 0) + 1);
      this.names.set(event, `${series} ${counts.get(series)}`);
    });
  }

  readMessages() {
    const { run } = this;
    const duplications = run.fired.filter(({ verb }) => verb === "duplicate");
    const onCopies = run.fired.filter(({ is_on_copy }) => is_on_copy);
    /** @type {Message[][]} By send event: the message, followed by its duplicates. */
    const messages = new Array(run.length);
    for (let event = 0; event < run.length; event++) {
      const [kind, at] = [run.kind[event], run.at[event]];
      if (kind === KIND.REQUEST || kind === KIND.REPLY) {
        messages[event] = [this.messageOf(event)];
        // The trace shows a duplicate only when it arrives or is lost.
        for (const { message, at: since } of duplications) {
          if (message === this.names.get(event)) messages[event].push({ ...this.messageOf(event), since, held: since });
        }
      }
      const copies = messages[run.sending[event]];
      if (!copies || (kind !== KIND.HELD && kind !== KIND.LOST && kind !== KIND.RECEIVED)) continue;
      if (!copies.some(isUnfinished)) copies.push(this.messageOf(run.sending[event]));
      const action = onCopies.findIndex((one) => one.at <= at && one.message === this.names.get(run.sending[event]));
      if (action >= 0) onCopies.splice(action, 1);
      const message = /** @type {Message} */ (action >= 0 ? copies.findLast(isUnfinished) : copies.find(isUnfinished));
      message[kind === KIND.HELD ? "held" : kind === KIND.LOST ? "lost" : "received"] = at;
      if (!run.scenario && message.held === Infinity && at > message.sent) message.delay = at - message.sent;
    }
    const all = messages.flat();
    // A paused server that crashes loses the messages that were waiting for it. The trace has no event for that.
    for (const message of all.filter((one) => isUnfinished(one) && one.held === Infinity)) {
      message.lost = run.at[run.cluster.crashes[message.to].find((crash) => crash > message.event) ?? -1] ?? Infinity;
    }
    return all;
  }

  /**
   * @param {number} event
   * @returns {Message}
   */
  messageOf(event) {
    const { run } = this;
    return {
      event, from: run.node[event], to: run.other[event], kind: run.classOf(event), isReply: run.kind[event] === KIND.REPLY,
      sent: run.at[event], delay: this.latency, since: run.at[event], held: Infinity, lost: Infinity, received: Infinity,
    };
  }

  /**
   * The messages in the network. A lost one lingers for a moment, so that the loss is visible.
   * @param {Moment} moment
   */
  at({ time, event }) {
    return this.messages.filter((one) => one.event <= event && one.since <= time && time <= one.received && time < one.lost + this.latency);
  }

  /** The times at which stepping stops: after each change, once the messages that it caused are under way. */
  steps() {
    return (this.cachedSteps ??= this.findSteps());
  }

  findSteps() {
    const { run } = this;
    const times = new Float64Array([
      ...run.changes.event.map((event) => run.at[event]),
      ...this.messages.filter((message) => !isRoutine(message)).map(({ sent }) => sent),
      ...run.fired.map(({ at }) => at),
    ]);
    const steps = [0];
    for (const time of times.sort()) {
      if (time > steps[steps.length - 1] && time > REACTION_TIME) steps.push(time + Math.round(this.latency * 0.4));
    }
    return [...steps.filter((time) => time < run.end), run.end];
  }
}

/** @param {Message} message */
const isUnfinished = ({ lost, received }) => Math.min(lost, received) === Infinity;

/**
 * Heartbeats, and retransmissions to an unreachable server, repeat without changing anything.
 * @param {Message} message
 */
export const isRoutine = ({ kind, lost }) => kind === "heartbeats" || (kind !== "votes" && lost < Infinity);

/**
 * A message is `waiting` if it is overdue, such as at a paused server.
 * @param {Message} message
 * @param {number} time
 */
export function statusOf({ sent, delay, held, lost, received }, time) {
  if (lost <= time) return "lost";
  if (received <= time) return "arrived";
  if (held <= time) return "held";
  return time < sent + delay ? "moving" : "waiting";
}
