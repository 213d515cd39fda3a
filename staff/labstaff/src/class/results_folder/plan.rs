//! A class's tests, its submissions and their division into shards, stored as `class.json` in the results folder.
//!
//! Every run of `cargo lab grade` writes it. `cargo lab collect` uses it to find missing and outdated results.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use lab::Error;
use lab::kit::Code;
use labgrading::bytes_hash;
use lablauncher::code::students_codes;
use laboutput::Folder;
use serde::{Deserialize, Serialize};

use super::earlier_scores::EarlierScores;
use crate::class::decisions::Decisions;
use crate::class::decisions::weights::Weights;
use crate::class::intake::submission::Submission;
use crate::class::roster::authors::{Author, authors};
use crate::class::roster::identity::{Submitter, Submitters};
use crate::class::roster::matcher::Roster;
use crate::class::verdicts::hidden_seeds::{Derivation, KEPT};
use crate::class::verdicts::unscored::stage_of;
use crate::folder::{entries, file_name};
use crate::stderr::{folded, shortened};

/// The name of the file, without its extension.
pub(crate) const PLAN: &str = "class";

/// The first word of [`Plan::asked`] if no stage was named.
pub(crate) const EVERYTHING: &str = "everything";

/// The settings shared by all shards of a class.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
pub(crate) struct Plan {
    /// The number of seeds per test, if it overrides the catalogue.
    pub(crate) seeds: Option<u64>,
    /// The number of hidden seeds per test.
    pub(crate) hidden_seeds: u64,
    /// How the hidden seeds are derived from the secret.
    #[serde(default = "Derivation::unrecorded")]
    pub(crate) seed_derivation: Derivation,
    /// The number of shards.
    pub(crate) shards: usize,
    /// The names of all submissions, in order.
    pub(crate) submissions: Vec<String>,
    /// What was graded, in command-line syntax.
    #[serde(default)]
    pub(crate) asked: String,
    /// In the file, these are only defaults. `records::apply` replaces them with the folder's decisions.
    #[serde(flatten)]
    pub(crate) decisions: Decisions,
    /// The copies of `class-decisions.json` that these decisions supersede. They are read together with the decisions, so
    /// that a copy which another command adds meanwhile stays unlisted, even on a drive without locks.
    #[serde(skip)]
    pub(crate) copies: Vec<String>,
    /// The authors that the course system's metadata files name. An export needs them.
    #[serde(default, skip_serializing_if = "Submitters::is_empty")]
    pub(crate) submitters: Submitters,
    /// The file that `--secret` named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) secret: Option<PathBuf>,
    /// The kit's commit in the latest run.
    pub(crate) commit: Option<String>,
    /// `None` in a folder from a release that did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) assignment: Option<Assignment>,
    /// The grades that still have to be compared with their students' new ones, once the class is complete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former: Vec<Former>,
    #[serde(default, skip_serializing_if = "EarlierScores::is_empty")]
    pub(crate) earlier_scores: EarlierScores,
}

/// A student's grade for a submission that has been replaced or removed.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Former {
    pub(crate) submission: String,
    /// The student, if a metadata file named them.
    pub(crate) submitter: Option<Submitter>,
    /// The points out of the maximum.
    pub(crate) grade: String,
}

/// What the results in a folder must be for.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
pub(crate) struct Assignment {
    /// The folder of submissions, as the instructor named it.
    pub(crate) folder: String,
    /// The IDs of the tests.
    pub(crate) tests: Vec<String>,
    /// Their points in the catalogue. Older releases did not record them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) points: BTreeMap<String, u32>,
    /// A hash of the kit, the tests and the options. It is the same on every machine.
    pub(crate) tests_hash: String,
    /// The [`Assignment::hash`] of each submission.
    pub(crate) inputs: BTreeMap<String, String>,
    /// See [`Author::is_merged`].
    pub(crate) merged: BTreeSet<String>,
    /// For each submission that is not a folder, the name of its main file in the download.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) uploads: BTreeMap<String, String>,
    /// For each submission, its files that equal a public answer, with that answer's path.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) copies: BTreeMap<String, BTreeMap<String, String>>,
}

impl Assignment {
    /// A hash of a submission and the tests.
    pub(crate) fn hash(&self, submission: Option<&Submission>) -> String {
        let files = submission.map(Submission::hash).unwrap_or_default();
        bytes_hash(format!("{} {files}", self.tests_hash).as_bytes())
    }
}

