//! What a server reports about itself: `INFO` and `CONFIG GET`.

use super::reply::Reply;
use crate::node::{Node, NodeStatus};
use crate::os::accept::Permit;

/// The Redis release whose replies the supported commands match. Clients choose a command's syntax by this number,
/// and `SET` with both `NX` and `GET` needs 7.0. The server's own name and version are reported next to it.
const REDIS_VERSION: &str = "7.0.0";

/// The settings that `redis-benchmark` and `redis-cli --stat` query.
const SETTINGS: [(&str, &str); 3] = [("save", ""), ("appendonly", "yes"), ("databases", "1")];

/// Returns the named sections of `INFO`, or all of them if none is named.
pub(super) fn info(node: &Node, permit: &Permit, names: &[&str]) -> Reply {
    let is_named = |title: &str| names.iter().any(|name| name.eq_ignore_ascii_case(title));
    let wants_all = names.is_empty() || ["all", "default", "everything"].into_iter().any(is_named);
    let mut text = String::new();
    for (title, lines) in sections(node, permit) {
        if wants_all || is_named(title) {
            text += &format!("# {title}\n{lines}\n").replace('\n', "\r\n");
        }
    }
    Reply::Text(text)
}

/// Some clients connect only to a master, so every server reports itself as one. The Raft role comes later, so it
/// takes precedence in programs that merge all lines into one map.
fn sections(node: &Node, permit: &Permit) -> [(&'static str, String); 6] {
    let NodeStatus { term, leads, last, commit, applied, operations, .. } = node.status();
    let (id, role) = (node.network.me, if leads { "leader" } else { "follower" });
    let (version, process) = (env!("CARGO_PKG_VERSION"), std::process::id());
    let most = node.clients.budget().connections;
    let (connected, accepted) = (permit.open_connections(), permit.accepted_connections());
    [
        (
            "Server",
            format!(
                "redis_version:{REDIS_VERSION}\nserver:raftlab\nraftlab_version:{version}\nprocess_id:{process}\n"
            ),
        ),
        // In Redis, a blocked client is one that waits in a command such as `BLPOP`. This store has none.
        ("Clients", format!("connected_clients:{connected}\nmaxclients:{most}\nblocked_clients:0\n")),
        // `redis-cli --stat` needs this field on every platform.
        ("Memory", format!("used_memory:{}\n", resident_bytes().unwrap_or(0))),
        ("Replication", "role:master\n".into()),
        (
            "Raft",
            format!(
                "id:{id}\nrole:{role}\nterm:{term}\nlast_index:{last}\ncommit_index:{commit}\nlast_applied:{applied}\n"
            ),
        ),
        ("Stats", format!("total_connections_received:{accepted}\ntotal_commands_processed:{operations}\n")),
    ]
}

/// The resident memory of this process. Only Linux reports it this way.
fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let size = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    Some(size.trim().strip_suffix(" kB")?.parse::<u64>().ok()? << 10)
}

/// Returns the named settings. As in Redis, unknown names are ignored.
pub(super) fn settings(names: &[&str]) -> Reply {
    let is_named =
        |setting: &str| names.iter().any(|name| *name == "*" || name.eq_ignore_ascii_case(setting));
    let named = SETTINGS.into_iter().filter(|(setting, _)| is_named(setting));
    Reply::Map(named.map(|(setting, value)| (setting, Reply::text(value))).collect())
}
