//! Syntax helpers for the lints about answers.

use crate::model::{Branches, step_called};
use syn::visit::{self, Visit};
use syn::{Expr, ExprAwait, Ident, Pat, Path, Stmt};

/// Returns the steps and parts that these statements call, including those in branches.
pub(super) fn callees_of(handle: &Ident, statements: &[Stmt]) -> Vec<Path> {
    struct Finder<'a>(&'a Ident, Vec<Path>);
    impl Visit<'_> for Finder<'_> {
        fn visit_expr_await(&mut self, wait: &ExprAwait) {
            let new = step_called(wait, self.0).filter(|(step, _)| !self.1.contains(step));
            self.1.extend(new.map(|(step, _)| step.clone()));
            visit::visit_expr_await(self, wait);
        }
        fn visit_macro(&mut self, mac: &syn::Macro) {
            if let Some(Ok(branches)) = Branches::of(mac, &self.0.to_string()) {
                branches.blocks().iter().for_each(|block| self.visit_block(block));
            }
        }
        fn visit_item(&mut self, _: &syn::Item) {}
    }
    let mut finder = Finder(handle, Vec::new());
    statements.iter().for_each(|statement| finder.visit_stmt(statement));
    finder.1
}

/// Returns whether the pattern matches one variant of an answer, such as `Some(Decision::Reject)`.
pub(super) fn is_one_answer_of_several(pat: &Pat) -> bool {
    let Pat::TupleStruct(some) = pat else { return false };
    let path = match some.elems.first() {
        Some(Pat::Path(variant)) => &variant.path,
        Some(Pat::TupleStruct(variant)) => &variant.path,
        Some(Pat::Struct(variant)) => &variant.path,
        _ => return false,
    };
    path.segments.len() > 1
}

/// Returns whether `function` is a path whose last segment is `name`.
pub(super) fn ends_in(function: &Expr, name: &str) -> bool {
    matches!(function, Expr::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == name))
}
