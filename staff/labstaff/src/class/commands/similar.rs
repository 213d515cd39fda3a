//! `cargo lab similar`: prepares a class's submissions for a plagiarism detector.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use lab::kit::Kit;
use lab::os::{disk, output};
use lab::terminal::put;
use lab::{Error, students};

use crate::class::intake::submission::Submission;
use crate::class::intake::{discover, public_answers};
use crate::privacy;
use crate::stderr::{folded, near, say};

/// The text of `cargo lab similar --help`.
pub(crate) const HELP: &str = "\
Prepare a class's submissions for JPlag, a plagiarism detector.

This writes the files that `cargo lab grade` would take from each submission into OUT/submissions, and the \
skeleton into OUT/skeleton, so that the starter code is not counted. The kit's public answers, the reference, the model solution and the complete \
variants, join the submissions under names that start with `raftlab-`. It then prints the command to run. \
JPlag (github.com/jplag/JPlag) needs Java, runs on your machine, and uploads nothing. Other detectors can use \
the same folders.

Similarity is not proof. There are only so many ways to implement Figure 2: compare a pair with the rest of the class, \
and read both submissions.

Exit codes: 0 written; 2 usage error.";

#[derive(Args, Debug)]
pub(crate) struct SimilarArguments {
    /// The folder that contains a folder or an archive for each submission.
    #[arg(value_name = "DIR")]
    submissions: PathBuf,
    /// The folder to write to. It must be empty or not exist yet.
    #[arg(long, value_name = "OUT")]
    out: PathBuf,
}

/// Writes the folders, and prints the command.
pub(crate) fn run(kit: &Kit, arguments: &SimilarArguments) -> Result<(), Error> {
    let out = &arguments.out;
    output::check_folder(out)?;
    if fs::read_dir(output::resolved(out)?).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(Error::Usage(format!("'{}' is not empty; name a new folder", out.display())));
    }
    let folder = &arguments.submissions;
    if !folder.is_dir() {
        return Err(Error::Usage(format!("there is no folder '{}'", folder.display())));
    }
    // Every submission has the same code for the labs that the course provides.
    let provided = students::catalog()?.provided_labs();
    let mut modules: BTreeSet<&str> = students::modules().collect();
    modules.retain(|module| !provided.iter().any(|lab| lab.modules.iter().any(|own| own == module)));
    let submissions = discover::submissions_in(folder)?;
    privacy::open_folder(out)?;
    let mut count = 0;
    for (name, place) in submissions {
        let mut submission = Submission::read(kit, &place, &modules)?;
        submission.files.retain(|file| !provided.iter().any(|lab| students::is_of_lab(&file.path, lab)));
        for file in &submission.files {
            disk::write(&out.join("submissions").join(&name).join(flat(&file.path)), &file.content)?;
        }
        if submission.files.is_empty() {
            let why = submission.doubt.as_deref().unwrap_or("it has no files to compare");
            say(&folded(&format!("left out {name}: {why}")));
        } else {
            count += 1;
        }
    }
    for (name, files) in public_answers::designs(kit)? {
        let mut folder = out.join("submissions").join(format!("raftlab-{name}"));
        // A submission may have the same name.
        while folder.exists() {
            folder.as_mut_os_string().push("_");
        }
        files.iter().try_for_each(|file| disk::write(&folder.join(flat(&file.path)), &file.text))?;
    }
    for file in kit.files_of(&modules)? {
        disk::write(&out.join("skeleton").join(flat(&file.path)), &file.text)?;
    }
    let out = near(out).display();
    put(format_args!(
        "{count} submissions are in {out}/submissions, with the kit's public answers.\nCompare them with\n  \
         java -jar jplag.jar -l rust -bc {out}/skeleton {out}/submissions\n"
    ));
    Ok(())
}

/// Flattens a path such as `labraft/src/raft/log.rs` into a file name.
fn flat(path: &str) -> PathBuf {
    Path::new(&path.replace('\\', "/").replace("/src/", "/").replace('/', "-")).to_owned()
}
