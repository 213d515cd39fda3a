//! The files that `cargo lab sweep` writes, and that `cargo lab collect` combines.

use std::fs;
use std::path::Path;

use lab::Error;
use lab::terminal::put;
use serde::{Deserialize, Serialize};

/// The result of one shard.
#[allow(missing_docs)]
#[derive(Debug, Deserialize, Serialize)]
pub struct Part {
    pub shard: usize,
    pub of: usize,
    pub first_seed: u64,
    pub last_seed: u64,
    pub tests: usize,
    pub failures: Vec<Failed>,
}

#[allow(missing_docs)]
#[derive(Debug, Deserialize, Serialize)]
pub struct Failed {
    pub test: String,
    /// `None` if the code hung or exited.
    pub seed: Option<u64>,
    pub summary: String,
}

/// Combines the shards in a folder. Returns `None` if there are none, and otherwise whether every seed passed.
pub(super) fn collect(out: &Path) -> Result<Option<bool>, Error> {
    let mut parts: Vec<Part> = Vec::new();
    for entry in fs::read_dir(out).into_iter().flatten().flatten() {
        let file = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        if !(name.starts_with("sweep-") && name.ends_with(".json")) {
            continue;
        }
        let text = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        parts.push(serde_json::from_slice(&text).map_err(|error| {
            Error::Usage(format!("{} is not from `cargo lab sweep`: {error}", file.display()))
        })?);
    }
    parts.sort_by_key(|part| part.shard);
    let Some(first) = parts.first() else { return Ok(None) };
    if parts.iter().any(|part| part.of != first.of) {
        return Err(Error::Usage("the shards in this folder belong to different sweeps".into()));
    }
    let missing: Vec<String> = (1..=first.of)
        .filter(|shard| parts.iter().all(|part| part.shard != *shard))
        .map(|shard| shard.to_string())
        .collect();
    if !missing.is_empty() {
        return Err(Error::Kit(format!(
            "some of the {} shards are missing: {}",
            first.of,
            missing.join(",")
        )));
    }
    tell(&parts);
    Ok(Some(parts.iter().all(|part| part.failures.is_empty())))
}

/// Prints how many seeds ran, and which failed.
pub fn tell(parts: &[Part]) {
    let seeds: u64 = parts.iter().map(|part| part.last_seed - part.first_seed + 1).sum();
    let failures: Vec<&Failed> = parts.iter().flat_map(|part| &part.failures).collect();
    for Failed { test, seed, summary } in &failures {
        let seed = seed.map(|seed| format!(" --seed {seed}")).unwrap_or_default();
        put(format_args!("FAIL  {test}{seed}  {summary}\n"));
    }
    let tests = parts.first().map_or(0, |part| part.tests);
    put(format_args!("{seeds} seeds of {tests} tests, {} failures\n", failures.len()));
}
