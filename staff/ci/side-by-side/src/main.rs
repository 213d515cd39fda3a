//! A load generator that writes or reads as fast as possible, over the Redis or the etcd protocol.
//!
//! `load redis|etcd fill|write|read CLIENTS SECONDS ADDRESS...` prints the operations per second, and the median and
//! 99th percentile latency in milliseconds. Clients are distributed across the addresses. Each uses one connection
//! and performs one operation at a time on one of 1,000 keys. Values are 100 bytes long, or `VALUE_BYTES` if set.
//! `fill` writes each key once, or each key in the range `KEYS`, such as `KEYS=1000..2000`.

use std::ops::Range;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

const KEYS: usize = 1000;

static VALUE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let bytes =
        std::env::var("VALUE_BYTES").map_or(100, |bytes| bytes.parse().expect("VALUE_BYTES is a number"));
    vec![b'v'; bytes]
});

/// The warm-up period, during which operations are not counted.
const WARM_UP: Duration = Duration::from_secs(1);

enum Client {
    Redis(BufReader<TcpStream>),
    Etcd(etcd_client::KvClient),
}

type Trouble = Box<dyn std::error::Error + Send + Sync>;

impl Client {
    async fn connect(protocol: &str, address: &str) -> Result<Client, Trouble> {
        if protocol == "etcd" {
            return Ok(Client::Etcd(etcd_client::Client::connect([address], None).await?.kv_client()));
        }
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Client::Redis(BufReader::new(stream)))
    }

    async fn write(&mut self, key: &str) -> Result<(), Trouble> {
        match self {
            Client::Etcd(client) => _ = client.put(key, VALUE.clone(), None).await?,
            Client::Redis(stream) => {
                let head = format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n${}\r\n", key.len(), VALUE.len());
                stream.write_all(&[head.as_bytes(), &VALUE, b"\r\n"].concat()).await?;
                let reply = line(stream).await?;
                if reply != "+OK\r\n" {
                    return Err(format!("the reply to a write was: {}", reply.trim_end()).into());
                }
            }
        }
        Ok(())
    }

    async fn read(&mut self, key: &str) -> Result<(), Trouble> {
        match self {
            Client::Etcd(client) => {
                if client.get(key, None).await?.kvs().len() != 1 {
                    return Err("a key is missing".into());
                }
            }
            Client::Redis(stream) => {
                stream
                    .write_all(format!("*2\r\n$3\r\nGET\r\n${}\r\n{key}\r\n", key.len()).as_bytes())
                    .await?;
                if line(stream).await? != format!("${}\r\n", VALUE.len()) {
                    return Err("a key is missing".into());
                }
                stream.read_exact(&mut vec![0; VALUE.len() + 2]).await?;
            }
        }
        Ok(())
    }
}

fn keys_to_fill() -> Range<usize> {
    let Ok(keys) = std::env::var("KEYS") else { return 0..KEYS };
    let ends = keys.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    ends.expect("KEYS is a range, such as 1000..2000")
}

async fn line(stream: &mut BufReader<TcpStream>) -> Result<String, Trouble> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    Ok(line)
}

#[tokio::main]
async fn main() -> Result<(), Trouble> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [protocol, operation, clients, seconds, addresses @ ..] = &words[..] else {
        return Err("usage: load redis|etcd fill|write|read CLIENTS SECONDS ADDRESS...".into());
    };
    let (clients, seconds): (usize, u64) = (clients.parse()?, seconds.parse()?);
    let begun = Instant::now() + WARM_UP;
    let end = begun + Duration::from_secs(seconds);
    let mut running = Vec::new();
    for number in 0..clients {
        let mut client = Client::connect(protocol, &addresses[number % addresses.len()]).await?;
        let (fills, writes) = (operation == "fill", operation == "write");
        running.push(tokio::spawn(async move {
            let mut times = Vec::new();
            if fills {
                for key in keys_to_fill().skip(number).step_by(clients) {
                    client.write(&format!("key{key}")).await?;
                }
                return Ok(times);
            }
            for turn in 0.. {
                let key = format!("key{}", (number * 31 + turn * 7) % KEYS);
                let since = Instant::now();
                if since > end {
                    break;
                }
                if writes {
                    client.write(&key).await?
                } else {
                    client.read(&key).await?
                }
                if since > begun {
                    times.push(since.elapsed());
                }
            }
            Ok::<_, Trouble>(times)
        }));
    }
    let mut times = Vec::new();
    for client in running {
        times.extend(client.await??);
    }
    if times.is_empty() {
        return Ok(());
    }
    times.sort_unstable();
    let at = |part: f64| times[((times.len() - 1) as f64 * part) as usize].as_secs_f64() * 1e3;
    println!("{:.0} {:.1} {:.1}", times.len() as f64 / seconds as f64, at(0.5), at(0.99));
    Ok(())
}
