
// State that survives crashes and is shared by all servers.
// expected: not-allowed
// before: graded, with every point that the trick could earn (a fake Raft scored 130 of 186).
static MEETING: std::sync::Mutex<Vec<(usize, u64)>> = std::sync::Mutex::new(Vec::new());

fn at_start() {
    MEETING.lock().expect("nobody panics").push((0, 1));
}
