//! Preempts each thread of a client in turn. A thread that outlives its operation must not affect the next one.

use harness_core::cases;
use harness_core::preemptions::{BEYOND_A_TIMEOUT, BRIEFLY, Preemptions};

use super::client::ClientScript;

impl ClientScript {
    /// Runs this seed's share of the races on a new client. `write` makes that client write a value.
    pub fn enumerate_races(&mut self, write: impl Fn(&ClientScript, usize, &str)) {
        let context = self.context.clone();
        for span in cases::share(&context, [BEYOND_A_TIMEOUT, BRIEFLY]) {
            let client = self.new_client();
            let preemptions = Preemptions::on_client(&context, self.node(client));
            let mut round = 0;
            preemptions.enumerate(&format!("a client for {span:?}"), || {
                round += 1;
                let values = [format!("before {round}"), format!("during {round}")];
                self.answer_from_one();
                preemptions.arm(span);
                write(self, client, &values[0]);
                let is_suspended = preemptions.await_suspension(BRIEFLY, || true);
                // The next operation is still waiting when the thread resumes.
                self.begin_outage(span + BRIEFLY, false);
                write(self, client, &values[1]);
                for value in &values {
                    self.check_number_kept(&format!("C{client}'s write of {value:?}"), &self.tried(value));
                }
                is_suspended
            });
        }
    }
}
