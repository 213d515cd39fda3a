//! Splits `Debug` text into fields and elements.
//!
//! The format is not stable, and a hand-written `Debug` can print anything. Whatever is not a struct, a list, a map or a
//! set is therefore a single value.

use std::collections::BTreeMap;

/// Structs that are nested more deeply are single values.
const DEPTH_MAX: usize = 6;

/// The name of a watched value that is not a struct.
const WHOLE: &str = "value";

/// A field of a struct, at any depth.
pub(super) struct Leaf<'a> {
    /// Such as `persistent.log` or `shards[1].data`.
    pub(super) name: String,
    pub(super) text: &'a str,
    /// True if `text` is only the name of a struct or an enum variant, whose fields follow.
    pub(super) is_parent: bool,
}

/// The fields in `text`, in order.
pub(super) fn fields(text: &str) -> Vec<Leaf<'_>> {
    let mut leaves = Vec::new();
    flatten(String::new(), text, 0, &mut leaves);
    leaves
}

fn flatten<'a>(path: String, text: &'a str, depth: usize, leaves: &mut Vec<Leaf<'a>>) {
    let name = if path.is_empty() { WHOLE.into() } else { path.clone() };
    if let Some(elements) = nested_elements(text).filter(|_| depth < DEPTH_MAX) {
        leaves.push(Leaf { name: name.clone(), text: "..", is_parent: true });
        return elements
            .into_iter()
            .for_each(|(key, text)| flatten(format!("{name}[{key}]"), text, depth + 1, leaves));
    }
    let Some((parent, fields)) = as_struct(text).filter(|_| depth < DEPTH_MAX) else {
        return leaves.push(Leaf { name, text, is_parent: false });
    };
    leaves.push(Leaf { name, text: parent, is_parent: true });
    for (field, text) in fields {
        let path = if path.is_empty() { field.into() } else { [&path, ".", field].concat() };
        flatten(path, text, depth + 1, leaves);
    }
}

/// The keys and values of a small collection whose elements contain maps or sets, such as an array of shards.
fn nested_elements(text: &str) -> Option<Vec<(String, &str)>> {
    const ELEMENTS_MAX: usize = 64;
    fn has_map(text: &str) -> bool {
        text.starts_with('{')
            || as_struct(text).is_some_and(|(_, fields)| fields.iter().any(|(_, text)| has_map(text)))
    }
    if !text.starts_with(['[', '{']) || !(text.starts_with("[{") || text.contains(": {")) {
        return None;
    }
    let elements = match list(text) {
        Some(list) => Vec::from_iter((0..).map(|at: usize| at.to_string()).zip(list)),
        None => BTreeMap::from_iter(map(text)?).into_iter().map(|(key, value)| (key.into(), value)).collect(),
    };
    (elements.len() <= ELEMENTS_MAX && elements.iter().any(|(_, text)| has_map(text))).then_some(elements)
}

/// The name and the fields of `Name { a: 1 }`, or of a wrapper such as `Name(Inner { a: 1 })`.
fn as_struct(text: &str) -> Option<(&str, Vec<(&str, &str)>)> {
    let (name, mut rest) = identifier(text)?;
    if let Some(inner) = between(rest, "(", ")") {
        rest = identifier(inner)?.1;
    }
    let body = between(rest, " { ", " }")?;
    let body = body.strip_suffix(", ..").unwrap_or(body);
    let field = |start: usize| identifier(&body[start..]).filter(|(_, rest)| rest.starts_with(": "));
    // A comma that no field name follows is part of a hand-written value.
    let ends = separators(body, b',')?.into_iter().filter(|comma| field(comma + 2).is_some());
    let (mut fields, mut start) = (Vec::new(), 0);
    for end in ends.chain([body.len()]) {
        let (name, _) = field(start)?;
        fields.push((name, &body[start + name.len() + 2..end]));
        start = end + 2;
    }
    Some((name, fields))
}

