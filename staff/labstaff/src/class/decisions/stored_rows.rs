//! How the rows of a table are stored. A row's index is that of its line, so a number stands for a long run of empty rows.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Shorter runs are stored row by row.
const GAP_MIN: usize = 10;

#[derive(Deserialize, Serialize)]
#[serde(untagged)]
enum Stored<R> {
    Row(R),
    Gap(usize),
}

pub(super) fn serialize<S: Serializer>(rows: &[Vec<String>], serializer: S) -> Result<S::Ok, S::Error> {
    let mut stored = Vec::new();
    for run in rows.chunk_by(|one, next| one.is_empty() && next.is_empty()) {
        if run.len() >= GAP_MIN {
            stored.push(Stored::Gap(run.len()));
        } else {
            stored.extend(run.iter().map(Stored::Row));
        }
    }
    stored.serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Vec<String>>, D::Error> {
    let mut rows = Vec::new();
    for stored in Vec::<Stored<Vec<String>>>::deserialize(deserializer)? {
        match stored {
            Stored::Row(row) => rows.push(row),
            Stored::Gap(length) => rows.resize(rows.len() + length, Vec::new()),
        }
    }
    Ok(rows)
}
