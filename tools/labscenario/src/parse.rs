//! The parser for scenario files, and their limits. It ignores letter case, except in strings and file names.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display, Formatter};
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use labraft::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs};
use labrpc::Request;
use serde::Serialize;

use crate::nodes::{GROUP_SIZE, GROUPS, Target, group_named};
use crate::scenario::{
    Action, FORMAT, MessageId, Operation, Point, Scenario, Step, Trigger, Unlock, VERSION, Verb, file_name,
};
use crate::sharding::{KINDS, ProtocolMessage, SHARDS, ShardStage, Sharding, even_owners};
use crate::validate::check_step;

/// The maximum size of a scenario file.
pub const BYTES_MAX: usize = 64 * 1024;
const STEPS_MAX: usize = 1_000;
const OPERATIONS_MAX: usize = 8;
const STRING_BYTES_MAX: usize = 100;
const SERVERS: RangeInclusive<usize> = 1..=7;
const CLIENTS: RangeInclusive<usize> = 0..=3;
const LIMIT: RangeInclusive<usize> = 1..=10_000;
pub(crate) const STALL: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(2);
const DURATION: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(300);
const LATENCY: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_millis(50);

const VERBS: &str = "submit, crash, restart, pause, resume, timeout, isolate, cut, heal, drop, hold, \
                     release, duplicate, deliver, put, append, get, transact, change, recover, stall or finish";

/// Reports print the first, and the page prints the second.
const ARROWS: [&str; 2] = ["->", "→"];

/// Word processors and chat programs substitute these for straight quotes.
const SMART_QUOTES: [char; 3] = ['“', '”', '„'];

/// Why a text is not a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ParseError {
    /// The offending line, counting from 1.
    pub(crate) line: usize,
    /// The cause.
    pub(crate) message: String,
}

impl Display for ParseError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.message)
    }
}

impl std::error::Error for ParseError {}

impl FromStr for Scenario {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Scenario, ParseError> {
        let on = |line| move |message| ParseError { line, message };
        if text.len() > BYTES_MAX {
            let line = text.as_bytes()[..BYTES_MAX].split(|&byte| byte == b'\n').count();
            return Err(on(line)(format!("a scenario can be at most {} KiB long", BYTES_MAX / 1024)));
        }
        // A lone carriage return ends a line too. Otherwise, the first comment would hide the rest of the file.
        let lines = text.trim_start_matches('\u{feff}').lines().flat_map(|line| line.split('\r')).map(Words);
        let mut lines = (1..).zip(lines).filter(|(_, words)| !words.peek().is_empty());
        let (line, mut first) = lines.next().unwrap_or((1, Words("")));
        first.version().map_err(on(line))?;

        let mut scenario = Scenario::default();
        let mut settings = BTreeMap::new();
        let mut lab_4 = Lab4::default();
        for (line, mut words) in lines {
            match words.peek().to_ascii_lowercase() {
                name if name == "at" => {}
                name if settings.contains_key(&name) => {
                    return Err(on(line)(format!("`{name}` is set twice")));
                }
                name => _ = settings.insert(name, line),
            }
            words.statement(line, &mut scenario, &mut lab_4).map_err(on(line))?;
        }
        lab_4.apply(&mut scenario, &settings).map_err(|(name, why)| on(settings[name])(why))?;
        if scenario.clients > 0 && scenario.snapshots > 0 {
            return Err(on(settings["snapshots"])("with clients, use `limit` instead of `snapshots`".into()));
        }
        if scenario.clients == 0 && scenario.sharding.is_none() && scenario.limit.is_some() {
            return Err(on(settings["limit"])("without clients, use `snapshots` instead of `limit`".into()));
        }
        for step in &scenario.steps {
            check_step(step, &scenario).map_err(on(step.line))?;
        }
        Ok(scenario)
    }
}

/// The settings of lab 4, which depend on one another.
#[derive(Default)]
struct Lab4 {
    stage: Option<ShardStage>,
    groups: Option<usize>,
    owners: Option<String>,
}

