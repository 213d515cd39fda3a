// Keeps the view in the URL's fragment, so that it survives a reload and can be shared.
"use strict";

const fragment = () => new URLSearchParams(location.hash.slice(1));

/** @param {Page} page */
function readAddress(page) {
  const { run, view } = page;
  const asked = fragment();
  /** @param {string} name */
  const number = (name, limit = Infinity) => {
    const value = Number(asked.get(name) ?? NaN);
    return Number.isInteger(value) && value >= 0 && value < limit ? value : null;
  };
  const [event, from, to, time] = [number("e", run.length), number("from"), number("to"), Number(asked.get("t") ?? NaN) * 1000];
  // Links from earlier releases have a range, but do not name the view.
  const mode = asked.get("view") ?? (from === null ? page.mode : "diagram");
  if (mode !== page.mode) page.switchTo(mode === "cluster" ? mode : "diagram");
  const code = asked.get("code");
  if (event !== null || time >= 0) page.source.close();
  if (event !== null) page.choose(event);
  if (time >= 0 && event === null) page.seek(time);
  else if (time >= 0) page.player.pause(time);
  const [activation, step] = code?.split(".").map(Number) ?? [];
  if (code === "failure") page.goToReportedCode();
  else if (page.steps.has({ activation, step })) page.goToStep({ activation, step });
  if (code) view.event = event;
  view.second = number("second", run.length);
  view.index = number("index");
  view.shard = number("shard") ?? view.shard;
  view.node = number("node", run.names.length) || view.node;
  view.group = run.groups.find(({ letter }) => letter === asked.get("group")) ?? view.group;
  view.search = asked.get("find")?.toLowerCase() ?? "";
  view.classes = new Set(CLASSES.filter((name) => asked.get("show")?.split(",").includes(name) ?? true));
  if (asked.has("unfold")) view.unfolded = new Set(run.groups.filter(({ letter }) => asked.get("unfold")?.includes(letter)));
  if (asked.get("story") === "0") view.showStory(false);
  if (from !== null && to !== null) view.showTimes(from, to);
  byId("question").textContent = asked.get("ask");
  page.update();
}

/** @param {Page} page */
function writeAddress({ run, view, mode, player, source: { position, isAtFailure } }) {
  // A shard timeline's margins have zero duration, so they cannot be restored from timestamps.
  const isWholeStory = view.story && view.storyScale?.span.every((place, end) => Math.abs(place - [view.from, view.to][end]) < 1);
  const [from, to] = [view.from, view.to].map((place) => (mode === "cluster" || isWholeStory ? null : Math.max(Math.round(view.scale.time(place)), 0)));
  const kept = {
    view: mode, t: player.time === run.at[view.event ?? -1] ? null : player.time / 1000,
    e: view.event, second: view.second, node: view.node, index: view.index, from, to, find: view.search || null,
    show: view.classes.size < CLASSES.length ? [...view.classes].join(",") : null,
    ...(view.group && { shard: view.shard, group: view.group.letter, unfold: [...view.unfolded].map(({ letter }) => letter).join("") }),
    story: view.shardStory && !view.story ? 0 : null,
    code: isAtFailure ? "failure" : position && `${position.activation}.${position.step}`,
    ask: fragment().get("ask"), lang: fragment().get("lang"),
  };
  const pairs = Object.entries(kept).filter(([, value]) => value !== null).map(([name, value]) => [name, String(value)]);
  history.replaceState(null, "", `#${new URLSearchParams(pairs)}`);
}
