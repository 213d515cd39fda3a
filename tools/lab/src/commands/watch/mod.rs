//! `cargo lab watch`: one screen for the student's loop of editing, grading and debugging.
//!
//! `grading.rs` reruns the tests on its own thread, `session.rs` handles the keys, and `job.rs` runs the commands that they
//! start. Without a terminal, each result is appended to the output instead.

mod grading;
mod job;
mod session;

use std::sync::mpsc::{self, Receiver};
use std::time::Duration;
use std::{io, panic, thread};

use crossterm::event::{self, Event};
use labgrading::Catalog;

use self::grading::{Update, regrade};
use self::session::Session;
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::Kit;
use crate::show;
use crate::terminal::full_screen::FullScreen;
use crate::terminal::{self, Size, interrupt, put};

/// The longest time between two frames.
const FRAME: Duration = Duration::from_millis(100);

/// Regrades the tests that `names` selects or, by default, those that an edit may affect, until the user quits.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, names: &[String]) -> Result<u8, Error> {
    let named = if names.is_empty() { Vec::new() } else { catalog.select(names)? };
    let (select, selections) = mpsc::channel();
    select.send(named.clone()).expect("the receiver is here");
    if !(FullScreen::is_available() && terminal::can_rewrite()) {
        interrupt::on_input(b'q');
        let print = |update| {
            if let Update::Results(results) = update {
                put(format_args!("{}\n", show::watched(&results)));
            }
        };
        return regrade(catalog, kit, &selections, &print).map(|()| PASSED);
    }
    let (publish, updates) = mpsc::channel();
    let mut session = Session::new(catalog, kit, named, select);
    let cannot_draw = |error| Error::Kit(format!("cannot use the terminal: {error}"));
    let screen = FullScreen::enter(interrupt::request).map_err(cannot_draw)?;
    thread::scope(|scope| {
        let grader =
            scope.spawn(move || regrade(catalog, kit, &selections, &|update| _ = publish.send(update)));
        let drawn = interact(screen, &mut session, &updates, || grader.is_finished());
        interrupt::request();
        grader.join().unwrap_or_else(|payload| panic::resume_unwind(payload))?;
        drawn.map(|()| PASSED).map_err(cannot_draw)
    })
}

fn interact(
    mut screen: FullScreen,
    session: &mut Session<'_>,
    updates: &Receiver<Update>,
    has_ended: impl Fn() -> bool,
) -> io::Result<()> {
    while !interrupt::requested() && !has_ended() {
        updates.try_iter().for_each(|update| session.update(update));
        screen.draw(session.frame(terminal::size().unwrap_or(Size::USUAL), &screen.status()))?;
        match event::poll(FRAME)?.then(event::read).transpose()? {
            Some(Event::Key(key)) if key.kind != event::KeyEventKind::Release => session.press(key),
            Some(Event::Resize(..)) => screen.invalidate(),
            _ => {}
        }
    }
    Ok(())
}
