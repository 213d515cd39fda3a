//! The parser for a scenario's steps, and their limits. `labgrading` reads the settings.

use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use labgrading::scenario::{ParseError, SHARDS, Settings, Words, expected, within};
use labrpc::Request;
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs};

use crate::nodes::{Layout, Target, group_named};
use crate::scenario::{
    Action, LockUse, Membership, MessageId, Operation, Point, Scenario, Step, Trigger, Unlock, Verb, Which,
    file_name,
};
use crate::sharding::{KINDS, ProtocolMessage};
use crate::validate::check_step;

const STEPS_MAX: usize = 1_000;
const OPERATIONS_MAX: usize = 8;
const STRING_BYTES_MAX: usize = 100;
pub(crate) const STALL: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(2);

const VERBS: &str = "submit, crash, restart, pause, resume, timeout, isolate, cut, heal, drop, hold, release, \
                     duplicate, deliver, read, add, remove, put, append, get, swap, acquire, write, transact, \
                     change, recover, stall or finish";

impl FromStr for Scenario {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Scenario, ParseError> {
        let (settings, lines) = Settings::read(text)?;
        let mut steps = Vec::new();
        for (line, words) in lines {
            let step = match steps.len() {
                STEPS_MAX => Err(format!("a scenario can have at most {STEPS_MAX} actions")),
                _ => StepParser { words, layout: Layout::of(&settings) }.step(line, &settings),
            };
            steps.push(step.map_err(|message| ParseError { line, message })?);
        }
        Ok(Scenario { settings, steps })
    }
}

struct StepParser<'a> {
    words: Words<'a>,
    layout: Layout,
}

