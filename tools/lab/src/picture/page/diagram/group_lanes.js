// The lanes of a sharded run: one per group, which expands into its servers, and below them one row per shard.
//
// `picture/drawing/groups.rs` draws static diagrams by the same rules.
import { KIND, nodesOf } from "../model/file.js";
import { groupAround } from "../model/groups.js";
import { say, words } from "../words.js";
import { Lanes } from "./lanes.js";
import LOOK from "../theme.json" with { type: "json" };

export class GroupLanes extends Lanes {
  /** Servers in a collapsed group get lanes of height 0, as do clients that are not in the shard timeline. */
  layOut() {
    const { run, view } = this;
    let top = 0;
    const next = (height) => {
      top += height;
      return { top: top - height, height, middle: top - height / 2 };
    };
    this.lanes = [next(LOOK.lane.test)];
    this.packClients((node, height) => { this.lanes[node] = next(view.leavesOut(node) ? 0 : height); });
    if (view.story) this.operations = this.operations.filter((one) => view.story.operations.has(one.number));
    this.groups = run.groups.map((group, place) => {
      const isUnfolded = view.unfolded.has(group);
      const lane = next(isUnfolded ? LOOK.lane.client : LOOK.lane.group);
      nodesOf(group).forEach((node, number) => {
        const middle = lane.middle + (number - (group.servers - 1) / 2) * LOOK.lane.folded;
        this.lanes[node] = isUnfolded ? next(LOOK.lane.server) : { top: middle, height: 0, middle };
      });
      return { ...lane, group, colour: LOOK.terms[place % LOOK.terms.length] };
    });
    const shards = [...new Set(run.stays.map((stay) => stay.shard))].sort((one, other) => one - other);
    this.shards = new Map(shards.map((shard) => [shard, { ...next(LOOK.lane.shard), shard }]));
    this.height = top + 22;
  }

  laneOf(letter) {
    return this.groups.find((lane) => lane.group.letter === letter);
  }

  /** The group lane or shard row that a click at this point selects. */
  headingAt(x, y) {
    return [...(x < this.names ? this.groups : []), ...this.shards.values()].find(({ top, height }) => y >= top && y < top + height);
  }

  isDrawn(event) {
    const { run, view } = this;
    if (!view.isShown(event)) return false;
    const sent = run.sending[event];
    if (sent === event) return this.lanes[run.node[event]].height > 0;
    const group = groupAround(run, event);
    if (group) return view.unfolded.has(group);
    return !view.story || view.story.messages.has(sent) || sent === run.sending[view.selection.event];
  }

  opacity(event) {
    return this.view.story && !groupAround(this.run, event) ? 1 : super.opacity(event);
  }

  /** The left and right edges of the interval between two steps; null if it is off screen. */
  edges(from, to) {
    if (from === null) return null;
    const [left, right] = [Math.max(this.xOfTime(from), this.names), to === null ? this.width : Math.min(this.xOfTime(to), this.width)];
    return left < right ? [left, right] : null;
  }

  fill([left, right], { top, height }, colour, opacity) {
    Object.assign(this.pen, { fillStyle: colour, globalAlpha: opacity });
    this.pen.fillRect(left, top + 1, right - left, height - 2);
    this.pen.globalAlpha = 1;
    this.drawn++;
  }

  frame([left, right], { top, height }, stroke) {
    const [upper, lower] = [top + 1, top + height - 1];
    this.line([[left, upper], [right, upper], [right, lower], [left, lower], [left, upper]], stroke);
  }

  drawServers() {
    const { stays, servers } = this.run;
    stays.forEach((stay) => this.drawStay(stay));
    stays.forEach((stay) => this.drawMove(stay));
    for (let node = 1; node <= servers; node++) {
      if (this.lanes[node].height > 0) this.drawServer(node);
      else this.drawFolded(node);
    }
  }

  /** Draws a shard in the colour of the group that serves it. The followed shard also tints that group's lane. */
  drawStay(stay) {
    const edges = this.edges(stay.installed_us, stay.frozen_us);
    if (!edges) return;
    const [[left, right], lane, row] = [edges, this.laneOf(stay.group), this.shards.get(stay.shard)];
    this.fill(edges, row, lane.colour, 2 * LOOK.tint);
    if (right - left > 16) this.text(stay.group, right - 4, row.middle + 1, { align: "right" });
    if (stay.shard !== this.view.selection.shard) return;
    this.fill(edges, lane, lane.colour, LOOK.tint);
    this.text(say(words.servesShard, stay), left + 4, lane.top + 12, { room: right - left - 8 });
  }

