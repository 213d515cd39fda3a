//! The state of the interactive screen, and what each key does to it.

use std::collections::BTreeMap;
use std::mem;

use crossterm::event::KeyCode;
use labgrading::{Catalog, Stage, Test};
use labtrace::report::Report;

use super::job::Job;
use super::round::Update;
use crate::commands::hint::{self, Interface, Request};
use crate::error::Error;
use crate::kit::chapters::{self, Passage};
use crate::kit::{Code, Kit};
use crate::run::compile_error;
use crate::run::grade::is_reportable;
use crate::run::next_step::Work;
use crate::run::saved_grades::{self, SavedGrades};
use crate::run::scenario::SEARCH_STAGES;
use crate::show::WatchScreen;
use crate::show::dashboard::{self, Dashboard};
use crate::terminal::{self, Size};

const KEYS: &str = "h hint  t task  d debug  s search  b book  l list";
const SEARCH_PURPOSE: &str =
    "The search looks for a short run that fails. It can miss a bug that a test has found.\n\n";
const LIST_KEYS: &str = "up/down test  left/right stage  Enter choose  Esc back  q quit";

/// What the middle of the screen shows.
enum Pane<'a> {
    /// The compiler's errors, the current test's report, or what to write next.
    Main,
    Text(String),
    /// The hints for a task.
    Task(String),
    /// A part of the book. `is_new` until it has been scrolled to its start.
    Book {
        passage: Passage,
        is_new: bool,
    },
    /// The output of the job with this subcommand.
    Job(&'static str),
    /// The tests of this one's stage, with the cursor on it.
    List(&'a Test),
}

pub(super) struct Session<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    /// The tests that are graded; empty to follow the course.
    selected: Vec<&'a Test>,
    is_selection_new: bool,
    /// The test that was chosen from the list, until it passes.
    chosen: Option<&'a Test>,
    /// The test to work on, and what to say if it has no report.
    current: Option<&'a Test>,
    guidance: String,
    /// Announces the stage that the last edit has completed.
    completion: String,
    /// The current test before the last edit.
    previous: Option<&'a Test>,
    results: WatchScreen,
    saved: SavedGrades,
    /// The latest report of each failing test.
    reports: BTreeMap<String, Report>,
    pane: Pane<'a>,
    /// The first line of the pane that is shown, and the number that fit.
    scroll: usize,
    height: usize,
    jobs: BTreeMap<&'static str, Job>,
}

impl<'a> Session<'a> {
    pub(super) fn new(catalog: &'a Catalog, kit: &'a Kit, selected: Vec<&'a Test>) -> Session<'a> {
        let (guidance, completion, results, saved, reports, jobs) = Default::default();
        let mut session = Session {
            catalog,
            kit,
            selected,
            is_selection_new: false,
            chosen: None,
            current: None,
            previous: None,
            guidance,
            completion,
            results,
            saved,
            reports,
            pane: Pane::Main,
            scroll: 0,
            height: 0,
            jobs,
        };
        session.refresh();
        session
    }

    pub(super) fn begin_round(&mut self) {
        self.previous = self.current;
        // It was searching the old code.
        self.end_search();
        // The student may be reading these while typing, in an editor that saves automatically.
        if !matches!(self.pane, Pane::Book { .. } | Pane::Task(_) | Pane::List(_)) {
            self.show(Pane::Main);
        }
    }

    pub(super) fn end_search(&mut self) {
        self.jobs.remove("search");
        if matches!(self.pane, Pane::Job("search")) {
            self.show(Pane::Main);
        }
    }

    /// The tests to grade, if a key has changed them since the last call.
    pub(super) fn take_new_selection(&mut self) -> Option<Vec<&'a Test>> {
        mem::take(&mut self.is_selection_new).then(|| self.selected.clone())
    }

