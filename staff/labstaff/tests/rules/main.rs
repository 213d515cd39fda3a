//! Checks that the book states every rule and every limit that costs points, and, in `promises.rs`, that every promise
//! is traced to a rule.
//!
//! The table row that states a rule names its constant in a comment: `<!-- rules: ONE_VOTE ONE_LEADER -->`. A row
//! quotes a limit with `<!-- kit: limit NAME -->`, which `cargo lab refresh` fills in.

mod contracts;
mod evidence;
mod promises;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Stage};
use syn::visit::{self, Visit};
use syn::{Expr, ExprMethodCall, Item, ItemConst, LitStr, Type};
use walkdir::WalkDir;

const RULES: &str = "tests/harness/core/src/rule";
const LIMITS: &str = "tests/harness/core/src/limits.rs";
const ENGLISH: &str = "handouts/src";
const CHINESE: &str = "handouts/src/zh";

/// The chapter with the rules for every lab.
const SETUP: &str = "0-setup.md";

/// The constants in [`LIMITS`] that say when the harness looks, so that no implementation can exceed them.
const NOT_LIMITS: [&str; 5] =
    ["AGREED_POLL", "CALLS_RETURN_WITHIN", "POLL_INTERVAL", "SCRIPT_POLL", "TIMED_WRITES_MIN"];

/// The most that a harmless habit may cost in one lab.
const OWNER_POINTS_MAX: u32 = 3;

/// A row of a table in the book.
struct Row {
    /// The position of its chapter in [`chapters`].
    chapter: usize,
    /// The title of its table's first column.
    column: String,
    text: String,
}

impl Row {
    /// The words in this row's comments that begin with `label`.
    fn marked(&self, label: &str) -> Vec<&str> {
        let comments = self.text.split("<!-- ").skip(1).filter_map(|rest| rest.split_once(" -->"));
        comments
            .filter_map(|(comment, _)| comment.strip_prefix(label))
            .flat_map(str::split_whitespace)
            .collect()
    }

    fn rules(&self) -> Vec<&str> {
        self.marked("rules:")
    }

    fn limits(&self) -> Vec<&str> {
        self.marked("kit: limit")
    }

    fn bold_tests(&self) -> BTreeSet<&str> {
        self.text.split("**`").skip(1).filter_map(|rest| Some(rest.split_once("`**")?.0)).collect()
    }
}

/// The strings in the definition of a rule.
#[derive(Default)]
struct Definition {
    is_argument: bool,
    /// The test IDs that are passed to `owned_by`.
    owners: Vec<String>,
    /// The rule's text and its source; empty for an alias.
    words: Vec<String>,
    /// The rule for which this one is another name.
    alias_of: Option<String>,
}

impl Visit<'_> for Definition {
    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        visit::visit_expr(self, &call.receiver);
        self.is_argument = call.method == "owned_by";
        call.args.iter().for_each(|argument| visit::visit_expr(self, argument));
        self.is_argument = false;
    }

    fn visit_lit_str(&mut self, text: &LitStr) {
        let strings = if self.is_argument { &mut self.owners } else { &mut self.words };
        strings.push(text.value());
    }
}

