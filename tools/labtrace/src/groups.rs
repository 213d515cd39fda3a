//! The server groups in a run. Each runs its own Raft instance and numbers its servers from 0.
//!
//! Server names identify the group: `X0`, `X1`, `Y0`. In a run with a single cluster, names begin with `S` and there
//! are no groups.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The server name prefix in a single cluster. Messages and saves also use it for the servers of any group.
pub(crate) const PLAIN: char = 'S';

/// A group of servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// The first letter of its servers' names.
    pub letter: char,
    /// The node of its first server.
    pub first: usize,
    /// The number of servers in the group.
    pub servers: usize,
}

impl Group {
    /// Derives the groups from the server names. Server nodes are numbered from 1.
    pub(crate) fn all(names: &[String]) -> impl Iterator<Item = Group> {
        let letter = |name: &String| name.chars().next().unwrap_or(PLAIN);
        let mut next = 1;
        let groups = names.chunk_by(move |one, other| letter(one) == letter(other)).map(move |names| {
            let group = Group { letter: letter(&names[0]), first: next, servers: names.len() };
            next += names.len();
            group
        });
        groups.filter(|group| group.letter != PLAIN)
    }

    /// The nodes of its servers.
    pub fn nodes(self) -> Range<usize> {
        self.first..self.first + self.servers
    }

    /// True if one of its servers runs on this node.
    pub fn has(self, node: usize) -> bool {
        self.nodes().contains(&node)
    }
}

/// Rewrites the server names in `text` for the group with this letter: `S1` becomes `Y1`.
///
/// This works on text because the names arrive as text. A server's `Debug` output does not know its group, and the
/// released [`Writer::add`](crate::Writer::add) and the harness's `Violation` take finished strings.
pub fn renamed(text: &str, letter: char) -> String {
    let mut renamed = String::with_capacity(text.len());
    let mut copied = 0;
    for (at, _) in text.match_indices(PLAIN) {
        if !text[..at].ends_with(char::is_alphanumeric)
            && text[at + 1..].starts_with(|next: char| next.is_ascii_digit())
        {
            renamed.push_str(&text[copied..at]);
            renamed.push(letter);
            copied = at + 1;
        }
    }
    renamed + &text[copied..]
}