    pub(super) fn update(&mut self, update: Update) {
        match update {
            Update::Warnings(warnings) => self.results.warnings = warnings,
            Update::Built => self.results.error.clear(),
            Update::Results(results) => {
                for grade in results.grades.iter().flat_map(|grades| &grades.0) {
                    match grade.report().filter(|_| is_reportable(grade)) {
                        Some(report) => self.reports.insert(grade.test.id.clone(), report),
                        None => self.reports.remove(&grade.test.id),
                    };
                }
                self.results = *results;
                self.refresh();
            }
        }
    }

    /// Finds the test to work on.
    fn refresh(&mut self) {
        let found = saved_grades::read(self.kit).and_then(|saved| {
            self.chosen = self.chosen.filter(|test| saved.is_open(&test.id));
            let work = Work::read(self.catalog, self.kit, &saved, &[Code::STUDENT])?;
            let next = if self.selected.is_empty() {
                work.test()
            } else {
                work.test_among(self.selected.iter().copied())
            };
            self.current = self.chosen.or(next.and_then(|test| self.catalog.test(&test.id)));
            self.completion = self.current.map(|_| work.completion("")).unwrap_or_default();
            self.guidance = match self.current {
                Some(test) => work.guidance(test),
                None if self.selected.is_empty() => work.describe(""),
                None => format!(
                    "The selected tests pass. Press n to continue with the course.\n\n{}",
                    work.describe("")
                ),
            };
            Ok(saved)
        });
        match found {
            Ok(saved) => self.saved = saved,
            Err(error) => self.guidance = error.to_string(),
        }
    }

    fn show(&mut self, pane: Pane<'a>) {
        (self.pane, self.scroll) = (pane, 0);
    }

