//! The anomalies and their names. Those that start with G follow Adya's classification, with Elle's suffix `-realtime`.

/// The way in which a history violates strict serializability.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// A read shows an element that nobody appended to the key.
    GarbageRead,
    /// A read shows an element more often than it was appended.
    DuplicateElement,
    /// Of two reads of a key, neither is a prefix of the other.
    IncompatibleOrder,
    /// A read misses an earlier append of its own transaction.
    MissedOwnAppend,
    /// A read shows a later append of its own transaction.
    PrematureOwnAppend,
    /// A read shows two appends of one transaction in the wrong order.
    ReorderedAppends,
    /// No read shows an append, although one shows an append to the same key that must have followed it.
    LostAppend,
    /// A read shows an element of an aborted transaction.
    AbortedRead,
    /// A read ends in the middle of another transaction's appends to the key.
    IntermediateRead,
    /// A cycle of write-write dependencies.
    WriteCycle,
    /// A cycle of write-write and write-read dependencies.
    CircularInformationFlow,
    /// A cycle with exactly one anti-dependency.
    ReadSkew,
    /// Two transactions append to a key, and the later one has read it without the earlier one's element.
    LostUpdate,
    /// A transaction reads a key twice, and only one of the reads shows another transaction's element.
    NonRepeatableRead,
    /// Each of two transactions misses an append of the other.
    WriteSkew,
    /// A longer cycle with several anti-dependencies.
    AntiDependencyCycle,
    /// A cycle of write-write dependencies and real-time order.
    RealTimeWriteCycle,
    /// A cycle of write-read dependencies, real-time order and possibly write-write dependencies.
    FutureRead,
    /// A cycle with real-time order and exactly one anti-dependency.
    StaleRead,
    /// Like [`StaleRead`](Anomaly::StaleRead), but no read shows the missed element, so it may also have been lost.
    UnseenAppend,
    /// A cycle with real-time order and several anti-dependencies.
    RealTimeAntiDependencyCycle,
}

impl Anomaly {
    /// The standard name, such as `G-single`. Several anomalies may share one.
    pub fn name(self) -> &'static str {
        self.names().0
    }

    /// The plain name, such as `read skew`.
    pub fn description(self) -> &'static str {
        self.names().1
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Anomaly::GarbageRead => ("garbage-read", "element never appended"),
            Anomaly::DuplicateElement => ("duplicate-elements", "append applied too often"),
            Anomaly::IncompatibleOrder => ("incompatible-order", "reads disagree"),
            Anomaly::MissedOwnAppend => ("internal", "own append missed"),
            Anomaly::PrematureOwnAppend => ("internal", "own append read too early"),
            Anomaly::ReorderedAppends => ("internal", "appends out of program order"),
            Anomaly::LostAppend => ("lost-write", "lost or late append"),
            Anomaly::AbortedRead => ("G1a", "aborted read"),
            Anomaly::IntermediateRead => ("G1b", "intermediate read"),
            Anomaly::WriteCycle => ("G0", "write cycle"),
            Anomaly::CircularInformationFlow => ("G1c", "circular information flow"),
            Anomaly::ReadSkew => ("G-single", "read skew"),
            Anomaly::LostUpdate => ("G-single", "lost update"),
            Anomaly::NonRepeatableRead => ("G-single", "non-repeatable read"),
            Anomaly::WriteSkew => ("G2", "write skew"),
            Anomaly::AntiDependencyCycle => ("G2", "anti-dependency cycle"),
            Anomaly::RealTimeWriteCycle => ("G0-realtime", "appends out of real-time order"),
            Anomaly::FutureRead => ("G1c-realtime", "read from the future"),
            Anomaly::StaleRead => ("G-single-realtime", "stale read"),
            Anomaly::UnseenAppend => ("G-single-realtime", "stale read or lost append"),
            Anomaly::RealTimeAntiDependencyCycle => ("G2-realtime", "anti-dependency cycle"),
        }
    }
}
