//! Checks that the book states every rule and every limit that costs points, and that bugs violate the rules.
//!
//! The table row that states a rule names its constant in a comment: `<!-- rules: ONE_VOTE ONE_LEADER -->`. A row
//! quotes a limit with `<!-- kit: limit NAME -->`, which `cargo lab refresh` fills in.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use harness_core::rule::{self, Rule};
use labgrading::{Catalog, Class, Stage};
use syn::{Item, Type};
use walkdir::WalkDir;

use crate::book::rules_file;

const LIMITS: &str = "tests/harness/core/src/limits.rs";
const ENGLISH: &str = "handouts/src";
const CHINESE: &str = "handouts/src/zh";

/// The chapter with the rules for every lab.
const SETUP: &str = "0-setup.md";

/// The constants in [`LIMITS`] that say when the harness looks, so that no implementation can exceed them.
const NOT_LIMITS: [&str; 5] =
    ["AGREED_POLL", "CALLS_RETURN_WITHIN", "POLL_INTERVAL", "SCRIPT_POLL", "TIMED_WRITES_MIN"];

/// The rules for which the collection has no bug yet. A new rule needs one, unless only a course's tests can cite it.
const WITHOUT_A_BUG: &str = "
    APPLIED_AFTER_SNAPSHOT APPLIED_AGAIN BEGINS_AS_FOLLOWER CLIENT_KEEPS_ASKING
    CLUSTER_GOES_ON COMMITTED_IS_APPLIED COMMITTED_SOON COMMITTED_STAYS CONFLICT_REPLACED CRASH_AT_ANY_MOMENT
    DELETED_IS_NOT_RETURNED FAST_DURING_MIGRATION FAST_WITH_SNAPSHOTS FIRST_TERM
    GROUPS_AS_ASKED HEARTBEATS_FOR_ALL HEARTBEAT_HOLDS_OFF INDEXES_AFTER_CUT INDEXES_COUNT_COMMANDS
    INDEX_AFTER_LAST KIT LATER_TERM_ADOPTED LATER_TERM_FOLLOWED LEADERS_TERM_SHARED LEADER_ELECTED_SOON
    LEADER_FOLLOWED LEADER_REMEMBERED LEADER_STARTS LEADER_STEPS_DOWN LINEARIZABLE LIST_GROWS
    LOG_MATCHING METHOD_RETURNS NEW_TERM_FOR_EACH NEXT_NUMBER NO_LEADER_IN_MINORITY
    NO_NEEDLESS_CONFIG NO_OVERFLOW OLD_TERMS_SNAPSHOT_REJECTED ONLY_LEADER_STARTS
    ONLY_STARTED_IS_COMMITTED OPERATION_IS_LOGGED OPERATION_RETURNS_SOON OWN_NAME PAPERS_MESSAGES
    READ_ASKS_AT_ONCE READ_INDEX_IS_COMMITTED READ_INDEX_RETURNS REPEATABLE REPLY_CARRIES_TERM RESOLVE_UNLOCKS
    SENT_ABOUT_ONCE SNAPSHOT_COMES_BY_MESSAGE SNAPSHOT_INSTALLED
    SNAPSHOT_IS_SMALL STAGE_WRITTEN TERMS_RISE_ALONG_LOG TEST_ASSERTION THREADS_ARE_BOUNDED THREADS_GO_ON
    TRANSACTION_RETURNS_SOON UPDATES_STAY";

/// The most that a harmless habit may cost in one lab.
const OWNER_POINTS_MAX: u32 = 3;

