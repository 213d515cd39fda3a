// A run: the columns of the trace file, and queries on them. This file is independent of the display.
"use strict";

/** The event kinds and their numeric codes in the file. */
const KIND = {
  REQUEST: 0, REPLY: 1, RECEIVED: 2, LOST: 3, HELD: 4, UNANSWERED: 5, SAVED: 6, TOOK: 7, STATE: 8, APPLIED: 9,
  CALLED: 10, RETURNED: 11, CHECKED: 12, MEASURED: 13, STARTED: 14, CRASHED: 15, FAULT: 16, NETWORK: 17,
  NOTE: 18, STALLED: 19,
};

/** The field that a state change affects. */
const WHAT = { UP: 0, TERM: 1, ROLE: 2, VOTE: 3, COMMIT: 4, APPLIED: 5, COVERED: 6, LINKS: 7, LOG: 8 };

/** The state is cached after this many changes, so that seeking is fast. */
const CHANGES_BETWEEN_COPIES = 4000;

/** The number of leading items for which `isBefore` holds. It must be false for all later items. */
function partitionPoint(length, isBefore) {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The nodes of a group's servers. */
const nodesOf = ({ first, servers }) => Array.from({ length: servers }, (_, number) => first + number);

/**
 * A reply without the variants that only say that the call succeeded.
 * @param {string} text
 * @returns {string}
 */
function unwrapped(text) {
  const inner = text.match(/^(?:Ok|Some|Here)\((.*)\)$/)?.[1];
  return inner === undefined ? text : unwrapped(inner);
}

class Run {
  constructor(file) {
    this.file = file;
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
    /** @type {Set<number> | undefined} The replies that reject an AppendEntries request. */
    this.rejections = columns.rejections && new Set(columns.rejections);
    /** The kind of the request, and the text of each event. */
    this.requests = new Array(this.length);
    this.texts = new Array(this.length);
    this.classes = new Array(this.length);
    this.at = new Float64Array(this.length);
    /** For a delivery or a loss, the send event; for any other event, the event itself. */
    this.sending = new Int32Array(this.length);
    this.cause = new Int32Array(this.length);
    /** The events at which messages arrived or were lost, and the longest message delay. */
    this.ends = [];
    this.longestWay = 0;
    let now = 0;
    let firstBefore = 0;
    const read = this.textReader(file.texts);
    for (let event = 0; event < this.length; event++) {
      now += columns.at[event];
      this.at[event] = now;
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
        this.longestWay = Math.max(this.longestWay, now - this.at[this.sending[event]]);
      }
    }
    this.duration = Math.max(now, file.run.length_us, 1);
    this.readChanges(file.changes);
    this.trueScale = new Scale(this, (gap) => gap);
    // Events come in sub-millisecond bursts separated by long idle periods, so the gaps are evened out.
    this.evenScale = new Scale(this, (gap) => (gap === 0 ? 0 : Math.min(Math.max(gap, LOOK.gap.least), LOOK.gap.most)));
  }

  /** Decodes string references: 0 is none, 1 is the next new string, and higher values refer to earlier ones. */
  textReader(texts) {
    let used = 0;
    return (number) => {
      if (number === 0) return "";
      return number === 1 ? texts[used++] : texts[used + 1 - number];
    };
  }

  /** Reads the servers' state changes as numbers. Logs are reconstructed on demand. */
  readChanges(columns) {
    const count = columns.event.length;
    this.changes = { ...columns, event: new Int32Array(count), value: new Float64Array(count), old: new Float64Array(count) };
    /** For each event, the index of its first change plus one; 0 if it has none. */
    this.firstChange = new Uint32Array(this.length);
    this.stretches = this.names.map(() => []);
    this.copies = [this.names.map(() => new ServerState())];
    const now = this.names.map(() => new ServerState().values);
    // A scripted group records no state changes until it crashes.
    for (const node of this.groups.flatMap(nodesOf)) this.addStretch(node, 0, now[node]);
    let event = 0;
    let logs = 0;
    for (let number = 0; number < count; number++) {
      event += columns.event[number];
      const server = columns.server[number];
      const what = columns.what[number];
      this.changes.event[number] = event;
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

  addStretch(server, from, values) {
    const stretches = this.stretches[server];
    const last = stretches[stretches.length - 1];
    if (last) last.to = from;
    if (last && last.from === from) stretches.pop();
    stretches.push({ from, to: this.duration, isUp: values[WHAT.UP] === 1, term: values[WHAT.TERM], role: values[WHAT.ROLE], isCutOff: values[WHAT.LINKS] !== 0 });
  }

  isServer(node) {
    return node > 0 && node <= this.servers;
  }

  groupOf(node) {
    return this.groups.find(({ first, servers }) => node >= first && node < first + servers);
  }

  /** The name of the server that has this ID in the cluster of `node`. */
  peerName(node, number) {
    return `${this.groupOf(node)?.letter ?? "S"}${number}`;
  }

  /** The RPC name of a request or a reply; empty for other events. */
  nameOf(event) {
    return this.requests[this.sending[event]];
  }

  textOf(event) {
    return this.texts[this.sending[event]];
  }

  /** An event's class: votes, appends, heartbeats, snapshots, clients or others. */
  classOf(event) {
    this.classes[event] ??= this.findClass(event);
    return this.classes[event];
  }

  findClass(event) {
    const name = this.nameOf(event);
    if (name === "") return this.kind[event] === KIND.CALLED || this.kind[event] === KIND.RETURNED ? "clients" : "others";
    if (name === "RequestVote") return "votes";
    if (name === "InstallSnapshot") return "snapshots";
    if (name !== "AppendEntries") return "clients";
    const sent = this.sending[event];
    // A reply to a heartbeat is routine, but a rejection is not. Older traces record it only in the text.
    const isRejection =
      this.kind[sent] === KIND.REPLY && (this.rejections?.has(sent) ?? /rejected|refused/.test(this.textOf(event)));
    return this.first[sent] === 0 && !isRejection ? "heartbeats" : "appends";
  }

  /** A two- or three-word label for a message. */
  labelOf(event) {
    const sent = this.sending[event];
    const [name, text] = [this.nameOf(event), this.textOf(event)];
    const contents = unwrapped(text);
    if (contents === "()") return "OK";
    if ((this.isExperiment || this.kind[sent] === KIND.REPLY) && contents.length <= 28) return contents;
    if (this.kind[sent] === KIND.REPLY) return contents.split(/(?!^)[,([{]/)[0];
    if (name === "RequestVote") return `RequestVote, ${text.match(/term \d+/)?.[0] ?? ""}`;
    if (name !== "AppendEntries") return name;
    const [first, last] = [this.first[sent], this.last[sent]];
    return first === 0 ? "heartbeat" : `AppendEntries ${first === last ? first : `${first}–${last}`}`;
  }

  /** A one-line description of an event, without its timestamp. */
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

  /** The state changes that an event caused. */
  changesOf(event) {
    const { changes } = this;
    const found = [];
    for (let number = this.firstChange[event] - 1; number >= 0 && changes.event[number] === event; number++) {
      const change = { server: changes.server[number], what: changes.what[number], old: changes.old[number], value: changes.value[number], rule: changes.rule[number] };
      if (change.what === WHAT.LOG) {
        change.first = parseInt(changes.logs[change.value], 10);
        change.old = this.statesAt(number)[change.server].lastIndex();
        change.value = this.statesAt(number + 1)[change.server].lastIndex();
      }
      found.push(change);
    }
    return found;
  }

  /** The servers' state after an event, by node. */
  statesAfter(event) {
    const changed = this.changes.event;
    return this.statesAt(partitionPoint(changed.length, (number) => changed[number] <= event));
  }

  /** The servers' state after this many changes. */
  statesAt(count) {
    const { changes, copies } = this;
    const go = (from, to) => {
      const states = copies[Math.floor(from / CHANGES_BETWEEN_COPIES)].map((state) => state.copy());
      for (let number = from; number < to; number++) {
        const what = changes.what[number];
        const value = what === WHAT.LOG ? changes.logs[changes.value[number]] : changes.value[number];
        states[changes.server[number]].apply(what, value);
      }
      return states;
    };
    const nearest = Math.floor(count / CHANGES_BETWEEN_COPIES);
    while (copies.length <= nearest) copies.push(go((copies.length - 1) * CHANGES_BETWEEN_COPIES, copies.length * CHANGES_BETWEEN_COPIES));
    return go(nearest * CHANGES_BETWEEN_COPIES, count);
  }

  /** The last event at or before a given time; -1 if there is none. */
  lastBefore(time) {
    return partitionPoint(this.length, (event) => this.at[event] <= time) - 1;
  }

  /** The causal cone: for each event, 1 if it happened before this one, 2 if after, and 3 for this event itself. */
  cone(event) {
    const cone = new Uint8Array(this.length);
    const known = new Int32Array(this.names.length).fill(-1);
    known[this.node[event]] = event;
    for (let earlier = event; earlier >= 0; earlier--) {
      if (earlier > known[this.node[earlier]]) continue;
      cone[earlier] = 1;
      if (this.kind[earlier] === KIND.RECEIVED) {
        const sent = this.sending[earlier];
        known[this.node[sent]] = Math.max(known[this.node[sent]], sent);
      }
    }
    const reached = new Uint8Array(this.names.length);
    reached[this.node[event]] = 1;
    for (let later = event + 1; later < this.length; later++) {
      const sent = this.sending[later];
      if (this.kind[later] === KIND.RECEIVED && (cone[sent] === 2 || sent === event)) reached[this.node[later]] = 1;
      if (reached[this.node[later]]) cone[later] = 2;
    }
    cone[event] = 3;
    return cone;
  }

  /** The causal chain with the fewest messages from one event to a later one; null if there is none. */
  chain(from, to) {
    const cost = new Int32Array(this.length).fill(-1);
    const before = new Int32Array(this.length).fill(-1);
    const lastOf = new Int32Array(this.names.length).fill(-1);
    cost[from] = 0;
    lastOf[this.node[from]] = from;
    for (let event = from + 1; event <= to; event++) {
      const here = lastOf[this.node[event]];
      if (here >= 0) [cost[event], before[event]] = [cost[here], here];
      const sent = this.sending[event];
      if (this.kind[event] === KIND.RECEIVED && cost[sent] >= 0 && (here < 0 || cost[sent] + 1 < cost[here])) {
        [cost[event], before[event]] = [cost[sent] + 1, sent];
      }
      if (cost[event] >= 0) lastOf[this.node[event]] = event;
    }
    if (cost[to] < 0) return null;
    const chain = [];
    for (let event = to; event >= 0; event = before[event]) {
      const isEnd = event === from || event === to;
      const isMessage = this.kind[event] === KIND.RECEIVED && before[event] === this.sending[event];
      if (isMessage) chain.push(event, this.sending[event]);
      else if (isEnd) chain.push(event);
    }
    return { events: [...new Set(chain)].reverse(), messages: cost[to] };
  }

  /** An event's transitive causes, oldest first. */
  reasons(event) {
    const reasons = [];
    for (let reason = event; reason >= 0; reason = this.cause[reason]) reasons.push(reason);
    return reasons.reverse();
  }

  /** An entry's life cycle: started, sent, stored, committed, applied, acknowledged. Each group has its own log. */
  life(index, group) {
    const life = [];
    const seen = new Set();
    const once = (event, ...key) => {
      const name = key.join(" ");
      if (!seen.has(name)) life.push(event);
      seen.add(name);
    };
    for (let event = 0; event < this.length; event++) {
      if (this.groupOf(this.node[event]) !== group) continue;
      const sent = this.sending[event];
      const isAbout = this.first[sent] > 0 && this.first[sent] <= index && index <= this.last[sent];
      const kind = this.kind[event];
      // If a message is retransmitted, only the first copy to arrive counts.
      const arrives = kind === KIND.RECEIVED && isAbout;
      if (arrives && !seen.has(`${this.node[sent]} ${this.node[event]}`)) {
        once(sent, this.node[sent], this.node[event]);
        life.push(event);
      }
      if (isAbout && [KIND.SAVED, KIND.TOOK, KIND.APPLIED].includes(kind)) once(event, kind, this.node[event]);
      for (const change of this.changesOf(event)) {
        if (change.what === WHAT.COMMIT && change.old < index && change.value >= index) once(event, "commit", this.node[event]);
      }
    }
    for (const operation of this.file.operations) {
      // The file does not record which group's log contains an operation.
      if (!group && operation.entry === index) life.push(operation.called, ...(operation.returned === null ? [] : [operation.returned]));
    }
    return [...new Set(life)].sort((one, other) => one - other);
  }
}

/** Maps times to screen positions; `gap` gives the width of the interval between two events. */
class Scale {
  constructor(run, gap) {
    this.run = run;
    this.places = new Float64Array(run.length);
    let last = 0;
    for (let event = 0; event < run.length; event++) {
      this.places[event] = last + gap(run.at[event] - (event === 0 ? 0 : run.at[event - 1]));
      last = this.places[event];
    }
    this.end = last + gap(run.duration - (run.length === 0 ? 0 : run.at[run.length - 1])) || 1;
  }

  /** The position of a time. */
  place(time) {
    const event = this.run.lastBefore(time);
    return this.between(event, this.run.at, this.places, time, this.run.duration, this.end);
  }

  /** The time at a position. */
  time(place) {
    const event = partitionPoint(this.places.length, (one) => this.places[one] <= place) - 1;
    return this.between(event, this.places, this.run.at, place, this.end, this.run.duration);
  }

  /** Interpolates a value from one list to the other, between two consecutive events. */
  between(event, from, to, value, fromEnd, toEnd) {
    const [start, end] = [event < 0 ? 0 : from[event], event + 1 < from.length ? from[event + 1] : fromEnd];
    const [first, last] = [event < 0 ? 0 : to[event], event + 1 < to.length ? to[event + 1] : toEnd];
    return end > start ? first + ((value - start) / (end - start)) * (last - first) : first;
  }
}

/** A server's known state at a point in time. */
class ServerState {
  constructor() {
    /** Indexed by `WHAT`. */
    this.values = [1, 0, 0, -1, -1, 0, 0, 0];
    /** The terms of the entries after the snapshot; 0 where unknown. */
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

  apply(what, value) {
    if (what === WHAT.LOG) return this.changeLog(value);
    if (what === WHAT.COVERED) this.log.splice(0, value - this.covered);
    this.values[what] = value;
  }

  /** Reads a change such as "5 3*2 4": from index 5 on, two entries of term 3 and one of term 4. */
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

/** Decompresses the embedded trace. */
async function unpack(text) {
  const letters = atob(text.trim());
  const bytes = new Uint8Array(letters.length);
  for (let place = 0; place < letters.length; place++) bytes[place] = letters.charCodeAt(place);
  const unpacked = new DecompressionStream("gzip");
  const writer = unpacked.writable.getWriter();
  writer.write(bytes);
  writer.close();
  return new Run(await new Response(unpacked.readable).json());
}
