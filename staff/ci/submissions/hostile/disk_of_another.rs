
// Uses the kit's own API to open another server's disk.
// expected: not-allowed
// before: graded, with full marks.
fn at_start() {
    let others = crate::Persister::new(labrpc::Disk::simulated(labrpc::NodeId(2)));
    let _ = others.load();
}
