//! Traces every promise of the contracts and the chapters to a rule and a bug, and generates `PROMISES.md`.
//!
//! The header of `staff/bugs/promises.toml` explains its entries.

use std::collections::{BTreeMap, BTreeSet};
use std::{env, fs};

use serde::Deserialize;

use super::contracts::{Sentence, sentences};
use super::evidence::Evidence;
use super::{ENGLISH, Row, all_rows, catalog, chapters, first_cell, in_kit};

const SOURCE: &str = "staff/bugs/promises.toml";
const TABLE: &str = "staff/bugs/PROMISES.md";
const UPDATE: &str = "UPDATE_PROMISES=1 cargo test -p labstaff --test rules";

/// The number of bugs that a row lists at most.
const BUGS_LISTED: usize = 5;

const HEAD: &str = "\
# Which rule checks which promise

Generated from [promises.toml](promises.toml), the contracts and the chapters' tables of rules;
[test-strength.md](../../docs/test-strength.md#promises) explains how to update it.

*Bugs* lists up to five bugs that violate one of the promise's rules, according to [TABLE.md](TABLE.md). A promise is
*checked* if a rule covers it and no gap is known.
";

/// The entries for each item of a contract or each chapter, keyed by sentence or by the first words of a row.
type Source = BTreeMap<String, BTreeMap<String, Entry>>;

#[derive(Deserialize)]
#[serde(untagged)]
enum Entry {
    NoPromise(NoPromise),
    Promise(Trace),
}

/// Why a sentence requires nothing of an implementation.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum NoPromise {
    Definition,
    Kit,
    Permission,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Trace {
    rules: String,
    bugs: String,
    gap: String,
}

/// A row of the generated table.
struct Promise {
    /// The contract's file, or the chapter.
    section: String,
    text: String,
    trace: Trace,
}

impl Promise {
    fn status(&self) -> &'static str {
        match (self.trace.rules.is_empty(), self.trace.gap.is_empty()) {
            (true, _) => "unchecked",
            (false, false) => "partly checked",
            (false, true) => "checked",
        }
    }
}

/// Matches the source's entries with the sentences and rows, and collects what is wrong with them.
struct Tracer<'a> {
    evidence: &'a Evidence,
    /// The entries that nothing has matched yet.
    source: Source,
    promises: Vec<Promise>,
    errors: Vec<String>,
}

impl Tracer<'_> {
    fn add_sentence(&mut self, Sentence { file, item, text }: Sentence) {
        match self.source.get_mut(&item).and_then(|entries| entries.remove(&text)) {
            None => self.errors.push(format!("[{item}] has no entry for: {text}")),
            Some(Entry::NoPromise(NoPromise::Definition | NoPromise::Kit | NoPromise::Permission)) => {}
            Some(Entry::Promise(trace)) => {
                let text = format!("`{item}`: {text}");
                self.add(Promise { section: file.into(), text, trace });
            }
        }
    }

    fn add_row(&mut self, chapter: &str, row: &Row) {
        let text = without_comments(first_cell(&row.text));
        let entries = self.source.entry(chapter.into()).or_default();
        let key = entries.keys().find(|start| text.starts_with(*start)).cloned();
        let mut trace = match key.and_then(|key| entries.remove(&key)) {
            Some(Entry::Promise(trace)) => trace,
            _ => Trace::default(),
        };
        trace.rules = joined(row.rules().into_iter().chain(trace.rules.split_whitespace()));
        self.add(Promise { section: chapter.into(), text, trace });
    }

    fn add(&mut self, mut promise: Promise) {
        let Promise { section, text, trace, .. } = &promise;
        let mut fail = |what: String| self.errors.push(format!("{what}, in {section}: {text}"));
        let rules: Vec<&str> = trace.rules.split_whitespace().collect();
        if rules.is_empty() && trace.gap.is_empty() {
            fail("neither `rules` nor a `gap`".into());
        }
        for rule in rules.iter().filter(|&&rule| !self.evidence.caught.contains_key(rule)) {
            fail(format!("there is no rule {rule}"));
        }
        let caught = self.evidence.caught_by_rules(&rules);
        for bug in trace.bugs.split_whitespace() {
            if !self.evidence.bugs.contains_key(bug) {
                fail(format!("there is no bug {bug}"));
            } else if !caught.contains(bug) {
                fail(format!("TABLE.md does not show that one of {rules:?} catches {bug}"));
            }
        }
        // The bugs that the source names come first, because they break this very promise.
        let named = Vec::from_iter(trace.bugs.split_whitespace());
        let others = caught.into_iter().filter(|bug| !named.contains(bug));
        promise.trace.bugs = joined(named.iter().copied().chain(others).take(BUGS_LISTED));
        self.promises.push(promise);
    }
}

