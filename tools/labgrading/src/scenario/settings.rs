//! A scenario's settings: every line but its steps. This file reads and prints them.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::Serialize;

use super::stages::{Feature, StageRules, System};
use super::words::{Words, expected, within};

/// The first line of a scenario, without the version.
const FORMAT: &str = "raftlab scenario";

/// The version that this kit reads and writes.
const VERSION: &str = "1";

/// The maximum size of a scenario file.
pub const BYTES_MAX: usize = 64 * 1024;

/// The letters of lab 4's groups.
pub const GROUPS: [char; 3] = ['X', 'Y', 'Z'];

/// The number of servers in each of them.
pub const GROUP_SIZE: usize = 3;

/// The number of shards. `labshard` says so too, but is not always built.
pub const SHARDS: usize = 8;

const SERVERS: RangeInclusive<usize> = 1..=7;
const CLIENTS: RangeInclusive<usize> = 0..=3;
const LIMIT: RangeInclusive<usize> = 1..=10_000;
const DURATION: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(300);
const LATENCY: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_millis(50);

const NAMES: &str =
    "at, seed, stage, servers, voters, clients, duration, latency, snapshots, limit, groups or shards";

/// Why a text is not a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ParseError {
    /// The offending line, counting from 1.
    pub line: usize,
    /// The cause.
    pub message: String,
}

impl Display for ParseError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.message)
    }
}

impl std::error::Error for ParseError {}

/// The system that a scenario runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Determines the servers' random numbers, and thus their election timeouts.
    pub seed: u64,
    /// The stage, if the file names one. See [`Settings::rules`].
    pub stage: Option<&'static StageRules>,
    /// The number of servers, in all groups together.
    pub servers: usize,
    /// If the membership can change, the number of servers that vote at first.
    pub voters: Option<usize>,
    /// The number of clients.
    pub clients: usize,
    /// The length of the run.
    pub duration: Duration,
    /// The one-way delay of every message.
    pub latency: Duration,
    /// The number of entries between a service's snapshots; 0 disables snapshots.
    pub snapshots: usize,
    /// The log size in bytes at which the key-value service takes a snapshot.
    pub limit: Option<usize>,
    /// In lab 4, the letter of each shard's first owner.
    pub owners: String,
}

impl Settings {
    /// The defaults of a stage, or of a file without one.
    pub fn of(stage: Option<&'static StageRules>) -> Settings {
        let system = stage.map_or(System::Raft, |stage| stage.system);
        let has_membership = stage.is_some_and(|stage| stage.has(Feature::Membership));
        Settings {
            seed: 1,
            stage,
            servers: match system {
                System::Sharded => 2 * GROUP_SIZE,
                _ if has_membership => 5,
                _ => 3,
            },
            voters: has_membership.then_some(3),
            clients: if system == System::Raft { 0 } else { 2 },
            duration: Duration::from_secs(10),
            latency: Duration::from_millis(10),
            snapshots: 0,
            limit: None,
            owners: if system == System::Sharded { even_owners(2) } else { String::new() },
        }
    }

