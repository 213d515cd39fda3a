//! Scenarios with values of the maximum size, which fill the buffers of sockets.
//!
//! Each uses a single key, and empties it at the end, so that the store stays small and keeps taking snapshots.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use labcheck::KvInput;

use super::client::{Connection, encode_command};
use super::history::Outcome;
use super::nemesis::{Exit, Nemesis};
use super::workload::{Client, RECOVERY_TIME, Workload};
use crate::rpc::is_timeout;

/// The size of a value, in bytes.
const VALUE_BYTES: usize = 64 << 10;

/// The number of concurrent writes. Together they are larger than a socket's buffers, typically 4 to 6 MB.
const WRITERS: usize = 128;

/// How long the followers are paused: several heartbeat intervals, but less than the RPC timeout.
const BACKLOG_TIME: Duration = Duration::from_millis(700);

/// The number of write-read pairs in a pipeline. Its requests and its replies each exceed a socket's buffers.
const PAIRS: usize = 200;

/// How long a slow cluster may work on a pipeline before the scenario is abandoned.
const PIPELINE_TIME: Duration = Duration::from_secs(20);

/// The number of consecutive send timeouts that count as a deadlock. Together they exceed a server's own timeout for
/// an operation, so the server is not waiting for the code under test.
const STALLS: usize = 3;

/// A leader is paused while it sends a large batch of entries. Its followers must not wait for the rest.
///
/// Such a message normally takes milliseconds. To hit that moment, the followers are paused until the leader is, so
/// the message gets stuck in the sockets' buffers.
pub(super) fn large_writes(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let old = nemesis.leader()?;
    let address = nemesis.load.servers[old.server];
    let followers = nemesis.others(&[old.server]);
    let writers: io::Result<Vec<Connection>> = (0..WRITERS).map(|_| Connection::open(address)).collect();
    let mut writers = writers.map_err(|_| Exit::Unmet("the leader refused a connection"))?;
    let backlog = |nemesis: &mut Nemesis<'_>, writers: &mut [Connection], value: &str| {
        followers.iter().try_for_each(|&server| nemesis.pause(server))?;
        let sent = writers.iter_mut().try_for_each(|writer| writer.send(&["SET", "large", value]));
        sent.map_err(|_| Exit::Unmet("a write could not be sent"))?;
        nemesis.look(BACKLOG_TIME).map(drop)
    };
    let hear =
        |writers: &mut [Connection]| writers.iter_mut().try_for_each(|writer| writer.answer().map(drop));

    // A round of small writes prepares the leader: its pooled clients learn who leads, and overlapping heartbeats
    // open spare connections, which a paused follower would not accept.
    backlog(nemesis, &mut writers, "x")?;
    followers.iter().try_for_each(|&server| nemesis.resume(server))?;
    hear(&mut writers).map_err(|_| Exit::Unmet("a write was not acknowledged"))?;

    backlog(nemesis, &mut writers, &"x".repeat(VALUE_BYTES))?;
    nemesis.pause(old.server)?;
    followers.iter().try_for_each(|&server| nemesis.resume(server))?;

    // Wait longer than other scenarios do, so that the verdict shows how long the election really takes.
    let elected = nemesis.leader_within(RECOVERY_TIME, old.term);
    nemesis.resume(old.server)?;
    // The outcomes do not matter, but a write that is still pending could fill the key again.
    _ = hear(&mut writers);
    empty(nemesis.load, old.server, "large");
    elected.map(drop)
}

/// A client sends a long pipeline of large writes and reads before it reads any reply.
pub(super) fn large_pipeline(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    nemesis.leader()?;
    let (load, server) = (nemesis.load, nemesis.others(&[])[0]);
    let pipeline = Pipeline::new(load, server);
    let done = thread::scope(|scope| {
        let running = scope.spawn(|| pipeline.run());
        // Meanwhile, restart servers that crash.
        nemesis.within(PIPELINE_TIME, |_| running.is_finished())?;
        running.join().expect("a pipeline does not panic")
    });
    empty(load, server, &pipeline.key);
    done
}

