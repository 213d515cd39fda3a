// Finds a period in which a scenario's cluster could make progress, but does not. No check covers that.
import { leaderOf } from "../../lab/src/picture/page/model/cluster.js";
import { stateAt } from "../../lab/src/picture/page/model/state.js";
import { say } from "../../lab/src/picture/page/words.js";
import { playWords } from "./words.js";
/** @import { Server } from "../../lab/src/picture/page/model/cluster.js" */
/** @import { Run } from "../../lab/src/picture/page/model/run.js" */

/** A shorter period could be a few split votes. The state is sampled at the given interval. In microseconds. */
const NO_PROGRESS = { least: 3e6, interval: 250e3 };

/**
 * The first such period.
 * @param {Run} run
 */
export function findLackOfProgress(run) {
  let period = { from: 0, to: 0, symptom: "" };
  const isLong = () => period.symptom !== "" && period.to - period.from >= NO_PROGRESS.least;
  const groups = run.groups.length > 0 ? run.groups : [undefined];
  for (let time = 0; time <= run.end; time += NO_PROGRESS.interval) {
    const known = run.variables.isInGap(time) ? [] : groups;
    const symptom = known.map((group) => symptomOf(stateAt(run, run.momentAt(time), group).servers)).find(Boolean) ?? "";
    if (symptom === period.symptom) period.to = time;
    else if (isLong()) break;
    else period = { from: time, to: time, symptom };
  }
  return isLong() ? period : null;
}

/**
 * What the cluster has yet to do; empty if nothing, or if it cannot.
 * @param {Server[]} servers
 */
function symptomOf(servers) {
  // While the servers disagree on the voters, no majority is certain to suffice.
  const voters = servers.filter(({ membership }) => membership === "voter");
  if (new Set(voters.map((one) => String(one.voters))).size > 1) return "";
  const running = voters.filter(({ status }) => status !== "crashed" && status !== "paused");
  /** @param {Server} one */
  const reachedBy = (one) => running.filter(({ id }) => !one.isCutFrom[id]);
  const connected = running.filter((one) => 2 * reachedBy(one).length > (one.voters ?? servers).length);
  const leader = leaderOf(connected);
  // Held timers prevent elections and heartbeats on purpose.
  if (!leader) return connected.length > 0 && !connected.some((one) => one.areTimersHeld) ? playWords.noLeader : "";
  if (leader.areTimersHeld) return "";
  const commit = Math.max(leader.commit, leader.applied);
  // Entries of earlier terms must wait for one of the leader's own.
  if (commit < leader.last && leader.log.at(-1) === leader.term) return say(playWords.noCommit, { leader: leader.name, index: commit + 1 });
  const behind = reachedBy(leader).find((one) => one.applied < commit && !one.areTimersHeld);
  return behind ? say(playWords.noApply, { server: behind.name, index: behind.applied + 1 }) : "";
}
