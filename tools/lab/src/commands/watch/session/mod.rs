//! The state of the interactive screen, and what each key does to it.

use std::collections::BTreeMap;
use std::mem;

use crossterm::event::KeyCode;
use labgrading::scenario::StageRules;
use labgrading::{Catalog, Stage, Test};

use super::guide::Guide;
use super::job::Job;
use crate::commands::hint::{self, Interface, Request};
use crate::error::Error;
use crate::kit::Kit;
use crate::kit::chapters::{self, Passage, Purpose};
use crate::run::compile_error;
use crate::run::next_step::{failure, teaches};
use crate::show::dashboard::{self, Dashboard};
use crate::show::{WatchBody, WatchScreen};
use crate::terminal::{self, Size};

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
    /// The job with this subcommand, and its output as of the last frame.
    Job {
        command: &'static str,
        output: String,
    },
    /// The tests of this one's stage, with the cursor on it.
    List(&'a Test),
}

/// The whole screen, and what it was made for.
struct Frame {
    size: Size,
    progress: Option<String>,
    text: String,
}

pub(super) struct Session<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    /// After changing it, call [`Session::refresh`].
    pub(super) guide: Guide<'a>,
    screen: WatchScreen<'a>,
    is_in_long_run: bool,
    pane: Pane<'a>,
    /// The first line of the pane that is shown, and the number that fit.
    scroll: usize,
    height: usize,
    jobs: BTreeMap<&'static str, Job>,
    /// Lays out the screen's body for a width. For a report, that takes far longer than a frame.
    lay_out: fn(&WatchBody, usize) -> String,
    /// Its results, by width. They outlast other panes, and the results of other tests.
    body_layouts: BTreeMap<usize, String>,
    /// The text of the current pane, by the size of the terminal.
    pane_layouts: BTreeMap<Size, String>,
    /// The last frame, until something in it may have changed.
    frame: Option<Frame>,
}

impl<'a> Session<'a> {
    pub(super) fn new(catalog: &'a Catalog, kit: &'a Kit, guide: Guide<'a>) -> Session<'a> {
        let screen = guide.screen();
        Session {
            catalog,
            kit,
            guide,
            screen,
            is_in_long_run: false,
            pane: Pane::Main,
            scroll: 0,
            height: 0,
            jobs: BTreeMap::new(),
            lay_out: WatchBody::laid_out,
            body_layouts: BTreeMap::new(),
            pane_layouts: BTreeMap::new(),
            frame: None,
        }
    }

    pub(super) fn note_save(&mut self) {
        self.refresh();
        // It was searching the old code.
        self.end_search();
        // The student may be reading these while typing, in an editor that saves automatically.
        if !matches!(self.pane, Pane::Book { .. } | Pane::Task(_) | Pane::List(_)) {
            self.show(Pane::Main);
        }
    }

    pub(super) fn set_in_long_run(&mut self, is_in_long_run: bool) {
        if mem::replace(&mut self.is_in_long_run, is_in_long_run) != is_in_long_run {
            self.frame = None;
        }
    }

    pub(super) fn end_search(&mut self) {
        self.jobs.remove("search");
        if matches!(self.pane, Pane::Job { command: "search", .. }) {
            self.show(Pane::Main);
        }
    }

    /// Brings the screen up to date with the guide.
    pub(super) fn refresh(&mut self) {
        let before = mem::replace(&mut self.screen, self.guide.screen());
        if before.body != self.screen.body {
            self.body_layouts.clear();
        }
        if matches!(self.pane, Pane::Main | Pane::List(_)) {
            self.pane_layouts.clear();
        }
        self.frame = None;
        // A hint is about the result that it was asked for.
        let is_same = match (&before.body, &self.screen.body) {
            (WatchBody::Report(brief), WatchBody::Report(full)) if brief.leads.is_brief => {
                brief.heading == full.heading
            }
            (before, now) => before == now,
        };
        let is_new = !is_same || before.is_outdated != self.screen.is_outdated;
        let task = |screen: &WatchScreen<'a>| screen.task.map(|test| (test.stage(), test.owning_task));
        let is_other_task = matches!(self.pane, Pane::Task(_)) && task(&before) != task(&self.screen);
        if is_other_task || (is_new && matches!(self.pane, Pane::Main | Pane::Text(_))) {
            self.show(Pane::Main);
        }
    }

    fn show(&mut self, pane: Pane<'a>) {
        self.set_pane(pane);
        self.scroll = 0;
    }

    /// Like [`Session::show`], but does not scroll.
    fn set_pane(&mut self, pane: Pane<'a>) {
        self.pane = pane;
        self.pane_layouts.clear();
        self.frame = None;
    }

    /// The test on the screen or, if there is none, the stage's last.
    fn position(&self) -> Option<&'a Test> {
        self.screen.focus.or_else(|| self.catalog.tests_of(&self.screen.stage.id).last())
    }

