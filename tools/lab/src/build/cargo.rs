//! Runs cargo and, if the build fails, determines from its messages whose code is at fault.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{ChildStderr, ChildStdout, Command, Stdio};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;

use labgrading::early_exit::Shortage;
use serde::Deserialize;

use super::activity::Activity;
use super::current::Builder;
use super::ending::{Ending, cannot_run, check_interrupt, compiler_that_ended, shortage_for_compiler};
use super::record::Record;
use super::recovery::Mark;
use super::warnings::{Span, Subject};
use super::workspace::LIBRARY;
use crate::error::Error;
use crate::kit::Kit;
use crate::os::disk;
use crate::os::process_group::{self, Group};
use crate::run::compile_error::CompileError;
use crate::students::is_students_crate;
use crate::terminal::progress::Progress;
use crate::terminal::{self, fitted, interrupt};
use crate::threads;

/// True if the stages do not compile as a library. They are then built again, as programs.
pub(super) fn is_in_library(error: &Error) -> bool {
    matches!(error, Error::DoesNotCompile { package, .. } if package == LIBRARY)
}

/// The relevant parts of a line of cargo's output.
#[derive(Deserialize)]
struct CargoMessage {
    reason: String,
    package_id: Option<String>,
    message: Option<Diagnostic>,
    target: Option<Target>,
    executable: Option<PathBuf>,
    #[serde(default)]
    filenames: Vec<PathBuf>,
    /// True for an artifact of an earlier build.
    #[serde(default)]
    fresh: bool,
}

#[derive(Deserialize)]
struct Diagnostic {
    level: String,
    message: String,
    code: Option<Code>,
    rendered: Option<String>,
    #[serde(default)]
    spans: Vec<Span>,
}

/// An error that the compiler has reported, with its location.
#[derive(Debug)]
pub struct LocatedError {
    /// The error, as the compiler prints it.
    pub text: String,
    /// The code that it points to.
    pub spans: Vec<Span>,
}

#[derive(Deserialize)]
struct Code {
    code: String,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
}

/// Error codes that indicate a missing or corrupt compiled crate.
const CRATE_ERRORS: [&str; 7] = ["E0460", "E0461", "E0462", "E0463", "E0464", "E0519", "E0786"];

impl Diagnostic {
    fn to_error(&self) -> CompileError {
        CompileError { code: self.code.as_ref().map(|code| code.code.clone()), message: self.message.clone() }
    }

    /// False if the cause may be the machine, such as a full disk, or an artifact of an earlier build.
    fn is_in_source(&self) -> bool {
        let code = self.code.as_ref().map_or("", |code| code.code.as_str());
        !self.spans.is_empty() && !CRATE_ERRORS.contains(&code)
    }
}

/// Why cargo failed.
pub(super) struct Failed {
    pub(super) error: Error,
    /// The compiler's first error, if it reported one.
    pub(super) first_error: Option<Box<CompileError>>,
    /// True if leftovers from an earlier build may be the cause.
    is_doubtful: bool,
    pub(super) located_errors: Vec<LocatedError>,
    /// The libraries that cargo took from earlier builds.
    reused: Vec<PathBuf>,
    /// Whether the machine has ended the compiler.
    shortage: Option<Shortage>,
    /// The diagnostics that have not been shown, because another build may follow.
    held: String,
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        let is_doubtful = !matches!(error, Error::Interrupted(_));
        Failed {
            error,
            first_error: None,
            is_doubtful,
            located_errors: Vec::new(),
            reused: Vec::new(),
            shortage: None,
            held: String::new(),
        }
    }
}

impl Failed {
    /// True if the failure has no place in the code, so that the machine may have caused it.
    fn is_unexplained(&self) -> bool {
        matches!(
            self.error,
            Error::CompilerEnded { is_certain: false, .. } | Error::Machine(_) | Error::Kit(_)
        )
    }

    /// Names the machine's fault, if there is evidence of one.
    fn blame_machine(&mut self, kit: &Kit) {
        const EFFECT: &str = "the build failed, so nothing was graded.";
        if self.is_unexplained() && disk::is_nearly_full(kit.target()) {
            self.error = Error::full_disk(EFFECT);
        } else if self.is_unexplained()
            && let Some(shortage) = shortage_for_compiler()
        {
            self.error = Error::shortage(EFFECT, shortage);
        }
        // A submission can exhaust the compiler, so the grader runs a control instead.
        if let (Error::CompilerEnded { text, .. }, Some(shortage)) = (&self.error, self.shortage)
            && !kit.has_submissions
        {
            self.error = Error::Machine(format!(
                "{text}.\n{shortage}\nNothing was graded. Close other programs, and try again."
            ));
        }
    }

