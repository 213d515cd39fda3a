//! The log format of ShiViz (Beschastnikh et al., TOSEM 2020), a visualizer used in distributed-systems courses.

use labtrace::{Kind, TraceFile};

/// The regular expression that ShiViz needs to parse the log. It is also the log's first line, which ShiViz ignores.
const EXPRESSION: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// The log of a run. Each event has two lines: the node with its vector clock, then a description.
pub(crate) fn shiviz(trace: &TraceFile) -> String {
    let mut clocks = vec![vec![0_u64; trace.names.len()]; trace.names.len()];
    // The clock that each message carries.
    let mut carried: Vec<Option<Vec<u64>>> = Vec::new();
    let mut log = format!("{EXPRESSION}\n\n");
    for row in trace.rows() {
        if let (Kind::Received, Some(sent)) = (row.kind, row.sent) {
            let carried = carried[sent].clone().unwrap_or_default();
            for (mine, theirs) in clocks[row.node].iter_mut().zip(carried) {
                *mine = theirs.max(*mine);
            }
        }
        clocks[row.node][row.node] += 1;
        let is_sending = matches!(row.kind, Kind::Request | Kind::Reply);
        carried.push(is_sending.then(|| clocks[row.node].clone()));
        let clock = clocks[row.node].iter().zip(&trace.names).filter(|(count, _)| **count > 0);
        let clock: Vec<String> = clock.map(|(count, name)| format!("{name:?}:{count}")).collect();
        let (name, time) = (&trace.names[row.node], labtrace::seconds(row.at));
        log.push_str(&format!("{name} {{{}}}\n{time} {}\n", clock.join(","), row.describe(&trace.names)));
    }
    log
}
