// The model of a run, which every view draws from: its events, the servers' state, and the moments between them.
import { Clients } from "./clients.js";
import { Cluster } from "./cluster.js";
import { KIND, WHAT, legacyFacts, partitionPoint, totals } from "./file.js";
import { Locks } from "./lock.js";
import { Network } from "./network.js";
import { Variables } from "./variables.js";
/** @import { Outcome, TraceFile } from "./file.js" */

/**
 * @typedef {object} Moment A position in a run. Its time alone is ambiguous, because events can share a microsecond.
 * @property {number} time
 * @property {number} event The last event so far; -1 if there is none.
 * @property {number} writes The number of writes to variables so far.
 *
 * @typedef {{from: number, to: number, isUp: boolean, term: number, role: number, isCutOff: boolean}} Stretch
 */

/** The state is cached after this many changes, so that seeking is fast. */
const CHANGES_BETWEEN_COPIES = 4000;

/**
 * A reply without the variants that only say that the call succeeded.
 * @param {string} text
 * @returns {string}
 */
function unwrapped(text) {
  const inner = text.match(/^(?:Ok|Some|Here)\((.*)\)$/)?.[1];
  return inner === undefined ? text : unwrapped(inner);
}

export class Run {
  /** @type {Stretch[][]} By node, the periods with one term and role. */
  stretches = [];
  /** @type {ServerState[][]} */
  copies = [];
  /** The last result of `statesAfter`, from which playback continues. */
  latest = { count: Infinity, states: /** @type {ServerState[]} */ ([]) };
  /** @type {number[]} The events at which messages arrived or were lost. */
  ends = [];
  /** The longest delay of a message. */
  longestWay = 0;

  /**
   * @param {TraceFile} file
   * @param {Outcome} [scenario] The scenario that produced it, if any.
   */
  constructor(file, scenario) {
    this.file = file;
    this.scenario = scenario;
    this.verdict = scenario?.failure ?? file.verdict;
    /** The operations that cannot be linearized. */
    this.proof = file.operations.filter((operation) => operation.is_proof);
    this.servers = file.servers;
    /** An experiment has no Raft servers, and records its nodes' states as operations. */
    this.isExperiment = file.servers === 0 && !file.run.counts_lines;
    this.groups = file.groups ?? [];
    this.stays = file.stays ?? [];
    const columns = file.events;
    this.length = columns.at.length;
    this.node = columns.node;
    this.kind = columns.kind;
    this.other = columns.other;
    /** The log entries that an event concerns; 0 for none. A stall stores its duration in `last`. */
    this.first = new Int32Array(this.length);
    this.last = new Int32Array(this.length);
    this.names = file.names;
    /** The kind of the request, and the text of each event. */
    this.requests = new Array(this.length);
    this.texts = new Array(this.length);
    this.classes = new Array(this.length);
    this.at = totals(columns.at);
    /** For a delivery or a loss, the send event; for any other event, the event itself. */
    this.sending = new Int32Array(this.length);
    this.cause = new Int32Array(this.length);
    this.readEvents(columns);
    const facts = columns.facts ? { ...columns.facts, rejections: columns.rejections } : legacyFacts(this);
    /** The replies that reject an AppendEntries request. */
    this.rejections = new Set(facts.rejections);
    /** The term of each RequestVote, and of each reply that grants one. */
    this.votes = new Map(facts.votes);

    this.end = Math.max(this.at.at(-1) ?? 0, this.verdict?.at_us ?? file.run.length_us, 1);
    /** When the run failed or ended. A history is checked afterwards, so events can follow its violation. */
    this.stop = this.verdict?.at_us ?? this.end;
    /** A scenario's actions that were not skipped, in the order of execution. */
    this.fired = (scenario?.actions ?? [])
      .flatMap((action) => (action.at_us === null ? [] : [{ ...action, at: action.at_us }]))
      .sort((one, other) => one.at - other.at);

    const count = file.changes.event.length;
    /** `writes` is 0 for a change that its event made, and otherwise the number of writes after which it holds. */
    this.changes = { ...file.changes, event: totals(file.changes.event), value: new Float64Array(count), old: new Float64Array(count), writes: new Uint32Array(count) };
    /** For each event, the index of its first change plus one; 0 if it has none. */
    this.firstChange = new Uint32Array(this.length);
    this.readChanges(file.changes);
    /** True if a server ever has a log entry or a snapshot. */
    this.hasLogs = file.changes.logs.some((change) => change.includes(" ")) ||
      this.changes.what.some((what, number) => (what === WHAT.COVERED || what === WHAT.APPLIED) && this.changes.value[number] > 0);
    /** @type {number | null} */
    this.violation = this.findViolation();
    /** @type {Variables} */
    this.variables = new Variables(file);
    /** @type {Cluster} */
    this.cluster = new Cluster(this, facts);
    /** @type {Network} */
    this.network = new Network(this);
    /** @type {Locks} */
    this.locks = new Locks(this);
    /** @type {Clients} */
    this.clients = new Clients(this);
  }

