//! The faults of a storm, and how a report describes them.

use std::time::Duration;

use labrpc::{InFlight, Kinds, Leg, Moment};

use crate::fault_control::{Protocol, sent_opaque};
use crate::nodes::{ServerId, names};

/// The effect of a fault while it lasts.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Kind {
    Isolated(Target),
    /// These servers are partitioned from the rest. The listed clients can reach only these servers, and all other
    /// clients can reach only the remaining servers.
    Partitioned(Vec<ServerId>, Vec<usize>),
    /// The target cannot send to these servers.
    OneWayCut(Target, Vec<ServerId>),
    /// Two servers cannot reach each other.
    LinkCut(Target, ServerId),
    /// Requests between this server and the others are dropped, but replies still arrive.
    RequestsLost(Target),
    /// All other servers' requests to their peers are dropped, so that only this server can win an election.
    Favoured(Target),
    /// A client can reach only this server, or none.
    ClientIsolated(usize, Option<Target>),
    /// Replies to a client are dropped.
    RepliesLost(usize),
    Lossy,
    Reordered(Leg),
    /// Replies to the target arrive up to two seconds late.
    RepliesDelayed(Target),
    Duplicated,
    /// Messages of one kind from the target are held, and released when the fault ends.
    Held(Target, Kinds, Option<Leg>),
    Impaired(Target, Impairment),
    /// The target's threads stall for this long after receiving one kind of message.
    TargetedStall(Target, &'static str, Leg, Duration),
    Crashed(Target, InFlight),
    /// The server crashes the nth time that it reaches the given crash point.
    CrashAt(Target, Moment, u32),
    /// After its next restart, the target's service takes a snapshot when the log reaches this many bytes.
    SnapshotLimit(Target, Option<usize>),
}

/// An impairment that slows a server down. If several faults set the same impairment, the most recent one wins.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Impairment {
    Paused,
    /// The server's threads wake up late by at most this duration.
    Late(Duration),
    /// Each save takes up to this long.
    SlowDisk(Duration),
    /// The server's threads stall for up to this long.
    Stalls(StallPoints, Duration),
    /// The server's clock runs fast by this many parts per million, or slow if negative.
    Drifts(i64),
}

/// Where threads stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StallPoints {
    /// At one in this many stall points.
    OneIn(u32),
    /// Just after a timed wait has expired.
    Timeouts,
}

/// The servers that a fault affects. They are resolved when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Server(ServerId),
    Leader,
    /// The server that most recently restarted, installed a snapshot or truncated its log.
    Recovered,
    All,
}

impl Kind {
    /// Adapts the fault to servers with custom messages: messages between servers are then selected by behaviour, not
    /// by kind. Client requests are still selected by kind.
    pub(super) fn make_opaque(&mut self, protocol: Protocol) {
        let is_servers = |kind: &str| [protocol.replication, protocol.election].contains(&kind);
        match self {
            Kind::Held(_, kinds, leg) if matches!(&*kinds, Kinds::Only(kind) if is_servers(kind)) => {
                (*kinds, *leg) = (Kinds::All, None);
            }
            Kind::CrashAt(_, moment, _) => {
                if let Moment::Sent { leg, kind } = *moment
                    && is_servers(kind)
                {
                    *moment = sent_opaque(leg);
                }
            }
            // With custom messages, a reply may be sent as a request.
            Kind::RequestsLost(target) => *self = Kind::Isolated(*target),
            Kind::Favoured(_) => *self = Kind::Isolated(Target::Leader),
            _ => {}
        }
    }

