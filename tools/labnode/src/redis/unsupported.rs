//! Why well-known Redis commands are not supported, and what to use instead.

use super::reply::Reply;

pub(super) const NO_EXPIRY: &str =
    "key expiry is not supported, because the store has no clock; use a plain SET, and DEL the key later";

const NO_SCRIPTS: &str = "scripts are not supported, because the store has no interpreter; \
     use LAB.SWAP key expected new, which also releases a lock if new is empty";

const NO_SCANS: &str = "keys cannot be listed or counted, because the store only looks up single keys; \
     keep their names under a key of your own";

const NO_FLUSH: &str = "the store cannot list its keys, so it cannot delete them all; use DEL for each key";

/// Why nothing between `MULTI` and `EXEC` is executed.
pub(super) const NO_TRANSACTIONS: &str =
    "transactions are not supported, so nothing was executed; use a pipeline without MULTI";

/// Returns the refusal for a command with this many arguments, if it needs a feature that the store lacks.
pub(super) fn refusal(name: &str, arguments: usize) -> Option<Reply> {
    let several_keys = |instead: &str| {
        format!("the store cannot access several keys atomically, so nothing was executed; use {instead}")
    };
    Some(Reply::error(match name {
        "EXPIRE" | "PEXPIRE" | "EXPIREAT" | "PEXPIREAT" | "EXPIRETIME" | "PEXPIRETIME" | "TTL" | "PTTL"
        | "PERSIST" | "SETEX" | "PSETEX" => NO_EXPIRY.into(),
        "GETEX" => "key expiry is not supported, because the store has no clock; use GET".into(),
        "EVAL" | "EVALSHA" | "EVAL_RO" | "EVALSHA_RO" | "SCRIPT" | "FCALL" | "FCALL_RO" | "FUNCTION" => {
            NO_SCRIPTS.into()
        }
        "KEYS" | "SCAN" | "DBSIZE" | "RANDOMKEY" => NO_SCANS.into(),
        "FLUSHALL" | "FLUSHDB" => NO_FLUSH.into(),
        "DEL" | "UNLINK" | "EXISTS" if arguments > 1 => several_keys(&format!("one {name} per key")),
        "MGET" => several_keys("one GET per key"),
        "MSET" => several_keys("one SET per key"),
        "MSETNX" => several_keys("one SETNX per key"),
        "RENAME" | "RENAMENX" | "COPY" => several_keys("GET, SET and DEL"),
        "WATCH" | "UNWATCH" => "transactions are not supported; use LAB.SWAP key expected new".into(),
        _ => return None,
    }))
}
