//! Shards, groups, and the configuration log, which records which group serves which shard.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display, Formatter};

use labrpc::Peer;

/// The number of shards.
pub const SHARDS: usize = 8;

/// The key under which a lab 3 store keeps the configuration log. Controllers only append to it.
pub const CONFIGURATIONS: &str = "configurations";

/// A shard ID: a number below [`SHARDS`].
pub type ShardId = usize;

/// Returns the shard of a key. It depends on the last byte, so that `k3` and `early3` are in shard 3.
pub fn shard_of(key: &str) -> ShardId {
    key.bytes().last().map_or(0, |last| usize::from(last) % SHARDS)
}

/// A Raft group, named by a capital letter. In reports, the servers of group X are `X0`, `X1` and `X2`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub char);

/// The servers of each group. They never change.
pub type Directory = BTreeMap<GroupId, Vec<Peer>>;

/// A configuration: which group serves which shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// The configuration number, starting at 1.
    pub number: u64,
    /// The group that owns each shard.
    pub owners: [GroupId; SHARDS],
}

/// A line of the configuration log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line {
    /// `3 XYYXZZXY`. If several lines have the same configuration number, the first one wins.
    Config(Config),
    /// `3 done`: all migrations for this configuration have completed. The line may be repeated later.
    Done(u64),
}

impl Line {
    /// Returns the text to append to the configuration log, including the newline.
    pub fn to_text(self) -> String {
        match self {
            Line::Config(config) => format!("{config}\n"),
            Line::Done(number) => format!("{number} done\n"),
        }
    }

    /// Parses one line. `text.lines().filter_map(Line::parse)` parses the whole configuration log.
    pub fn parse(line: &str) -> Option<Line> {
        let (number, rest) = line.trim_end().split_once(' ')?;
        let number = number.parse().ok()?;
        if rest == "done" {
            return Some(Line::Done(number));
        }
        let owners: Vec<GroupId> = rest.chars().map(GroupId).collect();
        Some(Line::Config(Config { number, owners: owners.try_into().ok()? }))
    }
}

impl Display for Config {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.number, String::from_iter(self.owners.map(|group| group.0)))
    }
}

impl Display for GroupId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(&self.0, f)
    }
}

impl Debug for GroupId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}
