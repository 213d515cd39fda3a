// An executed scenario: its servers and messages at any time. Times are virtual microseconds, and servers count from 0.
"use strict";

/**
 * @typedef {object} Outcome What `labscenario run` prints.
 * @property {{seed: number, servers: number, duration_us: number, latency_us: number}} header
 * @property {string} hash
 * @property {{at_us: number, class: string, summary: string, report: string} | null} failure
 * @property {{submit: boolean, restart: boolean, standard_messages: boolean}} supports
 * @property {Action[]} actions
 * @property {object} trace
 *
 * @typedef {{line: number, text: string, verb: string, due_us: number, at_us: number | null, skipped: string | null,
 *   servers: number[]}} Action
 *
 * @typedef {object} Message
 * @property {string} name As in a scenario, such as `S0->S1 AppendEntries reply 3`.
 * @property {number} event The send event.
 * @property {number} from
 * @property {number} to
 * @property {string} kind See `Run.classOf`.
 * @property {boolean} isReply
 * @property {number} sent
 * @property {number} since When this copy appeared; later than `sent` for a duplicate.
 * @property {number} held This and the following times are infinite if the event never happens.
 * @property {number} lost
 * @property {number} received
 *
 * @typedef {ReturnType<Replay["serversAt"]>[number]} Server
 */

const ROLES = /** @type {const} */ (["follower", "candidate", "leader"]);

/** The servers finish reacting to an action or a message within this time. */
const REACTION_TIME = 100;

class Replay {
  /** @param {Outcome} outcome */
  constructor(outcome) {
    this.outcome = outcome;
    this.run = new Run(outcome.trace);
    this.latency = outcome.header.latency_us;
    this.end = outcome.failure?.at_us ?? outcome.header.duration_us;
    /** A call that hangs can fail after the scenario's duration. */
    this.duration = Math.max(this.end, outcome.header.duration_us);
    /** The actions that were not skipped, in the order of execution. */
    this.fired = outcome.actions
      .flatMap((action) => (action.at_us === null ? [] : [{ ...action, at: action.at_us }]))
      .sort((one, other) => one.at - other.at);
    this.messages = readMessages(this.run, this.fired);
    // A paused server that crashes loses the messages that were waiting for it. The trace has no event for that.
    const crashes = this.fired.filter(({ verb }) => verb === "crash" || verb === "restart");
    for (const message of this.messages.filter(({ held, lost, received }) => Math.min(held, lost, received) === Infinity)) {
      message.lost = crashes.find(({ at, servers }) => at >= message.sent && servers[0] === message.to)?.at ?? Infinity;
    }
    /** @type {Map<string, string>} The entries' commands, by `index@term`. */
    this.commands = new Map();
    for (let event = 0; event < this.run.length; event++) {
      const took = this.run.kind[event] === KIND.TOOK && /^accepts "?(.*?)"? as entry (\d+@\d+)$/.exec(this.run.textOf(event));
      if (took) this.commands.set(took[2], took[1]);
    }
    this.steps = this.findSteps();
  }

  /** The times at which stepping stops: after each change, once the messages that it caused are under way. */
  findSteps() {
    const times = [
      ...Array.from(this.run.changes.event, (event) => this.run.at[event]),
      ...this.messages.filter((message) => !isRoutine(message)).map(({ sent }) => sent),
      ...this.fired.map(({ at }) => at),
    ];
    const steps = [0];
    for (const time of times.sort((one, other) => one - other)) {
      if (time > steps[steps.length - 1] && time > REACTION_TIME) steps.push(time + Math.round(this.latency * 0.4));
    }
    return [...steps.filter((time) => time < this.end), this.end];
  }

  /** @param {number} time */
  serversAt(time) {
    /** @type {ServerState[]} */
    const states = this.run.statesAfter(this.run.lastBefore(time)).slice(1, this.outcome.header.servers + 1);
    const switches = this.fired.filter(({ at, verb }) => at <= time && ["pause", "resume", "crash", "restart"].includes(verb));
    return states.map(({ isUp, role, term, vote, log, covered, applied, cutOffFrom }, id) => {
      const isPaused = switches.findLast(({ servers }) => servers[0] === id)?.verb === "pause";
      /** @type {typeof ROLES[number] | "crashed" | "paused"} */
      const status = !isUp ? "crashed" : isPaused ? "paused" : ROLES[role];
      const isCutFrom = states.map((_, peer) => (cutOffFrom & (1 << peer)) !== 0);
      return { id, name: `S${id}`, status, term, vote, log, covered, applied, isCutFrom };
    });
  }

  /**
   * The messages in the network. A lost one lingers for a moment, so that the loss is visible.
   * @param {number} time
   */
  messagesAt(time) {
    return this.messages.filter(({ since, lost, received }) => since <= time && time < Math.min(received, lost + this.latency));
  }

  /**
   * A message is `waiting` once it has reached a paused server.
   * @param {Message} message
   * @param {number} time
   */
  statusOf({ sent, held, lost }, time) {
    if (lost <= time) return "lost";
    if (held <= time) return "held";
    return time < sent + this.latency ? "moving" : "waiting";
  }
}

/**
 * Heartbeats, and retransmissions to an unreachable server, repeat without changing anything.
 * @param {Message} message
 */
const isRoutine = ({ kind, lost }) => kind === "heartbeats" || (kind !== "votes" && lost < Infinity);

/**
 * @param {Run} run
 * @param {(Action & {at: number})[]} fired
 */
function readMessages(run, fired) {
  const duplications = fired.filter(({ verb }) => verb === "duplicate");
  /** @type {Map<number, Message[]>} Each message, followed by its duplicates. */
  const messages = new Map();
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (let event = 0; event < run.length; event++) {
    const [kind, at] = [run.kind[event], run.at[event]];
    if (kind === KIND.REQUEST || kind === KIND.REPLY) {
      const [from, to, rpc, isReply] = [run.node[event] - 1, run.other[event] - 1, run.nameOf(event), kind === KIND.REPLY];
      const series = `S${from}->S${to} ${/^\w+$/.test(rpc) ? rpc : JSON.stringify(rpc)}${isReply ? " reply" : ""}`;
      const ordinal = (counts.get(series) ?? 0) + 1;
      counts.set(series, ordinal);
      const original = {
        name: `${series} ${ordinal}`, event, from, to, kind: run.classOf(event), isReply,
        sent: at, since: at, held: Infinity, lost: Infinity, received: Infinity,
      };
      // The trace shows a duplicate only when it arrives or is lost.
      const copies = duplications.filter(({ text }) => text.endsWith(` ${original.name}`));
      messages.set(event, [original, ...copies.map(({ at }) => ({ ...original, since: at, held: at }))]);
    }
    const message = messages.get(run.sending[event])?.find(({ lost, received }) => Math.min(lost, received) === Infinity);
    if (message && kind === KIND.HELD) message.held = at;
    if (message && kind === KIND.LOST) message.lost = at;
    if (message && kind === KIND.RECEIVED) message.received = at;
  }
  return [...messages.values()].flat();
}
