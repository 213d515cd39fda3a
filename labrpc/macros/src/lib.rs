//! The attribute `labrpc::traced`.
//!
//! Each function gets a static table of its statements, and a probe before each of them. A probe passes only that table
//! and an index. It reads no variable and borrows nothing, so it cannot change what compiles.

mod probes;
mod writes;

use proc_macro::TokenStream;
use quote::ToTokens;
use syn::{ImplItem, Item};

/// Lets reports and the debugger show which statements of an `impl` block or a function have run.
///
/// It changes nothing about a run, and outside a diagnostic rerun each statement only tests a flag. It does not see into
/// constants, macro calls, or statements that have attributes.
#[proc_macro_attribute]
pub fn traced(_: TokenStream, input: TokenStream) -> TokenStream {
    // Probes would hide the patterns that clippy looks for. Syntax errors are the compiler's to report.
    let (false, Ok(mut item)) = (cfg!(clippy), syn::parse(input.clone())) else { return input };
    match &mut item {
        Item::Fn(function) => probes::insert(&function.sig, &mut function.block),
        Item::Impl(block) => {
            for item in &mut block.items {
                if let ImplItem::Fn(function) = item {
                    probes::insert(&function.sig, &mut function.block);
                }
            }
        }
        _ => return input,
    }
    item.into_token_stream().into()
}
