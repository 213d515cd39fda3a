//! The endpoints that the page uses.

use std::fmt::{self, Display};
use std::path::PathBuf;

use http::StatusCode;
use lab::kit::Kit;
use lab::run::scenario::read_scenario;
use lab::{Error, picture};
use labgrading::bytes_hash;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::builds::{Builds, Product};

/// The maximum size of a scenario, in bytes. The runner enforces a lower limit.
pub(crate) const SCENARIO_MAX: u64 = 1 << 20;

const ENTRY: &str = "tools/labplay/page/main.js";
const STYLE: &str = "tools/labplay/page/play.css";

/// The book's recording of an election, which plays until the student's code can hold one. A course may remove it.
const EXAMPLE: &str = "handouts/src/animations/election.js";

/// What the page opens.
#[derive(Serialize)]
pub(crate) struct Session {
    /// `scenario`, `test` or `trace`.
    pub(crate) kind: &'static str,
    /// The name of the scenario's file, if it has one.
    pub(crate) name: Option<String>,
    /// The options that select the code on the command line.
    pub(crate) options: String,
    /// In a quiz, the change and its puzzle, for `page/puzzle.js`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quiz: Option<Value>,
}

/// Judges a scenario as a puzzle's solution.
pub type Judge = Box<dyn Fn(&str) -> Result<Value, Error> + Send + Sync>;

/// The scenario that the page starts with.
pub(crate) enum Scenario {
    New(String),
    File(PathBuf),
}

impl Scenario {
    /// Reads the file each time, since the student may be editing it.
    pub(crate) fn text(&self) -> Result<String, Error> {
        match self {
            Scenario::New(text) => Ok(text.clone()),
            Scenario::File(file) => read_scenario(file),
        }
    }
}

/// The kind of a response's body.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Page,
    Json,
    Text,
}

/// An error status, with a reason for the user.
pub(crate) struct HttpError(pub(crate) StatusCode, pub(crate) String);

impl From<Error> for HttpError {
    fn from(error: Error) -> HttpError {
        HttpError(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
    }
}

/// The part of a run's result that the server reads.
#[derive(Deserialize)]
struct RunResult {
    error: Option<SyntaxError>,
}

#[derive(Deserialize)]
pub(crate) struct SyntaxError {
    line: usize,
    message: String,
}

impl Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.message)
    }
}

/// The state that all requests share.
pub(crate) struct Site {
    pub(crate) kit: Kit,
    pub(crate) session: Session,
    pub(crate) scenario: Scenario,
    pub(crate) builds: Builds,
    pub(crate) judge: Option<Judge>,
}

impl Site {
    /// Handles an authorized request. `path` is relative to the page.
    pub(crate) fn handle(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<(Content, String), HttpError> {
        let not_built = || HttpError(StatusCode::CONFLICT, "your code does not compile yet".into());
        let not_found = || HttpError(StatusCode::NOT_FOUND, "there is no such page".into());
        let build = || self.builds.status().latest.ok_or_else(not_built);
        Ok(match (method, path) {
            ("GET", "") => (Content::Page, self.page()?),
            ("GET", "session") => (Content::Json, json!(self.session).to_string()),
            ("GET", "scenario") => (Content::Text, self.scenario.text()?),
            ("GET", "build") => {
                let mut status = json!(self.builds.poll());
                status["scenario"] = json!(self.scenario.text().ok().map(|text| bytes_hash(text.as_bytes())));
                status["name"] = json!(self.session.name);
                (Content::Json, status.to_string())
            }
            ("GET", "sources") => (Content::Json, json!(build()?.sources).to_string()),
            ("GET", "trace") => match &build()?.product {
                Product::Trace(trace) => (Content::Text, picture::embedded(trace)),
                Product::Runner(_) => return Err(not_found()),
            },
            ("POST", "run") => (Content::Json, self.builds.run(&self.kit, body).ok_or_else(not_built)??),
            ("POST", "attempt") => {
                (Content::Json, self.judge.as_ref().ok_or_else(not_found)?(body)?.to_string())
            }
            _ => return Err(not_found()),
        })
    }

    fn page(&self) -> Result<String, Error> {
        let has_example = self.kit.root().join(EXAMPLE).exists();
        picture::served_page(&self.kit, ENTRY, if has_example { &[STYLE, EXAMPLE] } else { &[STYLE] })
    }

    /// The first mistake in a scenario. Only the runner can parse it, so this needs a successful build.
    pub(crate) fn syntax_error(&self, scenario: &str) -> Option<SyntaxError> {
        serde_json::from_str::<RunResult>(&self.builds.run(&self.kit, scenario)?.ok()?).ok()?.error
    }
}