/// Alternating writes and reads of a key that no other client writes.
struct Pipeline<'a> {
    load: &'a Workload,
    server: usize,
    key: String,
    /// The values to write, without their padding.
    values: Vec<String>,
    end: Instant,
}

impl<'a> Pipeline<'a> {
    fn new(load: &'a Workload, server: usize) -> Pipeline<'a> {
        let client = Client::at(load, server);
        let values: Vec<String> = (0..PAIRS).map(|_| client.new_value()).collect();
        let key = format!("pipeline-{}", values[0].trim_end_matches(';'));
        Pipeline { load, server, key, values, end: Instant::now() + PIPELINE_TIME }
    }

    fn run(&self) -> Result<(), Exit> {
        let mut connection = Connection::open(self.load.servers[self.server]).map_err(|_| BROKEN)?;
        for value in &self.values {
            let write = encode_command(&["SET", &self.key, &padded(value)]);
            self.send(&mut connection, &[write, encode_command(&["GET", &self.key])].concat())?;
        }
        // A connection's requests take effect in order, so they enter the history as consecutive operations.
        let (record, name) = (&self.load.record, self.load.new_name());
        for value in &self.values {
            for input in [KvInput::Put(value.clone()), KvInput::Get] {
                let seen = self.receive(&mut connection)?;
                record.end(record.invoke(name, &self.key, &input), &Outcome::Done(unpadded(&seen)));
            }
        }
        Ok(())
    }

    /// Sends requests. Blames the kit if the server stops reading them while it serves other clients.
    fn send(&self, connection: &mut Connection, mut bytes: &[u8]) -> Result<(), Exit> {
        // The key's value after each timeout since the last progress.
        let mut seen = Vec::new();
        while !bytes.is_empty() {
            self.check_time()?;
            match connection.send_some(bytes) {
                Ok(sent) => {
                    bytes = &bytes[sent..];
                    seen.clear();
                }
                Err(error) if is_timeout(&error) => {
                    let value = Connection::ask(self.load.servers[self.server], &["GET", &self.key]);
                    seen.push(value.map_err(|_| Exit::Unmet("the cluster did not answer a read"))?);
                }
                Err(_) => return Err(BROKEN),
            }
            if seen.last_chunk::<STALLS>().is_some_and(|last| last.iter().all(|value| *value == last[0])) {
                let server = self.server;
                return Err(Exit::Kit(format!(
                    "server {server} stopped reading a pipeline, but served others"
                )));
            }
        }
        Ok(())
    }

    /// Waits for the next reply. After an error reply, the order of the remaining operations is unknown.
    fn receive(&self, connection: &mut Connection) -> Result<String, Exit> {
        loop {
            self.check_time()?;
            match connection.answer() {
                Err(error) if is_timeout(&error) => {}
                reply => return reply.map(Option::unwrap_or_default).map_err(|_| BROKEN),
            }
        }
    }

    fn check_time(&self) -> Result<(), Exit> {
        if Instant::now() < self.end { Ok(()) } else { Err(Exit::Unmet("the pipeline took too long")) }
    }
}

/// The end of a pipeline whose connection failed, or that received an error reply.
const BROKEN: Exit = Exit::Unmet("a request in the pipeline failed");

fn padded(value: &str) -> String {
    value.to_owned() + &"x".repeat(VALUE_BYTES - value.len())
}

/// Shortens a value for the history. One of the wrong size then differs from every value that was written.
fn unpadded(value: &str) -> String {
    let short = value.trim_end_matches('x');
    if value.len() == VALUE_BYTES { short.into() } else { format!("{short} ({} bytes)", value.len()) }
}

fn empty(load: &Workload, server: usize, key: &str) {
    // If this fails, snapshots are merely less frequent.
    _ = Connection::ask(load.servers[server], &["LAB.DEL", key]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_value_enters_the_history_as_it_was_written() {
        let value = padded("1.7;");
        assert_eq!(unpadded(&value), "1.7;");
        assert_eq!(unpadded(&value[..1000]), "1.7; (1000 bytes)");
    }
}