    pub(super) fn press(&mut self, code: KeyCode) {
        self.frame = None;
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
            (&Pane::List(test), KeyCode::Enter) => self.choose(test),
            (&Pane::List(test), KeyCode::Left | KeyCode::Right) => {
                let firsts =
                    self.catalog.stages.iter().filter_map(|stage| self.catalog.tests_of(&stage.id).next());
                let step = if code == KeyCode::Left { -1 } else { 1 };
                self.show(Pane::List(moved(firsts, |first| first.stage() == test.stage(), step)));
            }
            (&Pane::List(test), _) if lines != 0 => {
                let tests = dashboard::listed(self.catalog, test.stage());
                self.set_pane(Pane::List(moved(tests, |other| other.id == test.id, lines)));
            }
            _ if lines != 0 => self.scroll = self.scroll.saturating_add_signed(lines),
            (_, KeyCode::Esc | KeyCode::Enter) => self.show(Pane::Main),
            (_, KeyCode::Char('n')) => {
                self.guide.follow_course();
                self.refresh();
                self.show(Pane::Main);
            }
            (_, KeyCode::Char('g')) => self.go_to(self.screen.way_on.map(|way| way.to)),
            (Pane::Main, KeyCode::Char(digit @ '1'..='9')) => {
                self.go_to(self.screen.offers.get(digit as usize - '1' as usize).copied());
            }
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

    fn go_to(&mut self, stage: Option<&Stage>) {
        let Some(stage) = stage else { return };
        self.guide.choose_stage(&stage.id);
        self.refresh();
        self.show(Pane::Main);
    }

    /// Works on this test, and grades its stage.
    fn choose(&mut self, test: &'a Test) {
        self.guide.choose(self.guide.work().choice().with_test(test));
        self.refresh();
        let has_passed = self.screen.grades.has_passed(&test.id);
        self.show(if has_passed {
            Pane::Text(format!("{} passes: {}.", test.id, test.title))
        } else {
            Pane::Main
        });
    }

    fn pane_for(&mut self, key: char, test: &'a Test) -> Result<Option<Pane<'a>>, Error> {
        let has_report = matches!(self.screen.body, WatchBody::Report(_));
        let has_failed = has_report || failure(&self.screen.grades, test).is_some();
        Ok(Some(match key {
            'h' | 'd' | 's' if self.screen.is_outdated => {
                Pane::Text("Your new code is being graded. Its result will appear here.".into())
            }
            'h' | 'd' | 's' if matches!(self.screen.body, WatchBody::Error(_)) => {
                let hint =
                    compile_error::current(self.kit)?.filter(|_| key == 'h').map(|build| build.error.hint());
                let text = hint.unwrap_or("Your code cannot be run yet.\n".into());
                Pane::Text(text + "\nPress Esc to see the error.")
            }
            'h' if has_failed => Pane::Text(self.hint(Request::Obstacle(test))?),
            'h' | 't' => Pane::Task(self.hint(Request::Task(self.task_beside(test).unwrap_or(test)))?),
            'b' => Pane::Book { passage: self.passage(test)?, is_new: true },
            'l' => {
                let stage = self.screen.focus.map(|_| self.screen.stage);
                Pane::List(self.guide.work().other_failures(stage).first().unwrap_or(&test))
            }
            'd' if has_failed => self.start("play", &test.id)?,
            'd' => Pane::Text("There is no failing run to debug.".into()),
            's' if StageRules::named(test.stage()).is_none() => Pane::Text(format!(
                "The search covers only these stages: {}.",
                StageRules::ids().join(", ").to_uppercase()
            )),
            's' if self.screen.focus.is_some() && !has_failed => {
                Pane::Text(format!("{} has not failed, so there is nothing to search for yet.", test.id))
            }
            's' => self.start("search", test.stage())?,
            _ => return Ok(None),
        }))
    }

    /// A checkpoint of the task that the student is writing, if `test` is not of that task.
    fn task_beside(&self, test: &Test) -> Option<&'a Test> {
        self.screen.task.filter(|task| task.owning_task != test.owning_task)
    }

    /// The book's sections for `test` and for the task being written. The one more likely to hold the cause comes
    /// first.
    fn passage(&self, test: &Test) -> Result<Passage, Error> {
        let read = |test: &Test, purpose| {
            chapters::passage(
                self.kit,
                self.catalog.stage(test.stage()).expect("every test has a stage"),
                test,
                purpose,
            )
        };
        let is_own_rule = failure(&self.screen.grades, test).is_some_and(|grade| teaches(test, grade));
        let shown = read(test, if is_own_rule { Purpose::Rule } else { Purpose::Task })?;
        let Some(task) = self.task_beside(test) else { return Ok(shown) };
        let written = read(task, Purpose::Task)?;
        let [first, second] = if is_own_rule { [shown, written] } else { [written, shown] };
        Ok(Passage {
            markdown: format!("{}\n\n{}", first.markdown, &second.markdown[second.start..]),
            ..first
        })
    }

    fn hint(&self, request: Request<'_>) -> Result<String, Error> {
        hint::next(self.catalog, self.kit, &self.guide.work().latest, request, Interface::Watch)
    }

    /// Starts a command. A search that is still running is only shown again.
    fn start(&mut self, command: &'static str, argument: &str) -> Result<Pane<'a>, Error> {
        let arguments = vec![command.to_owned(), argument.to_owned()];
        if !self
            .jobs
            .get(command)
            .is_some_and(|job| command == "search" && job.arguments == arguments && job.is_running())
        {
            let job = Job::start(arguments, command == "play", self.jobs.remove(command))
                .map_err(|error| Error::Kit(format!("cannot start {command}: {error}")))?;
            self.jobs.insert(command, job);
        }
        Ok(Pane::Job { command, output: String::new() })
    }

    /// The keys that can work in the stage on the screen.
    fn keys(&self) -> String {
        let can_search = self.position().is_some_and(|test| StageRules::named(test.stage()).is_some());
        let search = if can_search { "  s search" } else { "" };
        let course = match self.guide.work().stage_to_set_aside() {
            Some(_) => "  n set aside",
            None if self.guide.work().choice().stage.is_some() => "  n course",
            None => "",
        };
        format!("h hint  t task  d debug{search}  b book  l list{course}  q quit")
    }

    /// The whole screen. `progress` says what the grader is doing, unless it is idle.
    pub(super) fn frame(&mut self, size: Size, progress: Option<String>) -> &str {
        self.read_job();
        let last = self.frame.take().filter(|last| last.size == size && last.progress == progress);
        let frame =
            last.unwrap_or_else(|| Frame { text: self.draw(size, progress.as_deref()), size, progress });
        &self.frame.insert(frame).text
    }

    /// Takes the new output of the job on the screen.
    fn read_job(&mut self) {
        let Pane::Job { command, ref output } = self.pane else { return };
        let latest = self.jobs.get_mut(command).map(Job::text).unwrap_or_default();
        if latest != *output {
            self.set_pane(Pane::Job { command, output: latest });
        }
    }

    fn draw(&mut self, size: Size, progress: Option<&str>) -> String {
        self.height = dashboard::pane_height(size);
        let mut stage = self.screen.stage;
        let mut keys = match self.pane {
            Pane::Main => self.keys(),
            Pane::List(cursor) => {
                let row = dashboard::listed(self.catalog, cursor.stage())
                    .position(|test| test.id == cursor.id)
                    .unwrap_or(0);
                self.scroll = self.scroll.clamp((row + 1).saturating_sub(self.height), row);
                stage = self.catalog.stage(cursor.stage()).unwrap_or(stage);
                LIST_KEYS.into()
            }
            _ => format!("Esc back  {}", self.keys()),
        };
        if keys.len() > size.columns {
            keys = format!("q quit  {keys}");
        }
        let width = size.columns;
        let text = self.pane_layouts.entry(size).or_insert_with(|| match self.pane {
            Pane::Main => {
                let body = self
                    .body_layouts
                    .entry(width)
                    .or_insert_with(|| (self.lay_out)(&self.screen.body, width));
                self.screen.text(body, width)
            }
            Pane::Text(ref text) | Pane::Task(ref text) => terminal::fitted(text, width),
            Pane::Book { ref passage, ref mut is_new } => {
                let (text, start) = book_text(passage, width, self.height);
                if mem::take(is_new) {
                    self.scroll = start;
                }
                text
            }
            Pane::Job { command, ref output } => {
                let purpose = if command == "search" { SEARCH_PURPOSE } else { "" };
                terminal::fitted(&format!("{purpose}{output}"), width)
            }
            Pane::List(cursor) => {
                let tests = dashboard::listed(self.catalog, cursor.stage());
                tests
                    .map(|test| dashboard::list_row(test, &self.screen.grades, test.id == cursor.id))
                    .collect()
            }
        });
        self.scroll = self.scroll.min(text.lines().count().saturating_sub(self.height));
        Dashboard {
            catalog: self.catalog,
            stage,
            screen: &self.screen,
            progress,
            is_in_long_run: self.is_in_long_run,
            text,
            scroll: self.scroll,
            keys: &keys,
        }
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

#[cfg(test)]
mod tests;
