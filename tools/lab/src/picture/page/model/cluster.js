// The Raft servers of a run at any moment: their state, timers, votes, and the commands in their logs.
import { KIND, ROLES, WHAT, nodesOf } from "./file.js";
/** @import { Facts } from "./file.js" */
/** @import { Moment, Run } from "./run.js" */
/** @import { Variable } from "./variables.js" */

/** @typedef {ReturnType<Cluster["serverAt"]>} Server */

/** A leader replicates to a server if it has sent it a request within this time, which outlasts a lost call. In microseconds. */
const REPLICATES_WITHIN = 600e3;

export class Cluster {
  /**
   * @param {Run} run
   * @param {Facts} facts
   */
  constructor(run, facts) {
    this.run = run;
    const byNode = () => run.names.map(() => /** @type {number[]} */ ([]));
    /** By node, the events at which it started, crashed, and received a vote. */
    this.starts = byNode();
    this.crashes = byNode();
    this.grants = byNode();
    this.pauses = facts.pauses;
    /** The voters in each configuration entry, by `keyOf`. */
    this.configurations = new Map((run.file.voters ?? []).flatMap(({ node, entry, voters }) => (entry ? [[this.keyOf(node, ...entry), voters]] : [])));
    /** The entries' commands, by `keyOf`. */
    this.commands = new Map(facts.entries.map(([node, index, term, command]) => [this.keyOf(node, index, term), command]));
    for (const { accepted } of run.fired) if (accepted) this.commands.set(this.keyOf(1, accepted.index, accepted.term), accepted.command);
    /** @type {{event: number, command: string}[][]} By index, what the servers applied there. */
    this.applied = [];
    const commands = new Map(facts.applied);
    run.kind.forEach((kind, event) => {
      if (kind === KIND.STARTED) this.starts[run.node[event]].push(event);
      if (kind === KIND.CRASHED) this.crashes[run.node[event]].push(event);
      if (kind === KIND.RECEIVED && run.kind[run.sending[event]] === KIND.REPLY && run.votes.has(run.sending[event])) this.grants[run.node[event]].push(event);
      if (kind !== KIND.APPLIED || run.first[event] !== run.last[event]) return;
      const earlier = (this.applied[run.last[event]] ??= []);
      earlier.push({ event, command: commands.get(event) ?? earlier.at(-1)?.command ?? "" });
    });
  }

  /** @type {(node: number, index: number, term: number) => string} Each group has its own log. */
  keyOf = (node, index, term) => `${this.run.groupOf(node)?.letter} ${index}@${term}`;

  /**
   * @param {Moment} moment
   * @param {{first: number, servers: number}} group
   */
  serversAt(moment, group = { first: 1, servers: this.run.servers }) {
    const nodes = nodesOf(group);
    const servers = nodes.map((node) => this.serverAt(moment, node, nodes));
    const leader = leaderOf(servers.filter(({ voters }) => voters));
    for (const server of servers) {
      // A removed server need not know of its removal, so the leader's configuration counts.
      if ((leader ?? server).voters?.includes(server.id) === false) {
        server.membership = leader && server !== leader && this.replicatesTo(leader.node, server.node, moment) ? "learner" : "nonVoter";
      }
    }
    return servers;
  }

  /**
   * True if a leader has recently sent a request to a server, and has not changed its voters since.
   * @param {number} leader
   * @param {number} node
   * @param {Moment} moment
   */
  replicatesTo(leader, node, moment) {
    const { run } = this;
    const changed = run.file.voters?.findLast((one) => one.node === leader && one.at_us <= moment.time)?.at_us ?? 0;
    const elected = run.stretches[leader].findLast(({ from, role }) => from <= moment.time && ROLES[role] !== "leader")?.to ?? 0;
    const since = Math.max(moment.time - REPLICATES_WITHIN, changed, elected);
    for (let { event } = moment; event >= 0 && run.at[event] > since; event--) {
      if (run.kind[event] === KIND.REQUEST && run.node[event] === leader && run.other[event] === node) return true;
    }
    return false;
  }

  /**
   * The event at which a node last started; -1 if there is none.
   * @param {number} node
   * @param {Moment} moment
   */
  startOf(node, moment) {
    return this.starts[node].findLast((event) => event <= moment.event) ?? -1;
  }

