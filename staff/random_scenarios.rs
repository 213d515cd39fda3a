//! A property test: no scenario that the table of stages allows makes correct code fail.
//!
//! It draws lines for any stage, and keeps those that the parser accepts. By default it runs a few scenarios of each stage
//! on the reference. `staff/ci/random-scenarios` sets these variables, to run them on other correct code:
//!
//! - `SCENARIO_RUNNER`: the `labscenario` program with that code;
//! - `SCENARIO_STAGES`: the stages, with spaces between them;
//! - `SCENARIO_COUNT`: the number of scenarios for each;
//! - `SCENARIO_VARIANT`: set if the code may leave a stage unwritten, and to `lease` if it relies on clocks.

use std::collections::BTreeSet;
use std::env;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use labgrading::Class;
use labgrading::scenario::{STAGES, StageRules, System};
use labrpc::{Purpose, Stream};
use labscenario::{Action, Outcome, Scenario, Site, Step};
use labtrace::Verdict;
use serde::Deserialize;
use serde_json::{Value, json};

/// A word in capitals stands for a random one of its kind. A line may be listed twice, to make it more likely.
const SETTINGS: &[&str] = &[
    "servers COUNT",
    "voters COUNT",
    "clients COUNT",
    "groups 3",
    "shards OWNERS",
    "snapshots COUNT",
    "limit BYTES",
    "latency DELAY",
];

const CALLS: &[&str] = &[
    "submit LEADER VALUE",
    "submit SERVER VALUE",
    "read SERVER",
    "add SERVER",
    "remove SERVER",
    "add SERVER via SERVER",
    "remove SERVER via SERVER",
    "get CLIENT KEY",
    "put CLIENT KEY VALUE",
    "append CLIENT KEY VALUE",
    "append CLIENT KEY",
    "swap CLIENT KEY VALUE VALUE",
    "acquire CLIENT",
    "write CLIENT",
    "release CLIENT",
    "transact CLIENT PART",
    "transact CLIENT PART PART",
    "transact CLIENT PART PART PART PART",
    "change CONTROLLER GROUPS",
    "recover CONTROLLER",
];

const FAULTS: &[&str] = &[
    "crash NODE",
    "restart NODE",
    "restart SERVER",
    "pause NODE",
    "resume NODE",
    "isolate NODE",
    "cut NODE NODE",
    "heal NODE NODE",
    "heal NODE",
    "heal",
    "timeout SERVER",
    "hold timers SERVER",
    "release timers",
    "deliver held",
    "before SERVER saves restart SERVER",
    "after SERVER saves restart SERVER",
    "after SERVER sends isolate SERVER",
    "after DELAY of leadership restart LEADER",
    "TRIGGER drop it",
    "TRIGGER hold it",
    "TRIGGER duplicate it",
    "TRIGGER pause CALLER",
    "TRIGGER restart CALLER",
    "TRIGGER restart LEADER",
];

struct Generator {
    random: Stream,
    stage: &'static StageRules,
    has_leases: bool,
    text: String,
}

