//! The table of late days with which each shard ran. Only the last shard's plan survives when their folders are merged.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use lab::Error;
use laboutput::Folder;
use laboutput::quoted;
use serde::{Deserialize, Serialize};

use super::decisions_file::Record;
use super::plan::{PLAN, Plan, shard_files};
use crate::class::decisions::late_days::LateDays;
use crate::stderr::{folded, near, shortened};

pub(super) const EXTENSION: &str = "late";

/// The version marker of such a file.
pub(super) const SCHEMA: &str = "raftlab/shard-late-days/1";

#[derive(Deserialize, Serialize)]
struct ShardTable {
    schema: String,
    late: LateDays,
}

pub(crate) fn write(out: &Folder, shard: usize, late: &LateDays) -> Result<(), Error> {
    let table = ShardTable { schema: SCHEMA.into(), late: late.clone() };
    let text = serde_json::to_string_pretty(&table).expect("it is plain data");
    Ok(out.write_durably(&format!("{PLAN}-{shard}.{EXTENSION}"), text + "\n")?)
}

/// Removes the tables, once the class has one.
pub(crate) fn remove(out: &Folder) -> Result<(), Error> {
    for name in shard_files(out.path(), EXTENSION) {
        out.remove(&name)?;
    }
    Ok(())
}

/// Checks that the shards agree about each student of `plan`, unless the assignment has recorded its late days.
pub(crate) fn check(out: &Path, plan: &Plan) -> Result<(), Error> {
    if Record::read(out)?.is_some_and(|record| !record.decisions.late.is_empty()) {
        return Ok(());
    }
    let mut tables = Vec::new();
    for name in shard_files(out, EXTENSION) {
        let file = out.join(name);
        let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        let table: ShardTable = serde_json::from_slice(&content).map_err(|error| {
            Error::Usage(format!("{} is not from `cargo lab grade`: {error}", file.display()))
        })?;
        if !tables.contains(&table.late) {
            tables.push(table.late);
        }
    }
    if tables.len() < 2 {
        return Ok(());
    }
    let authors = plan.authors();
    let first = tables[0].of(&authors)?.handed_in;
    let mut disputed = BTreeSet::new();
    for table in &tables[1..] {
        let other = table.of(&authors)?.handed_in;
        for name in &plan.submissions {
            if first.get(name).copied().unwrap_or_default() != other.get(name).copied().unwrap_or_default() {
                disputed.insert(name);
            }
        }
    }
    if disputed.is_empty() {
        return Ok(());
    }
    let names: Vec<&String> = disputed.into_iter().collect();
    let text = format!(
        "the shards disagree about the late days of {}. Pass one table for the whole class:",
        shortened(&names)
    );
    Err(Error::Usage(format!(
        "{}\n    cargo lab collect {} --metadata FILE",
        folded(&text),
        quoted(near(out))
    )))
}
