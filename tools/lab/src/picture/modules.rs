//! Orders the page's JavaScript modules, so that they can be joined into one inline script without Node.
//!
//! A module begins with its imports, each on one line and without `as`. Joining drops those lines. So every top-level name
//! must be unique, and a browser refuses the script if one is not.

use crate::error::Error;

/// A module without its imports.
#[derive(Debug, PartialEq)]
pub struct Module {
    /// Relative to the kit.
    pub path: String,
    /// The number of lines up to its last import.
    pub skipped: usize,
    /// The lines after those.
    pub body: String,
}

/// The module at `entry`, after all those that it needs. JSON modules are left out.
///
/// # Errors
///
/// If `read` fails, or the imports form a cycle.
pub(super) fn in_order(
    entry: &str,
    read: &dyn Fn(&str) -> Result<String, Error>,
) -> Result<Vec<Module>, Error> {
    let mut modules = Vec::new();
    add(entry, read, &mut Vec::new(), &mut modules)?;
    Ok(modules)
}

fn add(
    path: &str,
    read: &dyn Fn(&str) -> Result<String, Error>,
    importers: &mut Vec<String>,
    modules: &mut Vec<Module>,
) -> Result<(), Error> {
    if importers.iter().any(|importer| importer == path) {
        return Err(Error::Kit(format!("these modules import each other: {}", importers.join(", "))));
    }
    if path.ends_with(".json") || modules.iter().any(|module| module.path == path) {
        return Ok(());
    }
    let text = read(path)?;
    let mut skipped = 0;
    importers.push(path.into());
    for (index, line) in text.lines().enumerate() {
        if let Some(relative) = line.strip_prefix("import ").and_then(|rest| rest.split('"').nth(1)) {
            add(&resolve(path, relative), read, importers, modules)?;
            skipped = index + 1;
        }
    }
    importers.pop();
    modules.push(Module {
        path: path.into(),
        skipped,
        body: text.split_inclusive('\n').skip(skipped).collect(),
    });
    Ok(())
}

fn resolve(importer: &str, relative: &str) -> String {
    let mut parts: Vec<&str> = importer.split('/').collect();
    parts.pop();
    for part in relative.split('/') {
        match part {
            "." => {}
            ".." => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ordered(files: &[(&str, &str)]) -> Result<Vec<Module>, Error> {
        in_order(files[0].0, &|path| Ok(files.iter().find(|file| file.0 == path).unwrap().1.into()))
    }

    #[test]
    fn a_module_comes_once_and_before_its_importers() {
        let modules = ordered(&[
            (
                "a/main.js",
                "// Main.\r\nimport { b } from \"./b.js\";\r\nimport { c } from \"../c.js\";\r\nb(c);\r\n",
            ),
            ("a/b.js", "import { c } from \"../c.js\";\nexport const b = c;\n"),
            ("c.js", "export const c = 1;\n"),
        ])
        .unwrap();
        let bodies: Vec<&str> = modules.iter().map(|module| &*module.body).collect();
        assert_eq!(bodies, ["export const c = 1;\n", "export const b = c;\n", "b(c);\r\n"]);
    }

    #[test]
    fn a_cycle_is_named() {
        let files = [("a.js", "import { b } from \"./b.js\";"), ("b.js", "import { a } from \"./a.js\";")];
        assert!(ordered(&files).unwrap_err().to_string().contains("a.js, b.js"));
    }
}
