//! Recovers the facts that files of earlier releases have only in the text of an event.
//!
//! The wording here is that of those releases, and must not follow later changes. Newer files store each fact as data.

use crate::event::Term;

/// True if this reply to a request of the kind `request` rejects an `AppendEntries`.
pub(super) fn is_rejection(request: &str, text: &str) -> bool {
    request == "AppendEntries" && (text.contains("rejected") || text.contains("refused"))
}

/// The term of a request, if it is a `RequestVote`.
pub(super) fn election_term(request: &str, text: &str) -> Option<Term> {
    let mut arguments = (request == "RequestVote").then(|| text.split(['(', ',', ')']))?;
    arguments.find_map(|argument| argument.strip_prefix("term ")?.parse().ok())
}

/// The names of the servers on each side of `partitioned into [[4, 0], [1, 2, 3]]`, which may end with ` (group Y)`.
pub(super) fn partition(text: &str) -> Option<Vec<Vec<String>>> {
    let (sides, group) = text.strip_prefix("partitioned into [[")?.split_once("]]")?;
    let letter = group.strip_prefix(" (group ").map_or("S", |letter| letter.trim_end_matches(')'));
    let names = |side: &str| side.split_terminator(", ").map(|id| format!("{letter}{id}")).collect();
    Some(sides.split("], [").map(names).collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use crate::{
        Direction, EntryId, EventKind, Message, Outline, Payload, Run, Trace, TraceFile, Unreadable, Writer,
    };

    /// A file whose texts contradict its data.
    fn file_text() -> String {
        let mut writer = Writer::new(Trace::new(3, false, true));
        writer.add(Duration::ZERO, 0, "partitioned into [[2], [1, 0]] (group Y)", EventKind::Network);
        writer.partitioned(vec![vec![1], vec![2, 3]]);
        let request = Payload::Request(Arc::new(Outline::Vote { term: 7, last: EntryId::default() }));
        let message = Message {
            call: 1,
            to: 2,
            kind: "RequestVote",
            way: Direction::Request,
            said: request,
            lost: None,
        };
        writer.request(Duration::ZERO, 1, "RequestVote(term 4, for S0, last 0@0)", message);
        let trace = writer.finish(["tester", "S0", "S1", "S2"].map(String::from).into());
        TraceFile::new(Run::default(), &trace, None).write()
    }

    #[test]
    fn text_is_read_only_if_the_data_is_missing() {
        let new = file_text();
        let old = new.replace("\"partitions\"", "\"unknown\"").replace("\"facts\"", "\"ignored\"");
        for (text, sides, label) in [
            (new, [vec!["S0"], vec!["S1", "S2"]], "RequestVote, term 7"),
            (old, [vec!["Y2"], vec!["Y1", "Y0"]], "RequestVote, term 4"),
        ] {
            let file = TraceFile::read(&text).unwrap();
            let rows = file.rows();
            assert_eq!(file.partition(&rows[0]).unwrap(), sides);
            assert_eq!((file.partition(&rows[1]), rows[1].label().as_str()), (None, label));
        }
    }

    #[test]
    fn a_partition_of_unknown_nodes_is_rejected() {
        assert_eq!(
            TraceFile::read(&file_text().replace("[[1],[2,3]]", "[[1],[2,4]]")),
            Err(Unreadable::Damaged)
        );
    }
}
