//! The stages that questions use.

use lab::Error;
use lab::kit::puzzles::QUIZ_STAGES;
use labgrading::{Catalog, Stage};

/// The stages that have questions, in course order.
pub(crate) fn supported(catalog: &Catalog) -> impl Iterator<Item = &Stage> {
    catalog.stages.iter().filter(|stage| QUIZ_STAGES.contains(&&*stage.id))
}

/// The stage with this name or, without a name, all required stages that have questions.
///
/// # Errors
///
/// If there is no such stage, or if it has no questions.
pub fn stages<'a>(catalog: &'a Catalog, name: Option<&str>) -> Result<Vec<&'a Stage>, Error> {
    let is_chosen =
        |stage: &&Stage| name.map_or(!stage.is_optional, |name| stage.id.eq_ignore_ascii_case(name));
    let chosen = Vec::from_iter(supported(catalog).filter(is_chosen));
    if !chosen.is_empty() {
        return Ok(chosen);
    }
    let names = Vec::from_iter(supported(catalog).map(|stage| stage.id.as_str())).join(", ");
    Err(Error::Usage(match name {
        _ if names.is_empty() => "the quiz covers 2A to 3B, and this course has none of these stages".into(),
        Some(name) => format!("there is no quiz for '{name}'; choose one of {names}"),
        None => format!("name a stage: one of {names}"),
    }))
}