impl Generator {
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.random.below(choices.len() as u64) as usize]
    }

    fn expand(&mut self, template: &str) -> String {
        let mut words = Vec::new();
        let is_sharded = self.stage.system == System::Sharded;
        for word in template.split(' ') {
            let choices: &[&str] = match word {
                "COUNT" => &["1", "2", "3", "3", "4", "5", "7"],
                "OWNERS" => &["XXXXYYYY", "YYYYYYYX", "XXXXXXXX", "XYZXYZXY"],
                "BYTES" => &["1", "64", "300", "1000"],
                "DELAY" => &["1ms", "5ms", "20ms", "50ms"],
                "LEADER" if is_sharded => &["X.leader", "Y.leader", "Z.leader"],
                "LEADER" => &["leader"],
                "SERVER" if is_sharded => &["LEADER", "LEADER", "X0", "X1", "X2", "Y0", "Y1", "Y2", "Z0"],
                "SERVER" => &["LEADER", "LEADER", "S0", "S1", "S2", "S3", "S4", "S5", "S6"],
                "CLIENT" => &["C0", "C1", "C2"],
                "CONTROLLER" => &["K0", "K1"],
                "CALLER" => &["CLIENT", "CLIENT", "CONTROLLER"],
                "NODE" => &["SERVER", "CALLER"],
                "KEY" => &[r#""k0""#, r#""k7""#, r#""k7""#, r#""""#],
                "VALUE" => &[r#""""#, r#""a""#, r#""apples,""#, r#""x 0 1 y""#],
                "PART" => &["get KEY", "append KEY", "append KEY", "expect KEY VALUE", r#"expect KEY """#],
                "GROUPS" => &["X", "Y", "X Y", "Y Z", "X Y Z"],
                "TRIGGER" => &["after CALLER sends KIND", "before CALLER receives KIND reply"],
                "KIND" => &["Execute", "Freeze", "Install", "Delete", "Prepare", "Decide", "Resolve", "Swap"],
                _ => {
                    words.push(word.to_owned());
                    continue;
                }
            };
            let chosen = self.pick(choices);
            words.push(self.expand(chosen));
        }
        words.join(" ")
    }

    /// Adds a line if the stage allows it.
    fn add(&mut self, line: &str) -> bool {
        let text = format!("{}{line}\n", self.text);
        let Ok(scenario) = text.parse::<Scenario>() else { return false };
        if self.has_leases && scenario.steps.iter().any(|step| step.action.moves_a_clock()) {
            return false;
        }
        self.text = text;
        true
    }

    /// Adds settings, calls, and faults that name no message.
    fn draw(&mut self) {
        for setting in SETTINGS {
            let line = self.expand(setting);
            if self.random.chance(0.5) {
                self.add(&line);
            }
        }
        // A lock changes hands only after a lease.
        let gap_max = if self.stage.system == System::Lock { 1_200 } else { 300 };
        let mut at = 0;
        for _ in 0..self.random.range(4..25) {
            if self.random.chance(0.7) {
                at += self.random.below(gap_max);
            }
            let is_call = self.random.chance(0.55);
            for _ in 0..50 {
                let template = self.pick(if is_call { CALLS } else { FAULTS });
                let action = self.expand(template);
                if self.add(&format!("at {at}ms {action}")) {
                    break;
                }
            }
        }
        self.add(&format!("duration {}ms", at + 1_001));
    }

    /// Adds faults at the messages and the unlocks of the run so far.
    fn draw_at_sites(&mut self, sites: &[(Duration, Site)]) {
        for _ in 0..self.random.below(5).min(sites.len() as u64) {
            let (at, site) = &sites[self.random.below(sites.len() as u64) as usize];
            let at = at.as_millis() as u64;
            let later = at + self.random.below(3_000);
            match site {
                Site::Sent(message) => {
                    let verb = self.pick(&["drop", "hold", "duplicate"]);
                    self.add(&format!("at {}ms {verb} {message}", at + 1));
                    let verb = self.pick(&["deliver", "deliver copy", "drop original"]);
                    self.add(&format!("at {later}ms {verb} {message}"));
                }
                Site::Unlocked(server, file, line) | Site::UnlockedIn(server, file, line, _) => {
                    let span = self.pick(&["5ms", "200ms", "2s"]);
                    self.add(&format!("at {at}ms stall S{server} {file}:{line} for {span}"));
                }
                _ => {}
            }
        }
    }
}

#[derive(Deserialize)]
struct Reply {
    failure: Option<(Verdict, Vec<Outcome>)>,
    sites: Vec<(Duration, Site)>,
}

/// A process that runs scenarios, as it does for a search.
struct Worker {
    child: Child,
    output: BufReader<ChildStdout>,
    support: Value,
}

impl Worker {
    fn start() -> Worker {
        let program = env::var("SCENARIO_RUNNER").unwrap_or(env!("CARGO_BIN_EXE_labscenario").into());
        let probe = Command::new(&program).arg("probe").output().expect("it is built");
        let mut command = Command::new(&program);
        let mut child =
            command.arg("worker").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it is built");
        let output = BufReader::new(child.stdout.take().expect("it is piped"));
        Worker { child, output, support: serde_json::from_slice(&probe.stdout).expect("it prints JSON") }
    }

    fn run(&mut self, scenario: &str, for_stalls: bool) -> Reply {
        let wanted = json!({ "until": Duration::MAX, "for_stalls": for_stalls });
        let request = json!({ "scenario": scenario, "support": self.support, "wanted": wanted });
        writeln!(self.child.stdin.as_mut().expect("it is piped"), "{request}").expect("it is running");
        for line in (&mut self.output).lines() {
            if let Some(reply) = line.expect("it prints text").strip_prefix("labscenario reply: ") {
                return serde_json::from_str(reply).expect("it prints JSON");
            }
        }
        panic!("this scenario ended the process:\n{scenario}");
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // Waiting closes its input, which makes it exit.
        _ = self.child.wait();
    }
}

/// Draws and runs one scenario, and returns its text with its failure.
fn try_seed(worker: &mut Worker, stage: &'static StageRules, seed: u64) -> (String, Option<Verdict>) {
    let mut generator = Generator {
        random: Stream::new(seed, Purpose::Faults, 0),
        stage,
        has_leases: env::var("SCENARIO_VARIANT").is_ok_and(|variant| variant == "lease"),
        text: format!("raftlab scenario 1\nstage {stage}\nseed {seed}\n"),
    };
    generator.draw();
    let mut reply = worker.run(&generator.text, seed.is_multiple_of(3));
    if reply.failure.is_none() {
        generator.draw_at_sites(&reply.sites);
        let end = generator.text.parse::<Scenario>().expect("each line was checked").settings.duration
            - Duration::from_millis(1);
        generator.add(&Step::new(end, Action::Finish).to_string());
        reply = worker.run(&generator.text, false);
    }
    (generator.text, reply.failure.map(|(failure, _)| failure))
}

#[test]
fn no_scenario_of_a_stage_fails_on_correct_code() {
    let named = env::var("SCENARIO_STAGES").ok();
    let count: u64 = env::var("SCENARIO_COUNT").map_or(10, |count| count.parse().unwrap());
    let mut failures = 0;
    for stage in STAGES.iter().filter(|stage| named.as_ref().is_none_or(|named| named.contains(stage.id))) {
        let mut worker = Worker::start();
        let mut verbs = BTreeSet::new();
        for seed in 1..=count {
            let (text, failure) = try_seed(&mut worker, stage, seed);
            verbs.extend(text.parse::<Scenario>().unwrap().steps.iter().map(|step| step.action.verb()));
            let Some(failure) = failure else { continue };
            if failure.class == Class::NotStarted.to_string() && env::var_os("SCENARIO_VARIANT").is_some() {
                println!("{stage} is not written");
                break;
            }
            let file = format!("{}/{}-{seed}.scenario", env!("CARGO_TARGET_TMPDIR"), stage.id);
            std::fs::write(&file, text).unwrap();
            println!("FAIL {file}: {}", failure.summary);
            failures += 1;
            worker = Worker::start();
        }
        println!("{stage}: {} kinds of action", verbs.len());
    }
    assert_eq!(failures, 0);
}
