//! The attribute `labrpc::traced`, and the macro `select!` (`select/`), whose arms the attribute has to parse too.
//!
//! Each traced function gets a static table of its statements and values (`table.rs`), and calls to `labrpc::watching` that
//! refer to this table. `probes.rs` inserts those for calls and statements, and `values.rs` those for values.
//! `syntax.rs` describes each statement, so that reports need not parse source text.
//!
//! Rewritten code can have worse diagnostics, and in rare cases does not compile. A lab's build script therefore turns
//! the attribute off unless `cargo lab` asks for it, and `cargo lab` falls back to the plain code.

mod arguments;
mod bindings;
mod handles;
mod probes;
mod select;
mod syntax;
mod table;
mod values;
mod writes;

use proc_macro::TokenStream;
use quote::ToTokens;
use syn::{ImplItem, Item, TraitItem};

/// If this variable is set while a crate compiles, the attribute does nothing.
const UNTRACED: &str = "LABRPC_UNTRACED";

/// The traits whose methods run without a call in the source.
const IMPLICIT_TRAITS: [&str; 3] = ["Drop", "Deref", "DerefMut"];

/// Waits until one of several channel operations can proceed, completes it, and runs its arm. If several can, one is
/// chosen at random. An operation on a disconnected channel can always proceed, and its result is an error.
///
/// | arm | runs when |
/// |---|---|
/// | `recv(receiver) -> result => ...` | a message was received |
/// | `send(sender, message) -> result => ...` | the message was sent; it is evaluated only if this arm is chosen |
/// | `default => ...` | no operation can proceed at once |
/// | `default(timeout) => ...` | none could within this `Duration` |
#[proc_macro]
pub fn select(input: TokenStream) -> TokenStream {
    select::expand(input.into(), false).into()
}

/// Like [`select!`], but if several operations can proceed, the first is chosen.
#[proc_macro]
pub fn select_biased(input: TokenStream) -> TokenStream {
    select::expand(input.into(), true).into()
}

/// Lets reports and the debugger show the calls, statements and values of a function, or of all functions in an `impl`
/// block, a trait or an inline module.
///
/// It changes nothing about a run, and outside a recorded run each probe only tests a flag. It does not see into
/// constants, statements that have attributes, or macros other than `select!`, `matches!` and `vec!`.
#[proc_macro_attribute]
pub fn traced(_: TokenStream, input: TokenStream) -> TokenStream {
    // Probes would hide the patterns that clippy looks for.
    if cfg!(clippy) || std::env::var_os(UNTRACED).is_some() {
        return input;
    }
    // Syntax errors are the compiler's to report.
    let Ok(mut item) = syn::parse(input.clone()) else { return input };
    instrument(&mut item);
    item.into_token_stream().into()
}

fn instrument(item: &mut Item) {
    match item {
        Item::Fn(function) => probes::insert(&function.sig, &mut function.block, false),
        Item::Impl(block) => {
            let name = block.trait_.as_ref().and_then(|(path, _)| path.segments.last());
            let is_implicit =
                name.is_some_and(|name| IMPLICIT_TRAITS.iter().any(|known| name.ident == known));
            for item in &mut block.items {
                if let ImplItem::Fn(function) = item {
                    probes::insert(&function.sig, &mut function.block, is_implicit);
                }
            }
        }
        Item::Trait(definition) => {
            for item in &mut definition.items {
                if let TraitItem::Fn(function) = item
                    && let Some(body) = &mut function.default
                {
                    probes::insert(&function.sig, body, false);
                }
            }
        }
        Item::Mod(module) => module.content.iter_mut().flat_map(|(_, items)| items).for_each(instrument),
        _ => {}
    }
}
