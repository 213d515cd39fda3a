//! Parses labrpc's descriptions of threads, for tests written against an earlier release. The kit itself uses
//! [`labrpc::World::thread_dump`].

use labrpc::{Place, Stuck};

/// The role of a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Thread<'a> {
    /// Runs the test itself.
    Tester,
    /// Handles a request of this kind.
    Handler(&'a str),
    /// Has this name.
    Named(&'a str),
    /// Has no name.
    Unnamed,
}

impl Thread<'_> {
    /// The role of the thread at `place`.
    pub fn of(place: &Place) -> Thread<'_> {
        if place.thread.starts_with("node tester ") {
            return Thread::Tester;
        }
        let name = place.thread.split_once(" thread '").and_then(|(_, name)| name.strip_suffix('\''));
        match name.map(|name| (name, name.strip_suffix(" handler"))) {
            Some((_, Some(kind))) => Thread::Handler(kind),
            Some((name, None)) => Thread::Named(name),
            None => Thread::Unnamed,
        }
    }
}

/// A thread's description without its node, such as `thread 'ticker'`.
pub fn short_name(place: &Place) -> &str {
    place.thread.find("thread ").map_or(&place.thread, |start| &place.thread[start..])
}

/// What a thread is blocked on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaits<'a> {
    /// A lock that another thread holds.
    Lock,
    /// Space in a full channel.
    Room,
    /// A reply from the node with this name.
    Answer(&'a str),
    /// Anything else.
    Other,
}

impl Awaits<'_> {
    /// What this thread is blocked on.
    pub fn of(stuck: &Stuck) -> Awaits<'_> {
        match stuck.waiting_for.as_str() {
            "a lock" => Awaits::Lock,
            "room in a channel" => Awaits::Room,
            other => other.rsplit_once(" call to ").map_or(Awaits::Other, |(_, node)| Awaits::Answer(node)),
        }
    }
}

/// Like [`stuck_event_loop`](super::stuck_event_loop), for the result of [`labrpc::World::waiting_threads`].
pub fn blocked_event_loop(waiting: &[Stuck]) -> Option<&Stuck> {
    let is_alone =
        |stuck: &Stuck| waiting.iter().filter(|other| other.place.thread == stuck.place.thread).count() == 1;
    let own =
        || waiting.iter().filter(|stuck| Thread::of(&stuck.place) == Thread::Unnamed && is_alone(stuck));
    let has_no_room = own().find(|stuck| Awaits::of(stuck) == Awaits::Room);
    let unnamed = waiting.iter().filter(|stuck| Thread::of(&stuck.place) == Thread::Unnamed).count();
    let calls = || own().find(|stuck| matches!(Awaits::of(stuck), Awaits::Answer(_)));
    has_no_room.or_else(|| calls().filter(|_| unnamed <= 2))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labrpc::sync::{Arc, Mutex};
    use labrpc::{Config, Handlers, Peer, Request, ThreadRole, WaitReason, channel, thread};
    use serde::{Deserialize, Serialize};

    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    #[derive(Debug, Serialize, Deserialize)]
    struct Ping;

    impl Request for Ping {
        type Reply = ();
        const KIND: &'static str = "Ping";
    }

    #[test]
    fn parsed_descriptions_agree_with_the_thread_dump() {
        let report = labrpc::run(&Config::new(1), |world| {
            let (caller, callee) = (world.add_node("S0"), world.add_node("S1"));
            let lock = Arc::new(Mutex::new(()));
            let held = lock.clone();
            let serve = move || Handlers::new().with(move |Ping| drop(held.lock()));
            world.start(callee, LONG, serve).expect("it starts immediately");
            world.start(caller, LONG, Handlers::new).expect("it starts immediately");
            let guard = lock.lock();
            world.spawn_on(caller, "asker", move || {
                let _ = Peer::simulated(callee).call(&Ping);
            });
            world.spawn_on(caller, "sender", || {
                let (sender, _receiver) = channel::bounded(0);
                let _ = sender.send(());
            });
            thread::sleep(Duration::from_millis(100));
            let told = |stuck: &Stuck| format!("{:?} {:?}", Thread::of(&stuck.place), Awaits::of(stuck));
            let waiting = [caller, callee].map(|node| world.waiting_threads(node));
            let dump = [caller, callee].map(|node| world.thread_dump(node)).concat();
            let expected = [
                (ThreadRole::Named("asker".into()), WaitReason::Reply(callee)),
                (ThreadRole::Named("sender".into()), WaitReason::FullChannel),
                (ThreadRole::Handler("Ping"), WaitReason::Lock),
            ];
            assert_eq!(Vec::from_iter(dump.into_iter().map(|thread| (thread.role, thread.reason))), expected);
            drop(guard);
            waiting.concat().iter().map(told).collect::<Vec<_>>()
        });
        let expected =
            [r#"Named("asker") Answer("S1")"#, r#"Named("sender") Room"#, r#"Handler("Ping") Lock"#];
        assert_eq!(report.outcome.expect("the run does not fail"), expected);
    }
}
