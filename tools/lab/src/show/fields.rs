//! Formats the history of watched variables: each change with its source line, below the event that caused it.

use std::collections::BTreeSet;

use labtrace::variables::{Field, Update, Write, summarize};
use labtrace::{TraceFile, seconds};

use super::trace::{Filter, verdict};
use crate::error::Error;
use crate::terminal::{DULL, clipped, painted};

/// The `--field` value that selects every variable.
const ALL: &str = "all";

/// The width of the columns for the time and the server.
const MARGIN: usize = 16;

/// The column at which source lines end, if there is room.
const RIGHT: usize = 80;

/// Formats the changes to the fields with these `names`, for a terminal of this width.
///
/// # Errors
///
/// If the run has no such field, or no such server as `filter` names.
pub(crate) fn fields(
    trace: &TraceFile,
    names: &[String],
    filter: &Filter,
    width: usize,
) -> Result<String, Error> {
    filter.check_names(trace)?;
    let (updates, rows) = (trace.updates(), trace.rows());
    check_fields(trace, &updates, names)?;
    let (mut text, mut last_cause) = (String::new(), None);
    for update in updates.iter().filter(|update| filter.covers(trace, update.at, update.node)) {
        // A list whose elements have moved gets one line, instead of one for each position.
        let has_moved =
            |writes: &[Write]| writes[0].splice.is_some_and(|splice| splice.removed + splice.kept > 0);
        let changes = update
            .by_field()
            .flat_map(|writes| writes.chunks(if has_moved(writes) { writes.len() } else { 1 }));
        for writes in
            changes.filter(|writes| writes.iter().any(|write| names.iter().any(|name| selects(name, write))))
        {
            let start = |at| format!("{:>10}  {:<2}  ", seconds(at), trace.names[update.node]);
            if let Some(cause) = update.cause.filter(|_| update.cause != last_cause).map(|cause| &rows[cause])
            {
                let line = start(cause.at) + &cause.describe(&trace.names);
                text += &format!("{}\n", painted(DULL, clipped(&line, width)));
            }
            last_cause = update.cause;
            let change = start(update.at) + &summarize(writes, width.saturating_sub(MARGIN).max(24) / 3);
            let line = match &update.line {
                None => "(line not recorded)".into(),
                Some(line) if update.statements.is_empty() && !update.is_initial => format!("via {line}"),
                Some(line) if update.is_initial => line.to_string(),
                Some(_) => update.statements.join(" or "),
            };
            let (used, right) = (change.chars().count() + 2, RIGHT.min(width));
            text += &match used + line.chars().count() <= width {
                true => format!("{change}  {line:>0$}\n", right.saturating_sub(used)),
                false => format!("{change}\n{line:>right$}\n"),
            };
        }
    }
    Ok(if text.is_empty() {
        "no change matches your filters\n".into()
    } else {
        text + &verdict(trace, width)
    })
}

/// True if `name`, such as `log`, `persistent`, `service.last_applied` or `match_index[2]`, covers a write.
fn selects(name: &str, write: &Write) -> bool {
    let (name, key) = split_key(name);
    // A shell removes the quotes around a string key.
    let is_key = |(key, own): (&str, &str)| key.trim_matches('"') == own.trim_matches('"');
    let element =
        write.field.name.split_once(&format!("{name}[")).and_then(|(_, rest)| rest.split(']').next());
    is_named(&write.field, name) && key.zip(element.or(write.key.as_deref())).is_none_or(is_key)
}

fn split_key(name: &str) -> (&str, Option<&str>) {
    let split = name.strip_suffix(']').and_then(|name| name.rsplit_once('['));
    split.map_or((name, None), |(name, key)| (name, Some(key)))
}

/// Ignores case and underscores, so that the paper's `commitIndex` also matches.
fn is_named(field: &Field, name: &str) -> bool {
    let plain = |path: &str| format!(".{}.", path.trim().replace('_', "").to_lowercase());
    let paths = [field.name.clone(), Vec::from_iter(field.segments()).join(".")];
    name == ALL || paths.iter().any(|path| plain(&format!("{}.{path}", field.owner)).contains(&plain(name)))
}

fn check_fields(trace: &TraceFile, updates: &[Update], names: &[String]) -> Result<(), Error> {
    let fields: BTreeSet<&Field> =
        updates.iter().flat_map(Update::by_field).map(|writes| &*writes[0].field).collect();
    if fields.is_empty() {
        let advice = trace.watching().advice().unwrap_or("It reached a `todo!`, or could not be repeated.");
        return Err(Error::Usage(format!("this run has no watched variables. {advice}")));
    }
    let is_unknown = |name: &&String| !fields.iter().any(|field| is_named(field, split_key(name).0));
    let Some(unknown) = names.iter().find(is_unknown) else { return Ok(()) };
    let known = Vec::from_iter(BTreeSet::from_iter(fields.iter().map(|field| field.short_name()))).join(", ");
    Err(Error::Usage(format!("there is no field '{unknown}' in this run; choose from {known}, or {ALL}")))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use labtrace::variables::Watching;
    use labtrace::{EventKind, Run, Trace, Writer};

    use super::*;

    fn history(name: &str, writes: &[(&str, &str)]) -> Result<String, String> {
        let mut writer = Writer::new(Trace::new(1, false, true));
        writer.add(Duration::ZERO, 1, "an event", EventKind::Note);
        let field = Arc::new(Field { owner: "raft".into(), name: "leader.match_index".into() });
        for &(key, new) in writes {
            let writes = vec![Write {
                field: field.clone(),
                key: Some(key.into()),
                old: None,
                splice: None,
                new: Some(new.into()),
            }];
            let line = Some("raft.rs:7".into());
            writer.update(Update { after: 1, node: 1, cause: Some(0), line, writes, ..Update::default() });
            writer.set_watching(Watching::On);
        }
        let trace = TraceFile::new(Run::default(), &writer.finish(vec!["tester".into(), "S0".into()]), None);
        let text =
            fields(&trace, &[name.into()], &Filter::default(), 60).map_err(|error| error.to_string())?;
        Ok(anstream::adapter::strip_str(&text).to_string())
    }

    #[test]
    fn a_history_has_the_cause_the_old_value_and_the_line() {
        let text = history("matchIndex[2]", &[("2", "0"), ("1", "5"), ("2", "3")]).unwrap();
        let expected = [
            "  0.000000  S0  an event",
            "  0.000000  S0  leader.match_index[2] = 0      via raft.rs:7",
            "  0.000000  S0  leader.match_index[2]: 0 -> 3  via raft.rs:7",
        ];
        assert_eq!(Vec::from_iter(text.lines()), expected);
    }

    #[test]
    fn an_error_lists_the_fields_or_says_how_to_get_some() {
        assert!(history("index", &[("2", "0")]).unwrap_err().contains("choose from match_index, or all"));
        assert!(history("log", &[]).unwrap_err().contains("Mutex::watched"));
    }
}