    /// What the scenario may contain.
    pub fn rules(&self) -> &'static StageRules {
        self.stage.unwrap_or_else(|| StageRules::implied(self.clients > 0))
    }

    /// Reads a scenario's settings. Also returns its steps, each with its line and without its `at`.
    ///
    /// # Errors
    ///
    /// If a setting is malformed, or does not suit the stage.
    pub fn read(text: &str) -> Result<(Settings, Vec<(usize, Words<'_>)>), ParseError> {
        let on = |line| move |message| ParseError { line, message };
        if text.len() > BYTES_MAX {
            let line = text.as_bytes()[..BYTES_MAX].split(|&byte| byte == b'\n').count();
            return Err(on(line)(format!("a scenario can be at most {} KiB long", BYTES_MAX / 1024)));
        }
        // A lone carriage return ends a line too. Otherwise, the first comment would hide the rest of the file.
        let lines = text.trim_start_matches('\u{feff}').lines().flat_map(|line| line.split('\r')).map(Words);
        let mut lines = (1..).zip(lines).filter(|(_, words)| !words.peek().is_empty());
        let (line, first) = lines.next().unwrap_or((1, Words("")));
        check_version(first).map_err(on(line))?;

        let mut steps = Vec::new();
        let mut others = Vec::new();
        for (line, mut words) in lines {
            if words.accept("at") {
                steps.push((line, words));
            } else {
                others.push((line, words));
            }
        }
        // The stage determines the defaults, and which other settings there are.
        others.sort_by_key(|(_, words)| !words.peek().eq_ignore_ascii_case("stage"));
        let mut settings = Settings::of(None);
        let mut given = BTreeMap::new();
        for (line, words) in others {
            let name = words.peek().to_ascii_lowercase();
            if given.insert(name.clone(), line).is_some() {
                return Err(on(line)(format!("`{name}` is set twice")));
            }
            settings.set(words).map_err(on(line))?;
        }
        if !given.contains_key("voters") {
            settings.voters = settings.voters.map(|voters| voters.min(settings.servers));
        }
        if given.contains_key("groups") && !given.contains_key("shards") {
            settings.owners = even_owners(settings.servers / GROUP_SIZE);
        }
        for (name, line) in given {
            settings.check(&name).map_err(on(line))?;
        }
        Ok((settings, steps))
    }

    fn set(&mut self, mut words: Words<'_>) -> Result<(), String> {
        let word = words.take();
        let name = word.to_ascii_lowercase();
        let is_sharded = self.rules().system == System::Sharded;
        match name.as_str() {
            "servers" | "snapshots" if is_sharded => {
                return Err(format!("lab 4 has no `{name}`; it has `groups` and `limit`"));
            }
            "groups" | "shards" if !is_sharded => {
                return Err(format!("`{name}` needs a line such as `stage 4b`"));
            }
            "stage" => {
                let what = format!("one of the stages {}", StageRules::ids().join(", "));
                *self = Settings::of(Some(words.expect(&what, StageRules::named)?));
            }
            "seed" => self.seed = words.number()?,
            "servers" => self.servers = within("servers", words.number()?, SERVERS)?,
            "voters" => self.voters = Some(words.number()?),
            "clients" => self.clients = within("clients", words.number()?, CLIENTS)?,
            "limit" => self.limit = Some(within("limit", words.number()?, LIMIT)?),
            "duration" => self.duration = within("duration", words.time()?, DURATION)?,
            "latency" => self.latency = within("latency", words.time()?, LATENCY)?,
            "snapshots" => self.snapshots = words.number()?,
            "groups" => self.servers = GROUP_SIZE * within("groups", words.number()?, 2..=GROUPS.len())?,
            "shards" => {
                self.owners = words.expect("the owners of the 8 shards, such as `XXXXYYYY`", |word| {
                    let owners = word.to_ascii_uppercase();
                    (owners.len() == SHARDS && owners.chars().all(|one| GROUPS.contains(&one)))
                        .then_some(owners)
                })?;
            }
            _ => return Err(expected(NAMES, word)),
        }
        words.end()
    }

    /// Checks that the setting `name` suits the others.
    fn check(&self, name: &str) -> Result<(), String> {
        let rules = self.rules();
        match (name, rules.system) {
            ("clients", System::Raft) if self.clients > 0 => {
                Err(format!("stage {rules} has no clients; for lab 3, write `stage 3b`, for example"))
            }
            ("clients", System::Service | System::Lock) if self.clients == 0 => {
                Err(format!("stage {rules} needs at least one client"))
            }
            ("snapshots", _) if self.snapshots == 0 => Ok(()),
            ("snapshots", System::Service | System::Lock) => {
                Err("with clients, use `limit` instead of `snapshots`".into())
            }
            ("limit", System::Raft) => Err("without clients, use `snapshots` instead of `limit`".into()),
            ("snapshots" | "limit", _) => rules.require(&[Feature::Snapshots], &format!("`{name}`")),
            ("voters", _) => {
                rules.require(&[Feature::Membership], "`voters`")?;
                within("voters", self.voters.unwrap_or_default(), 1..=self.servers).map(drop)
            }
            ("shards", _) => {
                let absent = &GROUPS[self.servers / GROUP_SIZE..];
                match absent.iter().find(|&&letter| self.owners.contains(letter)) {
                    Some(letter) => Err(format!("there is no group {letter}; add the line `groups 3`")),
                    None => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }
}

fn check_version(mut words: Words<'_>) -> Result<(), String> {
    if !FORMAT.split(' ').all(|word| words.accept(word)) {
        return Err(format!("a scenario begins with the line `{FORMAT} {VERSION}`"));
    }
    words.expect(&format!("format version {VERSION}"), |word| (word == VERSION).then_some(()))?;
    words.end()
}

/// The first configuration that divides the shards evenly among this many groups.
fn even_owners(groups: usize) -> String {
    (0..SHARDS).map(|shard| GROUPS[shard * groups / SHARDS]).collect()
}

/// Prints the top of a scenario file.
impl Display for Settings {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let system = self.rules().system;
        writeln!(f, "{FORMAT} {VERSION}\nseed {}", self.seed)?;
        if let Some(stage) = self.stage {
            writeln!(f, "stage {stage}")?;
        }
        if system == System::Sharded {
            writeln!(f, "groups {}\nshards {}", self.servers / GROUP_SIZE, self.owners)?;
        } else {
            writeln!(f, "servers {}", self.servers)?;
        }
        if let Some(voters) = self.voters {
            writeln!(f, "voters {voters}")?;
        }
        if system != System::Raft {
            writeln!(f, "clients {}", self.clients)?;
        }
        writeln!(f, "duration {:?}\nlatency {:?}", self.duration, self.latency)?;
        if self.snapshots > 0 {
            writeln!(f, "snapshots {}", self.snapshots)?;
        }
        if let Some(limit) = self.limit {
            writeln!(f, "limit {limit}")?;
        }
        Ok(())
    }
}
