//! Normalizes names and IDs for comparison. Only case, spacing and notation are ignored, never spelling or word order.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// True for a nonempty string of digits.
pub(crate) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Normalizes whitespace, case, Unicode form and number format.
pub(crate) fn plain(text: &str) -> String {
    let plain: String = text.nfkc().flat_map(char::to_lowercase).collect();
    let plain = plain.split_whitespace().collect::<Vec<_>>().join(" ");
    // Spreadsheets drop leading zeros, and may append a decimal part.
    let whole = [".0", ",0"].iter().find_map(|end| plain.strip_suffix(end)).unwrap_or(&plain);
    if !is_number(whole) {
        return plain;
    }
    let digits = whole.trim_start_matches('0');
    if digits.is_empty() { "0".into() } else { digits.into() }
}

/// Only the letters and digits of a text, in lower case.
pub(crate) fn letters(text: &str) -> String {
    plain(text).chars().filter(|letter| letter.is_alphanumeric()).collect()
}

/// The runs of letters and the runs of digits in a file name: `5005张伟_v2` has `5005`, `张伟`, `v` and `2`.
pub(super) fn words(text: &str) -> Vec<String> {
    let text: Vec<char> = plain(text).chars().collect();
    let parts = text.split(|letter| !letter.is_alphanumeric());
    let runs =
        parts.flat_map(|part| part.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit()));
    runs.map(String::from_iter).collect()
}

/// A name without its accents. That is enough to confirm an ID, but not to identify a student.
pub(super) fn without_accents(name: &str) -> String {
    name.nfd().filter(|letter| !is_combining_mark(*letter)).collect()
}

/// A name with the given name first: `Müller, Jörg` becomes `jörg müller`. File names lack apostrophes, so they
/// are removed.
pub(super) fn full_name(name: &str) -> String {
    let name = plain(&name.replace(['\'', '’'], ""));
    match name.split_once(',') {
        Some((family, given)) => plain(&format!("{given} {family}")),
        None => name,
    }
}

/// A name as Canvas writes it in file names: `müllerjörg`. Without a comma, the family name may start at any word but
/// the first.
pub(super) fn sortable_names(name: &str) -> Vec<String> {
    let words: Vec<&str> = name.split_whitespace().collect();
    match name.contains(',') || words.len() == 1 {
        true => vec![letters(name)],
        false => {
            (1..words.len()).map(|at| letters(&[&words[at..], &words[..at]].concat().concat())).collect()
        }
    }
}