/// A row of a table in the book.
struct Row {
    /// The position of its chapter in [`chapters`].
    chapter: usize,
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

fn in_kit(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// The text of every file with this extension at or below `path`.
fn sources(path: impl AsRef<Path>, extension: &str) -> Vec<String> {
    let files = WalkDir::new(in_kit(path)).into_iter().map(|entry| entry.expect("it exists").into_path());
    let files = files.filter(|file| file.extension().is_some_and(|end| end == extension));
    files.map(|file| fs::read_to_string(file).expect("it is text")).collect()
}

fn rules() -> BTreeMap<&'static str, Rule> {
    rule::all().map(|rule| (rule.id().expect("the kit's rules have IDs"), rule)).collect()
}

fn catalog() -> Catalog {
    Catalog::load().expect("the catalogue is valid")
}

/// The files of the pages that state rules, in the order in which students read them.
fn chapters(catalog: &Catalog) -> Vec<String> {
    [SETUP.to_owned()].into_iter().chain(catalog.stages.iter().map(rules_file)).collect()
}

/// The table rows of the book in `folder` that state a rule or quote a limit.
fn rows(folder: &str) -> Vec<Row> {
    let mut rows = Vec::new();
    for (chapter, file) in chapters(&catalog()).into_iter().enumerate() {
        let text = fs::read_to_string(in_kit(folder).join(file)).expect("the chapter exists");
        let lines = text.lines().filter(|line| line.starts_with('|'));
        rows.extend(lines.map(|line| Row { chapter, text: line.into() }));
    }
    rows.retain(|row| !row.rules().is_empty() || !row.limits().is_empty());
    rows
}

/// The rules that a stage's own tests cite, as opposed to those that the harness checks for them.
fn cited_by(stage: &Stage) -> BTreeSet<String> {
    let package = if stage.package == "harness" { "" } else { &stage.package };
    cited_in(&Path::new(package).join("tests").join(&stage.binary))
}

/// The rules that the code in a folder cites.
fn cited_in(folder: &Path) -> BTreeSet<String> {
    let text = sources(folder, "rs").concat();
    let name = |rest: &str| rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    text.split("rule::").skip(1).map(name).collect()
}

#[test]
fn every_rule_has_a_row_and_every_marker_names_a_rule() {
    let (rules, rows) = (rules(), rows(ENGLISH));
    let defined: BTreeSet<&str> = rules.into_keys().collect();
    let stated: BTreeSet<&str> = rows.iter().flat_map(Row::rules).collect();
    let (missing, unknown) = (&defined - &stated, &stated - &defined);
    assert!(missing.is_empty(), "state these in a table, and add `<!-- rules: NAME -->`: {missing:?}");
    assert!(unknown.is_empty(), "the book marks rules that do not exist: {unknown:?}");
}

#[test]
fn every_set_of_hints_names_the_rules_that_it_explains() {
    let file: toml::Table = sources("handouts/hints.toml", "toml").concat().parse().expect("it is TOML");
    let table = |name: &str| file[name].as_table().expect("it is a table");
    let checkpoints = catalog().tests.into_iter().filter(|test| test.is_checkpoint).map(|test| test.id);
    // The phase of a test selects the hints on races, whichever rule it has found violated.
    let general =
        table("general").keys().filter(|name| *name != "race").map(|name| format!("general::{name}"));
    let listed = BTreeSet::from_iter(table("teaches").keys().cloned());
    assert_eq!(listed, checkpoints.chain(general).collect());
    let rules = rules();
    for (name, ids) in table("teaches") {
        let ids: Vec<String> = ids.clone().try_into().expect("it is a list of IDs");
        assert!(!ids.is_empty() && ids.iter().all(|id| rules.contains_key(id.as_str())), "{name}: {ids:?}");
    }
}

/// `cargo lab bugs` verifies the headers.
#[test]
fn every_rule_is_violated_by_a_bug() {
    let [bugs, variants] = ["staff/bugs", "staff/variants"].map(|folder| sources(folder, "patch").concat());
    // No bug can violate a rule that only ever warns.
    let warnings = variants.lines().filter_map(|line| line.strip_prefix("warns: "));
    let headers = bugs.lines().filter_map(|line| line.strip_prefix("violates: ")).chain(warnings);
    let violated = BTreeSet::from_iter(headers.flat_map(str::split_whitespace));
    let defined = BTreeSet::from_iter(rules().into_keys());
    assert!(violated.is_subset(&defined), "bugs name rules that do not exist: {:?}", &violated - &defined);
    let (left, known) = (&defined - &violated, BTreeSet::from_iter(WITHOUT_A_BUG.split_whitespace()));
    assert!(left.is_subset(&known), "add a bug with the header `violates: NAME` for: {:?}", &left - &known);
    assert!(known.is_subset(&left), "remove these from WITHOUT_A_BUG: {:?}", &known - &left);
}

#[test]
fn a_rule_is_stated_before_a_stage_cites_it() {
    let (catalog, rules, rows) = (catalog(), rules(), rows(ENGLISH));
    let mut cited = Vec::new();
    for (chapter, stage) in (1..).zip(&catalog.stages) {
        let names = cited_by(stage).into_iter().filter(|name| rules.contains_key(name.as_str()));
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
    let items = syn::parse_file(&sources(LIMITS, "rs").concat()).expect("it is Rust").items;
    let constants = items
        .into_iter()
        .filter_map(|item| if let Item::Const(constant) = item { Some(constant) } else { None });
    // The string constants are the names of metrics, and no test enforces a deprecated limit.
    let numbers = constants.filter(|constant| {
        !matches!(*constant.ty, Type::Reference(_))
            && !constant.attrs.iter().any(|attr| attr.path().is_ident("deprecated"))
    });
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
fn a_unit_test_triggers_each_of_rafts_safety_checks() {
    let checks = Path::new("tests/harness/raft/src/checks");
    let mut untested = &cited_in(checks) - &cited_in(&checks.join("tests"));
    let rules = rules();
    untested.retain(|id| rules.get(id.as_str()).is_some_and(|rule| rule.class == Class::Safety));
    assert_eq!(untested, BTreeSet::new());
}

#[test]
fn a_rule_has_at_most_one_small_owner_in_each_lab() {
    let (catalog, rules) = (catalog(), rules());
    assert!(rules.values().any(|rule| !rule.owners().is_empty()), "rules no longer use `owned_by`");
    for (rule, owners) in rules.iter().map(|(id, rule)| (id, rule.owners())) {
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
        let owners =
            row.rules().into_iter().filter_map(|rule| rules.get(rule)).flat_map(|rule| rule.owners());
        let owners: BTreeSet<&str> = owners.copied().collect();
        if row.bold_tests() != owners {
            wrong.push(format!("{owners:?} in {}", row.text));
        }
    }
    assert!(wrong.is_empty(), "exactly these tests must be in bold: {wrong:#?}");
}
