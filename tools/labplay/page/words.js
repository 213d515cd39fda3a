// The labels of the cluster view, in the languages of the book.
"use strict";

const ENGLISH = {
  follower: "follower", candidate: "candidate", leader: "leader", crashed: "crashed", paused: "paused",
  cluster: "Cluster", logs: "Logs", term: "term", vote: "voted for", noVote: "no vote seen", index: "index",
  stored: "stored", applied: "applied", unknown: "unknown", snapshot: "in a snapshot", entryKey: "Colour and number show the term.",
  votes: "vote", appends: "entries", heartbeats: "heartbeat", reply: "reply",
  play: "Play", pause: "Pause", back: "Previous step", forward: "Next step", step: "Step",
};

/** @type {typeof ENGLISH} */
const CHINESE = {
  follower: "跟随者", candidate: "候选人", leader: "领导者", crashed: "已崩溃", paused: "已暂停",
  cluster: "集群", logs: "日志", term: "任期", vote: "投给", noVote: "未见投票", index: "索引",
  stored: "已存储", applied: "已应用", unknown: "未知", snapshot: "已存入快照", entryKey: "颜色和数字表示任期。",
  votes: "投票", appends: "条目", heartbeats: "心跳", reply: "响应",
  play: "播放", pause: "暂停", back: "上一步", forward: "下一步", step: "步骤",
};

const WORDS = document.documentElement.lang.startsWith("zh") ? CHINESE : ENGLISH;

/** @param {number} time in microseconds */
const seconds = (time) => `${(time / 1e6).toFixed(3)} s`;