    /// The package at fault, if it is one of the `traced` ones.
    pub(super) fn traced_package(&self, traced: &[&str]) -> Option<&str> {
        match &self.error {
            Error::DoesNotCompile { package, .. } | Error::CompilerEnded { package, .. } => {
                traced.contains(&package.as_str()).then_some(package)
            }
            _ => None,
        }
    }
}

/// The first error reported by the compiler.
struct FirstError {
    package: String,
    error: CompileError,
    is_in_source: bool,
}

/// Like [`run`]. If the build fails due to an interrupted build's leftovers, cleans and retries. If it fails without an
/// error in the code, repeats it with one compiler at a time.
///
/// If one of the `traced` packages does not compile, no diagnostic is shown, because the caller builds it again.
pub(super) fn with_recovery(
    builder: &mut Builder<'_>,
    what: &'static str,
    command: impl Fn() -> Command,
    traced: &[&str],
) -> Result<Output, Failed> {
    let kit = builder.kit;
    let mark = Mark::set(kit.target())?;
    let mut result = run(builder, command(), what, &mark, traced);
    if let Err(Failed { is_doubtful: true, reused, .. }) = &result
        && mark.was_found
        && mark.remove_suspects(reused)?
    {
        terminal::say("an interrupted build may have left incomplete libraries; building them again");
        if let Some(log) = &mut builder.log {
            log.clear();
        }
        result = run(builder, command(), what, &mark, traced);
    }
    if result.as_ref().is_err_and(Failed::is_unexplained) {
        let mut alone = command();
        alone.env("CARGO_BUILD_JOBS", "1");
        result = run(builder, alone, what, &mark, traced);
    }
    if let Err(failed) = &mut result {
        failed.blame_machine(kit);
        let is_repeated = failed.traced_package(traced).is_some() || is_in_library(&failed.error);
        if !matches!(failed.error, Error::Machine(_)) && !is_repeated {
            show(&failed.held, builder.log.as_deref_mut());
        }
    }
    match &result {
        Err(Failed { error: Error::Interrupted(_), .. }) => {}
        // Artifacts that this build did not reach may still be incomplete.
        Err(_) if mark.was_found => {}
        _ => mark.clear()?,
    }
    result
}

/// Builds like [`with_recovery`], and returns the compiler's errors; none if the build succeeds.
pub(super) fn errors_of(
    builder: &mut Builder<'_>,
    what: &'static str,
    command: impl Fn() -> Command,
) -> Result<Vec<LocatedError>, Error> {
    match with_recovery(builder, what, command, &[]) {
        Ok(_) => Ok(Vec::new()),
        Err(failed) if is_in_library(&failed.error) => Err(failed.error),
        Err(Failed { error: Error::DoesNotCompile { .. }, located_errors, .. }) => Ok(located_errors),
        Err(failed) => Err(failed.error),
    }
}

pub(super) fn message_format(for_humans: bool) -> &'static str {
    // Colours are stripped later if the terminal does not support them.
    if for_humans { "--message-format=json-diagnostic-rendered-ansi" } else { "--message-format=json" }
}

/// Adds diagnostics to the `log`, or else prints them.
fn show(text: &str, log: Option<&mut String>) {
    match log {
        Some(log) => log.push_str(text),
        // If standard error is closed, the exit code still reports the result.
        None => drop(anstream::stderr().write_all(text.as_bytes())),
    }
}

