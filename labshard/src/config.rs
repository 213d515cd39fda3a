//! Shards, groups, and the list that says which group serves which shard.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display, Formatter};

use labrpc::Peer;

/// The number of shards.
pub const SHARDS: usize = 8;

/// The key of the lab 3 store whose value is the list. Controllers only append to it.
pub const CONFIGURATIONS: &str = "configurations";

/// A shard: a number below [`SHARDS`].
pub type ShardId = usize;

/// Returns the shard of a key. It depends on the last byte, so that `k3` and `early3` are in shard 3.
pub fn shard_of(key: &str) -> ShardId {
    key.bytes().last().map_or(0, |last| usize::from(last) % SHARDS)
}

/// A group of servers that share a log, named by a capital letter. Reports call the servers of X `X0`, `X1` and `X2`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub char);

/// The servers of each group. They never change.
pub type Directory = BTreeMap<GroupId, Vec<Peer>>;

/// A configuration: which group serves which shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// Counts configurations, from 1.
    pub number: u64,
    /// The group of each shard.
    pub owners: [GroupId; SHARDS],
}

/// A line of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line {
    /// `3 XYYXZZXY`. If several lines have the same number, only the first one counts.
    Config(Config),
    /// `3 done`: each shard is where this configuration says, and nowhere else. The line may appear again later.
    Done(u64),
}

impl Line {
    /// Returns the text to append to the list, with its line break.
    pub fn to_text(self) -> String {
        match self {
            Line::Config(config) => format!("{config}\n"),
            Line::Done(number) => format!("{number} done\n"),
        }
    }

    /// Reads one line. `text.lines().filter_map(Line::parse)` reads a whole list.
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