impl Lab4 {
    /// An error names the setting that is at fault.
    fn apply(
        self,
        scenario: &mut Scenario,
        settings: &BTreeMap<String, usize>,
    ) -> Result<(), (&'static str, String)> {
        let any_of = |names: [&'static str; 2]| names.into_iter().find(|&name| settings.contains_key(name));
        let Some(stage) = self.stage else {
            let stray = any_of(["groups", "shards"]);
            return stray
                .map_or(Ok(()), |name| Err((name, format!("`{name}` needs a line such as `stage 4b`"))));
        };
        if let Some(name) = any_of(["servers", "snapshots"]) {
            return Err((name, format!("lab 4 has no `{name}`; it has `groups` and `limit`")));
        }
        if stage < ShardStage::Controllers && scenario.limit.is_some() {
            return Err(("limit", "snapshots need `stage 4C`".into()));
        }
        let groups = self.groups.unwrap_or(2);
        let owners = self.owners.unwrap_or_else(|| even_owners(groups));
        if let Some(letter) = GROUPS[groups..].iter().find(|&&letter| owners.contains(letter)) {
            return Err(("shards", format!("there is no group {letter}; add the line `groups 3`")));
        }
        scenario.servers = groups * GROUP_SIZE;
        if !settings.contains_key("clients") {
            scenario.clients = 2;
        }
        scenario.sharding = Some(Sharding { stage, owners });
        Ok(())
    }
}

/// The unread part of a line.
struct Words<'a>(&'a str);