impl Plan {
    /// False for a result of other files or other tests.
    pub(crate) fn accepts(&self, name: &str, input: &str) -> bool {
        self.assignment
            .as_ref()
            .is_none_or(|assignment| assignment.inputs.get(name).is_some_and(|own| own == input))
    }

    /// The code that was graded. Folders record it only among their options.
    pub(crate) fn code(&self) -> Code {
        students_codes().into_iter().rfind(|code| self.asked.contains(code.suffix)).unwrap_or(Code::STUDENT)
    }

    /// The notice for a folder whose results cannot be checked.
    pub(crate) fn notice(&self) -> Option<&'static str> {
        self.assignment.is_none().then_some(
            "this folder is from an older release, so its results cannot be checked against the latest submissions \
             and tests; to be sure, run `cargo lab grade` again",
        )
    }

    /// True if it repeats the assignment of the `earlier` plan, which has `graded` these tests. The catalogue may have added
    /// or dropped a test since.
    pub(crate) fn replaces(&self, graded: &[String], earlier: &Plan) -> bool {
        let stages = graded.iter().map(|id| stage_of(id).into()).collect();
        let has_same_tests = self.assignment.as_ref().is_some_and(|own| own.tests == graded);
        let names_tests = |plan: &Plan| plan.asked.contains("::");
        has_same_tests || (self.stages() == Some(stages) && !names_tests(self) && !names_tests(earlier))
    }

    pub(crate) fn stages(&self) -> Option<BTreeSet<String>> {
        Some(self.assignment.as_ref()?.tests.iter().map(|id| stage_of(id).into()).collect())
    }

    /// True if it has none of these stages, and so is another assignment.
    pub(crate) fn lacks_all(&self, stages: Option<&BTreeSet<String>>) -> bool {
        self.stages().zip(stages).is_some_and(|(own, others)| own.is_disjoint(others))
    }

    /// The weights of the tests that are graded.
    pub(crate) fn weights(&self) -> Weights {
        match self.assignment.as_ref().filter(|assignment| !assignment.points.is_empty()) {
            Some(assignment) => self.decisions.weights.for_tests(&assignment.points),
            None => self.decisions.weights.clone(),
        }
    }

    pub(crate) fn authors(&self) -> Vec<Author> {
        let mut authors = authors(&self.submissions, &self.submitters);
        for author in &mut authors {
            author.is_merged =
                self.assignment.as_ref().is_none_or(|all| all.merged.contains(&author.submission));
        }
        self.decisions.students.assign_rows(&mut authors);
        authors
    }

    /// Ties each row of the tables to the student to whom it applies now.
    pub(crate) fn remember_students(&mut self) {
        self.decisions.remember_students(&self.authors());
    }

    /// The submission that `name` refers to, which may be its author's name.
    pub(crate) fn find_submission(&self, name: &str) -> Result<String, Error> {
        if self.submissions.iter().any(|submission| submission == name) {
            return Ok(name.to_owned());
        }
        let authors = self.authors();
        let named = authors.iter().filter(|author| is_called(author, name));
        let fitting: Vec<&String> = named.map(|author| &author.submission).collect();
        let why = match fitting[..] {
            [submission] => return Ok(submission.clone()),
            [] => {
                format!("there is no submission called '{name}'; there are {}", shortened(&self.submissions))
            }
            ref several => format!("'{name}' could be {}", shortened(several)),
        };
        Err(Error::Usage(folded(&why)))
    }

    /// Reads the plan from the results folder `out`; `None` if there is none.
    pub(crate) fn read(out: &Path) -> Result<Option<Plan>, Error> {
        let file = out.join(format!("{PLAN}.json"));
        let text = match fs::read_to_string(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| Error::file("read", &file, &error))?,
        };
        let foreign =
            |error| Error::Usage(format!("{} is not from `cargo lab grade`: {error}", file.display()));
        serde_json::from_str(&text).map(Some).map_err(foreign)
    }

    /// The derivation for a run that writes to `out`, with the options `--secret` and `--fresh`.
    ///
    /// A folder keeps its derivation until it gets a new secret. A new folder that borrows the secret of another
    /// folder also takes its derivation, so that both have the same seeds.
    pub(crate) fn derivation_for(
        out: &Path,
        secret: Option<&Path>,
        fresh: bool,
    ) -> Result<Derivation, Error> {
        if fresh && secret.is_none() {
            return Ok(Derivation::default());
        }
        let lender = secret.filter(|file| file.ends_with(KEPT)).and_then(Path::parent);
        for folder in [out].into_iter().chain(lender) {
            if let Some(plan) = Plan::read(folder)? {
                return Ok(plan.seed_derivation);
            }
        }
        Ok(Derivation::default())
    }

    pub(crate) fn write(&self, out: &Folder) -> Result<(), Error> {
        Ok(out.write_durably(&format!("{PLAN}.json"), self.text())?)
    }

    pub(crate) fn text(&self) -> String {
        serde_json::to_string_pretty(self).expect("a plan is plain data") + "\n"
    }

    /// The shard that grades the submission at this index.
    pub(crate) fn shard_of(&self, place: usize) -> Shard {
        Shard { number: place % self.shards + 1, of: self.shards }
    }
}

