//! Checks import directions: no folder imports anything that the code map forbids, and no import cycle is large.
//! In `lab`, `labnode`, `labstaff` and `labmaintain`, there is no cycle at all.
//!
//! Every source file of a package is parsed. A file imports another if one of its `use` lines, or a path in its code,
//! resolves to an item defined there. Intermediate re-exports do not count.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{Item, UseTree, Visibility};

/// The maximum number of files in an import cycle.
const CIRCLE_MAX: usize = 3;

/// The maximum number of files that each of those may have directly in `src`.
const LOOSE_FILES_MAX: usize = 8;

/// The kit's root folder.
fn kit() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the package is in the kit").into()
}

/// The workspace's crates, by folder name. Parsing them takes seconds, so the tests share the result.
static CRATES: LazyLock<BTreeMap<String, Crate>> = LazyLock::new(crates);

fn crates() -> BTreeMap<String, Crate> {
    let entries = |parent| fs::read_dir(kit().join(parent)).expect("the kit has this folder");
    let read = |folder: PathBuf| {
        let source = folder.join("src");
        let root =
            ["lib.rs", "main.rs"].map(|name| source.join(name)).into_iter().find(|root| root.exists())?;
        Some((folder.file_name()?.to_string_lossy().into_owned(), Crate::read(&root)))
    };
    let folders = ["", "tools", "staff", "tests/harness"].into_iter().flat_map(entries);
    folders.filter_map(|entry| read(entry.expect("the folder can be listed").path())).collect()
}

#[test]
fn no_large_circle_of_files_import_each_other() {
    for (package, modules) in CRATES.iter() {
        let circle = largest_circle(&modules.imports());
        assert!(circle.len() <= CIRCLE_MAX, "{package}: these files form an import cycle: {circle:#?}");
    }
}

#[test]
fn the_commands_have_no_import_cycle() {
    for package in ["lab", "labnode", "labstaff", "labmaintain", "experiments"] {
        let imports = CRATES[package].imports();
        assert!(imports.values().any(|files| !files.is_empty()), "{package}: no import was found");
        let cycle = largest_circle(&imports);
        assert!(cycle.is_empty(), "{package}: these files form an import cycle: {cycle:#?}");

        let mut between_modules: BTreeMap<&Path, BTreeSet<&Path>> = BTreeMap::new();
        for (file, imported) in &imports {
            let module = top_level_module(file);
            let others = imported.iter().map(|file| top_level_module(file)).filter(|other| *other != module);
            between_modules.entry(module).or_default().extend(others);
        }
        let cycle = largest_circle(&between_modules);
        assert!(cycle.is_empty(), "{package}: these modules form an import cycle: {cycle:#?}");

        let loose: Vec<_> = between_modules.keys().filter(|module| module.is_file()).collect();
        assert!(loose.len() <= LOOSE_FILES_MAX, "{package}: group some of these files: {loose:#?}");
    }
}

/// The file or folder directly in `src` that contains `file`.
fn top_level_module(file: &Path) -> &Path {
    let is_in_src = |path: &&Path| path.parent().is_some_and(|parent| parent.ends_with("src"));
    file.ancestors().find(is_in_src).expect("the file is below src")
}

/// The rules are the lines of docs/code-map.md of the form "`a` never imports `b`, `c`."
#[test]
fn nothing_names_what_the_architecture_keeps_from_it() {
    let architecture = fs::read_to_string(kit().join("docs/code-map.md")).expect("the kit has a code map");
    let mut rules = 0;
    for line in
        architecture.lines().filter(|line| line.starts_with("- `") && line.contains("` never imports `"))
    {
        let mut quoted = line.split('`').skip(1).step_by(2);
        let folder = quoted.next().expect("the line has just been found by its first quote");
        let modules = folder.split('/').find_map(|part| CRATES.get(part));
        let modules = modules.unwrap_or_else(|| panic!("{line}: there is no such package"));
        let folder = kit().join(folder);
        let inside: Vec<&Module> =
            modules.0.values().filter(|module| module.file.starts_with(&folder)).collect();
        assert!(!inside.is_empty(), "{line}: there is no such folder");
        for forbidden in quoted {
            rules += 1;
            let forbidden: Names = forbidden.split("::").map(String::from).collect();
            for module in &inside {
                // A single-segment path may be a variable.
                let named = module.named.iter().find(|path| path.len() > 1 && path.starts_with(&forbidden));
                assert!(named.is_none(), "{} names {named:?}; {line}", module.file.display());
            }
        }
    }
    assert!(rules > 0, "docs/code-map.md has no import rules");
}

/// A path from the root of its crate, such as `kernel::Kernel`.
type Names = Vec<String>;

