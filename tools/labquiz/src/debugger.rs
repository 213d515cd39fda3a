//! Opens a question's run in the debugger of `cargo lab play`, with the changed code.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use lab::Error;
use lab::build::on_demand;
use lab::kit::Kit;
use lab::terminal::interrupt::UNTIL_INPUT_CLOSES;
use lab::terminal::put;
use labquiz::Question;
use labworktree::WorkTree;

/// A running `labplay`. It ends when this value is dropped, or when this process ends.
pub(crate) struct Debugger(Child);

impl Debugger {
    /// Starts the server. `tree` must have the question's change.
    pub(crate) fn open(kit: &Kit, tree: &WorkTree, question: &Question) -> Result<Debugger, Error> {
        let program = on_demand::build(kit, "labplay", None, "the web server", "building the web server")?;
        let trace = kit.target().join("lab/pages/quiz.trace");
        question.trace.write(&trace)?;
        let mut server = Command::new(&program);
        server.arg("--trace").arg(trace).arg(tree.kit().root()).env(UNTIL_INPUT_CLOSES, "1");
        let started = server.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut server = started.map_err(|error| Error::file("run", &program, &error))?;
        // Its only line of output has the address, which must appear before the next prompt.
        let output = BufReader::new(server.stdout.take().expect("its output is piped"));
        if let Some(Ok(line)) = output.lines().next() {
            put(format_args!("{line}\nThe page stays available until the next question.\n"));
        }
        Ok(Debugger(server))
    }
}

impl Drop for Debugger {
    fn drop(&mut self) {
        // Waiting closes its input. An error means that it is gone already.
        let _ = self.0.wait();
    }
}
