//! Finds forbidden items token by token, including in macros, regardless of how they are imported.

use super::names::{Name, Names};
use super::rules::{ALLOWED, HIDDEN, OnFinding, RULES, Verdict, verdict_on};
use super::tokens::{Kind, Token, end_of_group};

/// Finds all uses of forbidden items in a file.
pub(super) fn find_in(tokens: &[Token], names: &Names, find: &mut OnFinding) {
    for (place, name) in names.iter() {
        let text = names.text(place);
        let line = tokens[name.at].line;
        match text {
            "static" => {
                let after = &tokens[name.at + 1..];
                if !is_plain_static(after) {
                    // Include the item's name, which may follow `mut`.
                    let words = after.iter().take(2).take_while(|token| token.kind == Kind::Word);
                    let item = words.fold(text.to_owned(), |item, word| item + " " + &word.text);
                    find(line, &item, verdict_on(text));
                }
            }
            "include" if names.next(place) == "!" || (name.before.is_some() && names.next(place) != "(") => {
                find(line, "include!", verdict_on("include!"));
            }
            _ => {
                if let Some((item, verdict)) = refusal_of(names, place, name) {
                    find(line, &item, verdict);
                }
            }
        }
    }
    attributes(tokens, find);
    for token in tokens.iter().filter(|token| token.kind == Kind::Literal) {
        for (item, verdict) in RULES.iter().filter(|(item, _)| item.starts_with('/')) {
            if token.text.contains(item) {
                find(token.line, item, *verdict);
            }
        }
    }
}

/// The rule that forbids a name, either alone or in combination with the preceding segment.
fn refusal_of(names: &Names, place: usize, name: Name) -> Option<(String, Verdict)> {
    let text = names.text(place);
    let refused = || RULES.iter().filter(|(_, verdict)| matches!(verdict, Verdict::Refuse(_)));
    if let Some((_, verdict)) = refused().find(|(item, _)| *item == text) {
        return Some((text.into(), *verdict));
    }
    let is_partly_refused = |module: &str| {
        refused().any(|(item, _)| item.split_once("::").is_some_and(|(first, _)| first == module))
    };
    let is_renamed = names.next(place) == "as";
    if is_renamed && is_partly_refused(text) {
        return Some((format!("{text} as"), Verdict::Refuse(HIDDEN)));
    }
    let before = name.before?;
    let module = names.text(before);
    let is_whole = matches!(text, "self" | "*" | "$");
    let is_allowed = || match ALLOWED.iter().find(|(of, _)| *of == module) {
        Some((_, items)) => is_whole || items.split(' ').any(|item| item == text),
        // The student's own module may share its name with a forbidden crate.
        None => names.path(before).next().is_none(),
    };
    let is_this = |item: &str| match item.split_once("::") {
        Some((of, "")) => of == module && !is_allowed(),
        Some((of, item)) => of == module && item == text,
        None => false,
    };
    let item = || format!("{module}::{text}");
    match refused().find(|(item, _)| is_this(item)) {
        Some((_, verdict)) => Some((item(), *verdict)),
        None if is_whole && (text != "self" || is_renamed) && is_partly_refused(module) => {
            Some((item(), Verdict::Refuse(HIDDEN)))
        }
        None => None,
    }
}

/// Given the tokens after the keyword `static`, returns true if the static is immutable because its value consists
/// only of literals. Numbers, characters, strings and booleans have no interior mutability, regardless of the
/// declared type name.
fn is_plain_static(after: &[Token]) -> bool {
    let mut depth = 0_usize;
    let mut has_value = false;
    for (at, token) in after.iter().enumerate() {
        if token.kind == Kind::Mark {
            match token.text.as_str() {
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" if depth == 0 => return false,
                ")" | "]" | "}" => depth -= 1,
                "=" if depth == 0 && !has_value => {
                    has_value = true;
                    continue;
                }
                ";" if depth == 0 => return has_value,
                _ => {}
            }
        }
        // This token is part of the name or the type, where anything but `mut` is allowed.
        if !has_value && !token.is_word("mut") && !token.is_word("static") {
            continue;
        }
        let is_after = |text: &str| at > 0 && after[at - 1].text == text;
        let is_plain = match token.kind {
            Kind::Literal => true,
            Kind::Lifetime => false,
            Kind::Mark => "&-+*/|^<>,;()[]".contains(&token.text),
            // The target of a cast is a numeric type. The length of an array does not affect mutability.
            Kind::Word => {
                ["true", "false", "as"].contains(&token.text.as_str())
                    || is_after("as")
                    || (is_after(";") && after.get(at + 1).is_some_and(|end| end.is_mark("]")))
            }
        };
        if !is_plain {
            return false;
        }
    }
    false
}

/// Finds attributes that set a module's path, and macro-generated attributes that might do so.
fn attributes(tokens: &[Token], find: &mut OnFinding) {
    let text = |at: Option<usize>| at.and_then(|at| tokens.get(at)).map_or("", |token| &token.text);
    let mut end_of_condition = 0;
    for (at, token) in tokens.iter().enumerate() {
        let [last, before, first] = [1, 2, 3].map(|back| text(at.checked_sub(back)));
        let is_first = last == "[" && (before == "#" || (before == "!" && first == "#"));
        if is_first && at >= end_of_condition && token.is_word("cfg_attr") {
            end_of_condition = end_of_group(tokens, at);
        }
        let is_attribute = is_first || at < end_of_condition;
        if is_attribute && token.is_word("path") && text(Some(at + 1)) == "=" {
            find(token.line, "#[path]", verdict_on("#[path]"));
        } else if token.is_mark("$") && (is_attribute || last == "#") {
            let item = "an attribute from a macro";
            find(token.line, item, verdict_on(item));
        }
    }
}
