// The state of a run at one moment. Every pane draws from it, so that no two can disagree.
import { attemptsInDoubt, doubtsAt, groupAt } from "./groups.js";
/** @import { Group } from "./file.js" */
/** @import { Message } from "./network.js" */
/** @import { Moment, Run } from "./run.js" */

/** @typedef {ReturnType<typeof stateAt>} State */

/**
 * @param {Run} run
 * @param {Moment} moment
 * @param {Group} [group] The one whose servers are wanted, in a sharded run. Default: the first.
 */
export function stateAt(run, moment, group = run.groups[0]) {
  /** @type {Message[] | undefined} */
  let messages;
  return {
    moment,
    /** With their logs and their variables. */
    servers: run.cluster.serversAt(moment, group),
    clients: run.clients.at(moment, group),
    /** Finding them takes a pass over the run, and the diagram does not need them. */
    get messages() {
      return (messages ??= run.network.at(moment));
    },
    get groups() {
      return run.groups.map((one) => groupAt(run, one, moment));
    },
    get doubts() {
      return doubtsAt(run, moment);
    },
    get attempts() {
      return attemptsInDoubt(run, moment);
    },
  };
}
