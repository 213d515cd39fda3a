//! The plan and the decisions that a results folder has now. Another command may change them while `grade` runs.

use std::fs;
use std::path::Path;

use lab::Error;

use crate::class::results_folder::decisions_file::{self, DECISIONS};
use crate::class::results_folder::lock::Lock;
use crate::class::results_folder::plan::{PLAN, Plan};
use crate::class::scores::scoring::Scoring;

pub(super) struct Current {
    /// The contents of the two files. Matching their tables again for each student would take quadratic time.
    files: [Option<Vec<u8>>; 2],
    pub(super) plan: Plan,
    pub(super) scoring: Scoring,
}

impl Current {
    pub(super) fn read(out: &Path) -> Result<Current, Error> {
        let files = contents(out);
        let mut plan = Plan::read(out)?.ok_or_else(|| {
            Error::Usage(format!("{PLAN}.json was removed from the results folder; repeat this command"))
        })?;
        decisions_file::apply(out, &mut plan)?;
        Ok(Current { files, scoring: Scoring::of(&plan)?, plan })
    }

    /// Locks the folder, and reads any changes.
    pub(super) fn lock(&mut self, out: &Path) -> Result<Lock, Error> {
        let lock = Lock::for_writing(out)?;
        if contents(out) != self.files {
            *self = Current::read(out)?;
        }
        Ok(lock)
    }
}

fn contents(out: &Path) -> [Option<Vec<u8>>; 2] {
    [PLAN, DECISIONS].map(|name| fs::read(out.join(format!("{name}.json"))).ok())
}
