//! Shortens the `Debug` text of a value, or a line that quotes such text.
//!
//! It cuts between items or words, and keeps brackets and quotes balanced. Omitted items read `..`, as in a pattern.
//! Omitted text reads `[…]`, because `..` beside a number would look like a range.

const GAP: &str = "..";
pub(crate) const CUT: &str = "[…]";
const SEPARATOR: &str = ", ";

/// A part of some text, at one level of nesting.
#[derive(Clone, Copy)]
enum Piece<'a> {
    Plain(&'a str),
    /// The text between brackets or quotes. If nothing closes them, it extends to the end.
    Enclosed {
        open: char,
        inner: &'a str,
        is_closed: bool,
    },
}

fn closer(open: char) -> char {
    match open {
        '(' => ')',
        '[' => ']',
        '{' => '}',
        quote => quote,
    }
}

fn length(text: &str) -> usize {
    text.chars().count()
}

/// The offset of the character that closes the first one of `text`.
fn end_of_group(text: &str) -> Option<usize> {
    let mut open = Vec::new();
    let mut bytes = text.bytes().enumerate();
    while let Some((offset, byte)) = bytes.next() {
        let character = char::from(byte);
        if open.last().copied().map(closer) == Some(character) {
            open.pop();
        } else if character == '\\' {
            bytes.next();
        } else if open.last() != Some(&'"') && matches!(character, '(' | '[' | '{' | '"') {
            open.push(character);
        }
        if open.is_empty() {
            return Some(offset);
        }
    }
    None
}

/// Splits text at its outermost commas.
fn items(mut text: &str) -> Vec<Vec<Piece<'_>>> {
    let mut items = Vec::new();
    let mut item = Vec::new();
    while !text.is_empty() {
        let (plain, group) = text.split_at(text.find(['(', '[', '{', '"']).unwrap_or(text.len()));
        for (number, part) in plain.split(SEPARATOR).enumerate() {
            if number > 0 {
                items.push(std::mem::take(&mut item));
            }
            item.push(Piece::Plain(part));
        }
        let Some(open) = group.chars().next() else { break };
        let end = end_of_group(group);
        item.push(Piece::Enclosed {
            open,
            inner: &group[1..end.unwrap_or(group.len())],
            is_closed: end.is_some(),
        });
        text = end.map_or("", |end| &group[end + 1..]);
    }
    items.push(item);
    items
}

/// True if every bracket and quote in `text` has its partner.
pub fn is_balanced(text: &str) -> bool {
    items(text).iter().flatten().all(|piece| match *piece {
        Piece::Plain(text) => !text.contains([')', ']', '}']),
        Piece::Enclosed { open, inner, is_closed } => is_closed && (open == '"' || is_balanced(inner)),
    })
}

impl Piece<'_> {
    fn width(self) -> usize {
        match self {
            Piece::Plain(text) => length(text),
            Piece::Enclosed { inner, .. } => length(inner) + 2,
        }
    }

    /// Its width with nothing but `..` between its brackets.
    fn least_width(self) -> usize {
        match self {
            Piece::Plain(text) => length(text),
            Piece::Enclosed { open: '{', .. } => self.width().min("{ .. }".len()),
            Piece::Enclosed { open: '"', .. } => self.width().min(length(CUT) + 2),
            Piece::Enclosed { .. } => self.width().min("(..)".len()),
        }
    }

    fn fit(self, width: usize) -> String {
        let (open, inner, is_closed) = match self {
            Piece::Plain(text) => return text.into(),
            Piece::Enclosed { open, inner, is_closed } => (open, inner, is_closed),
        };
        let room = width.saturating_sub(2);
        let inner = if is_closed && length(inner) <= room {
            inner.into()
        } else if open == '"' {
            fit_string(inner, room, is_closed)
        } else if open == '{' && inner.starts_with(' ') {
            format!(" {} ", fit_items(inner.trim(), room.saturating_sub(2), false))
        } else {
            fit_items(inner, room, is_closed && open != '(')
        };
        format!("{open}{inner}{}", closer(open))
    }
}

/// The words with which `text` begins, within `width` characters. Only a first word that is longer is cut.
fn first_words(text: &str, width: usize) -> &str {
    let Some((end, next)) = text.char_indices().nth(width) else { return text };
    let end = if next == ' ' { end } else { text[..end].rfind(' ').unwrap_or(end) };
    &text[..end]
}

