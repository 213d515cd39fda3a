//! Rewords the text of a reply to `AppendEntries`, such as `entries rejected, term 3, conflict from 5@2`.
//!
//! The text cannot be rebuilt from data: only it has the conflict hint, and neither
//! [`Payload::Reply`](crate::Payload::Reply) nor the harness's `ReplyOutline` can gain a field, because both are released.
//! Only this file knows the wording. Text in any other form is left as it is.

/// The text for a reply to a heartbeat. A reply is formatted without its request, so it always speaks of entries.
pub(crate) fn for_heartbeat(text: &str) -> Option<String> {
    Some(format!("heartbeat {}", text.strip_prefix("entries ")?.replace("stored", "accepted")))
}

/// The text from the outcome on, for a line that follows the request.
pub(crate) fn outcome(text: &str) -> &str {
    text.trim_start_matches("entries ").trim_start_matches("heartbeat ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_conflict_hint_is_kept() {
        let heartbeat = for_heartbeat("entries rejected, term 3, conflict from 5@2").unwrap();
        assert_eq!(heartbeat, "heartbeat rejected, term 3, conflict from 5@2");
        assert_eq!(outcome(&heartbeat), "rejected, term 3, conflict from 5@2");
        assert_eq!((for_heartbeat("Ack(3)"), outcome("Ack(3)")), (None, "Ack(3)"));
    }
}
