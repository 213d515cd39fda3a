//! Formats the statements that ran for each event.

use std::collections::BTreeMap;
use std::fs;

use labgrading::text_hash;
use labtrace::execution::split;
use labtrace::{Path, TraceFile, seconds};

use super::trace::{Filter, verdict};
use crate::error::Error;
use crate::kit::Kit;
use crate::terminal::{DULL, clipped, painted};

/// Formats the paths of the events that `filter` covers. A line has its text if its file is unchanged since the run.
pub(crate) fn paths(kit: &Kit, trace: &TraceFile, filter: &Filter, width: usize) -> Result<String, Error> {
    filter.check_names(trace)?;
    if trace.paths().next().is_none() {
        return Err(Error::Usage(
            "this run has no paths; put `#[labrpc::traced]` above your `impl` blocks".into(),
        ));
    }
    let (rows, mut sources, mut text) = (trace.rows(), BTreeMap::new(), String::new());
    let shown = Vec::from_iter(
        trace.paths().filter(|path| filter.covers(trace, rows[path.event].at, rows[path.event].node)),
    );
    // A handler's path belongs to its request, its saves and its reply.
    for alike in
        shown.chunk_by(|one, next| one.lines == next.lines && rows[one.event].node == rows[next.event].node)
    {
        for row in alike.iter().map(|path| &rows[path.event]) {
            text += &(clipped(
                &format!("{}  {}  {}", seconds(row.at), trace.names[row.node], row.describe(&trace.names)),
                width,
            ) + "\n");
        }
        let Path { thread, lines, .. } = &alike[0];
        text += &format!("  thread '{thread}'\n");
        let mut last = None;
        for (line, (file, number)) in lines.iter().filter_map(|line| Some((line, split(line)?))) {
            let function = trace.function_at(line).unwrap_or_default();
            if last.replace((function, file)) != last {
                text += &format!("{}\n", painted(DULL, format!("    {function}, {file}")));
            }
            let source =
                sources.entry(file).or_insert_with(|| source_of(kit, trace, file).unwrap_or_default());
            let code = source.get(number.wrapping_sub(1)).map_or("", String::as_str);
            text += &(clipped(format!("    {number:>5}  {code}").trim_end(), width) + "\n");
        }
    }
    Ok(if text.is_empty() {
        "no event with a path matches your filters\n".into()
    } else {
        text + &verdict(trace, width)
    })
}

/// The trimmed lines of a source file of the kit, if they are those that ran.
fn source_of(kit: &Kit, trace: &TraceFile, file: &str) -> Option<Vec<String>> {
    let path = kit.root().join(file);
    let is_source = file.ends_with(".rs") && !file.contains("..") && path.starts_with(kit.root());
    let text = is_source.then(|| fs::read_to_string(path))?.ok()?;
    (trace.hash_of(file)? == text_hash(text.as_bytes()))
        .then(|| text.lines().map(|line| line.trim().into()).collect())
}
