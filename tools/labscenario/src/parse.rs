//! The parser for scenario files, and their limits. It ignores letter case, except in strings and file names.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Display, Formatter};
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use labraft::{AppendEntriesArgs, InstallSnapshotArgs, RequestVoteArgs, ServerId};
use labrpc::Request;
use serde::Serialize;

use crate::scenario::{
    Action, FORMAT, MessageId, Operation, Point, Scenario, Step, Target, Trigger, Unlock, VERSION, file_name,
};

/// The maximum size of a scenario file.
pub const BYTES_MAX: usize = 64 * 1024;
const STEPS_MAX: usize = 1_000;
const STRING_BYTES_MAX: usize = 100;
const SERVERS: RangeInclusive<usize> = 1..=7;
const CLIENTS: RangeInclusive<usize> = 0..=3;
const LIMIT: RangeInclusive<usize> = 1..=10_000;
pub(crate) const STALL: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(2);
const DURATION: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(300);
const LATENCY: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_millis(50);

const VERBS: &str = "submit, crash, restart, pause, resume, timeout, isolate, cut, heal, drop, hold, \
                     release, duplicate, deliver, put, append, get, stall or finish";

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

        let (mut scenario, mut settings) = (Scenario::default(), BTreeMap::new());
        for (line, mut words) in lines {
            match words.peek().to_ascii_lowercase() {
                name if name == "at" => {}
                name if settings.contains_key(&name) => {
                    return Err(on(line)(format!("`{name}` is set twice")));
                }
                name => _ = settings.insert(name, line),
            }
            words.statement(line, &mut scenario).map_err(on(line))?;
        }
        if scenario.clients > 0 && scenario.snapshots > 0 {
            return Err(on(settings["snapshots"])("with clients, use `limit` instead of `snapshots`".into()));
        }
        if scenario.clients == 0 && scenario.limit.is_some() {
            return Err(on(settings["limit"])("without clients, use `snapshots` instead of `limit`".into()));
        }
        // The number of servers may be set after the steps.
        for step in &scenario.steps {
            check_targets(step, &scenario).map_err(on(step.line))?;
        }
        Ok(scenario)
    }
}

