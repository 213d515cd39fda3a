// All UI text, in both languages. Text from a run, such as a student's notes, comes from the trace file.
"use strict";

/** A chapter of the book has its own language. The page follows `#lang=` in its URL, or else the browser. */
const IS_CHINESE = (document.documentElement.lang || new URLSearchParams(location.hash.slice(1)).get("lang") || navigator.language).startsWith("zh");

/** @type {(english: string, chinese: string) => string} */
const localized = (english, chinese) => (IS_CHINESE ? chinese : english);

const words = {
  // The cluster view.
  cluster: localized("Cluster", "集群"),
  follower: localized("follower", "跟随者"),
  candidate: localized("candidate", "候选人"),
  leader: localized("leader", "领导者"),
  crashed: localized("crashed", "已崩溃"),
  paused: localized("paused", "已暂停"),
  term: localized("term", "任期"),
  votes: localized("votes", "投票"),
  appends: localized("entries", "条目"),
  heartbeats: localized("heartbeats", "心跳"),
  reply: localized("replies", "响应"),
  timer: localized("election timer", "选举定时器"),
  timersHeld: localized("timers held", "定时器已冻结"),
  omittedClients: localized("The diagram has {count} more clients.", "时序图中还有 {count} 个客户端。"),
  votesReceived: localized("votes received in this term", "本任期收到的选票"),
  logs: localized("Logs", "日志"),
  index: localized("index", "索引"),
  votedFor: localized("voted for", "投给"),
  noVote: localized("no vote seen", "未见投票"),
  stored: localized("stored", "已存储"),
  applied: localized("applied", "已应用"),
  unknown: "?",
  inSnapshot: localized("in a snapshot", "已存入快照"),
  commitIndex: localized("commit index", "提交索引"),
  matchIndex: localized("match index", "匹配索引"),
  nextIndex: localized("next index", "下一个索引"),
  entryKey: localized("Numbers are terms.", "数字表示任期。"),
  earlierEntries: localized("Earlier entries", "更早的条目"),
  laterEntries: localized("Later entries", "更晚的条目"),

  // Playback.
  playback: localized("Playback", "回放"),
  play: localized("Play", "播放"),
  pause: localized("Pause", "暂停"),
  back: localized("Previous step", "上一步"),
  forward: localized("Next step", "下一步"),
  step: localized("Step", "步骤"),
  time: localized("Time", "时间"),
  line: localized("line {number}", "第 {number} 行"),
  speed: localized("Speed", "速度"),
  stepBy: localized("Step by", "步进单位"),
  stepRound: localized("by round", "按轮次"),
  stepEvent: localized("by event", "按事件"),
  stepMessage: localized("by message", "按消息"),
  stepChange: localized("by change", "按状态变化"),
  stepFault: localized("by fault", "按故障"),
  stepCheck: localized("by check", "按检查"),

  // The verdict.
  title: localized("{test}, seed {seed}", "{test}，种子 {seed}"),
  history: localized("History in {test}", "{test} 中的历史"),
  passed: localized("No check failed.", "没有检查失败。"),
  failed: localized("Failed at {time} ({class}) ", "在 {time} 失败（{class}）"),
  failure: localized("Go to failure", "转到失败处"),
  report: localized("Report", "报告"),
  rule: localized("Rule: {rule}", "规则：{rule}"),
  replay: localized("Replay", "重放"),
  copy: localized("Copy", "复制"),
  copied: localized("Copied", "已复制"),

  // The diagram.
  diagram: localized("Diagram", "时序图"),
  lanes: localized(
    "Servers and clients over time. The event list has the same information as text.",
    "服务器和客户端随时间的变化。事件列表以文字给出同样的内容。"),
  zoomIn: localized("Zoom in", "放大"),
  zoomOut: localized("Zoom out", "缩小"),
  fit: localized("Whole run", "整个运行"),
  trueTime: localized("linear time", "线性时间轴"),
  wide: localized("full width", "全宽"),
  failureMark: localized("failure", "失败"),
  lostMark: localized("× marks a lost message.", "× 表示丢失的消息。"),
  notToScale: localized("The time axis is not to scale.", "时间轴不按比例绘制。"),
  hidden: localized("{count} messages are hidden. Zoom in to see them.", "有 {count} 条消息未画出。放大即可看到。"),
  test: localized("test", "测试"),
  up: localized("up", "运行"),
  down: localized("down", "宕机"),
  group: localized("Group {letter}", "组 {letter}"),
  shard: localized("shard {shard}", "分片 {shard}"),
  serves: localized("serving", "负责"),
  hasFrozen: localized("frozen", "已冻结"),
  waitsFor: localized("awaiting", "等待"),
  servesShard: localized("serves shard {shard}", "负责分片 {shard}"),
  shardFrozen: localized("shard {shard} frozen", "分片 {shard} 已冻结"),
  crash: localized("crash", "崩溃"),
  storyOnly: localized("only shard {shard}", "仅分片 {shard}"),
  legend: localized(
    "K0 is a controller, and config is the configuration store; 2 XXXXYYYY lists the owner of each shard. A shard has the colour of the group that serves it. A framed band is a migration, from Freeze to Delete. A group has one line per server: thick for the leader, dotted red while the server is down. Click a group's name to expand it, or a shard to follow it.",
    "K0 是控制器，config 是配置存储，其中 2 XXXXYYYY 依次给出每个分片所属的组。分片的颜色就是负责它的组的颜色。带框的条带是一次迁移，从 Freeze 到 Delete。组内每台服务器一条线：粗线是领导者，红色点线表示宕机。点击组名可展开，点击分片可跟踪。"),

  // Variables and source.
  server: localized("Server", "服务器"),
  output: localized("Output and recent events", "输出和最近的事件"),
  operations: localized("Operations", "操作"),
  noOperations: localized("None so far.", "还没有操作。"),
  clickValue: localized("Click a value to see its source.", "点击一个值，查看写入它的代码。"),
  more: localized("{count} more", "另有 {count} 项"),
  inferred: localized("Inferred from messages and saves", "根据消息和写盘推断"),
  inferredFor: localized("Inferred for {servers}", "{servers} 为推断值"),
  inferredMark: localized(" (inferred)", "（推断）"),
  /** By the value of `variables.watching` in the trace. */
  watching: {
    off: localized(
      "To see the real values, add `#[derive(Debug)]` to your state, and create its lock with `Mutex::watched(state)`.",
      "要查看真实的值，请给状态加上 `#[derive(Debug)]`，并用 `Mutex::watched(state)` 创建它的锁。"),
    available: localized("This run did not record variables: it ended at a `todo!` or a limit, or it did not replay identically.", "这次运行没有记录变量：它停在了 `todo!` 或某个上限，或者无法原样重放。"),
    polled: localized("These are the values at the last call to `watch`.", "这些是上一次调用 `watch` 时的值。"),
    sampled: localized("The state is large, so some changes appear late and without their line.", "状态很大，有些变化会延迟出现，且没有行号。"),
    failed: localized("Watching failed: `Debug` panicked, printed, took a lock or ran too long.", "监视失败：`Debug` 发生了 panic、打印、加锁或运行过久。"),
  },
  cutOff: localized("partitioned from {servers}", "与 {servers} 断开"),
  source: localized("Source", "源码"),
  removed: localized("removed", "已删除"),
  previousWrite: localized("Previous write", "上一次写入"),
  nextWrite: localized("Next write", "下一次写入"),
  thread: localized("thread: {thread}", "线程：{thread}"),
  handling: localized("after {event}", "起因：{event}"),
  noSource: localized(
    "This file contains no source code. To see the code here, open the run with `cargo lab play`.",
    "本文件不含源码。要在这里看到代码，请用 `cargo lab play` 打开这次运行。"),
  via: localized("changed by this line, or by a function that it calls", "由这一行或它调用的函数修改"),
  oneOf: localized("written by one of:", "由其中之一写入："),
  statement: localized("step {place} of {count}", "第 {place} 步，共 {count} 步"),
  previousStatement: localized("Previous statement", "上一条语句"),
  nextStatement: localized("Next statement", "下一条语句"),
  stepThrough: localized("Step through the code", "单步查看代码"),
  changedSource: localized("Your version of this file is not the one that ran, so it is not shown.", "你的这个文件与当时运行的版本不同，因此不显示。"),
  threads: localized("Threads", "线程"),
  since: localized("{wait} since {time}", "自 {time} 起{wait}"),
  heldBy: localized("held by {thread}", "由 {thread} 持有"),
  wokenBy: localized("later woken by {thread}", "之后由 {thread} 唤醒"),
  spawned: localized("spawn site", "创建位置"),
  noWaits: localized("No thread is waiting in your code.", "没有线程在你的代码里等待。"),
  earlyWaits: localized("This run is long, so some early waits are missing.", "这次运行很长，缺少一部分早期的等待记录。"),
  /** By the kind of a wait in the trace. */
  waits: {
    lock: localized("waiting for a lock", "等待锁"),
    full_channel: localized("waiting for room in a channel", "等待通道腾出空间"),
    reply: localized("waiting for a reply", "等待响应"),
    message: localized("waiting for a message", "等待消息"),
    select: localized("waiting on several channels", "等待多个通道"),
    notification: localized("waiting for a notification", "等待通知"),
    join: localized("waiting for a thread to end", "等待线程结束"),
    sleep: localized("sleeping", "睡眠"),
    disk: localized("waiting for the disk", "等待磁盘"),
    stall: localized("stalled", "停顿"),
  },
  usualCauses: localized("Usual causes", "常见原因"),
  noLine: localized("The line of this change was not recorded.", "没有记录这次变化的行号。"),
  otherSource: localized("These are your current files. Other code may have recorded this trace.", "这里显示的是你当前的文件，而这份执行轨迹可能是用别的代码录下的。"),
  noSuchSource: localized("This line is not in your files.", "这一行不在你的文件中。"),
  close: localized("Close", "关闭"),

  // The lists.
  story: localized("Failure", "失败经过"),
  messages: localized("Messages", "消息"),
  events: localized("Events", "事件"),
  noMessages: localized("None in flight.", "没有传输中的消息。"),
  lost: localized("lost", "已丢失"),
  held: localized("held", "已扣留"),
  waiting: localized("waiting", "等待中"),
  arrived: localized("arrived", "已到达"),
  search: localized("Find", "查找"),
  filters: localized("Filter", "筛选"),
  follow: localized("Follow index", "跟踪索引"),
  snapshots: localized("snapshots", "快照"),
  clients: localized("clients", "客户端"),
  others: localized("saves and notes", "写盘和注释"),
  lostOnly: localized("lost messages only", "仅丢失的消息"),
  none: localized("No events match the filters.", "没有符合条件的事件。"),
  count: localized("{count} of {all} events", "{all} 个事件中的 {count} 个"),

  // The selected event.
  event: localized("Selected event", "这个事件"),
  noEvent: localized("Select an event to see what caused it.", "选择一个事件，查看它的起因。"),
  reason: localized("Cause", "起因"),
  noReason: localized("No earlier event caused this one: a timeout, a client or the test triggered it.", "运行中没有它的起因：由超时、客户端或测试引发。"),
  before: localized(
    "The first event happened before the second and may have caused it, through {count} messages.",
    "第一个事件在第二个之前，并可能经过 {count} 条消息导致了它。"),
  beforeHere: localized("The first event happened before the second, on the same server.", "第一个事件在同一台服务器上先于第二个。"),
  after: localized("The first event happened after the second.", "第一个事件在第二个之后。"),
  concurrent: localized("The events are concurrent: neither can have caused the other.", "两个事件都不可能导致对方：它们是并发的。"),
  elsewhere: localized("A passing run diverges here:", "在一次通过的运行中，这里走向不同："),
  explained: localized(
    "Position {place} of {count} in the longest partial linearization. The value was {before} before and {after} after.",
    "在最长的部分线性化序列中位于第 {place} 位，共 {count} 个。值原为 {before}，之后为 {after}。"),
  unexplained: localized("No partial linearization includes this operation.", "任何部分线性化序列都不包含这个操作。"),
  returned: localized(" (returned at {time})", "（返回于 {time}）"),
  proof: localized("One of the operations that prove the history is not linearizable.", "证明该历史不满足线性一致性的操作之一。"),
  logGone: localized("{first} to {last} removed", "{first} 到 {last} 已删除"),
  logNew: localized("{first} to {last}", "{first} 到 {last}"),
  what: [
    localized("state", "状态"),
    localized("term", "任期"),
    localized("role", "角色"),
    localized("vote", "投票"),
    localized("commit", "已提交"),
    localized("applied", "已应用"),
    localized("snapshot", "快照"),
    localized("partitioned from", "断开的连接"),
    localized("log", "日志"),
  ],
  rules: [
    "",
    localized("Only persistent state survives a crash.", "崩溃后只留下磁盘上的内容。"),
    localized("After a restart, a server recovers its persistent state (Figure 2, State).", "重启后，服务器从磁盘上的状态继续（图 2，State）。"),
    localized(
      "When its election timeout expires, a server increments its term and votes for itself (Figure 2, Candidates).",
      "选举超时后，服务器开始新任期并投票给自己（图 2，Candidates）。"),
    localized(
      "A server that sees a higher term adopts it and becomes a follower (Figure 2, All Servers).",
      "看到更高任期的服务器采用该任期，并成为跟随者（图 2，All Servers）。"),
    localized(
      "A candidate becomes leader once a majority has voted for it in its term (Figure 2, Candidates).",
      "候选人在本任期得到多数选票后成为领导者（图 2，Candidates）。"),
    localized(
      "A candidate becomes a follower when it hears from the leader of its term (Figure 2, Candidates).",
      "本任期的领导者发来消息时，候选人成为跟随者（图 2，Candidates）。"),
    localized(
      "A server votes once in a term, for a candidate whose log is up to date (Figure 2, RequestVote).",
      "服务器每个任期只投一票，且只投给日志足够新的候选人（图 2，RequestVote）。"),
    localized("A leader appends a client's command to its log (Figure 2, Leaders).", "领导者把客户端的命令追加到日志（图 2，Leaders）。"),
    localized(
      "A follower stores its leader's entries, and truncates only at a conflict (Figure 2, AppendEntries).",
      "跟随者存储领导者的条目，只丢弃冲突的条目（图 2，AppendEntries）。"),
    localized(
      "A leader commits an entry of its own term once a majority has stored it (Figure 2, Leaders).",
      "多数服务器存储了本任期的条目后，领导者提交它（图 2，Leaders）。"),
    localized(
      "A server applies committed entries in order (Figure 2, All Servers).",
      "服务器按顺序应用已提交的条目（图 2，All Servers）。"),
    localized("A snapshot replaces exactly the entries that it covers (section 7).", "快照只取代它所覆盖的条目（第 7 节）。"),
    localized("Reported by the server's own tracing event.", "服务器自己的 tracing 事件这样说明。"),
  ],

  // The keyboard.
  keys: localized("Shortcuts", "按键"),
  singleKeys: localized("Enable single-key shortcuts", "单字母按键"),
  help: [
    [", .", localized("previous or next statement in the source", "源码中的上一条或下一条语句")],
    ["Space k", localized("play or pause", "播放或暂停")],
    ["v", localized("switch between the cluster and the diagram", "在集群和时序图之间切换")],
    ["0 … 6", localized("in the cluster, select a server", "在集群视图中选择服务器")],
    ["← →", localized("step by the selected unit", "按所选单位步进")],
    ["Shift ← →", localized("step by message; in the cluster, a small step", "按消息步进；在集群视图中为一小步")],
    ["Ctrl ← →", localized("step by state change (Option on a Mac)", "按状态变化步进（Mac 上用 Option）")],
    ["n p", localized("next or previous fault or check", "下一个和上一个故障或检查")],
    ["x", localized("go to the failure", "转到失败处")],
    ["c e", localized("go to this event's cause, or its next effect", "该事件的起因，它的下一个后果")],
    ["+ − 0", localized("zoom in, zoom out, show the whole run", "放大，缩小，整个运行")],
    ["[ ]", localized("pan", "移动显示的部分")],
    ["i", localized("follow a log index", "跟踪一个日志索引")],
    ["/ f", localized("find, filter", "查找，选择显示内容")],
    ["l", localized("go to the event list", "事件列表")],
    ["Shift", localized("click a second event to compare the two", "点击另一个事件进行比较")],
    ["Esc", localized("back", "返回")],
    ["?", localized("show these shortcuts", "这些按键")],
  ],
};

/** @type {(text: string, values: Record<string, unknown>) => string} Substitutes values for the placeholders in braces. */
const say = (text, values) => text.replace(/\{(\w+)\}/g, (whole, name) => String(values[name] ?? whole));

/** @param {string} text with code between backticks */
const withCode = (text) => text.split("`").map((part, place) => (place % 2 === 1 ? html("code", {}, part) : part));

/** @param {number} time in microseconds */
const seconds = (time) => `${(time / 1e6).toFixed(3)} s`;
