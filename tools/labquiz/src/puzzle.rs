//! A puzzle: the learner finds a run that breaks the changed code, in the page or in a file.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use lab::Error;
use lab::kit::Kit;
use lab::run::scenario::{RunResult, read_scenario};
use lab::terminal::{put, say};
use labplay::{ChangedCode, QuizPage};
use serde_json::json;

use crate::attempt::{Attempt, Judge};
use crate::builds::Builds;
use crate::finder::{Found, blames_change};
use crate::screens::{self, Next};

const WHILE_UNSOLVED: &str = "h: hint   f: hand in a file   s: skip   q: quit ";
const ONCE_SOLVED: &str = "Enter: next   q: quit ";

pub(crate) struct Puzzle<'a> {
    found: &'a Found<'a>,
    /// The copy of the kit that has the change.
    root: &'a Path,
    shared: Arc<Shared>,
}

/// What the page's server needs too.
struct Shared {
    judge: Judge,
    known_actions: usize,
    is_solved: AtomicBool,
    /// False once the quiz has moved on, although the page may still show this puzzle.
    is_open: AtomicBool,
    /// The broken rules and the saved files that the terminal has reported from the page.
    reported: Mutex<BTreeSet<String>>,
}

impl<'a> Puzzle<'a> {
    /// Builds the code with and without the change. Returns `None` unless the known run still tells them apart.
    pub(crate) fn build(
        found: &'a Found<'a>,
        builds: &Builds<'a>,
        kit: &Kit,
    ) -> Result<Option<Puzzle<'a>>, Error> {
        let own = builds.own(found.stage)?;
        let Some(changed) = builds.changed(found.stage, &found.plain)? else { return Ok(None) };
        if blames_change(&found.known, &changed, &own)?.is_none() {
            return Ok(None);
        }
        let stage = found.stage.id.clone();
        let shared = Shared {
            judge: Judge {
                kit: kit.clone(),
                stage,
                known_run: found.known.scenario.clone(),
                changed,
                own,
                saved: Mutex::default(),
            },
            known_actions: found.result.fired().len(),
            is_solved: AtomicBool::new(false),
            is_open: AtomicBool::new(true),
            reported: Mutex::default(),
        };
        Ok(Some(Puzzle { found, root: builds.root(), shared: Arc::new(shared) }))
    }

    pub(crate) fn ask(&self, number: usize, page: &mut QuizPage) -> Result<Next, Error> {
        let Puzzle { found, shared, .. } = self;
        let start = found.known.start.as_deref().expect("a puzzle has a start");
        let url = page.show(self.for_page(number, start))?;
        put(screens::puzzle(number, found, &url));
        let mut hints = screens::hints(found).into_iter();
        let next = loop {
            let Some(line) = screens::prompt(shared.prompt()) else { break Next::Quit };
            match line.to_lowercase().as_str() {
                "q" => break Next::Quit,
                "s" => break Next::Another,
                "" if shared.is_solved.load(Ordering::SeqCst) => break Next::Another,
                "" => put("The puzzle is not solved yet.\n"),
                "h" => put(hints.next().unwrap_or_else(|| "There are no more hints.\n".into())),
                "f" => put(screens::how_to_hand_in(start)),
                // A terminal quotes the path of a file that is dropped on it.
                _ => self.hand_in(line.trim_matches(['"', '\'']))?,
            }
        };
        shared.is_open.store(false, Ordering::SeqCst);
        Ok(next)
    }

    fn hand_in(&self, file: &str) -> Result<(), Error> {
        let judged = read_scenario(Path::new(file)).and_then(|scenario| {
            self.shared.judge.judge(file, &scenario, RunResult::warn_of_skipped_actions)
        });
        match judged {
            Ok(attempt) => put(self.shared.note(&attempt)),
            // The learner can mend the file, and hand it in again.
            Err(Error::Usage(why) | Error::ScenarioDied(why)) => say(screens::paragraph(&why).trim_end()),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn for_page(&self, number: usize, start: &str) -> ChangedCode<'a> {
        let Found { stage, excerpt, known, result, .. } = self.found;
        let puzzle = json!({
            "stage": stage.id,
            "rule": known.rule,
            "verbs": screens::verbs(result),
            "actions": self.shared.known_actions,
            "scenario": known.scenario,
        });
        let shared = self.shared.clone();
        ChangedCode {
            name: format!("puzzle-{number}.scenario"),
            scenario: start.into(),
            runner: shared.judge.changed.clone(),
            root: self.root,
            about: json!({ "number": number, "change": excerpt, "puzzle": puzzle }),
            judge: Some(Box::new(move |scenario| Ok(json!(shared.judge_page(scenario)?)))),
        }
    }
}

impl Shared {
    fn prompt(&self) -> &'static str {
        if self.is_solved.load(Ordering::SeqCst) { ONCE_SOLVED } else { WHILE_UNSOLVED }
    }

    /// Notes an attempt, and returns what the terminal says about it.
    fn note(&self, attempt: &Attempt) -> String {
        self.is_solved.fetch_or(matches!(attempt, Attempt::Solved { .. }), Ordering::SeqCst);
        screens::attempt(attempt, &self.judge.stage, self.known_actions)
    }

    /// The terminal, which is waiting at its prompt, reports only a solution or a bug.
    fn judge_page(&self, scenario: &str) -> Result<Attempt, Error> {
        let attempt = self.judge.judge("the scenario", scenario, |_| {})?;
        if let Attempt::Solved { rule: news, .. } | Attempt::OwnBug { file: news, .. } = &attempt
            && self.is_open.load(Ordering::SeqCst)
            && self.reported.lock().unwrap_or_else(PoisonError::into_inner).insert(news.clone())
        {
            let text = self.note(&attempt);
            put(format_args!("\n{text}{}", self.prompt()));
        }
        Ok(attempt)
    }
}
