// The clients of a run at any moment, with their operations. Lab 4's controllers count as clients.
import { nodesOf, partitionPoint } from "./file.js";
/** @import { Operation } from "./file.js" */
/** @import { Moment, Run } from "./run.js" */

/** @typedef {ReturnType<Clients["at"]>[number]} Client */

/** The cluster view has room for this many clients. The diagram shows them all. */
const CLIENTS_MAX = 5;

export class Clients {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    /** @type {Operation[][]} By node. */
    this.operations = run.names.map(() => []);
    for (const operation of run.file.operations) this.operations[run.node[operation.called]].push(operation);
    // In a run with groups, the configuration store follows the servers.
    const all = run.servers > 0 ? [...run.names.keys()].slice(run.servers + (run.groups.length > 0 ? 2 : 1)) : [];
    // A scenario's `finish` starts further ones.
    if (run.scenario?.header.system === "sharded") all.splice((run.scenario.header.clients ?? 0) + 2);
    const involved = [...run.proof.map(({ called }) => called), ...(run.verdict?.chain ?? [])].map((event) => run.node[event]);
    involved.push(...(run.file.diagnosis?.nodes ?? []));
    // A failure of a lock concerns its last holders.
    involved.push(...(run.file.locks ?? []).filter(({ step }) => step === "acquired").map(({ node }) => node).reverse().slice(0, 2), ...run.locks.resources.slice(0, 1));
    /** The clients that the cluster view shows. Those involved in the failure have priority. */
    this.nodes = [...new Set([...involved, ...all])].filter((node) => all.includes(node)).slice(0, CLIENTS_MAX).sort((one, other) => one - other);
    this.omitted = all.length - this.nodes.length;
  }

  /**
   * @param {Moment} moment
   * @param {{first: number, servers: number}} group
   */
  at(moment, group = { first: 1, servers: this.run.servers }) {
    const { run } = this;
    return this.nodes.map((node) => {
      const step = run.file.protocol?.steps.findLast((event) => event <= moment.event && run.node[event] === node);
      return {
        node, name: run.names[node], status: run.cluster.faultOf(node, moment) ?? /** @type {const} */ ("running"),
        latest: this.history(node, moment, 1).at(0) ?? this.controllersCall(node, moment),
        lock: run.locks.at(node, moment),
        /** Its last request of a migration or a commit. */
        lastStep: step === undefined ? "" : run.textOf(step),
        isCutFrom: nodesOf(group).map((server) => this.isCut(node, server, moment)),
      };
    });
  }

  /**
   * A controller's latest call.
   * @param {number} node
   * @param {Moment} moment
   */
  controllersCall(node, { time, event }) {
    const { run } = this;
    const call = run.file.protocol?.calls?.findLast((one) => one.node === node && one.called_us <= time);
    if (!call) return undefined;
    const hasReturned = (call.returned_us ?? Infinity) <= time;
    const isCutShort = !hasReturned && run.cluster.crashes[node].some((crash) => run.at[crash] >= call.called_us && crash <= event);
    return { text: hasReturned ? `${call.text} done` : call.text, isPending: !hasReturned && !isCutShort, isCutShort, isProof: false };
  }

  /**
   * A trace records only the links between servers, so this follows a scenario's actions.
   * @param {number} client
   * @param {number} server
   * @param {Moment} moment
   */
  isCut(client, server, { time }) {
    const latest = this.run.fired.findLast(({ at, verb, nodes = [] }) => at <= time && (verb === "isolate"
      ? nodes[0] === client
      : ["cut", "heal", "finish"].includes(verb) && nodes.every((node) => node === client || node === server)));
    return latest?.verb === "cut" || latest?.verb === "isolate";
  }

  /**
   * A client's latest operations. One that is pending, or that a crash has cut short, shows no result.
   * @param {number} node
   * @param {Moment} moment
   * @param {number} count
   */
  history(node, { event }, count) {
    const all = this.operations[node];
    const end = partitionPoint(all.length, (place) => all[place].called <= event);
    return all.slice(Math.max(end - count, 0), end).map(({ number, called, returned, text, is_proof }) => {
      const isOpen = returned === null || returned > event;
      const isCutShort = isOpen && this.run.cluster.crashes[node].some((crash) => called < crash && crash <= event);
      return { number, isPending: isOpen && !isCutShort, isCutShort, isProof: is_proof, event: isOpen ? called : returned, text: isOpen ? this.run.textOf(called) : text };
    });
  }
}