  /** @param {TraceFile["events"]} columns */
  readEvents(columns) {
    let firstBefore = 0;
    const read = this.textReader(this.file.texts);
    for (let event = 0; event < this.length; event++) {
      const link = event - columns.link[event];
      const isReply = this.kind[event] === KIND.REPLY;
      this.sending[event] = isReply ? event : link;
      const cause = columns.cause[event] === 0 ? link : event - columns.cause[event];
      this.cause[event] = cause === event ? -1 : cause;
      this.requests[event] = columns.requests[columns.name[event] - 1] ?? "";
      this.texts[event] = read(columns.text[event]);
      const count = columns.count[event];
      if (count > 0 && this.kind[event] !== KIND.STALLED) {
        firstBefore += columns.first[event];
        this.first[event] = firstBefore;
      }
      if (count > 0) this.last[event] = this.first[event] + count - 1;
      if (isReply && link !== event) {
        const request = this.sending[link];
        this.requests[event] = this.requests[request];
        this.other[event] = this.node[request];
        if (columns.first[event] > 0) [this.first[event], this.last[event]] = [this.first[request], this.last[request]];
      } else if (link !== event) {
        this.other[event] = this.kind[event] === KIND.RECEIVED ? this.node[link] : this.other[link];
      }
      if (this.kind[event] === KIND.RECEIVED || this.kind[event] === KIND.LOST) {
        this.ends.push(event);
        this.longestWay = Math.max(this.longestWay, this.at[event] - this.at[this.sending[event]]);
      }
    }
  }

  /**
   * Decodes string references: 0 is none, 1 is the next new string, and higher values refer to earlier ones.
   * @param {string[]} texts
   */
  textReader(texts) {
    let used = 0;
    return (/** @type {number} */ number) => {
      if (number === 0) return "";
      return number === 1 ? texts[used++] : texts[used + 1 - number];
    };
  }

  /**
   * Reads the servers' state changes as numbers. Logs are reconstructed on demand.
   * @param {TraceFile["changes"]} columns
   */
  readChanges(columns) {
    this.stretches = this.names.map(() => []);
    this.copies = [this.names.map(() => new ServerState())];
    const now = this.names.map(() => new ServerState().values);
    for (let node = 1; node <= this.servers; node++) this.addStretch(node, 0, now[node]);
    let logs = 0;
    let writes = 0;
    for (let number = 0; number < columns.event.length; number++) {
      const event = this.changes.event[number];
      const server = columns.server[number];
      const what = columns.what[number];
      if (columns.write?.[number]) this.changes.writes[number] = writes += columns.write[number] - 1;
      if (this.firstChange[event] === 0) this.firstChange[event] = number + 1;
      if (what === WHAT.LOG) {
        this.changes.value[number] = logs++;
        continue;
      }
      const values = now[server];
      this.changes.old[number] = values[what];
      values[what] += columns.value[number];
      this.changes.value[number] = values[what];
      if (what <= WHAT.ROLE || what === WHAT.LINKS) this.addStretch(server, this.at[event], values);
    }
  }

  /**
   * @param {number} server
   * @param {number} from
   * @param {number[]} values
   */
  addStretch(server, from, values) {
    const stretches = this.stretches[server];
    const last = stretches[stretches.length - 1];
    if (last) last.to = from;
    if (last && last.from === from) stretches.pop();
    stretches.push({ from, to: this.end, isUp: values[WHAT.UP] === 1, term: values[WHAT.TERM], role: values[WHAT.ROLE], isCutOff: values[WHAT.LINKS] !== 0 });
  }

  /** @param {number} node */
  isServer(node) {
    return node > 0 && node <= this.servers;
  }

  /** @param {number} node */
  groupOf(node) {
    return this.groups.find(({ first, servers }) => node >= first && node < first + servers);
  }

  /**
   * The name of the server that has this ID in the cluster of `node`.
   * @param {number} node
   * @param {number} number
   */
  peerName(node, number) {
    return `${this.groupOf(node)?.letter ?? "S"}${number}`;
  }