/// A module: its file, the items that it defines, and the names that it uses.
#[derive(Default)]
struct Module {
    file: PathBuf,
    items: BTreeSet<String>,
    /// The names that `use` lines import, with the paths that they resolve to.
    imports: BTreeMap<String, Names>,
    /// The modules that are glob-imported.
    globs: Vec<Names>,
    /// Every path in the module's code that could lead to another file.
    named: BTreeSet<Names>,
}

/// The modules of one crate, by their paths.
struct Crate(BTreeMap<Names, Module>);

impl Crate {
    /// Parses the crate whose root is `root`.
    fn read(root: &Path) -> Crate {
        let mut modules = Crate(BTreeMap::new());
        let folder = root.parent().expect("a crate's root is in a folder");
        modules.read_file(Vec::new(), root, folder);
        modules
    }

    fn read_file(&mut self, at: Names, file: &Path, folder: &Path) {
        let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let parsed = syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        self.read_items(at, file, folder, &parsed.items);
    }

    fn read_items(&mut self, at: Names, file: &Path, folder: &Path, items: &[Item]) {
        let mut module = Module { file: file.into(), ..Module::default() };
        for item in items {
            match item {
                Item::Mod(inner) if is_test_only(&inner.attrs) => {}
                Item::Mod(inner) => {
                    let name = inner.ident.to_string();
                    let mut path = at.clone();
                    path.push(name.clone());
                    match &inner.content {
                        Some((_, items)) => self.read_items(path, file, &folder.join(&name), items),
                        None => {
                            let (file, folder) = file_of(&name, &inner.attrs, folder);
                            if file.exists() {
                                self.read_file(path, &file, &folder);
                            }
                        }
                    }
                }
                Item::Use(line) => {
                    let is_re_export = !matches!(line.vis, Visibility::Inherited);
                    module.take_use(&at, &mut Vec::new(), &line.tree, is_re_export);
                }
                item => {
                    module.items.extend(name_of(item));
                    Paths { at: &at, module: &mut module }.visit_item(item);
                }
            }
        }
        self.0.insert(at, module);
    }

    /// The file that defines the item at `path`; `None` for a module, and for other crates' items.
    fn file_of(&self, path: &[String], depth: usize) -> Option<&Path> {
        const DEPTH_MAX: usize = 16;
        if depth > DEPTH_MAX {
            return None;
        }
        // The path is a series of modules followed by a name defined in the last one. That name may be a module.
        let lengths = (0..path.len()).rev().filter(|&length| self.0.contains_key(&path[..length]));
        lengths.into_iter().find_map(|length| self.defined_in(&path[..length], &path[length..], depth))
    }

    fn defined_in(&self, module: &[String], path: &[String], depth: usize) -> Option<&Path> {
        let (name, rest) = path.split_first()?;
        // A submodule shadows globs. Following them anyway takes time exponential in their number.
        let is_submodule = self.0.contains_key(&[module, std::slice::from_ref(name)].concat());
        let module = &self.0[module];
        if module.items.contains(name) {
            return Some(&module.file);
        }
        let follow = |target: &Names| {
            let whole: Names = target.iter().chain(rest).cloned().collect();
            self.file_of(&whole, depth + 1)
        };
        module.imports.get(name).and_then(follow).or_else(|| {
            module.globs.iter().filter(|_| !is_submodule).find_map(|glob| {
                let whole: Names = glob.iter().chain([name]).chain(rest).cloned().collect();
                self.file_of(&whole, depth + 1)
            })
        })
    }

    /// For each file, the files that it imports.
    fn imports(&self) -> BTreeMap<&Path, BTreeSet<&Path>> {
        let mut imports: BTreeMap<&Path, BTreeSet<&Path>> = BTreeMap::new();
        for (at, module) in &self.0 {
            // A variable called `main` does not refer to the program's entry point.
            let named = module.named.iter().filter(|path| **path != ["main"]).filter_map(|path| {
                // A path is relative to its own module unless it has been made absolute.
                let own: Names = at.iter().chain(path).cloned().collect();
                // An imported type hides one of the same name in the crate's root.
                let is_imported = path.first().is_some_and(|name| {
                    name.starts_with(char::is_uppercase) && module.imports.contains_key(name)
                });
                self.file_of(path, 0).filter(|_| !is_imported).or_else(|| self.file_of(&own, 0))
            });
            let named = named.filter(|file| *file != module.file);
            imports.entry(&module.file).or_default().extend(named);
        }
        imports
    }
}

impl Module {
    /// Records a `use` line. A re-export alone does not make the file depend on anything.
    fn take_use(&mut self, at: &[String], before: &mut Names, tree: &UseTree, is_re_export: bool) {
        match tree {
            UseTree::Path(path) => {
                before.push(path.ident.to_string());
                self.take_use(at, before, &path.tree, is_re_export);
                before.pop();
            }
            UseTree::Group(group) => {
                group.items.iter().for_each(|tree| self.take_use(at, before, tree, is_re_export));
            }
            UseTree::Glob(_) => self.globs.extend(absolute(at, before)),
            UseTree::Name(name) => self.import(at, before, &name.ident.to_string(), None, is_re_export),
            UseTree::Rename(name) => {
                let new = name.rename.to_string();
                self.import(at, before, &name.ident.to_string(), Some(new), is_re_export);
            }
        }
    }