    pub(super) fn describe(&self) -> String {
        match self {
            Kind::Isolated(Target::All) => "all servers are isolated from each other".into(),
            Kind::Isolated(target) => format!("{target} is isolated"),
            Kind::Partitioned(servers, clients) => {
                let clients: String = clients.iter().map(|client| format!(", C{client}")).collect();
                format!("[{}{clients}] are partitioned from the rest", names(servers))
            }
            Kind::OneWayCut(from, to) => format!("{from} cannot send to {}", names(to)),
            Kind::LinkCut(Target::Server(one), other) if one == other => "no link is cut".into(),
            Kind::LinkCut(one, other) => format!("the link between {one} and S{other} is down"),
            Kind::RequestsLost(target) => format!("requests to and from {target} are lost"),
            Kind::Favoured(target) => format!("only {target} can win elections"),
            Kind::ClientIsolated(client, Some(target)) => format!("C{client} can reach only {target}"),
            Kind::ClientIsolated(client, None) => format!("C{client} cannot reach any server"),
            Kind::RepliesLost(client) => format!("all replies to C{client} are lost"),
            Kind::Lossy => "the network is unreliable".into(),
            Kind::Reordered(leg) => format!("two thirds of {} are delayed by 0.2 to 2.2 s", legs(*leg)),
            Kind::RepliesDelayed(target) => format!("replies to {target} are delayed by 0.2 to 2.2 s"),
            Kind::Duplicated => "half of all messages are duplicated".into(),
            Kind::Held(from, kinds, leg) => {
                let kind = if let Kinds::Only(kind) = kinds { format!("{kind} ") } else { String::new() };
                format!("{kind}{} from {from} are held", leg.map_or("messages", legs))
            }
            Kind::Impaired(target, impairment) => impairment.describe(*target),
            Kind::TargetedStall(target, kind, leg, span) => {
                format!("{target}'s threads stall for {} while handling {kind} {}", short(*span), legs(*leg))
            }
            Kind::Crashed(target, InFlight::Lost) => {
                format!("{target} is down; its in-flight messages are lost")
            }
            Kind::Crashed(target, InFlight::Delivered) => format!("{target} is down"),
            Kind::CrashAt(target, moment, nth) => format!("{target} is set to crash {}", at(moment, *nth)),
            Kind::SnapshotLimit(target, None) => {
                format!("{target} takes no snapshots after its next restart")
            }
            Kind::SnapshotLimit(target, Some(limit)) => {
                format!("{target} takes snapshots at {limit} bytes after its next restart")
            }
        }
    }
}

impl Impairment {
    fn describe(&self, target: Target) -> String {
        match self {
            Impairment::Paused => format!("{target} is paused"),
            Impairment::Late(most) => format!("{target}'s threads wake up to {} late", short(*most)),
            Impairment::SlowDisk(most) => format!("{target}'s disk takes up to {} per save", short(*most)),
            Impairment::Stalls(StallPoints::Timeouts, most) => {
                format!("{target}'s threads stall when a timeout fires, for up to {}", short(*most))
            }
            Impairment::Stalls(StallPoints::OneIn(_), most) => {
                format!("{target}'s threads stall at random, for up to {}", short(*most))
            }
            Impairment::Drifts(drift) => {
                let (percent, way) =
                    (drift.abs() as f64 / 10_000.0, if *drift < 0 { "slow" } else { "fast" });
                format!("{target}'s clock runs {percent:.1} % {way}")
            }
        }
    }
}

impl std::fmt::Display for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Target::Server(server) => write!(f, "S{server}"),
            Target::Leader => f.write_str("the leader"),
            Target::Recovered => f.write_str("the last server to recover"),
            Target::All => f.write_str("every server"),
        }
    }
}

/// A duration in whole milliseconds.
fn short(span: Duration) -> String {
    format!("{} ms", span.as_millis())
}

fn legs(leg: Leg) -> &'static str {
    match leg {
        Leg::Request => "requests",
        Leg::Reply => "replies",
    }
}

fn at(moment: &Moment, nth: u32) -> String {
    let moment = match moment {
        Moment::BeforeSave => "before save".to_owned(),
        Moment::AfterSave => "after save".to_owned(),
        Moment::Sent { leg: Leg::Request, kind } => format!("after sending {kind} request"),
        Moment::Sent { leg: Leg::Reply, kind } => format!("after sending {kind} reply"),
        Moment::SentAny => "after sending message".to_owned(),
        Moment::SentAfterSave => "after sending the first message that follows a save, occurrence".to_owned(),
    };
    format!("{moment} number {nth}")
}
