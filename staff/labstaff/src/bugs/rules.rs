//! The harness's rules, by the names that bugs and the book use. Only the source has those names, so it is parsed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use syn::visit::{self, Visit};
use syn::{ExprMethodCall, Item, ItemConst, LitStr, Type};
use walkdir::WalkDir;

pub(crate) const RULES: &str = "tests/harness/core/src/rule";

/// The strings in the definition of a rule.
#[derive(Default)]
pub(crate) struct Definition {
    /// The rule as reports print it, without its source; empty for an alias.
    pub(crate) text: String,
    /// The test IDs that are passed to `owned_by`.
    pub(crate) owners: Vec<String>,
    is_in_owners: bool,
}

impl Visit<'_> for Definition {
    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        visit::visit_expr(self, &call.receiver);
        self.is_in_owners = call.method == "owned_by";
        call.args.iter().for_each(|argument| visit::visit_expr(self, argument));
        self.is_in_owners = false;
    }

    fn visit_lit_str(&mut self, text: &LitStr) {
        if self.is_in_owners {
            self.owners.push(text.value());
        } else if self.text.is_empty() {
            self.text = text.value();
        }
    }
}

/// The definition of each rule, by name.
pub(crate) fn all() -> &'static BTreeMap<String, Definition> {
    static ALL: LazyLock<BTreeMap<String, Definition>> = LazyLock::new(|| {
        let mut rules = BTreeMap::<_, Definition>::new();
        for constant in constants(RULES) {
            if matches!(&*constant.ty, Type::Path(kind) if kind.path.is_ident("Rule")) {
                rules.entry(constant.ident.to_string()).or_default().visit_expr(&constant.expr);
            }
        }
        rules
    });
    &ALL
}

/// A path in the checkout from which this program was built.
pub(crate) fn in_kit(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// The text of every file with this extension at or below `path`.
pub(crate) fn sources(path: impl AsRef<Path>, extension: &str) -> Vec<String> {
    let files = WalkDir::new(in_kit(path)).into_iter().map(|entry| entry.expect("it exists").into_path());
    let files = files.filter(|file| file.extension().is_some_and(|end| end == extension));
    files.map(|file| fs::read_to_string(file).expect("it is text")).collect()
}

/// The constants at or below `path`, except deprecated ones, which no test enforces.
pub(crate) fn constants(path: &str) -> Vec<ItemConst> {
    let items =
        sources(path, "rs").into_iter().flat_map(|text| syn::parse_file(&text).expect("it is Rust").items);
    let constants =
        items.filter_map(|item| if let Item::Const(constant) = item { Some(constant) } else { None });
    constants
        .filter(|constant| !constant.attrs.iter().any(|attr| attr.path().is_ident("deprecated")))
        .collect()
}