  /**
   * What keeps a server, a client or a controller from running, if anything.
   * @param {number} node
   * @param {Moment} moment
   */
  faultOf(node, moment) {
    const { event, time } = moment;
    const started = this.startOf(node, moment);
    if (this.crashes[node].some((one) => started < one && one <= event)) return /** @type {const} */ ("crashed");
    const isPaused = this.pauses.findLast(([at, paused]) => paused === node && (this.run.at[started] ?? 0) <= at && at <= time)?.[2];
    return isPaused ? /** @type {const} */ ("paused") : undefined;
  }

  /**
   * @param {Moment} moment
   * @param {number} node
   * @param {number[]} peers
   */
  serverAt(moment, node, peers) {
    const { run } = this;
    const id = peers.indexOf(node);
    const { isUp, role, term, vote, log, covered, commit, applied, cutOffFrom } = run.statesAt(moment)[node];
    const isScripted = run.file.scripted?.includes(node) ?? false;
    const status = this.faultOf(node, moment) ?? ROLES[role];
    const variables = run.variables.of(node, moment, this.startOf(node, moment));
    /** @param {string} meaning */
    const find = (meaning) => variables.find((variable) => variable.meaning === meaning);
    /** @param {string} meaning */
    const perPeer = (meaning) => (status === "leader" ? peers.map((_, peer) => Number(find(meaning)?.elements.get(String(peer))?.text)) : []);
    /** @param {number} peer */
    const hasVoted = (peer) => peer === node ||
      this.grants[node].some((event) => event <= moment.event && run.other[event] === peer && run.votes.get(run.sending[event]) === term);
    return {
      id, node, name: run.names[node], status, term, vote, log, covered, commit, applied, variables,
      last: covered + log.length,
      isScripted,
      /** The IDs in its saved configuration; undefined if the membership is fixed. */
      voters: isScripted ? undefined : run.file.voters?.findLast((one) => one.node === node && one.at_us <= moment.time)?.voters,
      membership: /** @type {"voter" | "learner" | "nonVoter"} */ ("voter"),
      isCutFrom: peers.map((_, peer) => (cutOffFrom & (1 << peer)) !== 0),
      votes: status === "candidate" ? peers.map(hasVoted) : [],
      timer: status === "follower" || status === "candidate" ? this.remainder(node, find("Timer"), moment.time) : 0,
      areTimersHeld: this.clockAt(node, moment.time).isHeld,
      next: perPeer("Next"),
      match: perPeer("Match"),
      entries: isUp && run.variables.isExact(node, WHAT.LOG) ? find("Log") : undefined,
    };
  }

  /**
   * A server's own clock, which a scenario can stop or advance.
   * @param {number} node
   * @param {number} time
   */
  clockAt(node, time) {
    const { at_us = 0, local_us = 0, held = false } = this.run.scenario?.clocks.findLast((one) => one.server === node - 1 && one.at_us <= time) ?? {};
    return { now: local_us + (held ? 0 : time - at_us), isHeld: held };
  }

  /**
   * The share of a timeout that is left; 0 if it is unknown.
   * @param {number} node
   * @param {Variable | undefined} deadline
   * @param {number} time
   */
  remainder(node, deadline, time) {
    if (!deadline) return 0;
    const written = this.run.variables.at[deadline.write];
    const timeout = Number(deadline.text.match(/\bt=([\d.]+)/)?.[1]) * 1e6 - written;
    const elapsed = this.clockAt(node, time).now - this.clockAt(node, written).now;
    return elapsed < timeout ? 1 - elapsed / timeout : 0;
  }

  /**
   * The command that a server applied at an index, or else the one that it stores there. A faulty server's can differ
   * from the leader's.
   * @param {Server} server
   * @param {number} index
   * @param {Moment} moment
   */
  commandAt({ node, applied, log, covered, last, entries }, index, moment) {
    const own = this.applied[index]?.findLast(({ event }) => event <= moment.event && this.run.node[event] === node);
    if (own && index <= applied) return own.command;
    // The kit's log is keyed by index. A student's own list may start with a sentinel, so it is counted from its end.
    const key = entries?.text === "[]" ? entries.elements.size - 1 - (last - index) : index;
    // Of several strings, such as a key and a value, none is the command.
    const watched = entries?.elements.get(String(key))?.text.match(/^[^"]*[^."]"((?:[^"\\]|\\.)*)"[^"]*$/)?.[1];
    return watched ?? this.commands.get(this.keyOf(node, index, log[index - covered - 1])) ?? "";
  }
}

/**
 * The running leader with the highest term.
 * @param {Server[]} servers
 */
export const leaderOf = (servers) => servers.filter(({ status }) => status === "leader").sort((one, other) => one.term - other.term).at(-1);