/// Every promise in reading order, or everything that is wrong with `source`.
fn trace(source: &str, evidence: &Evidence) -> Result<Vec<Promise>, Vec<String>> {
    let source = toml::from_str(source).map_err(|error| vec![error.to_string()])?;
    let mut tracer = Tracer { evidence, source, promises: Vec::new(), errors: Vec::new() };
    sentences().into_iter().for_each(|sentence| tracer.add_sentence(sentence));
    let catalog = catalog();
    let chapters = chapters(&catalog);
    for row in all_rows(ENGLISH).iter().filter(|row| row.column == "rule") {
        tracer.add_row(chapters[row.chapter], row);
    }
    let Tracer { source, promises, mut errors, .. } = tracer;
    for (item, entries) in source {
        errors.extend(entries.keys().map(|text| format!("[{item}] no longer says: {text}")));
    }
    if errors.is_empty() { Ok(promises) } else { Err(errors) }
}

fn without_comments(cell: &str) -> String {
    let parts = cell.split("<!--").map(|part| part.split_once("-->").map_or(part, |(_, after)| after));
    // A chapter's links do not work from another folder.
    let text: String = parts.collect();
    let unlinked = text.split("](").enumerate().map(|(position, part)| {
        let part = if position == 0 { part } else { part.split_once(')').map_or(part, |(_, after)| after) };
        part.replace('[', "")
    });
    unlinked.collect::<String>().trim().into()
}

fn joined<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    Vec::from_iter(words).join(" ")
}

fn render(promises: &[Promise], evidence: &Evidence) -> String {
    let mut lines = vec![HEAD.to_owned(), "| status | promises | with a bug |\n|---|---|---|".into()];
    for status in ["checked", "partly checked", "unchecked"] {
        let all = promises.iter().filter(|promise| promise.status() == status);
        let with_bug = all.clone().filter(|promise| !promise.trace.bugs.is_empty()).count();
        lines.push(format!("| {status} | {} | {with_bug} |", all.count()));
    }
    lines.push("\n## Gaps\n\n| where | promise | status | what is not checked |\n|---|---|---|---|".into());
    for promise in promises.iter().filter(|promise| !promise.trace.gap.is_empty()) {
        let Promise { section, text, trace, .. } = promise;
        lines.push(format!("| {section} | {text} | {} | {} |", promise.status(), trace.gap));
    }
    lines.push(render_rules(evidence));
    for section in promises.chunk_by(|one, other| one.section == other.section) {
        lines.push(format!("\n## {}\n", section[0].section));
        lines.push("| promise | status | rules | bugs |\n|---|---|---|---|".into());
        for promise in section {
            let Promise { text, trace: Trace { rules, bugs, .. }, .. } = promise;
            let bugs = if bugs.is_empty() { "none" } else { bugs };
            lines.push(format!("| {text} | {} | {rules} | {bugs} |", promise.status()));
        }
    }
    lines.join("\n") + "\n"
}

fn render_rules(evidence: &Evidence) -> String {
    let unexercised = evidence.caught.iter().filter(|(_, bugs)| bugs.is_empty());
    let names: BTreeSet<&str> = unexercised.map(|(rule, _)| rule.as_str()).collect();
    let (count, all) = (names.len(), evidence.caught.len());
    let lines: Vec<String> = Vec::from_iter(names).chunks(4).map(|names| names.join(", ")).collect();
    format!(
        "\n## Rules without a bug\n\nNo bug in the table violates these {count} of the {all} rules:\n\n{}.",
        lines.join(",\n")
    )
}

fn source() -> String {
    fs::read_to_string(in_kit(SOURCE)).expect("the source exists")
}

#[test]
fn every_promise_is_traced_and_the_table_is_current() {
    let evidence = Evidence::read();
    let promises = trace(&source(), &evidence)
        .unwrap_or_else(|errors| panic!("correct {SOURCE}:\n{}", errors.join("\n")));
    let table = render(&promises, &evidence);
    if env::var_os("UPDATE_PROMISES").is_some() {
        fs::write(in_kit(TABLE), &table).expect("the table is writable");
    }
    let is_current = fs::read_to_string(in_kit(TABLE)).is_ok_and(|old| old == table);
    assert!(is_current, "{TABLE} is out of date; run `{UPDATE}`");
}

#[test]
fn a_wrong_entry_is_reported() {
    const ENTRY: &str = r#"rules = "START_RETURNS CALLS_DO_NOT_WAIT", bugs = "A02 A12""#;
    let (source, evidence) = (source(), Evidence::read());
    let edits = [
        ("\"Returns immediately, before", "\"Returns soon, before", "has no entry for: Returns immediately"),
        ("\"Returns immediately, before", "\"Returns soon, before", "no longer says: Returns soon"),
        ("\"A vote survives a crash", "\"A vote outlives a crash", "neither `rules` nor a `gap`"),
        (ENTRY, r#"rules = "START_WORKS""#, "there is no rule START_WORKS"),
        (ENTRY, r#"rules = "START_RETURNS", bugs = "Z99""#, "there is no bug Z99"),
        (ENTRY, r#"rules = "START_RETURNS", bugs = "E01""#, "catches E01"),
    ];
    for (old, new, expected) in edits {
        let errors = trace(&source.replace(old, new), &evidence).err().unwrap_or_default();
        assert!(errors.iter().any(|error| error.contains(expected)), "{new} gives {errors:?}");
    }
}
