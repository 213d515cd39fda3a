//! Identifiers for simulated nodes and their incarnations.

/// Identifies a node, that is, a simulated host. Node 0 runs the tester and never crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u32);

impl NodeId {
    /// The node that runs the test itself.
    pub const TESTER: NodeId = NodeId(0);

    pub(crate) fn index(self) -> usize {
        self.0 as usize
    }
}

/// One incarnation of a node: the period from a start to the next crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Incarnation {
    /// The node.
    pub node: NodeId,
    /// The incarnation number, starting at 1.
    pub number: u32,
}