/// True if `name` is the author's name, or one of their IDs.
pub(crate) fn is_called(author: &Author, name: &str) -> bool {
    let row = vec![name.to_owned()];
    let person = Roster::read(&["name".into()], [(0, &row)].into_iter(), None).unwrap_or_default();
    person.find(std::slice::from_ref(author))[0].is_ok()
}

/// The names of the files `class-N.EXTENSION` in the folder `out`, which shard N has written.
pub(super) fn shard_files(out: &Path, extension: &str) -> Vec<String> {
    let is_shards = |name: &String| {
        let number = name
            .strip_prefix(&format!("{PLAN}-"))
            .and_then(|rest| rest.strip_suffix(&format!(".{extension}")));
        number.is_some_and(|number| number.parse::<usize>().is_ok())
    };
    entries(out).unwrap_or_default().iter().map(|file| file_name(file)).filter(is_shards).collect()
}

/// One shard of a class or of a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shard {
    /// The shard number, starting at 1.
    pub number: usize,
    /// The total number of shards.
    pub of: usize,
}

impl Shard {
    /// The single shard that covers everything.
    pub const WHOLE: Shard = Shard { number: 1, of: 1 };
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let numbers =
            text.split_once('/').and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match numbers {
            Some((number, of)) if (1..=of).contains(&number) => Ok(Shard { number, of }),
            _ => Err("expected a shard number and the number of shards, such as 1/16 to 16/16".into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_submission_belongs_to_one_shard() {
        let submissions = ["ann", "bob", "cal"].map(Into::into).into();
        let plan = Plan { hidden_seeds: 10, shards: 2, submissions, asked: "2a".into(), ..Plan::default() };
        assert_eq!([0, 1, 2].map(|place| plan.shard_of(place).number), [1, 2, 1]);
        let out = tempfile::tempdir().unwrap();
        assert_eq!(Plan::read(out.path()).unwrap(), None);
        plan.write(&Folder::new(out.path())).unwrap();
        assert_eq!(Plan::read(out.path()).unwrap(), Some(plan));
        fs::write(out.path().join("class.json"), "{}").unwrap();
        assert!(Plan::read(out.path()).unwrap_err().to_string().contains("is not from `cargo lab grade`"));
    }

    #[test]
    fn a_folder_keeps_its_derivation_as_long_as_its_secret() {
        use Derivation::{Fnv1a, HmacSha256};
        let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("../released/grades");
        let folder = tempfile::tempdir().unwrap();
        let (new, given, borrowed) = (folder.path(), Path::new("given"), old.join(KEPT));
        let of = |out: &Path, secret: Option<&Path>, fresh| Plan::derivation_for(out, secret, fresh).unwrap();
        assert_eq!([None, Some(given)].map(|secret| of(&old, secret, false)), [Fnv1a, Fnv1a]);
        assert_eq!([None, Some(given)].map(|secret| of(&old, secret, true)), [HmacSha256, Fnv1a]);
        assert_eq!([None, Some(given)].map(|secret| of(new, secret, false)), [HmacSha256, HmacSha256]);
        assert_eq!(of(new, Some(&borrowed), false), Fnv1a);
        Plan::default().write(&Folder::new(new)).unwrap();
        assert_eq!(of(new, Some(&borrowed), false), HmacSha256);
    }

    #[test]
    fn shards_are_counted_from_1() {
        assert_eq!("3/16".parse(), Ok(Shard { number: 3, of: 16 }));
        for wrong in ["0/16", "17/16", "3", "a/b", "-1/2"] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }
}
