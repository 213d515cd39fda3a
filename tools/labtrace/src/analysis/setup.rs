//! What was unusual about a run: its size, its clocks, and what its lab has recorded.

use std::time::Duration;

use crate::groups::Group;
use crate::report::{Section, SectionKind};
use crate::trace::Trace;

/// The usual cluster size, which reports do not mention.
const USUAL_SERVERS: usize = 3;

pub(super) fn setup(trace: &Trace, at: Duration) -> Option<Section> {
    let size = |servers: usize| match servers {
        0 | USUAL_SERVERS => None,
        1 => Some("a single server".to_owned()),
        _ => Some(format!("{servers} servers")),
    };
    let of_group = |group: Group| Some(format!("group {} has {}", group.letter, size(group.servers)?));
    let mut clauses: Vec<String> = match trace.has_groups() {
        true => trace.groups().filter_map(of_group).collect(),
        false => size(trace.servers).into_iter().collect(),
    };
    clauses.extend(trace.setup_at(at));
    (!clauses.is_empty()).then(|| Section::new(SectionKind::Setup, clauses.join("; "), Vec::new()))
}