    /// The current test or, if all have passed, the last one.
    fn position(&self) -> Option<&'a Test> {
        let last = || self.catalog.tests.iter().rfind(|test| self.saved.has_passed(&test.id));
        self.current.or(self.selected.last().copied()).or_else(last).or(self.catalog.tests.first())
    }

    fn stage_of(&self, test: &Test) -> &'a Stage {
        self.catalog.stage(test.stage()).expect("every test has a stage")
    }

    pub(super) fn press(&mut self, code: KeyCode) {
        let page = self.height.saturating_sub(1).max(1) as isize;
        let lines = match code {
            KeyCode::Up | KeyCode::Char('k') => -1,
            KeyCode::Down | KeyCode::Char('j') => 1,
            KeyCode::PageUp => -page,
            KeyCode::PageDown | KeyCode::Char(' ') => page,
            KeyCode::Home => isize::MIN,
            KeyCode::End => isize::MAX,
            _ => 0,
        };
        match (&self.pane, code) {
            (&Pane::List(test), KeyCode::Enter) => self.choose(Some(test)),
            (&Pane::List(test), KeyCode::Left | KeyCode::Right) => {
                let firsts =
                    self.catalog.stages.iter().filter_map(|stage| self.catalog.tests_of(&stage.id).next());
                let step = if code == KeyCode::Left { -1 } else { 1 };
                self.show(Pane::List(moved(firsts, |first| first.stage() == test.stage(), step)));
            }
            (&Pane::List(test), _) if lines != 0 => {
                self.pane = Pane::List(moved(
                    self.catalog.tests_of(test.stage()),
                    |other| other.id == test.id,
                    lines,
                ));
            }
            _ if lines != 0 => self.scroll = self.scroll.saturating_add_signed(lines),
            (_, KeyCode::Esc | KeyCode::Enter) => self.show(Pane::Main),
            (_, KeyCode::Char('n')) => self.choose(None),
            (_, KeyCode::Char(key)) => {
                if let Some(pane) = self.position().and_then(|test| self.pane_for(key, test).transpose()) {
                    self.show(pane.unwrap_or_else(|error| Pane::Text(error.to_string())));
                    // The newest hint is the last.
                    self.scroll = if matches!(key, 'h' | 't') { usize::MAX } else { 0 };
                }
            }
            _ => {}
        }
    }

    /// Works on this test and grades its stage, or else follows the course again.
    fn choose(&mut self, test: Option<&'a Test>) {
        let is_elsewhere =
            test.map(Test::stage) != self.position().map(Test::stage) || !self.selected.is_empty();
        if is_elsewhere {
            self.selected = test.iter().flat_map(|test| self.catalog.tests_of(test.stage())).collect();
            self.is_selection_new = true;
        }
        self.chosen = test;
        self.refresh();
        let passed = test.filter(|test| !is_elsewhere && self.saved.has_passed(&test.id));
        self.show(
            passed.map_or(Pane::Main, |test| Pane::Text(format!("{} passes: {}.", test.id, test.title))),
        );
    }

    fn pane_for(&mut self, key: char, test: &'a Test) -> Result<Option<Pane<'a>>, Error> {
        Ok(Some(match key {
            'h' | 'd' | 's' if !self.results.error.is_empty() => {
                let hint =
                    compile_error::current(self.kit)?.filter(|_| key == 'h').map(|build| build.error.hint());
                let text = hint.unwrap_or("Your code cannot be run yet.\n".into());
                Pane::Text(text + "\nPress Esc to see the error.")
            }
            'h' if self.reports.contains_key(&test.id) || self.saved.has_passed(&test.id) => {
                Pane::Text(self.hint(Request::Obstacle(test))?)
            }
            'h' => Pane::Task(self.hint(Request::Obstacle(test))?),
            't' => Pane::Task(self.hint(Request::Task(test))?),
            'b' => {
                Pane::Book { passage: chapters::passage(self.kit, self.stage_of(test), test)?, is_new: true }
            }
            'l' => Pane::List(test),
            'd' if self.reports.contains_key(&test.id) => self.start("play", &test.id)?,
            'd' => Pane::Text(format!("{} has no failing run to debug.", test.id)),
            's' if self.current.is_some() && !self.reports.contains_key(&test.id) => {
                Pane::Text(format!("{} has not failed, so there is nothing to search for yet.", test.id))
            }
            's' if SEARCH_STAGES.contains(&test.stage()) => self.start("search", test.stage())?,
            's' => Pane::Text(format!(
                "The search covers only these stages: {}.",
                SEARCH_STAGES.join(", ").to_uppercase()
            )),
            _ => return Ok(None),
        }))
    }

    fn hint(&self, request: Request<'_>) -> Result<String, Error> {
        hint::next(self.catalog, self.kit, &self.saved, request, Interface::Watch)
    }

    /// Starts a command. A search that is still running is only shown again.
    fn start(&mut self, command: &'static str, argument: &str) -> Result<Pane<'a>, Error> {
        let arguments = vec![command.to_owned(), argument.to_owned()];
        if !self
            .jobs
            .get_mut(command)
            .is_some_and(|job| command == "search" && job.arguments == arguments && job.is_running())
        {
            let job = Job::start(arguments)
                .map_err(|error| Error::Kit(format!("cannot start {command}: {error}")))?;
            self.jobs.insert(command, job);
        }
        Ok(Pane::Job(command))
    }

    fn main_text(&self, width: usize) -> String {
        let WatchScreen { error, warnings, .. } = &self.results;
        let report = self.current.and_then(|test| self.reports.get(&test.id));
        let body = match report {
            _ if !error.is_empty() => terminal::fitted(error, width),
            Some(report) => terminal::rendered(report, width),
            None => terminal::fitted(&self.guidance, width),
        };
        let warnings = String::from_iter(warnings.iter().map(|warning| format!("warning: {warning}\n\n")));
        let news = match (self.current, report) {
            _ if !error.is_empty() => String::new(),
            (Some(test), Some(_)) if !self.completion.is_empty() => {
                let (done, next) = (&self.completion, test.stage().to_uppercase());
                format!("{done}\n{next} continues with this failure; press b to read about it.\n\n")
            }
            (_, Some(_)) => self.new_task().unwrap_or_default(),
            _ if !self.completion.is_empty() => format!("{}\n", self.completion),
            _ => String::new(),
        };
        terminal::fitted(&(warnings + &news), width) + &body
    }

    /// Announces the task that the last edit has reached, whose first failure would otherwise look like a regression.
    fn new_task(&self) -> Option<String> {
        let (previous, current) = (self.previous?, self.current?);
        let (done, next) = (previous.task?, current.task?);
        // A panic or a deadlock comes from code that the student has already written.
        if self.saved.tests.get(&current.id).is_some_and(|grade| grade.is_line) {
            return None;
        }
        let mut earlier =
            self.catalog.tests_of(current.stage()).filter(|test| test.task.is_some_and(|task| task <= done));
        (previous.stage() == current.stage() && !earlier.any(|test| self.saved.is_open(&test.id))).then(|| {
            format!("Task {done} is complete. Task {next} starts with this failure; press b to read about it.\n\n")
        })
    }

    /// The whole screen. `progress` says what the grader is doing, unless it is idle.
    pub(super) fn frame(&mut self, size: Size, progress: Option<&str>) -> String {
        let course = if self.selected.is_empty() && self.chosen.is_none() { "" } else { "  n course" };
        let main_keys = format!("{KEYS}{course}  q quit");
        let (mut shown, mut keys) = (self.position(), format!("Esc back  {main_keys}"));
        self.height = dashboard::pane_height(size);
        let text = match self.pane {
            Pane::Main => {
                keys = main_keys;
                self.main_text(size.columns)
            }
            Pane::Text(ref text) | Pane::Task(ref text) => terminal::fitted(text, size.columns),
            Pane::Book { ref passage, ref mut is_new } => {
                let (text, start) = book_text(passage, size.columns, self.height);
                if mem::take(is_new) {
                    self.scroll = start;
                }
                text
            }
            Pane::Job(command) => {
                let purpose = if command == "search" { SEARCH_PURPOSE } else { "" };
                let output = self.jobs.get_mut(command).map(Job::text).unwrap_or_default();
                terminal::fitted(&format!("{purpose}{output}"), size.columns)
            }
            Pane::List(cursor) => {
                let tests = || self.catalog.tests_of(cursor.stage());
                let row = tests().position(|test| test.id == cursor.id).unwrap_or(0);
                self.scroll = self.scroll.clamp((row + 1).saturating_sub(self.height), row);
                (shown, keys) = (Some(cursor), LIST_KEYS.into());
                tests().map(|test| dashboard::list_row(test, &self.saved, test.id == cursor.id)).collect()
            }
        };
        if keys.len() > size.columns {
            keys = format!("q quit  {keys}");
        }
        self.scroll = self.scroll.min(text.lines().count().saturating_sub(self.height));
        let Session { catalog, ref saved, ref results, scroll, .. } = *self;
        Dashboard { catalog, saved, test: shown, results, progress, text: &text, scroll, keys: &keys }
            .draw(size)
    }
}

/// Lays out a passage, and returns the line at which it starts. Blank lines at the end let that line reach the top of a
/// pane of this `height`.
fn book_text(Passage { markdown, start }: &Passage, width: usize, height: usize) -> (String, usize) {
    let [before, rest] = [&markdown[..*start], &markdown[*start..]].map(|part| dashboard::prose(part, width));
    let before = if before.is_empty() { before } else { before + "\n\n" };
    let padding = "\n".repeat((height + 1).saturating_sub(rest.lines().count()));
    (format!("{before}{rest}{padding}"), before.lines().count())
}

/// The test that is `step` places after the current one, or as near to that as there is one.
fn moved<'a>(
    tests: impl Iterator<Item = &'a Test>,
    is_current: impl Fn(&Test) -> bool,
    step: isize,
) -> &'a Test {
    let tests = Vec::from_iter(tests);
    let place = tests.iter().position(|test| is_current(test)).unwrap_or(0);
    tests[place.saturating_add_signed(step).min(tests.len() - 1)]
}
