//! The endpoints that the page uses.

use std::fmt::{self, Display};

use lab::kit::Kit;
use lab::run::traces::PackedTrace;
use lab::{Error, picture};
use oxhttp::model::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::assets;
use crate::builds::Builds;

/// What the page starts with.
#[derive(Serialize)]
pub(crate) struct Session {
    /// The name of the scenario's file, if it has one.
    pub(crate) name: Option<String>,
    pub(crate) scenario: String,
    /// The options that select the code on the command line.
    pub(crate) options: String,
}

/// The kind of a response's body.
#[derive(Clone, Copy)]
pub(crate) enum Content {
    Page,
    Diagram,
    Script,
    Style,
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

/// The parts of a run's result that the server reads.
#[derive(Deserialize)]
struct RunResult {
    error: Option<SyntaxError>,
    trace: Option<Value>,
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
    pub(crate) builds: Builds,
}

impl Site {
    /// Handles an authorized request. `path` is relative to the page.
    pub(crate) fn handle(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<(Content, String), HttpError> {
        Ok(match (method, path) {
            ("GET", "") => (Content::Page, assets::html(&self.kit)?),
            ("GET", "play.js") => (Content::Script, assets::script(&self.kit)?),
            ("GET", "play.css") => (Content::Style, assets::style(&self.kit)?),
            ("GET", "session") => (Content::Json, json!(self.session).to_string()),
            ("GET", "build") => (Content::Json, json!(self.builds.status()).to_string()),
            ("POST", "run") => (Content::Json, self.run(body)?),
            // A plain-text form posts this, so that the diagram can open in a new tab.
            ("POST", "diagram") => (Content::Diagram, self.diagram(body.trim_start_matches("scenario="))?),
            _ => return Err(HttpError(StatusCode::NOT_FOUND, "there is no such page".into())),
        })
    }

    /// The first mistake in the session's scenario. Only the runner can parse it, so this needs a successful build.
    pub(crate) fn syntax_error(&self) -> Option<SyntaxError> {
        self.run_and_parse(&self.session.scenario).ok()?.error
    }

    fn diagram(&self, scenario: &str) -> Result<String, HttpError> {
        let RunResult { error, trace } = self.run_and_parse(scenario)?;
        let Some(trace) = trace else {
            let reason = error.map_or("this run ended without a trace".into(), |error| error.to_string());
            return Err(HttpError(StatusCode::BAD_REQUEST, reason));
        };
        Ok(picture::page(&PackedTrace::of(&trace.to_string())))
    }

    fn run_and_parse(&self, scenario: &str) -> Result<RunResult, HttpError> {
        let result = serde_json::from_str(&self.run(scenario)?);
        Ok(result.map_err(|error| Error::Kit(format!("cannot read the run's result: {error}")))?)
    }

    fn run(&self, scenario: &str) -> Result<String, HttpError> {
        match self.builds.run(scenario) {
            Some(result) => Ok(result?),
            None => Err(HttpError(StatusCode::CONFLICT, "your code does not compile yet".into())),
        }
    }
}