impl<'a> Words<'a> {
    /// The next word or arrow; empty at a comment or at the end of the line.
    fn peek(&self) -> &'a str {
        let word = self.0.trim_start().split(|next: char| next.is_whitespace() || next == '#').next();
        ARROWS.iter().fold(word.unwrap_or_default(), |word, arrow| match word.find(arrow) {
            Some(0) => &word[..arrow.len()],
            Some(start) => &word[..start],
            None => word,
        })
    }

    fn take(&mut self) -> &'a str {
        let word = self.peek();
        self.0 = &self.0.trim_start()[word.len()..];
        word
    }

    /// Consumes the next word if it is `word`.
    fn accept(&mut self, word: &str) -> bool {
        let is_next = self.peek().eq_ignore_ascii_case(word);
        if is_next {
            self.take();
        }
        is_next
    }

    /// Passes the next word to `parse`, in lower case.
    fn expect<T>(&mut self, what: &str, parse: impl FnOnce(&str) -> Option<T>) -> Result<T, String> {
        let word = self.take();
        parse(&word.to_ascii_lowercase()).ok_or_else(|| expected(what, word))
    }

    fn keyword(&mut self, keyword: &str) -> Result<(), String> {
        self.expect(&format!("`{keyword}`"), |word| (word == keyword).then_some(()))
    }

    fn end(&mut self) -> Result<(), String> {
        self.expect("the end of the line", |word| word.is_empty().then_some(()))
    }

    fn version(&mut self) -> Result<(), String> {
        if !FORMAT.split(' ').all(|word| self.accept(word)) {
            return Err(format!("a scenario begins with the line `{FORMAT} {VERSION}`"));
        }
        self.expect(&format!("format version {VERSION}"), |word| (word == VERSION).then_some(()))?;
        self.end()
    }

    fn statement(&mut self, line: usize, scenario: &mut Scenario, lab_4: &mut Lab4) -> Result<(), String> {
        let word = self.take();
        match word.to_ascii_lowercase().as_str() {
            "seed" => scenario.seed = self.number()?,
            "servers" => scenario.servers = within("servers", self.number()?, SERVERS)?,
            "clients" => scenario.clients = within("clients", self.number()?, CLIENTS)?,
            "limit" => scenario.limit = Some(within("limit", self.number()?, LIMIT)?),
            "duration" => scenario.duration = within("duration", self.time()?, DURATION)?,
            "latency" => scenario.latency = within("latency", self.time()?, LATENCY)?,
            "snapshots" => scenario.snapshots = self.number()?,
            "stage" => lab_4.stage = Some(self.expect("a stage from 4B to 4F", ShardStage::named)?),
            "groups" => lab_4.groups = Some(within("groups", self.number()?, 2..=GROUPS.len())?),
            "shards" => {
                lab_4.owners =
                    Some(self.expect("the owners of the 8 shards, such as `XXXXYYYY`", |word| {
                        let owners = word.to_ascii_uppercase();
                        (owners.len() == SHARDS && owners.chars().all(|one| GROUPS.contains(&one)))
                            .then_some(owners)
                    })?);
            }
            "at" if scenario.steps.len() == STEPS_MAX => {
                return Err(format!("a scenario can have at most {STEPS_MAX} actions"));
            }
            "at" => {
                let (at, trigger) = (self.time()?, self.trigger()?);
                scenario.steps.push(Step { line, at, trigger, action: self.action()? });
            }
            _ => {
                return Err(expected(
                    "at, seed, servers, clients, duration, latency, snapshots, limit, stage, groups or shards",
                    word,
                ));
            }
        }
        self.end()
    }

    fn trigger(&mut self) -> Result<Option<Trigger>, String> {
        if self.accept("before") {
            if let Some(caller) = self.accept_caller() {
                self.keyword("receives")?;
                return self.protocol_message(caller, true).map(Some);
            }
            let server = self.target()?;
            self.keyword("saves")?;
            return Ok(Some(Trigger::Server(server, Point::BeforeSave)));
        }
        if !self.accept("after") {
            return Ok(None);
        }
        if self.peek().starts_with(|first: char| first.is_ascii_digit()) {
            let span = self.time()?;
            self.keyword("of")?;
            self.keyword("leadership")?;
            return Ok(Some(Trigger::Leadership(span)));
        }
        if let Some(caller) = self.accept_caller() {
            self.keyword("sends")?;
            return self.protocol_message(caller, false).map(Some);
        }
        let server = self.target()?;
        self.expect("`saves` or `sends`", |word| match word {
            "saves" => Some(Some(Trigger::Server(server, Point::AfterSave))),
            "sends" => Some(Some(Trigger::Server(server, Point::AfterSend))),
            _ => None,
        })
    }

    fn accept_caller(&mut self) -> Option<Target> {
        let caller = Target::named(&self.peek().to_ascii_lowercase()).filter(|node| node.is_caller())?;
        self.take();
        Some(caller)
    }

    fn protocol_message(&mut self, caller: Target, is_reply: bool) -> Result<Trigger, String> {
        let kind = self.expect(&format!("one of {}", KINDS.join(", ")), |word| {
            KINDS.iter().position(|kind| kind.eq_ignore_ascii_case(word))
        })?;
        if is_reply {
            self.keyword("reply")?;
        }
        let mut shard = None;
        if self.accept("for") {
            self.keyword("shard")?;
            shard = Some(within("shard", self.number()?, 0..=SHARDS - 1)?);
        }
        Ok(Trigger::Message(ProtocolMessage { caller, kind, is_reply, shard }))
    }

    fn transaction(&mut self) -> Result<Action, String> {
        let client = self.client()?;
        let mut operations = Vec::new();
        while operations.is_empty() || !self.peek().is_empty() {
            let word = self.take();
            operations.push(match word.to_ascii_lowercase().as_str() {
                "get" => (self.short("key")?, Operation::Get),
                "append" => (self.short("key")?, Operation::AppendUnique),
                "expect" => (self.short("key")?, Operation::Expect(self.short("value")?)),
                _ => return Err(expected(r#"`get "k0"`, `append "k0"` or `expect "k0" "value"`"#, word)),
            });
        }
        within("operations", operations.len(), 1..=OPERATIONS_MAX)?;
        Ok(Action::Transact(client, operations))
    }

    fn change(&mut self) -> Result<Action, String> {
        let controller = self.controller()?;
        let mut among = Vec::new();
        while among.is_empty() || !self.peek().is_empty() {
            among.push(self.expect("a group, such as `X`", group_named)?);
        }
        Ok(Action::Change(controller, among))
    }

    fn action(&mut self) -> Result<Action, String> {
        let word = self.take();
        Ok(match word.to_ascii_lowercase().as_str() {
            "submit" => Action::Submit(self.target()?, self.short("command")?),
            "put" => Action::Invoke(self.client()?, self.short("key")?, Operation::Put(self.short("value")?)),
            "append" => match (self.client()?, self.short("key")?, self.peek()) {
                (client, key, "") => Action::Invoke(client, key, Operation::AppendUnique),
                (client, key, _) => Action::Invoke(client, key, Operation::Append(self.short("value")?)),
            },
            "transact" => self.transaction()?,
            "change" => self.change()?,
            "recover" => Action::Recover(self.controller()?),
            "get" => Action::Invoke(self.client()?, self.short("key")?, Operation::Get),
            "stall" => self.stall()?,
            "finish" => Action::Finish,
            "crash" => Action::Crash(self.node()?),
            "restart" => Action::Restart(self.node()?),
            "pause" => Action::Pause(self.node()?),
            "resume" => Action::Resume(self.node()?),
            "isolate" => Action::Isolate(self.node()?),
            "cut" => Action::Cut(self.node()?, self.node()?),
            "heal" | "reconnect" => match (self.all_or(Self::node)?, self.peek()) {
                (None, _) => Action::HealAll,
                (Some(server), "") => Action::HealServer(server),
                (Some(server), _) => Action::HealLink(server, self.node()?),
            },
            "timeout" => Action::Timeout(self.target()?),
            "hold" if self.accept("timers") => Action::HoldTimers(self.all_or(Self::target)?),
            "release" => {
                self.keyword("timers")?;
                Action::ReleaseTimers(self.all_or(Self::target)?)
            }
            "drop" if self.accept("it") => Action::Intercept(Verb::Drop),
            "hold" if self.accept("it") => Action::Intercept(Verb::Hold),
            "duplicate" if self.accept("it") => Action::Intercept(Verb::Duplicate),
            "deliver" if self.accept("held") => Action::DeliverHeld,
            "drop" => Action::Drop(self.message()?),
            "hold" => Action::Hold(self.message()?),
            "duplicate" => Action::Duplicate(self.message()?),
            "deliver" => Action::Deliver(self.message()?),
            _ => return Err(expected(VERBS, word)),
        })
    }

    fn target(&mut self) -> Result<Target, String> {
        self.expect("a server, such as `S0` or `leader`", |word| {
            Target::named(word).filter(|&node| !node.is_caller() && node != Target::ConfigStore)
        })
    }

    fn client(&mut self) -> Result<usize, String> {
        self.expect("a client, such as `C0`", |word| word.strip_prefix('c')?.parse().ok())
    }

    fn controller(&mut self) -> Result<usize, String> {
        self.expect("a controller, such as `K0`", |word| word.strip_prefix('k')?.parse().ok())
    }

    /// A server, a client or a controller.
    fn node(&mut self) -> Result<Target, String> {
        self.accept_caller().map_or_else(|| self.target(), Ok)
    }

    fn all_or(&mut self, one: fn(&mut Self) -> Result<Target, String>) -> Result<Option<Target>, String> {
        if self.peek().is_empty() || self.accept("all") { Ok(None) } else { one(self).map(Some) }
    }

    fn stall(&mut self) -> Result<Action, String> {
        let (server, word) = (self.target()?, self.take());
        // Reports also print the folder and the column.
        let mut parts = file_name(word).split(':');
        let place = |place: &str| match place.parse() {
            Ok(line) => Some((line, None)),
            Err(_) => place
                .starts_with(|first: char| first.is_alphabetic() || first == '_')
                .then(|| (0, Some(place.to_owned()))),
        };
        let (file, (line, function)) = parts
            .next()
            .zip(parts.next().and_then(place))
            .ok_or_else(|| expected("a line or a function that takes a lock, such as `raft.rs:120`", word))?;
        let ordinal = match self.peek().eq_ignore_ascii_case("for") {
            true => 1,
            false => self.expect("`for`, or the unlock's number", ordinal)?,
        };
        self.keyword("for")?;
        Ok(Action::Stall(
            server,
            Unlock { file: file.into(), line, function, ordinal },
            within("stall", self.time()?, STALL)?,
        ))
    }

    fn message(&mut self) -> Result<MessageId, String> {
        let end = |word: &str| Target::named(word).filter(|node| node.led_group().is_none());
        let from = self.expect("a link, such as `S0->S1`", end)?;
        self.expect("`->`", |word| ARROWS.contains(&word).then_some(()))?;
        let to = self.expect("a receiver, such as `S1`", end)?;
        let kind = match self.peek() {
            "" => return Err(expected("a kind of message, such as `AppendEntries`", "")),
            word if word.starts_with('"') || word.starts_with(SMART_QUOTES) => self.string()?,
            _ => standard_spelling(self.take()).to_owned(),
        };
        let is_reply = self.accept("reply");
        if (from.is_caller() && is_reply) || (to.is_caller() && !is_reply) {
            return Err(
                "a client sends only requests, and receives only replies, as in `S0->C0 Get reply 1`".into(),
            );
        }
        let ordinal = self.expect("the message's number, counting from 1", ordinal)?;
        Ok(MessageId { from, to, kind: kind.into(), is_reply, ordinal })
    }

    fn short(&mut self, what: &str) -> Result<String, String> {
        let string = self.string()?;
        if string.len() > STRING_BYTES_MAX {
            return Err(format!("a {what} can be at most {STRING_BYTES_MAX} bytes long"));
        }
        Ok(string)
    }

    fn string(&mut self) -> Result<String, String> {
        let opened = self.0.trim_start().strip_prefix(SMART_QUOTES);
        if let Some((string, rest)) = opened.and_then(|opened| opened.split_once(SMART_QUOTES)) {
            self.0 = rest;
            return Ok(string.into());
        }
        let mut strings = serde_json::Deserializer::from_str(self.0).into_iter();
        let string = strings.next().and_then(Result::ok);
        let string = string.ok_or_else(|| expected("a string in double quotes", self.peek()))?;
        self.0 = &self.0[strings.byte_offset()..];
        Ok(string)
    }

    fn number<T: FromStr>(&mut self) -> Result<T, String> {
        self.expect("a whole number", |word| word.parse().ok())
    }

    fn time(&mut self) -> Result<Duration, String> {
        let word = self.take();
        let (number, unit) = match word.find(|next: char| !next.is_ascii_digit() && next != '.') {
            Some(end) => word.split_at(end),
            None => (word, self.take()),
        };
        let micros = match (number.parse::<f64>(), unit.to_ascii_lowercase().as_str()) {
            (Ok(number), "s") => number * 1e6,
            (Ok(number), "ms") => number * 1e3,
            _ => return Err(expected("a time, such as `1.5s` or `20ms`", word)),
        };
        Ok(Duration::from_micros(micros.round() as u64))
    }
}

fn ordinal(word: &str) -> Option<usize> {
    word.parse().ok().filter(|&ordinal| ordinal > 0)
}

fn standard_spelling(kind: &str) -> &str {
    let standard =
        [RequestVoteArgs::KIND, AppendEntriesArgs::KIND, InstallSnapshotArgs::KIND, "Get", "PutAppend"];
    standard.into_iter().find(|standard| standard.eq_ignore_ascii_case(kind)).unwrap_or(kind)
}

fn within<T: PartialOrd + Debug>(name: &str, value: T, range: RangeInclusive<T>) -> Result<T, String> {
    if !range.contains(&value) {
        return Err(format!("`{name}` must be between {:?} and {:?}", range.start(), range.end()));
    }
    Ok(value)
}

fn expected(what: &str, found: &str) -> String {
    match found {
        "" => format!("expected {what}, but the line ends"),
        _ => format!("expected {what}, but found `{:.30}`", found.replace(char::is_control, "?")),
    }
}

#[cfg(test)]
mod tests;
