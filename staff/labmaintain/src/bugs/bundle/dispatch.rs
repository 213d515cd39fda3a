//! Generates a bundle's crate root. Each type that the lab exports from a student's module becomes a wrapper, which
//! forwards the methods of the lab's traits to the selected member.

use std::collections::BTreeMap;
use std::path::PathBuf;

use syn::spanned::Spanned;
use syn::{FnArg, Item, ItemTrait, Signature, TraitItem};

use crate::bugs::patch::Sources;

/// The environment variable that names the member to run.
pub(super) const VARIABLE: &str = "LAB_VARIANT";

/// The number of the copy that a member uses for each module.
pub(super) type Copies = BTreeMap<&'static str, usize>;

/// Rewrites the lab's `contract`, and keeps its line numbers. `sample` is any member's code, and `roots` has the first
/// file of each copy.
pub(super) fn crate_root(
    contract: &str,
    sample: &Sources,
    roots: &[PathBuf],
    members: &BTreeMap<String, Copies>,
) -> Option<String> {
    let items = syn::parse_file(contract).ok()?.items;
    let traits = Vec::from_iter(items.iter().filter_map(|item| match item {
        Item::Trait(declaration) => Some(declaration),
        _ => None,
    }));
    let mut root = format!("#![allow(warnings)] {contract}");
    for module in members.values().next()?.keys() {
        root = root.replace(&format!("\nmod {module};"), &format!("\n#[cfg(any())] mod {module};"));
        let export = format!("pub use self::{module}::");
        root = root.replace(&export, &format!("// {export}"));
        let exported = contract.lines().filter_map(|line| line.strip_prefix(&export));
        for name in exported.flat_map(|list| list.trim_matches(['{', '}', ';']).split(", ")) {
            let copies = Vec::from_iter(members.values().map(|copies| copies[module]));
            let is_implemented = |declaration: &&&ItemTrait| {
                sample.values().any(|code| code.contains(&format!("{} for {name} ", declaration.ident)))
            };
            root += &Wrapper { name, copies }.code(traits.iter().filter(is_implemented).copied())?;
        }
    }
    for (copy, path) in roots.iter().enumerate() {
        root += &format!("#[path = {:?}] mod copy{copy};\n", format!("../../{}", path.display()));
    }
    let names = Vec::from_iter(members.keys());
    Some(format!(
        "{root}static MEMBER: std::sync::LazyLock<usize> = std::sync::LazyLock::new(|| {{
            let selected = std::env::var({VARIABLE:?}).unwrap_or_default();
            {names:?}.iter().position(|name| *name == selected).expect(\"{VARIABLE} names a member\")
        }});\n"
    ))
}

/// An exported type. It holds an `Arc` of the member's type as `dyn Any`, so that the lab's dependents compile no code
/// for any member.
struct Wrapper<'a> {
    name: &'a str,
    /// The copy that defines the type, for each member.
    copies: Vec<usize>,
}

impl Wrapper<'_> {
    fn code<'t>(&self, traits: impl Iterator<Item = &'t ItemTrait>) -> Option<String> {
        let name = self.name;
        let mut code = format!("pub struct {name}(Box<dyn std::any::Any + Send + Sync>);\n");
        for ItemTrait { ident, supertraits, items, .. } in traits {
            code += &format!("impl {ident} for {name} {{\n");
            for item in items {
                let TraitItem::Fn(method) = item else { return None };
                code += &self.method(&ident.to_string(), &method.sig)?;
            }
            code += "}\n";
            if supertraits.iter().any(|bound| text(bound).as_deref() == Some("Default")) {
                let method = self.method("Default", &syn::parse_str("fn default() -> Self").ok()?)?;
                code += &format!("impl Default for {name} {{ {method} }}\n");
            }
        }
        Some(code)
    }

    fn method(&self, of_trait: &str, signature: &Signature) -> Option<String> {
        let argument = |input: &FnArg| match input {
            FnArg::Typed(typed) => text(&typed.pat),
            FnArg::Receiver(receiver) if text(receiver)? == "&mut self" => {
                Some("Arc::get_mut(self.0.downcast_mut::<Arc<Inner>>().unwrap()).unwrap()".into())
            }
            FnArg::Receiver(_) => Some("self.0.downcast_ref::<Arc<Inner>>().unwrap()".into()),
        };
        let arguments = signature.inputs.iter().map(argument).collect::<Option<Vec<_>>>()?.join(", ");
        let call = format!("<Inner as {of_trait}>::{}({arguments})", signature.ident);
        let result = match text(&signature.output).as_deref() {
            Some("-> Self") => format!("Self(Box::new(Arc::new({call})))"),
            Some("-> Arc<Self>") => format!("Arc::new(Self(Box::new({call})))"),
            _ => call,
        };
        let arms = self.copies.iter().enumerate().map(|(member, copy)| {
            format!("{member} => {{ type Inner = copy{copy}::{}; {result} }}\n", self.name)
        });
        Some(format!(
            "{} {{ match *MEMBER {{ {} _ => unreachable!() }} }}\n",
            text(signature)?,
            String::from_iter(arms)
        ))
    }
}

fn text(node: &impl Spanned) -> Option<String> {
    node.span().source_text()
}
