//! Gradescope: a folder `submission_ID` for each submission, and one file that lists the submitters of each folder.
//!
//! Gradescope's source is closed; this is the layout that tools for its exports expect. The keys are Ruby symbols.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use labgrading::text::decode_lossily;
use yaml_rust2::{Yaml, YamlLoader};

use crate::class::roster::identity::{Submitter, Submitters};

pub(super) const METADATA: &str = "submission_metadata.yml";

/// Reads the metadata file in `folder`, if there is one.
pub(super) fn submitters(folder: &Path) -> Result<Submitters, String> {
    let bytes = match fs::read(folder.join(METADATA)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Submitters::new()),
        read => read.map_err(|error| error.to_string())?,
    };
    let documents = YamlLoader::load_from_str(&decode_lossily(&bytes)).map_err(|error| error.to_string())?;
    let submissions = documents.first().and_then(Yaml::as_hash).ok_or("it does not list submissions")?;
    let submitter = |entry: &Yaml| Submitter {
        name: text(&entry[":name"]),
        number: text(&entry[":sid"]),
        email: text(&entry[":email"]),
        ..Submitter::default()
    };
    let listed = submissions.iter().filter_map(|(name, entry)| {
        let submitters = entry[":submitters"].as_vec().filter(|submitters| !submitters.is_empty())?;
        Some((text(name), submitters.iter().map(submitter).collect()))
    });
    Ok(listed.collect())
}

fn text(value: &Yaml) -> String {
    match value {
        Yaml::String(text) | Yaml::Real(text) => text.clone(),
        Yaml::Integer(number) => number.to_string(),
        _ => String::new(),
    }
}
