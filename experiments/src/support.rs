//! What the experiments share: messages, nodes, calls with a timeout, an open-loop workload, and statistics.

use std::ops::Range;
use std::time::Duration;

use labrpc::sync::{Arc, Mutex};
use labrpc::{
    Effect, Handlers, Kinds, LinkRule, Links, NodeId, Peer, Purpose, Request, Stream, World, channel, thread,
};

/// Declares requests, each as `Name(fields) -> Reply;`.
macro_rules! requests {
    ($($(#[$doc:meta])* $vis:vis $name:ident $(($($field:ty),*))? -> $reply:ty;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
        $vis struct $name $(($($vis $field),*))?;

        impl labrpc::Request for $name {
            type Reply = $reply;
            const KIND: &'static str = stringify!($name);
        }
    )*};
}
pub(crate) use requests;

/// An empty acknowledgement.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Done;

/// State that several threads share.
pub(crate) type Shared<T> = Arc<Mutex<T>>;

pub(crate) fn shared<T>(value: T) -> Shared<T> {
    Arc::new(Mutex::new(value))
}

pub(crate) const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Adds a node, and starts it. `main` runs on that node; it may spawn threads, and returns the handlers.
pub(crate) fn start(world: &World, name: &str, main: impl FnOnce() -> Handlers + 'static) -> NodeId {
    let node = world.add_node(name);
    world.start(node, Duration::from_secs(1), main).expect("a node starts immediately");
    node
}

/// Makes every message on `links` take a random time in `range`.
pub(crate) fn delay(world: &World, links: Links, range: Range<Duration>) {
    world.add_rule(LinkRule { links, kinds: Kinds::All, leg: None, effect: Effect::Delay(range) });
}

/// Sends a request once. `None` means that no reply arrived within `timeout`; the request may still be executed.
pub(crate) fn call_within<R: Request>(to: NodeId, request: R, timeout: Duration) -> Option<R::Reply> {
    let (reply, replies) = channel::unbounded();
    // This keeps the channel open, so that a lost message also costs the whole timeout.
    let _open = reply.clone();
    thread::spawn(move || Peer::simulated(to).call(&request).map(|received| reply.send(received)));
    replies.recv_timeout(timeout).ok()
}

/// Runs an open-loop workload for `span`, and returns each request's start time and result once all have ended.
///
/// Requests arrive as a Poisson process of `rate(time)` a second, each on its own thread, however slowly the earlier
/// ones are served. `request` gets a random stream of its own. Every design thus sees the same arrivals and choices.
pub(crate) fn open_loop<T: Send + 'static>(
    world: &World,
    span: Duration,
    rate: impl Fn(Duration) -> f64,
    request: impl Fn(&mut Stream) -> T + Send + Sync + 'static,
) -> Vec<(Duration, T)> {
    let (mut arrivals, begun, request) = (world.stream(Purpose::Workload, 0), world.now(), Arc::new(request));
    let (mut time, mut pending) = (Duration::ZERO, Vec::new());
    loop {
        time += exponential(&mut arrivals, Duration::from_secs_f64(1.0 / rate(time)));
        if time >= span {
            break;
        }
        thread::sleep((begun + time).saturating_sub(world.now()));
        let (mut random, request) =
            (world.stream(Purpose::Workload, 1 + pending.len() as u64), request.clone());
        pending.push((time, thread::spawn(move || request(&mut random))));
    }
    pending
        .into_iter()
        .map(|(time, thread)| (time, thread.join().expect("a request does not panic")))
        .collect()
}

/// Draws from an exponential distribution, by von Neumann's method: `f64::ln` may differ between platforms.
pub(crate) fn exponential(random: &mut Stream, mean: Duration) -> Duration {
    let mut whole = 0;
    loop {
        let first = random.next_u64();
        let (mut last, mut is_odd) = (first, true);
        loop {
            let next = random.next_u64();
            if next >= last {
                break;
            }
            (last, is_odd) = (next, !is_odd);
        }
        if is_odd {
            return mean * whole + mean.mul_f64(first as f64 / u64::MAX as f64);
        }
        whole += 1;
    }
}

/// The number of `times` per second, in each `bucket` of `span`. Each point is at the middle of its bucket, in seconds.
pub(crate) fn per_second(
    times: impl IntoIterator<Item = Duration>,
    bucket: Duration,
    span: Duration,
) -> Vec<(f64, f64)> {
    let width = bucket.as_secs_f64();
    let mut points = Vec::from_iter(
        (0..span.as_nanos() / bucket.as_nanos()).map(|place| ((place as f64 + 0.5) * width, 0.0)),
    );
    for time in times {
        if let Some((_, rate)) = points.get_mut((time.as_nanos() / bucket.as_nanos()) as usize) {
            *rate += 1.0 / width;
        }
    }
    points
}

/// The nearest-rank percentile of `durations`, in milliseconds; 0 if there are none.
pub(crate) fn percentile(durations: impl IntoIterator<Item = Duration>, percent: usize) -> f64 {
    let mut sorted = Vec::from_iter(durations);
    sorted.sort_unstable();
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).map_or(0.0, |duration| duration.as_secs_f64() * 1e3)
}

/// `part` as a percentage of `whole`; 0 if that is 0.
pub(crate) fn percent(part: usize, whole: usize) -> f64 {
    100.0 * part as f64 / whole.max(1) as f64
}
