//! `cargo lab experiment`: lists the experiments, or runs one and shows its table and its picture.

mod arguments;
mod chart;
mod lesson;
mod table;
#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::path::Path;

use lab::kit::Kit;
use lab::os::output::Output;
use lab::run::traces::PackedTrace;
use lab::terminal::progress::Progress;
use lab::terminal::put;
use lab::{Error, picture};
use labtrace::TraceFile;

use self::arguments::{Arguments, find};
use crate::experiment::Row;
use crate::families::FAMILIES;
use crate::record::record;

/// Runs the command with the words that follow `cargo lab experiment`.
pub(crate) fn run(words: &[OsString]) -> Result<(), Error> {
    let Some((name, options)) = words.split_first() else {
        put(table::list(&FAMILIES));
        return Ok(());
    };
    if let Some(family) = FAMILIES.iter().find(|family| name == family.name && options.is_empty()) {
        put(table::list([family]));
        return Ok(());
    }
    let experiment = find(&name.to_string_lossy())?;
    let arguments = Arguments::parse(experiment, options).unwrap_or_else(|error| error.exit());

    if arguments.axes().is_none() && arguments.out.as_deref().is_some_and(is_svg) {
        return Err(Error::Usage(
            "this run gives a trace, not a chart; save it with --out run.trace,\n\
             and then use `cargo lab draw run.trace --out FILE.svg`"
                .into(),
        ));
    }
    let rows = measure(&arguments)?;
    put(table::results(&arguments, &rows));
    if let Some(file) = &arguments.out {
        save(&arguments, &rows, file)?;
    }
    if arguments.view {
        view(&arguments, &rows)?;
    }
    Ok(())
}

fn is_svg(file: &Path) -> bool {
    file.extension().is_some_and(|kind| kind.eq_ignore_ascii_case("svg"))
}

/// Runs each selected design.
fn measure(arguments: &Arguments) -> Result<Vec<(&'static str, Row)>, Error> {
    let Arguments { experiment, settings, seed, .. } = arguments;
    let _progress = Progress::new(format!("running {}", experiment.name));
    let row = |(name, program)| Ok((name, experiment.measure(program, settings, *seed).map_err(Error::Kit)?));
    arguments.designs().map(row).collect()
}

fn title(arguments: &Arguments) -> String {
    format!("{}, seed {}", arguments.experiment.name, arguments.seed)
}

/// The chart as SVG, if the experiment has one.
fn chart_of(arguments: &Arguments, rows: &[(&str, Row)]) -> Option<String> {
    Some(chart::draw(&title(arguments), arguments.axes()?, arguments.period(), &lines(rows)))
}

/// The line of each design that has a run without a violation.
fn lines<'a>(rows: &'a [(&str, Row)]) -> Vec<chart::Line<'a>> {
    rows.iter().filter_map(|(design, row)| Some((*design, row.outcome.as_ref()?.series.as_slice()))).collect()
}

/// Records the first selected design.
fn trace_of(arguments: &Arguments) -> (&'static str, TraceFile) {
    let Arguments { experiment, settings, seed, .. } = arguments;
    let (design, program) = arguments.designs().next().expect("an experiment has a design");
    let _progress = Progress::new(format!("recording {design}"));
    (design, record(&format!("{}-{design}", experiment.name), program, settings, *seed))
}

fn save(arguments: &Arguments, rows: &[(&str, Row)], file: &Path) -> Result<(), Error> {
    if let Some(svg) = chart_of(arguments, rows).filter(|_| arguments.design.is_none() || is_svg(file)) {
        Output::Diagram.write(file, &svg)?;
        put(format_args!("\nwrote the chart to {}\n", file.display()));
    } else {
        let (design, trace) = trace_of(arguments);
        PackedTrace::of(&trace.write()).export(file)?;
        put(format_args!("\nwrote the trace of {design} on seed {} to {}\n", arguments.seed, file.display()));
        put("`cargo lab play`, `trace` and `draw` read this file\n");
    }
    Ok(())
}

/// Writes a page with the chart or else the trace, and opens it.
fn view(arguments: &Arguments, rows: &[(&str, Row)]) -> Result<(), Error> {
    let (design, page) = match chart_of(arguments, rows) {
        Some(svg) => (arguments.design.as_deref(), chart::page(&title(arguments), &svg)),
        None => {
            let (design, trace) = trace_of(arguments);
            (Some(design), picture::page(&PackedTrace::of(&trace.write())))
        }
    };
    put("\n");
    let name = Vec::from_iter([arguments.experiment.name].into_iter().chain(design)).join("-");
    let name = picture::page_name(&name, Some(arguments.seed));
    picture::write_page(&Kit::find()?, &name, &page, None, !arguments.no_open)
}
