//! A toy stage for the test that adds a new stage to lab 2.

use harness::Graded;

include!(concat!(env!("OUT_DIR"), "/raft_2x.rs"));

fn elects(test: Graded) {
    test.with_cluster(3, |cluster| {
        cluster.check_one_leader();
    });
}