/// The names of the struct fields in `text`, at any depth, including those inside collections and tuples.
pub(super) fn field_names(text: &str) -> Vec<&str> {
    fn collect<'a>(text: &'a str, depth: usize, names: &mut Vec<&'a str>) {
        if depth == DEPTH_MAX {
            return;
        }
        let values = match as_struct(text) {
            Some((_, fields)) => {
                names.extend(fields.iter().map(|(name, _)| name));
                Some(Vec::from_iter(fields.into_iter().map(|(_, value)| value)))
            }
            None => list(text)
                .or_else(|| split(between(identifier(text).map_or(text, |(_, rest)| rest), "(", ")")?))
                .or_else(|| Some(map(text)?.into_iter().flat_map(<[_; 2]>::from).collect())),
        };
        values.into_iter().flatten().for_each(|value| collect(value, depth + 1, names));
    }
    let mut names = Vec::new();
    collect(text, 0, &mut names);
    names
}

/// The elements of a list, if `text` is one.
pub(super) fn list(text: &str) -> Option<Vec<&str>> {
    split(between(text, "[", "]")?)
}

/// The keys and values of a map, if `text` is one. The members of a set have empty values.
pub(super) fn map(text: &str) -> Option<Vec<(&str, &str)>> {
    fn pair(entry: &str) -> Option<(&str, &str)> {
        Some(separators(entry, b':')?.first().map_or((entry, ""), |&at| (&entry[..at], &entry[at + 2..])))
    }
    split(between(text, "{", "}")?)?.into_iter().map(pair).collect()
}

fn split(body: &str) -> Option<Vec<&str>> {
    let mut start = 0;
    let ends = separators(body, b',')?.into_iter().chain((!body.is_empty()).then_some(body.len()));
    Some(ends.map(|end| &body[std::mem::replace(&mut start, end + 2)..end]).collect())
}

/// The offsets at which `separator` and a space occur outside brackets and quotes; `None` if those are unbalanced.
fn separators(text: &str, separator: u8) -> Option<Vec<usize>> {
    let bytes = text.as_bytes();
    let (mut found, mut depth, mut is_quoted, mut at) = (Vec::new(), 0_usize, false, 0);
    while at < bytes.len() {
        match bytes[at] {
            b'\\' => at += 1,
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            b'\'' if bytes.get(at + 2) == Some(&b'\'') => at += 2,
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.checked_sub(1)?,
            byte if byte == separator && depth == 0 && bytes.get(at + 1) == Some(&b' ') => found.push(at),
            _ => {}
        }
        at += 1;
    }
    (depth == 0 && !is_quoted).then_some(found)
}

/// Splits `text` after its leading identifier.
fn identifier(text: &str) -> Option<(&str, &str)> {
    let end = text.find(|next: char| !next.is_alphanumeric() && next != '_')?;
    (end > 0).then(|| text.split_at(end))
}

fn between<'a>(text: &'a str, open: &str, close: &str) -> Option<&'a str> {
    text.strip_prefix(open)?.strip_suffix(close)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flat(text: &str) -> Vec<String> {
        fields(text).iter().map(|leaf| format!("{}={}", leaf.name, leaf.text)).collect()
    }

    #[test]
    fn nested_structs_and_variants_are_flattened() {
        let text = "State { role: Leader(Lead { next: [1, 2] }), to: Sender { .. }, 任期: 3, .. }";
        assert_eq!(
            flat(text),
            ["value=State", "role=Leader", "role.next=[1, 2]", "to=Sender { .. }", "任期=3"]
        );
    }

    #[test]
    fn punctuation_in_a_value_separates_nothing() {
        let text = r#"S { a: "x\", b: {", c: '"', d: vote denied, term 3, e: '}' }"#;
        assert_eq!(flat(text)[1..], [r#"a="x\", b: {""#, r#"c='"'"#, "d=vote denied, term 3", "e='}'"]);
        assert_eq!(map(r#"{"a: b": (1, 2), 3}"#).unwrap(), [(r#""a: b""#, "(1, 2)"), ("3", "")]);
    }

    #[test]
    fn anything_else_is_one_value() {
        for text in ["", "7", "S { a: ( }", "S { a: \" }", "S { a: 1 } and T { b: 2 }", "S {  }"] {
            assert_eq!(flat(text), [format!("value={text}")]);
        }
        assert_eq!((list("[1] [2]"), list("[]")), (None, Some(Vec::new())));
    }

    #[test]
    fn field_names_are_found_at_any_depth_but_not_in_strings() {
        let text = r#"Some((1, Peer { next: 2, note: "a term: 3", last: {7: [Reply { at: 4 }]} }))"#;
        assert_eq!(field_names(text), ["next", "note", "last", "at"]);
        assert!(field_names(r#"7@2 "a term: 3""#).is_empty());
    }
}