  /**
   * The RPC name of a request or a reply; empty for other events.
   * @param {number} event
   */
  nameOf(event) {
    return this.requests[this.sending[event]];
  }

  /** @param {number} event */
  textOf(event) {
    return this.texts[this.sending[event]];
  }

  /**
   * An event's class: votes, appends, heartbeats, snapshots, clients or others.
   * @param {number} event
   */
  classOf(event) {
    this.classes[event] ??= this.findClass(event);
    return this.classes[event];
  }

  /** @param {number} event */
  findClass(event) {
    const name = this.nameOf(event);
    if (name === "") return this.kind[event] === KIND.CALLED || this.kind[event] === KIND.RETURNED ? "clients" : "others";
    if (name === "RequestVote") return "votes";
    if (name === "InstallSnapshot") return "snapshots";
    if (name !== "AppendEntries") return "clients";
    const sent = this.sending[event];
    // A reply to a heartbeat is routine, but a rejection is not.
    return this.first[sent] === 0 && !this.rejections.has(sent) ? "heartbeats" : "appends";
  }

  /**
   * A two- or three-word label for a message.
   * @param {number} event
   */
  labelOf(event) {
    const sent = this.sending[event];
    const [name, text] = [this.nameOf(event), this.textOf(event)];
    const contents = unwrapped(text);
    if (contents === "()") return "OK";
    if ((this.isExperiment || this.kind[sent] === KIND.REPLY) && contents.length <= 28) return contents;
    if (this.kind[sent] === KIND.REPLY) return contents.split(/(?!^)[,([{]/)[0];
    if (this.votes.has(sent)) return `RequestVote, term ${this.votes.get(sent)}`;
    if (name !== "AppendEntries") return name;
    const [first, last] = [this.first[sent], this.last[sent]];
    return first === 0 ? "heartbeat" : first === last ? `entry ${first}` : `entries ${first}–${last}`;
  }

  /**
   * A one-line description of an event, without its timestamp.
   * @param {number} event
   */
  inWords(event) {
    const [me, other, text] = [this.names[this.node[event]], this.names[this.other[event]], this.textOf(event)];
    switch (this.kind[event]) {
      case KIND.REQUEST:
      case KIND.REPLY: return `${me} → ${other}  ${text}`;
      case KIND.RECEIVED: return `${me} ← ${other}  ${text}`;
      case KIND.LOST: return `${me} ✕ ${other}  ${this.texts[event]}: ${text}`;
      case KIND.HELD: return `${me} ‖ ${other}  held: ${text}`;
      case KIND.UNANSWERED: return `${me}  no reply from ${other}: ${text}`;
      default: return this.node[event] === 0 ? text : `${me}  ${text}`;
    }
  }

  /**
   * The event whose code stands for this one's. For the call of an operation, that is the client's first request.
   * @param {number} event
   */
  withCode(event) {
    const next = this.kind[event] === KIND.CALLED ? this.node.indexOf(this.node[event], event + 1) : -1;
    return this.kind[next] === KIND.REQUEST ? next : event;
  }

  /**
   * The state changes that an event caused.
   * @param {number} event
   */
  changesOf(event) {
    const { changes } = this;
    const found = [];
    for (let number = this.firstChange[event] - 1; number >= 0 && changes.event[number] === event; number++) {
      const change = { server: changes.server[number], what: changes.what[number], old: changes.old[number], value: changes.value[number], rule: changes.rule[number], first: 0 };
      if (change.what === WHAT.LOG) {
        change.first = parseInt(changes.logs[change.value], 10);
        change.old = this.statesAfter(number)[change.server].lastIndex();
        change.value = this.statesAfter(number + 1)[change.server].lastIndex();
      }
      found.push(change);
    }
    return found;
  }

  /**
   * The servers' state, by node. Panes get it from `stateAt`.
   * @param {Moment} moment
   */
  statesAt(moment) {
    const { event, writes } = this.changes;
    return this.statesAfter(partitionPoint(event.length, (number) => (writes[number] > 0 ? writes[number] <= moment.writes : event[number] <= moment.event)));
  }

  /**
   * The servers' state after this many changes.
   * @param {number} count
   */
  statesAfter(count) {
    const { changes, copies, latest } = this;
    if (latest.count === count) return latest.states;
    /** @type {(start: ServerState[], from: number, to: number) => ServerState[]} */
    const go = (start, from, to) => {
      const states = start.map((state) => state.copy());
      for (let number = from; number < to; number++) {
        const [state, value] = [states[changes.server[number]], changes.value[number]];
        if (changes.what[number] === WHAT.LOG) state.changeLog(changes.logs[value]);
        else state.apply(changes.what[number], value);
      }
      return states;
    };
    const nearest = Math.floor(count / CHANGES_BETWEEN_COPIES);
    for (let last = copies.length - 1; last < nearest; last++) {
      copies.push(go(copies[last], last * CHANGES_BETWEEN_COPIES, (last + 1) * CHANGES_BETWEEN_COPIES));
    }
    const copy = { count: nearest * CHANGES_BETWEEN_COPIES, states: copies[nearest] };
    const start = copy.count < latest.count && latest.count < count ? latest : copy;
    this.latest = { count, states: go(start.states, start.count, count) };
    return this.latest.states;
  }

  /**
   * The last event at or before a given time; -1 if there is none.
   * @param {number} time
   */
  lastBefore(time) {
    return partitionPoint(this.length, (event) => this.at[event] <= time) - 1;
  }

  /**
   * @param {number} time
   * @returns {Moment}
   */
  momentAt(time) {
    return { time, event: this.lastBefore(time), writes: this.variables.countBy(time, Infinity) };
  }

  /**
   * The moment just after an event, and the changes that belong to it.
   * @param {number} event
   */
  momentOf(event) {
    const { changes } = this;
    let writes = this.variables.countBy(this.at[event], event);
    for (let number = this.firstChange[event] - 1; changes.event[number] === event; number++) writes = Math.max(writes, changes.writes[number]);
    return this.momentAfter({ time: 0, event, writes });
  }

  /**
   * The earliest moment by which this time, this event and this number of writes have all been reached.
   * @param {Moment} least
   * @returns {Moment}
   */
  momentAfter(least) {
    const { variables } = this;
    const event = Math.max(least.event, (variables.after[least.writes - 1] ?? 0) - 1);
    const writes = Math.max(least.writes, variables.countBy(Infinity, event - 1));
    return { event, writes, time: Math.max(least.time, this.at[event] ?? 0, variables.at[writes - 1] ?? 0) };
  }

  /** The event that violated a rule, or else the last one before the failure. Printed output does not count. */
  findViolation() {
    if (!this.verdict || this.length === 0) return null;
    const culprit = this.verdict.chain.at(-1);
    // Among a lock's many polls, only the report knows which event matters.
    const [told] = this.verdict.told.at(-1) ?? [];
    if (this.file.locks && told !== undefined) return told;
    const last = culprit ?? this.proof.at(-1)?.returned ?? Math.max(this.lastBefore(this.verdict.at_us), 0);
    const event = this.kind.findLastIndex((kind, one) => one <= last && kind !== KIND.NOTE && (culprit === undefined || this.node[one] === this.node[culprit]));
    return event < 0 ? null : event;
  }
}

/** A server's known state at a point in time. */
export class ServerState {
  constructor() {
    /** Indexed by `WHAT`. */
    this.values = [1, 0, 0, -1, -1, 0, 0, 0];
    /** @type {number[]} The terms of the entries after the snapshot; 0 where unknown. */
    this.log = [];
  }

  get isUp() { return this.values[WHAT.UP] === 1; }
  get term() { return this.values[WHAT.TERM]; }
  get role() { return this.values[WHAT.ROLE]; }
  get vote() { return this.values[WHAT.VOTE]; }
  get commit() { return this.values[WHAT.COMMIT]; }
  get applied() { return this.values[WHAT.APPLIED]; }
  get covered() { return this.values[WHAT.COVERED]; }
  get cutOffFrom() { return this.values[WHAT.LINKS]; }

  copy() {
    const copy = new ServerState();
    copy.values = this.values.slice();
    copy.log = this.log.slice();
    return copy;
  }

  /**
   * @param {number} what
   * @param {number} value
   */
  apply(what, value) {
    if (what === WHAT.COVERED) this.log.splice(0, value - this.covered);
    this.values[what] = value;
  }

  /**
   * Reads a change such as "5 3*2 4": from index 5 on, two entries of term 3 and one of term 4.
   * @param {string} text
   */
  changeLog(text) {
    const [first, ...runs] = text.split(" ");
    const place = Number(first) - this.covered - 1;
    while (this.log.length < place) this.log.push(0);
    this.log.length = Math.max(place, 0);
    for (const run of runs) {
      const [term, times] = run.split("*").map(Number);
      for (let count = times || 1; count > 0; count--) this.log.push(term);
    }
  }

  lastIndex() {
    return this.covered + this.log.length;
  }
}
