//! Finds every program in the workspace, and the paths on its command line.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use lab::kit::Kit;
use serde_json::Value;
use syn::visit::{self, Visit};

/// The programs whose command line is [`definition`](crate::commands::definition), or a part of it.
const CARGO_LAB: [&str; 4] = ["lab", "lablauncher", "labmaintain", "labstaff"];

/// Each other program, its `clap` fields that hold a path, and the test that tries what it writes to a path that the
/// user names. A program that does not derive its parser has no fields.
const PROGRAMS: [(&str, &str, Option<&str>); 18] = [
    ("harness check", "", None),
    ("harness-programs labscenario", "file out sources", Some("staff/labstaff/tests/kits/outputs.rs")),
    // This benchmark needs a build of its own, so only the function that writes its file is tried.
    ("labbench cluster", "", Some("tools/laboutput/tests/outputs.rs")),
    ("labbench runtime", "", None),
    ("labcheck", "", Some("tools/labcheck/tests/it/outputs.rs")),
    ("labcheck key_value", "", None),
    ("labcheck queue", "", None),
    ("labconfine", "", None),
    ("labexperiment", "", Some("experiments/src/command/tests.rs")),
    ("labnode", "data data out secret", Some("tools/labnode/tests/it/outputs.rs")),
    // This example writes its folder through the same code as `labnode`.
    ("labnode job-queue", "", None),
    ("labplay", "runner scenario sources trace", None),
    ("labquiz", "", None),
    ("labrpc counter", "", None),
    ("labstaff seed-target", "", Some("staff/labstaff/tests/it/seed_target.rs")),
    ("labtxn", "", None),
    ("labtxn scale", "", Some("staff/labstaff/tests/kits/outputs.rs")),
    ("raftlab", "folder", Some("staff/raftlab/tests/init.rs")),
];

#[test]
fn every_other_program_and_its_paths_are_classified() {
    let kit = Kit::find().unwrap();
    let output =
        kit.cargo().args(["metadata", "--no-deps", "--offline", "--format-version=1"]).output().unwrap();
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    let mut found = BTreeMap::new();
    for package in metadata["packages"].as_array().unwrap() {
        for target in package["targets"].as_array().unwrap() {
            let [package, name, kind, main] =
                [&package["name"], &target["name"], &target["kind"][0], &target["src_path"]]
                    .map(|text| text.as_str().unwrap());
            if ["bin", "example", "bench"].contains(&kind) && !CARGO_LAB.contains(&name) {
                let program = if package == name { name.into() } else { format!("{package} {name}") };
                // This program only calls its library.
                let main = if name == "labscenario" {
                    kit.root().join("tools/labscenario/src/lib.rs")
                } else {
                    main.into()
                };
                found.insert(program, path_fields(&main));
            }
        }
    }
    assert_eq!(found, PROGRAMS.iter().map(|&(program, fields, _)| (program.into(), fields.into())).collect());
    for test in BTreeSet::from_iter(PROGRAMS.iter().filter_map(|(.., test)| *test)) {
        let text = fs::read_to_string(kit.root().join(test)).unwrap();
        assert!(["assert_keeps_", "assert_refuses_"].iter().any(|call| text.contains(call)), "{test}");
    }
}

/// The sorted names of the command-line fields that hold a path, in the program with this main file.
fn path_fields(main: &Path) -> String {
    let files = match main.parent().filter(|_| main.ends_with("main.rs") || main.ends_with("lib.rs")) {
        Some(folder) => labgrading::sources_under(folder).unwrap(),
        None => vec![main.into()],
    };
    let mut fields = PathFields::default();
    for file in files.iter().filter(|file| file.extension().is_some_and(|extension| extension == "rs")) {
        fields.visit_file(&syn::parse_file(&fs::read_to_string(file).unwrap()).unwrap());
    }
    fields.names.sort();
    fields.names.join(" ")
}

#[derive(Default)]
struct PathFields {
    names: Vec<String>,
    /// True after the attribute that derives a parser for the current item.
    is_in_parser: bool,
    /// True once the current field has mentioned `PathBuf`.
    has_path_type: bool,
}

impl Visit<'_> for PathFields {
    fn visit_item(&mut self, item: &syn::Item) {
        self.is_in_parser = false;
        visit::visit_item(self, item);
    }

    fn visit_meta_list(&mut self, list: &syn::MetaList) {
        let tokens = list.tokens.to_string();
        self.is_in_parser |= list.path.is_ident("derive")
            && ["Parser", "Args", "Subcommand"].iter().any(|name| tokens.contains(name));
    }

    fn visit_path_segment(&mut self, segment: &syn::PathSegment) {
        self.has_path_type |= segment.ident == "PathBuf";
        visit::visit_path_segment(self, segment);
    }

    fn visit_field(&mut self, field: &syn::Field) {
        self.has_path_type = false;
        visit::visit_field(self, field);
        let name = field.ident.as_ref().map(ToString::to_string).unwrap_or_default();
        if self.is_in_parser && (self.has_path_type || ["file", "folder", "out", "path"].contains(&&*name)) {
            self.names.push(name);
        }
    }
}
