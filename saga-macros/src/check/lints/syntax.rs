//! Syntax helpers for the lints about answers.

use crate::model::{branch_blocks, step_called};
use syn::visit::{self, Visit};
use syn::{ExprAwait, Ident, Pat, Path, Stmt};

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
            branch_blocks(mac, self.0).iter().for_each(|block| self.visit_block(block));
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
    some.elems.first().and_then(variant_path).is_some_and(|path| path.segments.len() > 1)
}

/// Returns the path of the enum variant or struct that a pattern matches.
pub(super) fn variant_path(pat: &Pat) -> Option<&Path> {
    match pat {
        Pat::Path(variant) => Some(&variant.path),
        Pat::TupleStruct(variant) => Some(&variant.path),
        Pat::Struct(variant) => Some(&variant.path),
        _ => None,
    }
}

/// Matches `variant(..)`.
pub(super) fn is_variant(pat: &Pat, variant: &str) -> bool {
    matches!(pat, Pat::TupleStruct(pat) if pat.path.is_ident(variant))
}

/// Matches `variant(_)`.
pub(super) fn is_wildcard_in(pat: &Pat, variant: &str) -> bool {
    matches!(pat, Pat::TupleStruct(pat) if pat.path.is_ident(variant) && matches!(pat.elems.first(), Some(Pat::Wild(_))))
}

pub(super) fn is_none(pat: &Pat) -> bool {
    matches!(pat, Pat::Ident(name) if name.ident == "None")
}
