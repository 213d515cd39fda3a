//! Fingerprints: the bytes that a diagram uses to match a pending get or swap to a log entry.
//!
//! A fingerprint consists of the client ID, sequence number and key, in their usual encoding. Another command may
//! contain the same bytes, so reports do not rely on it: see `values.rs`.

use labkv::{GetArgs, SwapArgs};
use labrpc::Body;

/// The fingerprint of the get or swap request in `body`; `None` for any other message.
pub(crate) fn fingerprint_of(body: &dyn Body) -> Option<Vec<Vec<u8>>> {
    let body = body.as_any();
    if let Some(GetArgs { key, client, number }) = body.downcast_ref() {
        return Some(fingerprint(Some((client.0, *number)), [key.as_str()]));
    }
    let SwapArgs { key, expected, new, client, number } = body.downcast_ref()?;
    Some(fingerprint(Some((client.0, *number)), [key, expected, new].map(String::as_str)))
}

/// Builds an operation's fingerprint from its client ID and sequence number, if given, and from `texts`.
fn fingerprint<'a>(name: Option<(u64, u64)>, texts: impl IntoIterator<Item = &'a str>) -> Vec<Vec<u8>> {
    let named = name.into_iter().flat_map(|(client, number)| {
        let digits = number.to_le_bytes();
        let used = digits.iter().rposition(|&digit| digit > 0).map_or(1, |last| last + 1);
        [client.to_le_bytes().into(), digits[..used].into()]
    });
    let texts = texts.into_iter().filter(|text| !text.is_empty()).map(|text| text.as_bytes().into());
    named.chain(texts).collect()
}
