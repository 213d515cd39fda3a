//! The read-modify-write commands, such as `INCR`. They need `swap` (3D).
//!
//! Replies and errors match Redis, except that an empty value is refused.

use std::sync::Arc;

use super::reply::{Reply, storable, text_or_nothing};
use super::request::VALUE_BYTES_MAX;
use super::unsupported::NO_EXPIRY;

const NO_INTEGER: &str = "value is not an integer or out of range";

/// The `SET` options that make a key expire.
const TIMES: [&str; 4] = ["EX", "PX", "EXAT", "PXAT"];

/// The other `SET` options. `KEEPTTL` has no effect, because no key expires.
const OPTIONS: [&str; 4] = ["NX", "XX", "GET", "KEEPTTL"];

/// Maps a key's current value to a reply and a new value, or `None` to leave the value unchanged.
pub(super) type Rule = Arc<dyn Fn(&str) -> (Reply, Option<String>) + Send + Sync>;

/// A change to one value.
pub(super) struct Change {
    pub(super) rule: Rule,
    /// Whether the change may increase the store's size.
    pub(super) grows: bool,
}

impl Change {
    /// Returns the key and the change for a command; `None` if it is not a read-modify-write command.
    pub(super) fn of<'a>(name: &str, arguments: &[&'a str]) -> Result<Option<(&'a str, Change)>, Reply> {
        let (key, rule): (&str, Rule) = match (name, arguments) {
            ("SET", [key, new, options @ ..]) if !options.is_empty() => (key, set(storable(new)?, options)?),
            ("SETNX", [key, new]) => {
                let new = storable(new)?;
                let rule = move |old: &str| match old {
                    "" => (Reply::Number(1), Some(new.clone())),
                    _ => (Reply::Number(0), None),
                };
                (key, Arc::new(rule))
            }
            ("GETSET", [key, new]) => (key, set(storable(new)?, &["GET"])?),
            ("GETDEL", [key]) => (key, set(String::new(), &["XX", "GET"])?),
            ("DEL" | "UNLINK", [key]) => (key, Arc::new(delete)),
            ("APPEND", [key, more]) => (key, append(storable(more)?)),
            ("INCR", [key]) => (key, add(1)),
            ("DECR", [key]) => (key, add(-1)),
            ("INCRBY", [key, by]) => (key, add(integer(by)?)),
            ("DECRBY", [key, by]) => {
                let by = integer(by)?.checked_neg();
                (key, add(by.ok_or_else(|| Reply::error("decrement would overflow"))?))
            }
            _ => return Ok(None),
        };
        Ok(Some((key, Change { rule, grows: !matches!(name, "DEL" | "UNLINK" | "GETDEL") })))
    }
}

/// `SET` with options.
fn set(new: String, options: &[&str]) -> Result<Rule, Reply> {
    let options: Vec<String> = options.iter().map(|option| option.to_uppercase()).collect();
    if options.iter().any(|option| TIMES.contains(&&**option)) {
        return Err(Reply::error(NO_EXPIRY));
    }
    let has = |name: &str| options.iter().any(|option| option == name);
    let (if_missing, if_present, returns_old) = (has("NX"), has("XX"), has("GET"));
    if if_missing && if_present || options.iter().any(|option| !OPTIONS.contains(&&**option)) {
        return Err(Reply::error("syntax error"));
    }
    Ok(Arc::new(move |old| {
        let is_set = if old.is_empty() { !if_present } else { !if_missing };
        let reply = match is_set {
            _ if returns_old => text_or_nothing(old.into()),
            true => Reply::OK,
            false => Reply::Nothing,
        };
        (reply, is_set.then(|| new.clone()))
    }))
}

/// `DEL`. It needs a swap, because only one of several concurrent calls may report that the key existed.
fn delete(old: &str) -> (Reply, Option<String>) {
    let exists = !old.is_empty();
    (Reply::Number(exists.into()), exists.then(String::new))
}

/// `APPEND`. Unlike `LAB.APPEND`, it sends the whole value.
fn append(more: String) -> Rule {
    Arc::new(move |old| match old.len() + more.len() {
        length if length > VALUE_BYTES_MAX => {
            let why = format!(
                "the value would have {length} bytes, and APPEND is limited to {VALUE_BYTES_MAX}; LAB.APPEND has no limit"
            );
            (Reply::error(why), None)
        }
        length => (Reply::Number(length as i64), Some(format!("{old}{more}"))),
    })
}

/// `INCRBY` and related commands.
fn add(by: i64) -> Rule {
    let sum = move |old: &str| {
        let old = if old.is_empty() { 0 } else { integer(old)? };
        old.checked_add(by).ok_or_else(|| Reply::error("increment or decrement would overflow"))
    };
    Arc::new(move |old| match sum(old) {
        Ok(sum) => (Reply::Number(sum), Some(sum.to_string())),
        Err(error) => (error, None),
    })
}

/// Parses an integer in the only form that Redis accepts: no plus sign and no leading zeros.
fn integer(text: &str) -> Result<i64, Reply> {
    let number = text.parse().ok().filter(|number: &i64| number.to_string() == text);
    number.ok_or_else(|| Reply::error(NO_INTEGER))
}