/// Runs cargo. `what` describes the binaries to the user.
fn run(
    builder: &mut Builder<'_>,
    mut cargo: Command,
    what: &'static str,
    mark: &Mark,
    traced: &[&str],
) -> Result<Output, Failed> {
    let Builder { kit, log, record, .. } = builder;
    cargo.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let activity = Arc::new(Activity::new());
    let mut group = Group::start(cargo, kit.has_submissions).map_err(cannot_run)?;
    mark.note_group(group.cargo.id())?;
    let progress = Arc::new(Progress::new(format!("building {what}")));
    let errors = group.cargo.stderr.take().expect("its errors are piped");
    let cargos_own = read_own(errors, what, progress.clone(), Arc::downgrade(&activity))
        .inspect_err(|_| process_group::kill(group.cargo.id()))?;
    let output = group.cargo.stdout.take().expect("its output is piped");
    let is_verbose = log.is_none();
    let mut held = String::new();
    let on_diagnostic = |text: &str, is_in_source: bool| {
        if traced.is_empty() && is_in_source {
            progress.make_room(|| show(text, log.as_deref_mut()));
        } else {
            held.push_str(text);
        }
    };
    let Built { output, first_error, located_errors, reused } =
        read_messages(kit, record, output, &activity, is_verbose, on_diagnostic)?;
    let status = group.cargo.wait().map_err(cannot_run)?;
    if interrupt::is_cancelled() {
        // The next build starts at once. Waiting for the group could take long, because it lasts until its zombies are
        // reaped, which never happens in some containers.
        process_group::kill(group.cargo.id());
        mark.forget_group()?;
    } else if !status.success() {
        process_group::shut_down(group.cargo.id());
    }
    check_interrupt()?;
    if status.success() {
        progress.make_room(|| show(&held, log.as_deref_mut()));
        return Ok(output);
    }
    let failed = failure(what, first_error, &located_errors, &cargos_own.join().unwrap_or_default());
    Err(Failed { located_errors, reused, held, ..failed })
}

/// The result of a successful build.
#[derive(Default)]
pub(super) struct Output {
    /// The binaries, by name.
    pub(super) programs: BTreeMap<String, PathBuf>,
    /// The first warning about a finished function, on one line, in the last lab that has one.
    pub(super) warning: Option<String>,
}

/// The path of a binary that a successful build was asked for.
pub(super) fn program(programs: &BTreeMap<String, PathBuf>, name: &str) -> Result<PathBuf, Error> {
    let missing = || Error::Kit(format!("cargo did not build the binary {name}"));
    programs.get(name).cloned().ok_or_else(missing)
}

/// The outcome of a build, according to cargo's messages.
#[derive(Default)]
struct Built {
    output: Output,
    first_error: Option<FirstError>,
    located_errors: Vec<LocatedError>,
    reused: Vec<PathBuf>,
}

/// Reads all of cargo's messages. Passes on compiler errors and, if `is_verbose`, warnings from the student's crates,
/// each with whether it has a place in the code.
fn read_messages(
    kit: &Kit,
    record: &mut Record,
    output: ChildStdout,
    activity: &Activity,
    is_verbose: bool,
    mut on_diagnostic: impl FnMut(&str, bool),
) -> Result<Built, Error> {
    let mut built = Built::default();
    let mut warned_package = String::new();
    for line in BufReader::new(output).lines() {
        let Ok(message) = serde_json::from_str::<CargoMessage>(&line.map_err(cannot_run)?) else { continue };
        let package = message.package_id.as_deref().map(package_name).unwrap_or_default().to_owned();
        if let Some(diagnostic) = message.message.filter(|_| message.reason == "compiler-message") {
            let is_error = diagnostic.level.starts_with("error");
            let is_in_source = diagnostic.is_in_source();
            let error = diagnostic.to_error();
            if diagnostic.level == "warning" && is_students_crate(&package) {
                match Subject::of(kit, &diagnostic.spans) {
                    Subject::Unfinished if error.code.as_deref() == Some("unused_variables") => continue,
                    Subject::Finished { location } if warned_package != package => {
                        built.output.warning = Some(format!("{location}: {}", diagnostic.message));
                        warned_package.clone_from(&package);
                    }
                    _ => {}
                }
            }
            let mut text = diagnostic.rendered.unwrap_or_default();
            // The fix comes first, because the compiler's own suggestion may be wrong.
            if let Some(fix) = error.known_fix() {
                text.insert_str(0, &fitted(&format!("hint: {fix}\n"), terminal::width()));
            }
            // If the stages do not compile as a library, they are built again as programs.
            let is_final = package != LIBRARY || !is_in_source;
            if (is_error && is_final) || (is_verbose && is_students_crate(&package)) {
                on_diagnostic(&text, is_in_source);
            }
            if is_error {
                built.first_error.get_or_insert(FirstError { package, error, is_in_source });
                built.located_errors.push(LocatedError { text, spans: diagnostic.spans });
            }
        } else if let Some(target) = message.target {
            if target.kind.iter().any(|kind| kind == "lib") {
                activity.note_library(&package);
            }
            if message.package_id.is_some_and(|id| id.starts_with("path+")) {
                for file in &message.filenames {
                    record.note_artifact(kit, &package, file, message.fresh);
                }
            }
            if message.fresh && message.executable.is_none() {
                built.reused.extend(message.filenames);
            }
            built.output.programs.extend(message.executable.map(|program| (target.name, program)));
        }
    }
    Ok(built)
}

