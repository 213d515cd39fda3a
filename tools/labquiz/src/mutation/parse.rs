//! Parses untrusted source code. `syn` recurses, so deeply nested code would overflow the stack and abort the process.

use std::thread;

use proc_macro2::{TokenStream, TokenTree};

/// The maximum size of a file, in bytes.
const SIZE_MAX: usize = 256 << 10;

/// The maximum [`depth`]. Ordinary files stay below a tenth of this.
const DEPTH_MAX: usize = 4_000;

/// The stack size for that depth, in bytes. Only the part that is used takes memory.
const STACK_SIZE: usize = 512 << 20;

/// Passes the syntax tree of `source` to `inspect`. Returns the reason if it cannot be parsed.
pub(super) fn with_syntax<T: Send>(
    source: &str,
    inspect: impl FnOnce(&syn::File) -> T + Send,
) -> Result<T, String> {
    if source.len() > SIZE_MAX {
        return Err(format!("it is larger than {} KiB", SIZE_MAX >> 10));
    }
    let parse = || {
        let tokens: TokenStream = source.parse().map_err(|_| "it has a syntax error")?;
        if depth(tokens.clone()) > DEPTH_MAX {
            return Err("its code is nested too deeply".into());
        }
        let file =
            syn::parse2(tokens).map_err(|error| format!("line {}: {error}", error.span().start().line))?;
        Ok(inspect(&file))
    };
    thread::scope(|scope| {
        let parser = thread::Builder::new().stack_size(STACK_SIZE).spawn_scoped(scope, parse);
        parser
            .map_err(|error| error.to_string())?
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// An upper bound on the depth of the syntax tree: each level takes a token, and only a group nests across a semicolon.
fn depth(tokens: TokenStream) -> usize {
    let (mut groups, mut deepest) = (vec![(tokens, 0)], 0);
    while let Some((group, outer)) = groups.pop() {
        let trees = Vec::from_iter(group);
        for statement in trees.split(|tree| matches!(tree, TokenTree::Punct(it) if it.as_char() == ';')) {
            let depth = outer + statement.len();
            deepest = deepest.max(depth);
            groups.extend(statement.iter().filter_map(|tree| match tree {
                TokenTree::Group(inner) => Some((inner.stream(), depth)),
                _ => None,
            }));
        }
    }
    deepest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(expression: &str) -> Result<(), String> {
        with_syntax(&format!("fn f() {{ {expression} }}"), |_| ())
    }

    #[test]
    fn deep_code_is_parsed_up_to_the_limit_and_refused_beyond_it() {
        for (opening, closing, tokens) in
            [("(", ")", 1), ("{", "}", 1), ("!", "", 1), ("a + ", "", 2), ("|a| ", "", 3)]
        {
            let nested = |count: usize| format!("{}a{}", opening.repeat(count), closing.repeat(count));
            assert_eq!(parse(&nested((DEPTH_MAX - 10) / tokens)), Ok(()), "{opening}");
            assert_eq!(parse(&nested(50_000)), Err("its code is nested too deeply".into()), "{opening}");
        }
        assert_eq!(parse(&"a; ".repeat(10_000)), Ok(()));
        assert_eq!(parse(&" ".repeat(SIZE_MAX)), Err("it is larger than 256 KiB".into()));
    }
}
