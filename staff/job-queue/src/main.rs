//! Runs the queue over TCP, with real disks: as one of three servers, or as a client.

// Windows can run only the test.
#![cfg_attr(not(unix), allow(dead_code))]

mod queue;
mod replica;
#[cfg(test)]
mod simulation;

#[cfg(unix)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    use std::env;

    use crate::queue::Operation;
    use crate::replica::Client;

    let list = env::var("QUEUE_SERVERS").unwrap_or("127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402".into());
    let cluster = labnode::Cluster {
        name: "job-queue".into(),
        addresses: list.split(',').map(str::parse).collect::<Result<_, _>>()?,
        secret: env::var_os("QUEUE_SECRET").map(Into::into),
    };
    let arguments: Vec<String> = env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let operation = match words[..] {
        ["serve", id, "--data", folder] => {
            let id = id.parse()?;
            let server = cluster.open(id, folder)?;
            let handlers = replica::start(server.peers(), id, server.persister());
            println!("server {id} is ready");
            server.serve(handlers)
        }
        ["push", job] => Operation::Push(job.into()),
        ["pop"] => Operation::Pop,
        _ => return Err("usage: job-queue serve ID --data FOLDER | push JOB | pop".into()),
    };
    if let Some(job) = Client::new(cluster.connect()?).execute(operation) {
        println!("{job}");
    }
    Ok(())
}

#[cfg(not(unix))]
fn main() {
    eprintln!("real servers need Linux, macOS or WSL; `cargo test` works here too");
}
