//! Expands `select!` into calls of `labrpc::channel::Select`.
//!
//! A first block selects an operation, completes it, and stores its result. Only then does an arm run. The block
//! works on clones of the channels, so a message or an arm may change whatever a channel was borrowed from:
//!
//! ```text
//! let mut result_0 = None;
//! {
//!     let end_0 = Receiver::clone(&inbox);
//!     let mut select = Select::new();
//!     select.recv(&end_0);
//!     if let Ok(operation) = select.try_select() {
//!         match operation.index() { 0 => result_0 = Some(operation.recv(&end_0)), ... }
//!     }
//! }
//! if let Some(result) = result_0 { match result { PATTERN => ARM } } else { DEFAULT }
//! ```

mod parse;

use proc_macro2::{Span, TokenStream};
use quote::{format_ident, quote, quote_spanned};
use syn::spanned::Spanned;

pub(crate) use self::parse::Select;
use self::parse::{Arm, Kind};

pub(crate) fn expand(input: TokenStream, is_biased: bool) -> TokenStream {
    let arms = match syn::parse2::<Select>(input) {
        Ok(select) => select.arms,
        Err(error) => return error.into_compile_error(),
    };
    // With this span, the user's code cannot see our variables.
    let hidden = Span::mixed_site();
    let mut results = Vec::new();
    let mut clones = Vec::new();
    let mut additions = Vec::new();
    let mut completions = Vec::new();
    let mut bodies = Vec::new();
    for (index, Arm { head, body }) in arms.iter().filter(|arm| arm.head.kind != Kind::Default).enumerate() {
        let end = format_ident!("end_{index}", span = hidden);
        let result = format_ident!("result_{index}", span = hidden);
        let channel = &head.arguments[0];
        let message = head.arguments.get(1);
        let pattern = &head.pattern;
        // A channel of the wrong type is reported where it was written.
        let place = hidden.located_at(channel.span());
        let (clone, method) = match head.kind {
            Kind::Send => (quote_spanned!(place=> ::labrpc::channel::Sender::clone), quote!(send)),
            _ => (quote_spanned!(place=> ::labrpc::channel::Source::receiver), quote!(recv)),
        };
        clones.push(quote_spanned! {place=>
            let #end = match &(#channel) { channel => #clone(channel) };
        });
        additions.push(quote_spanned!(hidden=> select.#method(&#end);));
        completions.push(quote_spanned! {hidden=>
            #index => #result = ::core::option::Option::Some(operation.#method(&#end, #message)),
        });
        bodies.push(quote_spanned! {hidden=>
            if let ::core::option::Option::Some(result) = #result { match result { #pattern => #body } } else
        });
        results.push(result);
    }
    let default = arms.iter().find(|arm| arm.head.kind == Kind::Default);
    let selected = match default.map(|arm| arm.head.arguments.first()) {
        None => quote_spanned!(hidden=> ::core::option::Option::Some(select.select())),
        Some(None) => quote_spanned!(hidden=> select.try_select().ok()),
        // The statement ends any temporary guard before the wait begins.
        Some(Some(timeout)) => {
            quote_spanned!(hidden=> { let limit: ::core::time::Duration = #timeout; select.select_timeout(limit).ok() })
        }
    };
    let otherwise = default.map_or(quote!(::core::unreachable!()), |Arm { body, .. }| quote!(#body));
    let constructor = if is_biased { quote!(new_biased) } else { quote!(new) };
    quote_spanned! {hidden=> {
        #(let mut #results = ::core::option::Option::None;)*
        {
            #(#clones)*
            let mut select = ::labrpc::channel::Select::#constructor();
            #(#additions)*
            let selected = #selected;
            if let ::core::option::Option::Some(operation) = selected {
                match operation.index() {
                    #(#completions)*
                    _ => ::core::unreachable!(),
                }
            }
        }
        // Outside the arm of a `match`, the compiler would warn of a body's braces.
        #(#bodies)* { match () { () => #otherwise } }
    }}
}
