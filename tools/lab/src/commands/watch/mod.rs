//! `cargo lab watch`: one screen for the student's loop of editing, grading and debugging.
//!
//! The main loop polls the files (`files.rs`), and takes keys, signals and results from one queue (`events.rs`).
//! `guide/` decides what to run and what to show, and `scheduler.rs` starts and cancels the rounds of grading
//! (`round.rs`), and the long runs between them (`long_run.rs`).
//! `session/` handles the keys (`keys.rs`), and `job.rs` runs the commands that they start.
//! Between events, the loop only checks the files' metadata (`stamps.rs`), and reuses the last frame.
//! Without a terminal, each result is appended to the output instead.

mod events;
mod files;
mod guide;
mod job;
mod keys;
mod long_run;
mod round;
mod scheduler;
mod session;
mod stamps;

use std::sync::mpsc::{self, Receiver};
use std::{io, mem, thread};

use labgrading::Catalog;
use labgrading::early_exit::Shortage;

use self::events::Event;
use self::guide::Guide;
use self::keys::Key;
use self::scheduler::Scheduler;
use self::session::Session;
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::Kit;
use crate::show::{self, WatchBody};
use crate::terminal::full_screen::FullScreen;
use crate::terminal::{self, Size, interrupt, put};

/// The memory that the screen, the reports and the threads' stacks may need.
const MEMORY_BYTES: usize = 64 << 20;

/// Regrades the code after each save, until the user quits. `names` may choose a stage or a test.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, names: &[String]) -> Result<u8, Error> {
    // A failed allocation would leave the terminal in raw mode.
    if let Some(shortage) = Shortage::of_memory(MEMORY_BYTES) {
        return Err(Error::shortage("`watch` cannot start.", shortage));
    }
    let named = if names.is_empty() { Vec::new() } else { catalog.select(names)? };
    let (queue, events) = mpsc::channel();
    thread::scope(|scope| {
        let mut scheduler = Scheduler::new(scope, catalog, kit, queue.clone());
        let mut guide = Guide::new(catalog);
        scheduler.announce_version(&mut guide);
        match named[..] {
            [] => {}
            [test] => guide.choose(guide.work().chosen.with_stage(None).with_test(test)),
            [.., last] => guide.choose_stage(last.stage()),
        }
        if !(FullScreen::is_available() && terminal::can_rewrite()) {
            events::forward_quit(queue)?;
            print_results(&mut scheduler, guide, &events);
            return Ok(PASSED);
        }
        #[cfg(unix)]
        events::forward_signals(queue.clone())?;
        events::forward_terminal(queue)?;
        match interact(&mut scheduler, Session::new(catalog, kit, guide), &events) {
            Err(error) if FullScreen::is_available() => {
                Err(Error::Kit(format!("cannot use the terminal: {error}")))
            }
            // Closing the terminal is a way to quit.
            _ => Ok(PASSED),
        }
    })
}

/// The main loop without an interactive screen. It prints each new report or next step, and the final count.
fn print_results<'a>(scheduler: &mut Scheduler<'_, 'a>, mut guide: Guide<'a>, events: &Receiver<Event>) {
    let mut warnings = 0;
    let mut body = None;
    let mut was_in_long_run = false;
    let mut has_news = true;
    while !interrupt::is_quitting() && !terminal::is_output_closed() {
        if scheduler.poll_files(&mut guide) {
            warnings = 0;
            body = None;
            has_news = true;
        }
        if mem::take(&mut has_news) {
            scheduler.publish(&guide);
            scheduler.start_round(&mut guide);
            let screen = guide.screen();
            put(show::watch_warnings(&screen.warnings[warnings..]));
            warnings = screen.warnings.len();
            let has_results = matches!(screen.body, WatchBody::Error(_)) || !screen.grades.tests.is_empty();
            let now = Some((screen.body.clone(), scheduler.running().is_some()));
            if has_results && !screen.is_outdated && body != now {
                put(format_args!("{}\n", show::watched(&screen)));
                body = now;
            }
        }
        let is_in_long_run = scheduler.is_in_long_run();
        if mem::replace(&mut was_in_long_run, is_in_long_run) != is_in_long_run
            && let Some(long_run) = guide.screen().long_run
        {
            put(format_args!("{}\n", long_run.line(is_in_long_run)));
        }
        let Ok(event) = events.recv_timeout(scheduler.time_to_next_poll()) else { continue };
        has_news = true;
        match event {
            Event::Key(Key::Quit) => return,
            Event::Update(update) => scheduler.deliver(&mut guide, update),
            Event::RoundEnded => scheduler.end_round(),
            _ => {}
        }
    }
}

/// The main loop of the interactive screen. It also ends when the terminal closes, because SIGHUP may never arrive.
fn interact<'a>(
    scheduler: &mut Scheduler<'_, 'a>,
    mut session: Session<'a>,
    events: &Receiver<Event>,
) -> io::Result<()> {
    let mut screen = FullScreen::new(interrupt::request);
    let mut has_news = true;
    while !interrupt::is_quitting() && FullScreen::is_available() {
        if scheduler.poll_files(&mut session.guide) {
            session.note_save();
            has_news = true;
        }
        if mem::take(&mut has_news) {
            scheduler.publish(&session.guide);
            scheduler.start_round(&mut session.guide);
        }
        let progress = scheduler.running().map(|version| {
            let queued =
                if *version == session.guide.work().version { "" } else { "(another run is queued) " };
            format!("{queued}{}", screen.status())
        });
        session.set_in_long_run(scheduler.is_in_long_run());
        screen.draw(session.frame(terminal::size().unwrap_or(Size::USUAL), progress))?;
        let Ok(event) = events.recv_timeout(scheduler.time_to_next_poll()) else { continue };
        has_news = true;
        match event {
            Event::Key(Key::Quit) => break,
            Event::Key(Key::Plain(code)) => session.press(code),
            #[cfg(unix)]
            Event::Key(Key::Suspend) => {
                // Compilers and tests would otherwise keep running, and cargo would hold the lock on the target folder
                // while it waits for this process to read its output.
                scheduler.abandon_round();
                session.end_search();
                screen.suspend()?;
            }
            #[cfg(unix)]
            Event::Continued => screen.resume(),
            Event::Resized => screen.invalidate(),
            Event::InputFailed(error) => return Err(error),
            Event::Update(update) => {
                scheduler.deliver(&mut session.guide, update);
                session.refresh();
            }
            Event::RoundEnded => scheduler.end_round(),
        }
    }
    Ok(())
}
