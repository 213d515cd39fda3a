//! The commands that tests submit: short text as a rule, and arbitrary bytes from none to 100 kB.

use std::ops::Range;

use raft_types::Command;

use super::Cluster;

/// The sizes in bytes of [`Cluster::one_of_each_size`]. The two largest do not fit into one message together if a
/// leader limits its messages to 100 kB or less.
const SIZES: [Range<u64>; 5] = [0..1, 0..1, 1..5_000, 5_000..100_000, 100_000..100_001];

/// The length of the random block that a binary command repeats.
const BLOCK: usize = 256;

/// Bytes that break code which treats a command as text. They are frequent enough that reports, which look for text
/// in a command, show its size instead.
const NOT_TEXT: [u8; 3] = [0, 0xff, b'\n'];

impl Cluster {
    /// A command that is unique in the run.
    pub fn fresh_command(&mut self) -> Command {
        self.sized_command(0)
    }

    /// A command that is unique in the run and at least `bytes` bytes long.
    pub fn sized_command(&mut self, bytes: usize) -> Command {
        self.commands += 1;
        let number = self.commands.to_string();
        let mut text = Vec::with_capacity(bytes.max(number.len() + 1));
        text.push(b'x');
        text.extend_from_slice(number.as_bytes());
        text.resize(bytes.max(text.len()), b'.');
        Command(text.into())
    }

    /// A command of exactly `bytes` random bytes.
    fn binary_command(&mut self, bytes: usize) -> Command {
        let byte = |place: usize| match self.faults.next_u64() as usize {
            random if place.is_multiple_of(4) => NOT_TEXT[random % NOT_TEXT.len()],
            random => random as u8,
        };
        let block: Vec<u8> = (0..BLOCK).map(byte).collect();
        Command(block.repeat(bytes.div_ceil(BLOCK))[..bytes].into())
    }

    /// Like [`Cluster::one`], for several binary commands from empty to 100 kB. Two consecutive ones are identical.
    pub fn one_of_each_size(&mut self, servers: usize) {
        for sizes in SIZES {
            let bytes = self.faults.range(sizes) as usize;
            self.commit(servers, |cluster| cluster.binary_command(bytes));
        }
    }

    /// Submits a command to every running server without waiting: `size` random bytes, or else short text.
    pub(super) fn submit_of_size(&mut self, size: Option<usize>) {
        if !self.has_commands() {
            return;
        }
        for server in self.running() {
            self.context().probe_operation("command");
            let command = match size {
                Some(bytes) => self.binary_command(bytes),
                None => self.fresh_command(),
            };
            self.begin_start(server, &command);
        }
    }
}