    fn import(&mut self, at: &[String], before: &Names, name: &str, new: Option<String>, is_re_export: bool) {
        let mut path = before.clone();
        if name != "self" {
            path.push(name.into());
        }
        let path = absolute(at, &path).unwrap_or(path);
        let Some(name) = new.or_else(|| path.last().cloned()) else { return };
        if !is_re_export {
            self.named.insert(path.clone());
        }
        self.imports.insert(name, path);
    }
}

/// Collects the paths in a module's code.
struct Paths<'a> {
    at: &'a [String],
    module: &'a mut Module,
}

impl<'ast> Visit<'ast> for Paths<'_> {
    fn visit_path(&mut self, path: &'ast syn::Path) {
        let names: Names = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let names = absolute(self.at, &names).unwrap_or(names);
        self.module.named.insert(names);
        visit::visit_path(self, path);
    }
}

/// Resolves a path that starts with `crate`, `self` or `super` relative to the crate root; `None` for any other.
fn absolute(at: &[String], path: &[String]) -> Option<Names> {
    let (first, rest) = path.split_first()?;
    let (mut base, mut rest) = match first.as_str() {
        "crate" => (Vec::new(), rest),
        "self" => (at.to_vec(), rest),
        "super" => (at[..at.len().checked_sub(1)?].to_vec(), rest),
        _ => return None,
    };
    while rest.first().is_some_and(|name| name == "super") {
        base.pop();
        rest = &rest[1..];
    }
    base.extend(rest.iter().cloned());
    Some(base)
}

fn name_of(item: &Item) -> Option<String> {
    let name = match item {
        Item::Const(item) => &item.ident,
        Item::Enum(item) => &item.ident,
        Item::Fn(item) => &item.sig.ident,
        Item::Macro(item) => item.ident.as_ref()?,
        Item::Static(item) => &item.ident,
        Item::Struct(item) => &item.ident,
        Item::Trait(item) => &item.ident,
        Item::Type(item) => &item.ident,
        _ => return None,
    };
    Some(name.to_string())
}

fn is_test_only(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute.parse_args::<syn::Path>().is_ok_and(|path| path.is_ident("test"))
    })
}

/// Finds the file for `mod name;` and the folder for that module's submodules. `folder` contains the submodules of
/// the declaring file.
fn file_of(name: &str, attributes: &[syn::Attribute], folder: &Path) -> (PathBuf, PathBuf) {
    // A feature can substitute the reference for the module in a student's crate.
    let conditional = |attribute: &syn::Attribute| {
        let read = Punctuated::<syn::Meta, syn::Token![,]>::parse_terminated;
        attribute.path().is_ident("cfg_attr").then(|| attribute.parse_args_with(read).ok()).flatten()
    };
    let plain = attributes.iter().map(|attribute| attribute.meta.clone());
    let mut all = plain.chain(attributes.iter().filter_map(conditional).flatten());
    if let Some(syn::Meta::NameValue(given)) = all.find(|meta| meta.path().is_ident("path"))
        && let syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(path), .. }) = &given.value
    {
        let file = folder.join(path.value());
        let folder = file.parent().expect("a file is in a folder").to_path_buf();
        return (file, folder);
    }
    let alone = folder.join(format!("{name}.rs"));
    let file = if alone.exists() { alone } else { folder.join(name).join("mod.rs") };
    (file, folder.join(name))
}

/// The largest set of files that all import each other, directly or transitively.
fn largest_circle(imports: &BTreeMap<&Path, BTreeSet<&Path>>) -> BTreeSet<PathBuf> {
    let reach = |from: &Path| {
        let mut seen = BTreeSet::new();
        let mut next = vec![from.to_path_buf()];
        while let Some(file) = next.pop() {
            for target in imports.get(file.as_path()).into_iter().flatten() {
                if seen.insert(target.to_path_buf()) {
                    next.push(target.to_path_buf());
                }
            }
        }
        seen
    };
    let reached: BTreeMap<&Path, BTreeSet<PathBuf>> =
        imports.keys().map(|&file| (file, reach(file))).collect();
    let circle = |file: &Path| -> BTreeSet<PathBuf> {
        let others = reached[file]
            .iter()
            .filter(|other| reached.get(other.as_path()).is_some_and(|back| back.contains(file)));
        others.cloned().collect()
    };
    imports.keys().map(|file| circle(file)).max_by_key(BTreeSet::len).unwrap_or_default()
}
