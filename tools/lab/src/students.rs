//! The crates, modules and files that students write, as listed in the catalogue.

use std::sync::OnceLock;

use labgrading::{Catalog, CatalogError, Lab, Owner, is_of_module};

static CATALOG: OnceLock<Catalog> = OnceLock::new();

/// The catalogue of the kit around the current folder, which is read once.
///
/// # Errors
///
/// Returns the first error in the catalogue. Call this first: the functions below panic if the catalogue is invalid.
pub fn catalog() -> Result<&'static Catalog, CatalogError> {
    if let Some(catalog) = CATALOG.get() {
        return Ok(catalog);
    }
    let catalog = load()?;
    Ok(CATALOG.get_or_init(|| catalog))
}

/// Supplies the catalogue to a program that cannot read one from a kit. An invalid one has no effect.
pub fn use_catalog(text: &str) {
    if let Ok(catalog) = Catalog::read(text) {
        CATALOG.get_or_init(|| catalog);
    }
}

#[cfg(not(test))]
fn load() -> Result<Catalog, CatalogError> {
    Catalog::load()
}

#[cfg(test)]
fn load() -> Result<Catalog, CatalogError> {
    Catalog::read(include_str!("../tests/sample-catalog.toml"))
}

/// The catalogue of the unit tests, which must not depend on the course's.
#[cfg(test)]
pub(crate) fn sample_catalog() -> Catalog {
    valid().clone()
}

/// The kit's catalogue, once [`catalog`] has found it valid.
pub(crate) fn valid() -> &'static Catalog {
    catalog().unwrap_or_else(|mistake| panic!("{mistake}"))
}

/// The labs of the kit.
pub fn labs() -> &'static [Lab] {
    &valid().labs
}

/// The lab with this id and those it builds on, from the bottom up.
pub fn up_to_lab(id: &str) -> Vec<&'static Lab> {
    valid().up_to_lab(id)
}

/// True if the lab with this id uses another lab's code.
pub(crate) fn builds_on_another(id: &str) -> bool {
    up_to_lab(id).len() > 1
}

/// True if the stage that a `todo!` names is optional.
pub(crate) fn is_optional(todo: &str) -> bool {
    let stage = todo.split(':').next().unwrap_or_default().to_lowercase();
    valid().stage(&stage).is_some_and(|stage| stage.is_optional)
}

/// True for a lab that has only optional stages.
pub(crate) fn is_optional_lab(lab: &Lab) -> bool {
    valid().stages.iter().filter(|stage| stage.lab() == lab.id).all(|stage| stage.is_optional)
}

/// The kit-relative paths of the modules that students write. Each is a file, a folder, or both.
pub fn modules() -> impl Iterator<Item = &'static str> {
    labs().iter().flat_map(|lab| &lab.modules).map(String::as_str)
}

/// True for a crate whose files students write.
pub fn is_students_crate(package: &str) -> bool {
    labs().iter().any(|lab| lab.package == package)
}

/// True if students write the file at `path`, which is relative to the kit.
pub fn is_students(path: &str) -> bool {
    Owner::of(path, labs()) == Owner::Student
}

/// True if the file at `path`, which is relative to the kit, is a student's work: Rust source in one of the
/// [`modules`]. `test` checks these files, `submit` packs them, and the grader uses no others.
pub fn is_graded(path: &str) -> bool {
    // Editors keep their backups in hidden files and folders.
    is_students(path) && path.ends_with(".rs") && !path.contains("/.")
}

/// True if students write the file at `path` as part of `lab`. The path is relative to the kit.
pub fn is_of_lab(path: &str, lab: &Lab) -> bool {
    lab.modules.iter().any(|module| is_of_module(path, module))
}

/// A student's source file.
#[derive(Clone, Debug)]
pub struct SourceFile {
    /// Its path in the kit.
    pub path: String,
    /// Its text.
    pub text: String,
}