fn check_targets(step: &Step, &Scenario { servers, clients, .. }: &Scenario) -> Result<(), String> {
    let mut targets = step.action.targets();
    if let Some(Trigger::Server(server, point)) = step.trigger {
        if point == Point::BeforeSave
            && ![Action::Crash(server), Action::Restart(server)].contains(&step.action)
        {
            return Err(format!(
                "only `crash {server}` or `restart {server}` can follow `before {server} saves`"
            ));
        }
        targets.push(server);
    }
    for target in targets {
        return Err(match target {
            Target::Server(server) if server >= servers => {
                format!("there is no {target}; the last server is S{}", servers - 1)
            }
            Target::Client(_) if clients == 0 => {
                format!("there is no {target}; add a line such as `clients 2`")
            }
            Target::Client(client) if client >= clients => {
                format!("there is no {target}; the last client is C{}", clients - 1)
            }
            _ => continue,
        });
    }
    match step.action {
        Action::Submit(..) if clients > 0 => {
            Err("with clients, use `put` or `append` instead of `submit`".into())
        }
        Action::Cut(Target::Client(_), Target::Client(_))
        | Action::HealLink(Target::Client(_), Target::Client(_)) => {
            Err("there is no link between clients".into())
        }
        Action::Cut(one, other) | Action::HealLink(one, other) if one == other => {
            Err("a link connects two different servers".into())
        }
        _ => Ok(()),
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

    fn statement(&mut self, line: usize, scenario: &mut Scenario) -> Result<(), String> {
        let word = self.take();
        match word.to_ascii_lowercase().as_str() {
            "seed" => scenario.seed = self.number()?,
            "servers" => scenario.servers = within("servers", self.number()?, SERVERS)?,
            "clients" => scenario.clients = within("clients", self.number()?, CLIENTS)?,
            "limit" => scenario.limit = Some(within("limit", self.number()?, LIMIT)?),
            "duration" => scenario.duration = within("duration", self.time()?, DURATION)?,
            "latency" => scenario.latency = within("latency", self.time()?, LATENCY)?,
            "snapshots" => scenario.snapshots = self.number()?,
            "at" if scenario.steps.len() == STEPS_MAX => {
                return Err(format!("a scenario can have at most {STEPS_MAX} actions"));
            }
            "at" => {
                let (at, trigger) = (self.time()?, self.trigger()?);
                scenario.steps.push(Step { line, at, trigger, action: self.action()? });
            }
            _ => {
                return Err(expected(
                    "at, seed, servers, clients, duration, latency, snapshots or limit",
                    word,
                ));
            }
        }
        self.end()
    }

    fn trigger(&mut self) -> Result<Option<Trigger>, String> {
        if self.accept("before") {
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
        let server = self.target()?;
        self.expect("`saves` or `sends`", |word| match word {
            "saves" => Some(Some(Trigger::Server(server, Point::AfterSave))),
            "sends" => Some(Some(Trigger::Server(server, Point::AfterSend))),
            _ => None,
        })
    }

    fn action(&mut self) -> Result<Action, String> {
        let word = self.take();
        Ok(match word.to_ascii_lowercase().as_str() {
            "submit" => Action::Submit(self.target()?, self.short("command")?),
            "put" => Action::Invoke(self.client()?, self.short("key")?, Operation::Put(self.short("value")?)),
            "append" => {
                Action::Invoke(self.client()?, self.short("key")?, Operation::Append(self.short("value")?))
            }
            "get" => Action::Invoke(self.client()?, self.short("key")?, Operation::Get),
            "stall" => self.stall()?,
            "finish" => Action::Finish,
            "crash" => Action::Crash(self.target()?),
            "restart" => Action::Restart(self.target()?),
            "pause" => Action::Pause(self.target()?),
            "resume" => Action::Resume(self.target()?),
            "isolate" => Action::Isolate(self.link_end()?),
            "cut" => Action::Cut(self.link_end()?, self.link_end()?),
            "heal" | "reconnect" => match (self.all_or(Self::link_end)?, self.peek()) {
                (None, _) => Action::HealAll,
                (Some(server), "") => Action::HealServer(server),
                (Some(server), _) => Action::HealLink(server, self.link_end()?),
            },
            "timeout" => Action::Timeout(self.target()?),
            "hold" if self.accept("timers") => Action::HoldTimers(self.all_or(Self::target)?),
            "release" => {
                self.keyword("timers")?;
                Action::ReleaseTimers(self.all_or(Self::target)?)
            }
            "drop" => Action::Drop(self.message()?),
            "hold" => Action::Hold(self.message()?),
            "duplicate" => Action::Duplicate(self.message()?),
            "deliver" => Action::Deliver(self.message()?),
            _ => return Err(expected(VERBS, word)),
        })
    }

    fn target(&mut self) -> Result<Target, String> {
        self.expect("a server, such as `S0` or `leader`", |word| match word {
            "leader" => Some(Target::Leader),
            _ => server(word).map(Target::Server),
        })
    }

    fn client(&mut self) -> Result<usize, String> {
        self.expect("a client, such as `C0`", client)
    }

    fn link_end(&mut self) -> Result<Target, String> {
        if self.peek().starts_with(['c', 'C']) { self.client().map(Target::Client) } else { self.target() }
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
        let end = |word: &str| Some((server(word).or(client(word))?, word.starts_with('c')));
        let (from, from_client) = self.expect("a link, such as `S0->S1`", end)?;
        self.expect("`->`", |word| ARROWS.contains(&word).then_some(()))?;
        let (to, to_client) = self.expect("a receiver, such as `S1`", end)?;
        let kind = match self.peek() {
            "" => return Err(expected("a kind of message, such as `AppendEntries`", "")),
            word if word.starts_with('"') || word.starts_with(SMART_QUOTES) => self.string()?,
            _ => standard_spelling(self.take()).to_owned(),
        };
        let is_reply = self.accept("reply");
        if (from_client && is_reply) || (to_client && !is_reply) {
            return Err(
                "a client sends only requests, and receives only replies, as in `S0->C0 Get reply 1`".into(),
            );
        }
        let ordinal = self.expect("the message's number, counting from 1", ordinal)?;
        Ok(MessageId { from, to, kind: kind.into(), is_reply, ordinal, is_clients: from_client || to_client })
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

fn server(word: &str) -> Option<ServerId> {
    word.strip_prefix('s')?.parse().ok()
}

fn client(word: &str) -> Option<usize> {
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
mod tests {
    use super::*;

    #[test]
    fn every_action_prints_as_it_is_written() {
        let text = r#"raftlab scenario 1
seed 7
servers 5
duration 2.5s
latency 1.5ms
snapshots 2
at 0s submit leader "a \"b\" # é"
at 0.000001s crash S4
at 2.004123s after leader saves restart S0
at 1s before S1 saves crash S1
at 1s after S1 sends duplicate S1->S0 RequestVote 1
at 1s after 150ms of leadership crash leader
at 1s pause S1
at 1s resume S1
at 1s isolate S1
at 1s cut leader S2
at 1s heal S1 S2
at 1s heal S1
at 1s heal
at 1s timeout S1
at 1s hold timers
at 1s release timers leader
at 1s drop S0->S1 AppendEntries 3
at 1s hold S1->S0 RequestVote reply 1
at 1s deliver S0->S1 "my kind" 2
at 1s stall S0 raft.rs:12 for 5ms
at 1s stall S0 raft.rs:start 2 for 5ms
at 1s stall leader Log.rs:7 2 for 1.5s
at 2s finish
"#;
        let service = r#"raftlab scenario 1
seed 1
servers 3
clients 2
duration 1s
latency 1ms
limit 100
at 0s put C0 "k" ""
at 0s append C1 "k" "v"
at 0s get C0 "k"
at 0s cut C1 leader
at 0s isolate C0
at 0s heal C0
at 0s hold C1->S2 Get 1
at 0s drop S0->C0 PutAppend reply 1
"#;
        for text in [text, service] {
            assert_eq!(text.parse::<Scenario>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn other_spellings_mean_the_same() {
        for (written, canonical) in [
            ("At 1 s Crash s0", "at 1s crash S0"),
            ("AT 20 MS AFTER LEADER SAVES Heal All", "at 0.02s after leader saves heal"),
            ("at 1.000S after 50 ms Of Leadership Reconnect S1", "at 1s after 50ms of leadership heal S1"),
            ("at 1s drop S1 -> S0 requestvote Reply 2", "at 1s drop S1->S0 RequestVote reply 2"),
            ("at 1s hold s1→s0 “My kind” 2", r#"at 1s hold S1->S0 "My kind" 2"#),
            ("at 1s submit S0 “A -> #b” # c", r#"at 1s submit S0 "A -> #b""#),
            (r#"at 1s submit S0 "“A”""#, r#"at 1s submit S0 "“A”""#),
            ("at 1s stall s0 labraft/src/raft.rs:9:21 1 FOR 5 ms", "at 1s stall S0 raft.rs:9 for 5ms"),
            ("at 1s Hold Timers all", "at 1s hold timers"),
        ] {
            let scenario: Scenario = format!("Raftlab Scenario 1\nSeed 2\n{written}").parse().unwrap();
            assert_eq!(scenario.steps[0].to_string(), canonical);
        }
    }

    #[test]
    fn comments_blank_lines_and_windows_files_are_accepted() {
        let text = "\u{feff}# why\r\nraftlab scenario 1\r\n\r\n  at 20ms\theal S4# now\r\nservers 5";
        let step = Step::new(Duration::from_millis(20), Action::HealServer(Target::Server(4)));
        let steps = [Step { line: 4, ..step }];
        for line_end in ["\r\n", "\r"] {
            assert_eq!(text.replace("\r\n", line_end).parse::<Scenario>().unwrap().steps, steps);
        }
    }

    #[test]
    fn an_error_names_its_line_and_cause() {
        let error = |text: &str| text.parse::<Scenario>().unwrap_err().to_string();
        assert_eq!(error(""), "line 1: a scenario begins with the line `raftlab scenario 1`");
        assert_eq!(error("raftlab scenario 2"), "line 1: expected format version 1, but found `2`");
        for (body, start) in [
            ("seed 1\nSeed 2", "line 3: `seed` is set twice"),
            ("servers 0", "line 2: `servers` must be between 1 and 7"),
            ("duration 301s", "line 2: `duration` must be between 1ms and 300s"),
            ("crash S0", "line 2: expected at, seed"),
            ("at -1s heal", "line 2: expected a time"),
            ("at 1 heal", "line 2: expected a time"),
            ("at 1s hold timers S3", "line 2: there is no S3"),
            ("at 1s release S0", "line 2: expected `timers`"),
            ("at 1s stop S0", "line 2: expected submit, crash"),
            ("at 1s crash S0 S1", "line 2: expected the end of the line"),
            ("at 1s after S3 saves heal", "line 2: there is no S3"),
            ("at 1s drop S0->S3 RequestVote 1", "line 2: there is no S3"),
            ("at 1s drop S0->S1 RequestVote 0", "line 2: expected the message's number"),
            ("at 1s before S1 saves crash S0", "line 2: only `crash S1` or `restart S1`"),
            ("at 1s after S1 votes heal", "line 2: expected `saves` or `sends`"),
            ("at 1s after 1s heal", "line 2: expected `of`"),
            ("clients 4", "line 2: `clients` must be between 0 and 3"),
            ("limit 9", "line 2: without clients, use `snapshots`"),
            ("snapshots 2\nclients 1", "line 2: with clients, use `limit`"),
            ("at 1s get C0 \"k\"", "line 2: there is no C0; add a line"),
            ("clients 1\nat 1s drop C1->S0 Get 1", "line 3: there is no C1; the last client is C0"),
            ("clients 1\nat 1s drop S0->C0 Get 1", "line 3: a client sends only requests"),
            ("clients 1\nat 1s submit S0 \"x\"", "line 3: with clients, use `put`"),
            ("clients 1\nat 1s crash C0", "line 3: expected a server"),
            ("clients 2\nat 1s cut C0 C1", "line 3: there is no link between clients"),
            ("at 1s stall S0 for 1s", "line 2: expected a line or a function that takes a lock"),
            ("at 1s stall S0 a.rs:1 for 3s", "line 2: `stall` must be between 1ms and 2s"),
            ("at 1s cut S1 S1", "line 2: a link connects two different servers"),
            ("at 1s submit S0 \"x", "line 2: expected a string"),
            (&format!("at 1s submit S0 \"{:101}\"", ""), "line 2: a command can be at most 100 bytes"),
            (&"at 1s heal\n".repeat(1_001), "line 1002: a scenario can have at most 1000 actions"),
            (&"é".repeat(BYTES_MAX), "line 2: a scenario can be at most 64 KiB"),
        ] {
            let error = error(&format!("raftlab scenario 1\n{body}"));
            assert!(error.starts_with(start), "{error}");
        }
    }
}
