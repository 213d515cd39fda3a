//! `cargo lab refresh`: regenerates the generated parts of the book.
//!
//! Chapters contain outputs, signatures, limits, hints and line counts. Each is a region between two markers
//! (`regions.rs`), the first of which names its source (`sources.rs`). Outputs come from running the real command on
//! a copy of the kit that simulates a student's progress at that point (`student.rs`). Recorded runs and their
//! diagrams are listed in `handouts/runs.toml` (`recordings.rs`).
//!
//! The Chinese chapters get the same regions, and are compared with the English ones (`translation.rs`).

mod help;
mod hints;
mod player;
mod recordings;
mod sources;
mod student;
mod translation;

use std::fs;

use clap::Args;
use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use lab::terminal::{interrupt, put};
use labgrading::Catalog;
use labstaff::chapters::regions::{self, CHAPTERS};
use labstaff::class::released_catalog;
use labstaff::folder::{entries, name_of};

use self::recordings::Recording;
use self::sources::{OUTPUT, Sources};
use self::student::Student;
use self::translation::Translation;

/// The text of `cargo lab refresh --help`.
pub(super) const HELP: &str = "\
Regenerate the generated parts of the book.

In a chapter, these are the regions between `<!-- kit: ... -->` and `<!-- kit: end -->`: command outputs, \
signatures, limits, hints and line counts. Recorded runs and their diagrams are listed in handouts/runs.toml.

Nothing between `release: omit` markers is used, so hidden tests and their hints stay out of the book.

The command then names the pages that have changed since they were translated into Chinese. Their readers get the \
English text. After updating the translation, record that with: cargo lab refresh --quick --translated

To regenerate only some chapters or runs, name them: cargo lab refresh 2a-election two-votes";

#[derive(Args, Debug)]
pub(crate) struct RefreshArguments {
    /// Chapters (2a-election) or recorded runs (two-votes); all by default.
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Skip outputs and recorded runs. The rest takes about a second.
    #[arg(long)]
    quick: bool,
    /// Record that the Chinese chapters are up to date with the English ones.
    #[arg(long)]
    translated: bool,
}

/// Regenerates the chapters and runs named in `arguments`. `cli` is the source of the command reference.
pub(super) fn run(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &RefreshArguments,
    cli: &clap::Command,
) -> Result<(), Error> {
    let recordings = Recording::read_all(kit)?;
    let mut chapters = entries(&kit.root().join(CHAPTERS))?;
    chapters.retain(|file| file.extension().is_some_and(|extension| extension == "md"));
    let known: Vec<String> = recordings
        .iter()
        .map(|one| one.name().to_owned())
        .chain(chapters.iter().map(|file| name_of(file)))
        .chain([help::NAME.into()])
        .collect();
    if let Some(name) = arguments.names.iter().find(|name| !known.contains(name)) {
        return Err(Error::Usage(format!(
            "there is no chapter or recorded run called '{name}'; there are {}",
            known.join(", ")
        )));
    }
    let is_meant =
        |name: &str| arguments.names.is_empty() || arguments.names.iter().any(|named| named == name);
    if is_meant(help::NAME) {
        help::write(kit, cli)?;
        put(format_args!("page     {}\n", help::NAME));
    }
    player::write(kit)?;
    let mut student = Student::new(catalog, kit);
    for recording in recordings.iter().filter(|one| !arguments.quick && is_meant(one.name())) {
        stop_if_asked()?;
        recording.make(kit, &mut student)?;
        put(format_args!("run      {}\n", recording.name()));
    }
    let released = released_catalog(kit)?;
    let mut sources = Sources::new(&released, kit, student)?;
    let mut translation = Translation::read(&released, kit)?;
    for file in chapters.iter().filter(|file| is_meant(&name_of(file))) {
        let text = fs::read_to_string(file).map_err(|error| Error::file("read", file, &error))?;
        let given = regions::without_texts(&text);
        let fresh = regions::rewritten(&name_of(file), &text, |what| {
            stop_if_asked()?;
            let is_left = arguments.quick && what.starts_with(OUTPUT);
            if is_left { Ok(None) } else { sources.text(what, &given) }
        })?;
        if fresh != text {
            disk::write(file, &fresh)?;
        }
        translation.refresh(&name_of(file), &fresh, arguments.translated)?;
        put(format_args!("chapter  {}\n", name_of(file)));
    }
    translation.finish(arguments.translated)
}

fn stop_if_asked() -> Result<(), Error> {
    match interrupt::requested() {
        true => Err(Error::Interrupted("interrupted; run it again to write the rest".into())),
        false => Ok(()),
    }
}