  /** Draws a migration as a band from Freeze to Delete. It is blank until Install, while the shard is unserved. */
  drawMove(stay) {
    const edges = this.edges(stay.frozen_us, stay.deleted_us);
    if (!edges) return;
    const [[left, right], lane, row] = [edges, this.laneOf(stay.group), this.shards.get(stay.shard)];
    const next = this.run.stays.find((one) => one.shard === stay.shard && one.number > stay.number);
    this.frame(edges, row, { colour: this.colours.ink });
    if (right - left > 44) this.text(`${stay.group} → ${next?.group ?? words.unknown}`, left + 4, row.middle + 1);
    if (stay.shard !== this.view.selection.shard) return;
    const { top } = this.groups[0];
    this.fill(edges, { top, height: row.top + row.height - top }, this.colours.ink, 0.07);
    this.frame(edges, lane, { colour: lane.colour, width: 2, dash: [6, 3] });
    this.text(say(words.shardFrozen, stay), left + 4, lane.top + 12, { room: right - left - 8, weight: "bold" });
  }

  /** Draws a collapsed group's server: thick while leader, dashed while partitioned, dotted red while down. */
  drawFolded(node) {
    for (const { from, to, isUp, role, isCutOff } of this.run.stretches[node]) {
      const edges = this.edges(from, to);
      if (!edges) continue;
      const up = { colour: this.colours.ink, width: role === 2 ? 3 : 0.6, dash: isCutOff ? [6, 5] : [] };
      this.line(edges.map((x) => [x, this.lanes[node].middle]), isUp ? up : { colour: this.colours.bad, width: 2, dash: [2, 4] });
      this.drawn++;
    }
  }

  drawMessages() {
    super.drawMessages();
    const { view } = this;
    for (const sent of view.story?.unfinished ?? []) {
      if (view.isShown(sent)) this.drawMessage(sent, "clients", view.marked.has(sent));
    }
  }

  drawLabel(end) {
    // The steps of a shard timeline have their own labels.
    const isStep = ([event]) => event === this.run.sending[end] || this.run.cause[event] === end;
    if (!this.view.story || !this.run.file.verdict.told.some(isStep)) super.drawLabel(end);
  }

  drawCursor() {
    super.drawCursor();
    if (this.view.story) this.drawSteps();
  }

  /** Marks the report's events with their numbers and a short label. */
  drawSteps() {
    const { run, pen } = this;
    const steps = run.file.verdict.told.map(([event, line]) => {
      const node = run.node[event];
      const lane = this.lanes[node].height > 0 ? this.lanes[node] : this.laneOf(run.groupOf(node).letter);
      // A configuration, an operation number or the fault itself is more informative than the request name.
      const fault = run.kind[event] === KIND.FAULT ? run.textOf(event) : null;
      const word = fault ?? line.split("`")[1] ?? line.match(/#\d+$/)?.[0] ?? (this.stepOf(event) || words.crash);
      return { event, word, x: this.x(event), y: lane.top + lane.height - 12 };
    });
    steps.forEach(({ event, word, x, y }, place) => {
      pen.fillStyle = this.colours.ink;
      pen.beginPath();
      pen.arc(x, y, 8.5, 0, 7);
      pen.fill();
      this.text(String(place + 1), x, y + 1, { colour: this.colours.paper, align: "center" });
      const next = steps.slice(place + 1).find((step) => step.y === y);
      this.text(word, x + 11, y + 1, { room: (next ? next.x - 4 : this.width) - x - 11 });
      this.shapes.push({ event, x1: x, y1: y, x2: x, y2: y });
    });
    // After the last step, show the request that a blocked caller keeps retrying.
    const attempt = [...this.view.story.messages].findLast((sent) => run.kind[sent] === KIND.REQUEST);
    if (attempt > (steps.at(-1)?.event ?? -1)) {
      this.text(`${this.stepOf(attempt)}…`, this.xOfTime(run.file.verdict.at_us) + 12, this.lanes[run.node[attempt]].middle, { colour: this.colours.bad });
    }
  }

  /** A message's name as used in the book, such as `Freeze` for `FreezeShard`. */
  stepOf(event) {
    return this.run.nameOf(event)?.replace(/Shard$/, "");
  }

  drawNames() {
    super.drawNames();
    for (const lane of this.groups) {
      this.fill([0, 4], lane, lane.colour, 1);
      this.text(`${this.view.unfolded.has(lane.group) ? "▾" : "▸"} ${lane.group.letter}`, 10, lane.middle, { weight: "bold" });
      this.line([[0, lane.top], [this.width, lane.top]], { colour: this.colours.ink, width: 0.3 });
    }
    for (const row of this.shards.values()) {
      const colour = row.shard === this.run.shardStory?.shard ? this.colours.bad : this.colours.ink;
      this.text(say(words.shard, row), 2, row.middle + 1, { colour, weight: row.shard === this.view.selection.shard ? "bold" : "" });
    }
  }
}