/// The beginning of a string, and its end if that is known. Appends change the end, so it gets more room.
fn fit_string(text: &str, width: usize, has_end: bool) -> String {
    let room = width.saturating_sub(length(CUT));
    let head = first_words(text, if has_end { room / 3 } else { room }).trim_end_matches('\\');
    if !has_end {
        return format!("{head}{CUT}");
    }
    let reversed: String = text.chars().rev().take(room + 1).collect();
    let tail = &text[text.len() - first_words(&reversed, room - length(head)).len()..];
    // The cut may have split an escape.
    format!("{head}{CUT}{}", tail.trim_start_matches(['\\', '"']))
}

fn least_width(item: &[Piece<'_>]) -> usize {
    item.iter().map(|piece| piece.least_width()).sum()
}

/// Keeps as many items as fit. Those of a collection stay whole and include its last one, if it has room for two.
fn fit_items(text: &str, width: usize, is_collection: bool) -> String {
    let mut items = items(text);
    // The first item says most, so it stays whole if it can.
    let first: usize = items[0].iter().map(|piece| piece.width()).sum();
    if items.len() > 1 && first + SEPARATOR.len() + GAP.len() <= width {
        let end = text.char_indices().nth(first).map_or(text.len(), |(end, _)| end);
        items[0] = vec![Piece::Plain(&text[..end])];
    }
    let cost = |item: &[Piece<'_>]| {
        let whole = item.iter().map(|piece| piece.width()).sum();
        SEPARATOR.len() + if is_collection && items.len() > 1 { whole } else { least_width(item) }
    };
    let gap = [Piece::Plain(GAP)];
    let mut kept: Vec<&[Piece<'_>]> = items.iter().map(Vec::as_slice).collect();
    if kept.iter().map(|item| cost(item)).sum::<usize>() > width + SEPARATOR.len() {
        let mut left = width.saturating_sub(GAP.len());
        if is_collection && cost(kept[0]) + cost(kept[kept.len() - 1]) > left {
            return fit_items(text, width, false);
        }
        let last = if is_collection { kept.pop() } else { None };
        left -= last.map_or(0, cost);
        let mut count = 0;
        while count < kept.len() && cost(kept[count]) <= left {
            left -= cost(kept[count]);
            count += 1;
        }
        kept.truncate(count);
        kept.push(&gap);
        kept.extend(last);
    }
    fit_pieces(&kept.join(&Piece::Plain(SEPARATOR)), width)
}

/// Shares the room among some pieces. The narrow ones stay whole.
fn fit_pieces(pieces: &[Piece<'_>], width: usize) -> String {
    let mut spare = width.saturating_sub(least_width(pieces));
    let mut order: Vec<usize> = (0..pieces.len()).collect();
    order.sort_by_cached_key(|&index| pieces[index].width() - pieces[index].least_width());
    let mut texts = vec![String::new(); pieces.len()];
    for (done, &index) in order.iter().enumerate() {
        let least = pieces[index].least_width();
        texts[index] = pieces[index].fit(least + spare / (pieces.len() - done));
        spare = (spare + least).saturating_sub(length(&texts[index]));
    }
    texts.concat()
}

/// The beginning of an item whose plain text alone is too long, as that of a sentence may be.
fn fit_words(item: &[Piece<'_>], width: usize) -> String {
    let mut text = String::new();
    for &piece in item {
        let left = width.saturating_sub(length(&text) + length(CUT));
        if piece.least_width() > left {
            if let Piece::Plain(words) = piece {
                text += first_words(words, left);
            }
            break;
        }
        text += &piece.fit(left);
    }
    text + if width < length(CUT) { GAP } else { CUT }
}

/// Shortens `text` to `width` characters on one line, as in `Yes([.., "b"])`. If its end is missing, it must be longer than that.
pub fn abridged(text: &str, width: usize) -> String {
    if length(text) <= width {
        return text.replace(char::is_control, " ");
    }
    let mut short = fit_items(text, width, false);
    if short == GAP {
        short = fit_words(&items(text)[0], width);
    }
    short.replace(char::is_control, " ")
}

/// Cuts a duration such as `29.433153003s` to this many decimals. It keeps more if the rest would look like a round number,
/// to which the code may have compared it. Any other text stays as it is.
fn rounded(text: &str, decimals: usize) -> String {
    let number = ["ms", "\u{b5}s", "s"].iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or_default();
    match number.split_once('.') {
        Some((whole, fraction)) if whole.parse::<u64>().is_ok() && fraction.parse::<u64>().is_ok() => {
            let zeros = fraction.len() - fraction.trim_start_matches('0').len();
            let kept = decimals.max(zeros + 1).min(fraction.len());
            format!("{whole}.{}{}", &fraction[..kept], &text[number.len()..])
        }
        _ => text.into(),
    }
}

/// Like [`abridged`], for values that are shown together. It also rounds durations. Values that differ never look equal.
pub(crate) fn distinct<const N: usize>(values: [&str; N], width: usize) -> [String; N] {
    let mut extra = 0;
    loop {
        let short = values.map(|value| abridged(&rounded(value, 3 + extra), width + 8 * extra));
        let is_hidden = (1..N).any(|index| short[index] == short[0] && values[index] != values[0]);
        if !is_hidden || values.iter().all(|value| value.len() <= extra) {
            return short;
        }
        extra += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CASES: [(&str, usize, &str); 9] = [
        (r#"Ok(Here(Yes(["a", "b", "", "c", "d"])))"#, 30, r#"Ok(Here(Yes(["a", .., "d"])))"#),
        (r#"[Get("k1"), Write("k2", Put("v")), Get("k3")]"#, 28, r#"[Get("k1"), .., Get("k3")]"#),
        ("Install(shard 0, config 2, 17 bytes)", 34, "Install(shard 0, config 2, ..)"),
        (
            "Args { term: 1, entries: [1, 2, 3, 4], commit: 7 }",
            42,
            "Args { term: 1, entries: [..], commit: 7 }",
        ),
        (r#"Put("k", "x 0 1 y x 0 2 y x 0 3 y"), seq 3"#, 32, r#"Put("k", "x 0[…]x 0 3 y"), seq 3"#),
        (r#"Some("a \"(\" in a string, \\ and 任期")"#, 18, r#"Some("a[…]and 任期")"#),
        ("a sentence that goes on (and on) for long", 23, "a sentence that goes[…]"),
        (r#"Some(["whole", "its end was never record"#, 30, r#"Some(["whole", "its end[…]"])"#),
        ("[1, 2, 3, 4, 5, 6, 7, 8, 9, 1", 14, "[1, 2, 3, ..]"),
    ];

    #[test]
    fn a_value_is_cut_between_its_items() {
        for (text, width, expected) in CASES {
            assert_eq!(abridged(text, width), expected);
        }
    }

    #[test]
    fn every_width_is_kept_with_balanced_brackets() {
        for (text, ..) in CASES {
            for width in 2..length(text) {
                let short = abridged(text, width);
                assert!(is_balanced(&short) && length(&short) <= width, "{width}: {short}");
            }
        }
        assert!(["Ok(Ye..", "a)", "[(])", "\"a"].iter().all(|text| !is_balanced(text)));
    }

    #[test]
    fn a_cut_never_looks_like_a_range() {
        for text in [r#""x 9 50 yx 10 53 yx 12 52 y""#, "12345678901234567890123456789"] {
            for width in 6..length(text) {
                let short = abridged(text, width);
                assert!(short.contains(CUT) && !short.contains(GAP), "{width}: {short}");
            }
        }
    }

    #[test]
    fn different_values_never_look_equal() {
        assert_eq!(distinct(["29.433153003s", "300ms"], 20), ["29.433s", "300ms"]);
        assert_eq!(distinct(["1.234567s", "1.234511s"], 20), ["1.23456s", "1.23451s"]);
        assert_eq!(distinct(["300.000012ms"], 20), ["300.00001ms"]);
        let [one, other] = distinct(["[1, 2, 3, 4, 5, 6, 7, 8, 9]", "[1, 2, 3, 0, 5, 6, 7, 8, 9]"], 11);
        assert_eq!([one, other], ["[1, 2, 3, 4, .., 9]", "[1, 2, 3, 0, .., 9]"]);
    }
}
