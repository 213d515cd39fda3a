//! Finds the variables that a pattern binds, and how the code in their scope uses them.

use proc_macro::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprClosure, Ident, Item, Macro, Pat, PatIdent, Stmt};

/// The variables in a pattern. An identifier that begins with a capital letter is a constant or a variant.
pub(crate) fn names(pattern: &Pat) -> Vec<Ident> {
    struct Names(Vec<Ident>);

    impl Visit<'_> for Names {
        fn visit_pat_ident(&mut self, binding: &PatIdent) {
            // In `whole @ part`, one of the two may have been moved.
            if binding.subpat.is_none()
                && binding.ident.to_string().starts_with(char::is_lowercase)
                && !self.0.contains(&binding.ident)
            {
                self.0.push(binding.ident.clone());
            }
        }

        fn visit_expr(&mut self, _: &Expr) {}

        fn visit_field_pat(&mut self, field: &syn::FieldPat) {
            if field.attrs.is_empty() {
                self.visit_pat(&field.pat);
            }
        }
    }

    let mut names = Names(Vec::new());
    names.visit_pat(pattern);
    names.0
}

/// How a variable is used, from least to most informative.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(crate) enum Usage {
    /// Recording it would silence the compiler's warning.
    Unused,
    Read,
    /// One of its fields is accessed, so its type needs no further inference.
    Field,
}

/// How `statements` use the variable `name`, until one of them shadows it.
pub(crate) fn usage(name: &Ident, statements: &[Stmt]) -> Usage {
    let mut search = Search { name, usage: Usage::Unused };
    search.statements(statements);
    search.usage
}

struct Search<'a> {
    name: &'a Ident,
    usage: Usage,
}

impl Search<'_> {
    fn statements(&mut self, statements: &[Stmt]) {
        for statement in statements {
            self.visit_stmt(statement);
            if matches!(statement, Stmt::Local(local) if self.is_shadowed_by(&local.pat)) {
                return;
            }
        }
    }

    fn is_shadowed_by(&self, pattern: &Pat) -> bool {
        names(pattern).contains(self.name)
    }

    fn is_variable(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Path(path) if path.path.is_ident(self.name))
    }

    fn found(&mut self, usage: Usage) {
        if usage > self.usage {
            self.usage = usage;
        }
    }

    /// True if the arguments of a macro mention the variable, possibly in a format string.
    fn is_in(&self, tokens: TokenStream) -> bool {
        tokens.into_iter().any(|token| match token {
            TokenTree::Group(group) => self.is_in(group.stream()),
            TokenTree::Ident(name) => *self.name == name.to_string(),
            TokenTree::Literal(text) => {
                ["}", ":"].iter().any(|end| text.to_string().contains(&format!("{{{}{end}", self.name)))
            }
            TokenTree::Punct(_) => false,
        })
    }
}

impl Visit<'_> for Search<'_> {
    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            _ if self.is_variable(expr) => self.found(Usage::Read),
            Expr::Field(field) if self.is_variable(&field.base) => self.found(Usage::Field),
            Expr::Assign(assignment) if self.is_variable(&assignment.left) => {
                self.visit_expr(&assignment.right)
            }
            Expr::ForLoop(each) if self.is_shadowed_by(&each.pat) => self.visit_expr(&each.expr),
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_expr_closure(&mut self, closure: &ExprClosure) {
        if !closure.inputs.iter().any(|input| self.is_shadowed_by(input)) {
            self.visit_expr(&closure.body);
        }
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        if !self.is_shadowed_by(&arm.pat) {
            visit::visit_arm(self, arm);
        }
    }

    fn visit_block(&mut self, block: &Block) {
        self.statements(&block.stmts);
    }

    fn visit_macro(&mut self, call: &Macro) {
        if self.is_in(call.tokens.clone().into()) {
            self.found(Usage::Read);
        }
    }

    fn visit_item(&mut self, _: &Item) {}
}
