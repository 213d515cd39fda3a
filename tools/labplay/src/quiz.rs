//! The page of `cargo lab quiz`. It keeps its address, so that one tab follows the whole quiz.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use lab::kit::Kit;
use lab::run::scenario::Runner;
use lab::{Error, os};
use serde_json::Value;

use crate::builds::{Build, Builds, Product};
use crate::routes::{Judge, Scenario, Session, Site};
use crate::{server, sources};

/// Code with one change, and the scenario that the page starts with.
pub struct ChangedCode<'a> {
    /// The scenario's file name. An open page reloads when that changes.
    pub name: String,
    /// The scenario's text.
    pub scenario: String,
    /// The code, built.
    pub runner: Runner,
    /// The kit that has its source.
    pub root: &'a Path,
    /// What the page shows of the change and the puzzle.
    pub about: Value,
    /// `None` unless it is a puzzle.
    pub judge: Option<Judge>,
}

/// A server that starts when it first has something to show.
pub struct QuizPage {
    kit: Kit,
    port: u16,
    opens_browser: bool,
    /// Its address, and what it shows.
    started: Option<(String, Arc<Mutex<Arc<Site>>>)>,
}

impl QuizPage {
    /// Port 0 means any free port.
    pub fn new(kit: Kit, port: u16, opens_browser: bool) -> QuizPage {
        QuizPage { kit, port, opens_browser, started: None }
    }

    /// Replaces what the page shows, and returns its address.
    ///
    /// # Errors
    ///
    /// If the port is taken.
    pub fn show(&mut self, code: ChangedCode<'_>) -> Result<String, Error> {
        let ChangedCode { name, scenario, runner, root, about, judge } = code;
        let site = Arc::new(Site {
            kit: self.kit.clone(),
            session: Session {
                kind: "scenario",
                name: Some(name),
                options: String::new(),
                quiz: Some(about),
            },
            scenario: Scenario::New(scenario),
            builds: Builds::fixed(Build {
                product: Product::Runner(runner),
                sources: sources::read(root, &[]),
            }),
            judge,
        });
        if let Some((url, current)) = &self.started {
            *current.lock().unwrap_or_else(PoisonError::into_inner) = site;
            return Ok(url.clone());
        }
        let current = Arc::new(Mutex::new(site));
        let served = current.clone();
        let url =
            server::listen(move || served.lock().unwrap_or_else(PoisonError::into_inner).clone(), self.port)?;
        eprint!("{}", labloopback::warning());
        if self.opens_browser {
            // The address is printed either way.
            os::browser::open_url(&url);
        }
        self.started = Some((url.clone(), current));
        Ok(url)
    }
}