/// Reads cargo's standard error. Forwards progress messages to `progress` and `activity`, and returns the
/// errors, or else the last other line, which is the shell's if cargo did not start in a sandbox.
/// The thread can outlive the build, so it must not keep `activity` alive.
fn read_own(
    errors: ChildStderr,
    what: &'static str,
    progress: Arc<Progress>,
    activity: Weak<Activity>,
) -> Result<JoinHandle<String>, Error> {
    threads::spawn(move || {
        let (mut crates, mut said) = (0, String::new());
        let mut last_other = String::new();
        // Stop at the first read error.
        for line in BufReader::new(errors).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line).into_owned();
            let mut words = line.split_whitespace();
            match words.next() {
                _ if !said.is_empty() || line.starts_with("error") => said.push_str(&format!("{line}\n")),
                Some("Compiling" | "Checking") => {
                    crates += 1;
                    let name = words.next().unwrap_or_default();
                    if let Some(activity) = activity.upgrade() {
                        activity.note_started(name);
                    }
                    progress.say(format!("building {what}: crate {crates}, {name}"));
                }
                // Any concurrent cargo process takes this lock, but only briefly.
                Some("Blocking") if line.ends_with("package cache") => progress.say(line.trim()),
                Some("Blocking") => progress.make_room(|| {
                    terminal::say("waiting for another cargo process, possibly your editor's");
                }),
                Some("Updating" | "Locking" | "Downloading" | "Downloaded") => progress.say(line.trim()),
                _ => last_other = line,
            }
        }
        if said.is_empty() { last_other } else { said }
    })
}

/// Explains a failed build using its first compiler error or, if there is none, cargo's own message.
fn failure(what: &str, first_error: Option<FirstError>, errors: &[LocatedError], said: &str) -> Failed {
    if let Some(FirstError { package, error, is_in_source }) = first_error {
        if !is_in_source {
            let text = format!("the compiler failed while compiling {package} ({})", error.message);
            return Error::CompilerEnded { package, text, is_certain: false }.into();
        }
        let is_students = is_students_crate(&package);
        let is_doubtful = !is_students && package != LIBRARY;
        let errors = errors.iter().map(|error| error.text.as_str()).collect();
        let failed = Failed::from(Error::DoesNotCompile { package, is_students, errors });
        return Failed { first_error: Some(error.into()), is_doubtful, ..failed };
    }
    if let Some((package, ending)) = compiler_that_ended(said) {
        let text = format!("the compiler {ending} while compiling {package}");
        let error =
            Error::CompilerEnded { package: package.into(), text, is_certain: ending == Ending::CpuTime };
        return Failed { shortage: ending.shortage(), ..error.into() };
    }
    Error::of_system(format!("cargo could not build {what}; {}", said.trim_end())).into()
}

/// The name in a package id such as `path+file:///kit/labraft#0.1.0` or `registry+https://...#serde@1.0.0`.
fn package_name(id: &str) -> &str {
    let (source, name) = id.split_once('#').unwrap_or((id, id));
    match name.split_once('@') {
        Some((name, _version)) => name,
        None => source.rsplit('/').next().unwrap_or(source),
    }
}

#[cfg(test)]
mod tests {
    use super::package_name;

    #[test]
    fn package_ids_of_every_form_have_a_name() {
        assert_eq!(package_name("path+file:///kit/labraft#0.1.0"), "labraft");
        assert_eq!(package_name("path+file:///kit/folder#labraft@0.1.0"), "labraft");
        assert_eq!(package_name("registry+https://example.org/index#serde@1.0.0"), "serde");
    }

    #[test]
    fn a_program_that_smart_app_control_blocks_is_explained() {
        let said = "error: failed to run custom build command for `serde`\n\nCaused by:\n  \
                    An Application Control policy has blocked this file. (os error 4551)\n";
        let explains = |said| {
            super::failure("the tests", None, &[], said).error.to_string().contains("Smart App Control")
        };
        assert!(explains(said) && !explains("error: Access is denied. (os error 5)"));
    }
}