fn in_kit(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn catalog() -> Catalog {
    Catalog::load().expect("the catalogue is valid")
}

/// The text of every Rust file at or below `path`.
fn sources(path: impl AsRef<Path>) -> Vec<String> {
    let files = WalkDir::new(in_kit(path)).into_iter().map(|entry| entry.expect("it exists").into_path());
    let files = files.filter(|file| file.extension().is_some_and(|extension| extension == "rs"));
    files.map(|file| fs::read_to_string(file).expect("it is text")).collect()
}

/// The constants at or below `path`, except deprecated ones, which no test enforces.
fn constants(path: &str) -> Vec<ItemConst> {
    let items = sources(path).into_iter().flat_map(|text| syn::parse_file(&text).expect("it is Rust").items);
    let constants =
        items.filter_map(|item| if let Item::Const(constant) = item { Some(constant) } else { None });
    constants
        .filter(|constant| !constant.attrs.iter().any(|attr| attr.path().is_ident("deprecated")))
        .collect()
}

/// The name and the definition of each rule.
fn definitions() -> BTreeMap<String, Definition> {
    let mut rules = BTreeMap::new();
    for constant in constants(RULES) {
        if matches!(&*constant.ty, Type::Path(kind) if kind.path.is_ident("Rule")) {
            let mut definition = Definition::default();
            definition.visit_expr(&constant.expr);
            if let Expr::Path(other) = &*constant.expr {
                definition.alias_of = other.path.get_ident().map(ToString::to_string);
            }
            rules.insert(constant.ident.to_string(), definition);
        }
    }
    rules
}

/// The name of each rule, and the tests that own it.
fn rules() -> BTreeMap<String, Vec<String>> {
    definitions().into_iter().map(|(name, definition)| (name, definition.owners)).collect()
}

/// The files of the chapters that state rules, in the order in which students read them.
fn chapters(catalog: &Catalog) -> Vec<&str> {
    let files = catalog.stages.iter().filter_map(|stage| stage.chapter.rsplit('/').next());
    [SETUP].into_iter().chain(files).collect()
}

/// The rows of all tables in the chapters in `folder`, without their headers.
fn all_rows(folder: &str) -> Vec<Row> {
    let mut rows = Vec::new();
    for (chapter, file) in chapters(&catalog()).into_iter().enumerate() {
        let text = fs::read_to_string(in_kit(folder).join(file)).expect("the chapter exists");
        let lines: Vec<&str> = text.lines().collect();
        for table in lines.split(|line| !line.starts_with('|')) {
            let [header, _, body @ ..] = table else { continue };
            let column = first_cell(header);
            rows.extend(body.iter().map(|&line| Row { chapter, column: column.into(), text: line.into() }));
        }
    }
    rows
}

fn first_cell(row: &str) -> &str {
    row.split('|').nth(1).unwrap_or_default().trim()
}

/// The table rows of the book in `folder` that state a rule or quote a limit.
fn rows(folder: &str) -> Vec<Row> {
    let mut rows = all_rows(folder);
    rows.retain(|row| !row.rules().is_empty() || !row.limits().is_empty());
    rows
}

/// The rules that a stage's own tests cite, as opposed to those that the harness checks for them.
fn cited_by(stage: &Stage) -> BTreeSet<String> {
    let package = if stage.package == "harness" { "" } else { &stage.package };
    let text = sources(Path::new(package).join("tests").join(&stage.binary)).concat();
    let name = |rest: &str| rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    text.split("rule::").skip(1).map(name).collect()
}

#[test]
fn every_rule_has_a_row_and_every_marker_names_a_rule() {
    let (rules, rows) = (rules(), rows(ENGLISH));
    let defined: BTreeSet<&str> = rules.keys().map(String::as_str).collect();
    let stated: BTreeSet<&str> = rows.iter().flat_map(Row::rules).collect();
    assert!(defined.contains("ONE_LEADER"), "the rules are no longer constants in {RULES}");
    let (missing, unknown) = (&defined - &stated, &stated - &defined);
    assert!(missing.is_empty(), "state these in a table, and add `<!-- rules: NAME -->`: {missing:?}");
    assert!(unknown.is_empty(), "the book marks rules that do not exist: {unknown:?}");
}

#[test]
fn a_rule_is_stated_before_a_stage_cites_it() {
    let (catalog, rules, rows) = (catalog(), rules(), rows(ENGLISH));
    let mut cited = Vec::new();
    for (chapter, stage) in (1..).zip(&catalog.stages) {
        let names = cited_by(stage).into_iter().filter(|name| rules.contains_key(name));
        cited.extend(names.map(|name| (chapter, &stage.id, name)));
    }
    assert!(!cited.is_empty(), "the tests no longer cite rules as `rule::NAME`");
    cited.retain(|(chapter, _, name)| {
        !rows.iter().any(|row| row.chapter <= *chapter && row.rules().contains(&name.as_str()))
    });
    let late: Vec<_> = cited.iter().map(|(_, stage, name)| format!("{name} in {stage}")).collect();
    assert!(late.is_empty(), "these are checked before the book states them: {late:?}");
}

#[test]
fn every_limit_is_quoted_in_a_row() {
    // The string constants are the names of metrics.
    let numbers =
        constants(LIMITS).into_iter().filter(|constant| !matches!(*constant.ty, Type::Reference(_)));
    let names: Vec<String> = numbers.map(|constant| constant.ident.to_string()).collect();
    let defined: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    let exempt = BTreeSet::from(NOT_LIMITS);
    assert!(exempt.is_subset(&defined), "these are not in {LIMITS}: {:?}", &exempt - &defined);
    let rows = rows(ENGLISH);
    let quoted: BTreeSet<&str> = rows.iter().flat_map(Row::limits).collect();
    let missing = &(&defined - &exempt) - &quoted;
    assert!(missing.is_empty(), "quote these in a table of rules, with `kit: limit NAME`: {missing:?}");
}

#[test]
fn the_chinese_tables_have_the_same_rows() {
    let catalog = catalog();
    let chapters = chapters(&catalog);
    let outline = |folder| -> BTreeSet<String> {
        let describe = |row: &Row| {
            let limits = BTreeSet::from_iter(row.limits());
            format!("{}: rules {:?}, limits {limits:?}", chapters[row.chapter], row.rules())
        };
        rows(folder).iter().map(describe).collect()
    };
    let (english, chinese) = (outline(ENGLISH), outline(CHINESE));
    assert!(english.is_subset(&chinese), "only in English: {:#?}", &english - &chinese);
    assert!(chinese.is_subset(&english), "only in Chinese: {:#?}", &chinese - &english);
}

#[test]
fn a_rule_has_at_most_one_small_owner_in_each_lab() {
    let (catalog, rules) = (catalog(), rules());
    assert!(rules.values().any(|owners| !owners.is_empty()), "rules no longer use `owned_by`");
    for (rule, owners) in &rules {
        let mut labs = BTreeSet::new();
        for owner in owners {
            let test = catalog.test(owner).unwrap_or_else(|| panic!("{rule}: there is no test {owner}"));
            assert!(test.points <= OWNER_POINTS_MAX, "{rule}: {owner} is worth {} points", test.points);
            let lab = catalog.stage(test.stage()).expect("a test has a stage").lab();
            assert!(labs.insert(lab), "{rule} has two owners in lab {lab}");
        }
    }
}

#[test]
fn a_row_shows_the_owners_of_its_rules_in_bold() {
    let rules = rules();
    let mut wrong = Vec::new();
    for row in [ENGLISH, CHINESE].into_iter().flat_map(rows) {
        let owners = row.rules().into_iter().filter_map(|rule| rules.get(rule)).flatten();
        let owners: BTreeSet<&str> = owners.map(String::as_str).collect();
        if row.bold_tests() != owners {
            wrong.push(format!("{owners:?} in {}", row.text));
        }
    }
    assert!(wrong.is_empty(), "exactly these tests must be in bold: {wrong:#?}");
}