impl StepParser<'_> {
    fn step(mut self, line: usize, settings: &Settings) -> Result<Step, String> {
        let step = Step { line, at: self.words.time()?, trigger: self.trigger()?, action: self.action()? };
        self.words.end()?;
        check_step(&step, settings)?;
        Ok(step)
    }

    fn trigger(&mut self) -> Result<Option<Trigger>, String> {
        if self.words.accept("before") {
            if let Some(caller) = self.accept_caller() {
                self.words.keyword("receives")?;
                return self.protocol_message(caller, true).map(Some);
            }
            let server = self.target()?;
            self.words.keyword("saves")?;
            return Ok(Some(Trigger::Server(server, Point::BeforeSave)));
        }
        if !self.words.accept("after") {
            return Ok(None);
        }
        if self.words.peek().starts_with(|first: char| first.is_ascii_digit()) {
            let span = self.words.time()?;
            self.words.keyword("of")?;
            self.words.keyword("leadership")?;
            return Ok(Some(Trigger::Leadership(span)));
        }
        if let Some(caller) = self.accept_caller() {
            self.words.keyword("sends")?;
            return self.protocol_message(caller, false).map(Some);
        }
        let server = self.target()?;
        self.words.expect("`saves` or `sends`", |word| match word {
            "saves" => Some(Some(Trigger::Server(server, Point::AfterSave))),
            "sends" => Some(Some(Trigger::Server(server, Point::AfterSend))),
            _ => None,
        })
    }

    fn accept_caller(&mut self) -> Option<Target> {
        let caller =
            Target::named(&self.words.peek().to_ascii_lowercase()).filter(|node| node.is_caller())?;
        self.words.take();
        Some(caller)
    }

    fn protocol_message(&mut self, caller: Target, is_reply: bool) -> Result<Trigger, String> {
        let kind = self.words.expect(&format!("one of {}", KINDS.join(", ")), |word| {
            KINDS.iter().position(|kind| kind.eq_ignore_ascii_case(word))
        })?;
        if is_reply {
            self.words.keyword("reply")?;
        }
        let mut shard = None;
        if self.words.accept("for") {
            self.words.keyword("shard")?;
            shard = Some(within("shard", self.words.number()?, 0..=SHARDS - 1)?);
        }
        Ok(Trigger::Message(ProtocolMessage { caller, kind, is_reply, shard }))
    }

    fn transaction(&mut self) -> Result<Action, String> {
        let client = self.client()?;
        let mut operations = Vec::new();
        while operations.is_empty() || !self.words.peek().is_empty() {
            let word = self.words.take();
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
        while among.is_empty() || !self.words.peek().is_empty() {
            among.push(self.words.expect("a group, such as `X`", group_named)?);
        }
        Ok(Action::Change(controller, among))
    }

    fn action(&mut self) -> Result<Action, String> {
        let word = self.words.take();
        Ok(match word.to_ascii_lowercase().as_str() {
            "submit" => Action::Submit(self.target()?, self.short("command")?),
            "put" => Action::Invoke(self.client()?, self.short("key")?, Operation::Put(self.short("value")?)),
            "append" => match (self.client()?, self.short("key")?, self.words.peek()) {
                (client, key, "") => Action::Invoke(client, key, Operation::AppendUnique),
                (client, key, _) => Action::Invoke(client, key, Operation::Append(self.short("value")?)),
            },
            "swap" => {
                let client = self.client()?;
                let key = self.short("key")?;
                Action::Invoke(client, key, Operation::Swap(self.short("value")?, self.short("value")?))
            }
            "read" => Action::Read(self.target()?),
            "add" => self.reconfiguration(Membership::Add)?,
            "remove" => self.reconfiguration(Membership::Remove)?,
            "acquire" => Action::UseLock(self.client()?, LockUse::Acquire),
            "write" => Action::UseLock(self.client()?, LockUse::Write),
            "transact" => self.transaction()?,
            "change" => self.change()?,
            "recover" => Action::Recover(self.controller()?),
            "get" => Action::Invoke(self.client()?, self.short("key")?, Operation::Get),
            "stall" => self.stall()?,
            "finish" if self.words.accept("with") => {
                self.words.keyword("cuts")?;
                Action::FinishWithCuts
            }
            "finish" => Action::Finish,
            "crash" => Action::Crash(self.node()?),
            "restart" => Action::Restart(self.node()?),
            "pause" => Action::Pause(self.node()?),
            "resume" => Action::Resume(self.node()?),
            "isolate" => Action::Isolate(self.node()?),
            "cut" => Action::Cut(self.node()?, self.node()?),
            "heal" | "reconnect" => match (self.all_or(Self::node)?, self.words.peek()) {
                (None, _) => Action::HealAll,
                (Some(server), "") => Action::HealServer(server),
                (Some(server), _) => Action::HealLink(server, self.node()?),
            },
            "timeout" => Action::Timeout(self.target()?),
            "hold" if self.words.accept("timers") => Action::HoldTimers(self.all_or(Self::target)?),
            "release" if self.words.accept("timers") => Action::ReleaseTimers(self.all_or(Self::target)?),
            "release" => {
                let client = self.words.expect("`timers`, or a client of the lock", client_named)?;
                Action::UseLock(client, LockUse::Release)
            }
            "drop" if self.words.accept("it") => Action::Intercept(Verb::Drop),
            "hold" if self.words.accept("it") => Action::Intercept(Verb::Hold),
            "duplicate" if self.words.accept("it") => Action::Intercept(Verb::Duplicate),
            "deliver" if self.words.accept("held") => Action::DeliverHeld,
            "drop" if self.words.accept("original") => Action::DropOne(Which::Original, self.message()?),
            "drop" if self.words.accept("copy") => Action::DropOne(Which::Copy, self.message()?),
            "deliver" if self.words.accept("original") => {
                Action::DeliverOne(Which::Original, self.message()?)
            }
            "deliver" if self.words.accept("copy") => Action::DeliverOne(Which::Copy, self.message()?),
            "drop" => Action::Drop(self.message()?),
            "hold" => Action::Hold(self.message()?),
            "duplicate" => Action::Duplicate(self.message()?),
            "deliver" => Action::Deliver(self.message()?),
            _ => return Err(expected(VERBS, word)),
        })
    }

    fn reconfiguration(&mut self, change: Membership) -> Result<Action, String> {
        let server = self.target()?;
        let asked = if self.words.accept("via") { self.target()? } else { Target::Leader };
        Ok(Action::Reconfigure(asked, change, server))
    }

    fn target(&mut self) -> Result<Target, String> {
        let word = self.words.take();
        let is_sharded = self.layout.is_sharded();
        match Target::named(&word.to_ascii_lowercase()) {
            Some(Target::ConfigStore | Target::Resource) => {
                Err(format!("the kit simulates `{word}`, and only its messages can have faults"))
            }
            Some(server) if !server.is_caller() => Ok(server),
            None if is_sharded && group_named(word).is_some() => {
                let group = word.to_ascii_uppercase();
                Err(format!(
                    "{group} is a group; name one of its servers, such as `{group}0` or `{group}.leader`"
                ))
            }
            _ if is_sharded => Err(expected("a server, such as `X0` or `X.leader`", word)),
            _ => Err(expected("a server, such as `S0` or `leader`", word)),
        }
    }

    fn client(&mut self) -> Result<usize, String> {
        self.words.expect("a client, such as `C0`", client_named)
    }

    fn controller(&mut self) -> Result<usize, String> {
        self.words.expect("a controller, such as `K0`", |word| word.strip_prefix('k')?.parse().ok())
    }

    /// A server, a client or a controller.
    fn node(&mut self) -> Result<Target, String> {
        self.accept_caller().map_or_else(|| self.target(), Ok)
    }

    fn all_or(&mut self, one: fn(&mut Self) -> Result<Target, String>) -> Result<Option<Target>, String> {
        if self.words.peek().is_empty() || self.words.accept("all") { Ok(None) } else { one(self).map(Some) }
    }

    fn stall(&mut self) -> Result<Action, String> {
        let server = self.target()?;
        let word = self.words.take();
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
        let ordinal = match self.words.peek().eq_ignore_ascii_case("for") {
            true => 1,
            false => self.words.expect("`for`, or the unlock's number", ordinal)?,
        };
        self.words.keyword("for")?;
        Ok(Action::Stall(
            server,
            Unlock { file: file.into(), line, function, ordinal },
            within("stall", self.words.time()?, STALL)?,
        ))
    }

    fn message(&mut self) -> Result<MessageId, String> {
        let end = |word: &str| Target::named(word).filter(|node| node.led_group().is_none());
        let from = self.words.expect("a link, such as `S0->S1`", end)?;
        self.words.arrow()?;
        let to = self.words.expect("a receiver, such as `S1`", end)?;
        let kind = match self.words.peek() {
            "" => return Err(expected("a kind of message, such as `AppendEntries`", "")),
            _ if self.words.is_at_string() => self.words.string()?,
            _ => standard_spelling(self.words.take()).to_owned(),
        };
        let is_reply = self.words.accept("reply");
        if (from.is_caller() && is_reply) || (to.is_caller() && !is_reply) {
            return Err(
                "a client sends only requests, and receives only replies, as in `S0->C0 Get reply 1`".into(),
            );
        }
        let ordinal = self.words.expect("the message's number, counting from 1", ordinal)?;
        Ok(MessageId { from, to, kind: kind.into(), is_reply, ordinal })
    }

    fn short(&mut self, what: &str) -> Result<String, String> {
        let string = self.words.string()?;
        if string.len() > STRING_BYTES_MAX {
            return Err(format!("a {what} can be at most {STRING_BYTES_MAX} bytes long"));
        }
        Ok(string)
    }
}

fn client_named(word: &str) -> Option<usize> {
    word.strip_prefix('c')?.parse().ok()
}

fn ordinal(word: &str) -> Option<usize> {
    word.parse().ok().filter(|&ordinal| ordinal > 0)
}

fn standard_spelling(kind: &str) -> &str {
    let standard =
        [RequestVoteArgs::KIND, AppendEntriesArgs::KIND, InstallSnapshotArgs::KIND, "Get", "PutAppend"];
    standard.into_iter().find(|standard| standard.eq_ignore_ascii_case(kind)).unwrap_or(kind)
}

#[cfg(test)]
mod tests;
