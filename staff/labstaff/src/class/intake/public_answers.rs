//! The answers that anyone can read in the kit's repository, and copies of them in submissions.
//!
//! A copy is reported only to the staff, so it is stored in the plan and never in a student's result.

use std::collections::BTreeMap;
use std::fs;

use lab::Error;
use lab::kit::Kit;
use lab::kit::answers::Model;
use lab::lint::{items, normalized};
use lab::students::{SourceFile, is_of_lab, labs, modules};
use labgrading::{Test, find_todos, sources_under};
use lablauncher::code::REFERENCE;
use labrelease::student_kit::{self, ANSWERS};

use super::submission::Submission;
use crate::folder::{VARIANTS, entries_if_any, name_of};

/// Files with fewer tokens, such as a list of modules, can be equal by chance.
const TOKENS_MIN: usize = 100;

/// The name of the reference among the [`designs`].
pub(crate) const REFERENCE_NAME: &str = "reference";

/// The files of the reference, the model solution and each complete variant, by its name.
pub(crate) fn designs(kit: &Kit) -> Result<BTreeMap<String, Vec<SourceFile>>, Error> {
    // A course may have deleted these folders.
    let variants = entries_if_any(&kit.root().join(VARIANTS))?;
    let folders = variants.into_iter().map(|folder| (name_of(&folder), folder));
    let folders = folders.chain([(REFERENCE_NAME.into(), kit.root().join(REFERENCE))]);
    let mut designs = BTreeMap::<_, Vec<_>>::new();
    for (name, folder) in folders.filter(|(_, folder)| folder.is_dir()) {
        for file in sources_under(&folder).map_err(|error| Error::file("read", &folder, &error))? {
            let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
            let path = file.strip_prefix(kit.root()).unwrap_or(&file).to_string_lossy().replace('\\', "/");
            let text = String::from_utf8_lossy(&content).into_owned();
            designs.entry(name.clone()).or_default().push(SourceFile { path, text });
        }
    }
    for mut versions in model_solution(kit)? {
        designs.entry("answers".into()).or_default().extend(versions.pop());
    }
    Ok(designs)
}

/// Each file of the model solution, as it is at the end of each stage.
fn model_solution(kit: &Kit) -> Result<Vec<Vec<SourceFile>>, Error> {
    if !kit.root().join(ANSWERS).is_dir() {
        return Ok(Vec::new());
    }
    let files = student_kit::model_solution(kit.root()).map_err(Error::Kit)?;
    let versions = files.into_iter().map(|(path, content)| {
        let path = format!("{ANSWERS}/{path}");
        let model = Model::parse(&String::from_utf8_lossy(&content));
        let texts = model.map_err(|why| Error::Kit(format!("{path}, {why}")))?.after_each_stage();
        Ok(texts.into_iter().map(|text| SourceFile { path: path.clone(), text }).collect())
    });
    versions.collect()
}

/// The path of each answer, by its tokens. They are read on first use.
#[derive(Default)]
pub(crate) struct Answers(Option<BTreeMap<Vec<String>, String>>);

impl Answers {
    /// Maps each copied file to the answer that it equals. Only the labs of `tests` count, because a course may hand
    /// out the earlier ones.
    pub(crate) fn copies(
        &mut self,
        kit: &Kit,
        submission: &Submission,
        tests: &[&Test],
    ) -> Result<BTreeMap<String, String>, Error> {
        let graded =
            Vec::from_iter(labs().iter().filter(|lab| tests.iter().any(|test| test.lab() == lab.id)));
        let files =
            submission.files.iter().filter(|file| graded.iter().any(|lab| is_of_lab(&file.path, lab)));
        let mut copies = BTreeMap::new();
        for file in files {
            let Some(tokens) = tokens(&String::from_utf8_lossy(&file.content)) else { continue };
            let answers = match &mut self.0 {
                Some(answers) => answers,
                unread => unread.insert(index(kit)?),
            };
            copies.extend(answers.get(&tokens).map(|answer| (file.path.clone(), answer.clone())));
        }
        Ok(copies)
    }
}

fn index(kit: &Kit) -> Result<BTreeMap<Vec<String>, String>, Error> {
    let files = designs(kit)?.into_values().chain(model_solution(kit)?).flatten();
    let mut answers: BTreeMap<_, _> =
        files.filter_map(|file| Some((tokens(&file.text)?, file.path))).collect();
    // A course may provide an answer in place of a skeleton.
    for provided in kit.files_of(&modules().collect())?.iter().filter_map(|file| tokens(&file.text)) {
        answers.remove(&provided);
    }
    Ok(answers)
}

/// The tokens of a file's finished items. These are sorted, because pasted answers can end up in any order.
fn tokens(code: &str) -> Option<Vec<String>> {
    let mut finished = Vec::new();
    for item in items(code).ok()?.iter().filter(|item| find_todos(&item.text).is_empty()) {
        finished.push(without_attributes(normalized(&item.text)?));
    }
    finished.sort();
    Some(finished.concat()).filter(|tokens| tokens.len() >= TOKENS_MIN)
}

/// Removes outer and inner attributes, which differ between releases and do not make an answer one's own.
fn without_attributes(tokens: Vec<String>) -> Vec<String> {
    let (mut kept, mut depth) = (Vec::<String>::new(), 0);
    for token in tokens {
        let opening = match &kept[..] {
            [.., hash, bang] if hash == "#" && bang == "!" => 2,
            [.., hash] if hash == "#" => 1,
            _ => 0,
        };
        match token.as_str() {
            "[" if depth > 0 => depth += 1,
            "]" if depth > 0 => depth -= 1,
            _ if depth > 0 => {}
            "[" if opening > 0 => {
                kept.truncate(kept.len() - opening);
                depth = 1;
            }
            _ => kept.push(token),
        }
    }
    kept
}
