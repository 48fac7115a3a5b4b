//! Restricts how a racing branch or an `undo_on_error!` block uses outer variables, because its steps may be undone.
//! Neither may store results in those variables, and a racing branch may not consume their evidence.
//!
//! This module reports the changes that the syntax shows. `model::mutations` finds those that methods make.

use super::Walk;
use crate::messages;
use crate::model::branches::Branches;
use crate::model::calls::{answers_with_a_result, called, is_handle, plain};
use crate::syntax::as_ident;
use syn::visit::{self, Visit};
use syn::{Expr, ExprAwait, Ident, Macro};

impl Walk<'_> {
    pub(super) fn check_outer_variables(&mut self, branches: &Branches, is_race: bool) {
        for block in branches.blocks() {
            let mut variables = BranchVariables {
                handle: quote::format_ident!("{}", self.handle),
                local: Vec::new(),
                moved: Vec::new(),
                written: Vec::new(),
                updated: Vec::new(),
                passed: Vec::new(),
                calls_steps: false,
            };
            if let Branches::All { item, .. } = branches {
                variables.visit_pat(item);
            }
            variables.visit_block(block);
            let BranchVariables { local, mut moved, written, mut updated, passed, calls_steps, .. } = variables;
            updated.extend(passed.into_iter().filter(|name| self.known.mutable_references.contains(&name.to_string())));
            moved.retain(|name| is_race && !local.contains(name));
            if let Some(name) = moved.iter().find(|name| self.known.done.contains(&name.to_string())) {
                self.errors.at(name, messages::evidence_moved_into_a_race(name));
            }
            for name in &moved {
                if let Some(is_evidence) = self.known.maybe_done.get(&name.to_string()) {
                    self.errors.warn_if(name.span(), is_evidence, messages::evidence_in_a_race(name));
                }
            }
            let is_outer = |name: &&Ident| calls_steps && !local.contains(name);
            if let Some(name) = written.iter().find(is_outer) {
                self.errors.at(name, messages::written_in_a_branch(name, is_race));
            } else if let Some(name) = updated.iter().find(is_outer) {
                // This is only a warning, because released versions accept such code, and it is correct for counting
                // attempts.
                self.errors.warn(name.span(), messages::updated_in_a_branch(name, is_race));
            }
        }
    }
}

struct BranchVariables {
    handle: Ident,
    local: Vec<Ident>,
    /// Passed to a step by value.
    moved: Vec<Ident>,
    written: Vec<Ident>,
    /// Changed with an operator such as `+=`.
    updated: Vec<Ident>,
    /// Passed to a plain function.
    passed: Vec<Ident>,
    calls_steps: bool,
}

impl Visit<'_> for BranchVariables {
    fn visit_pat_ident(&mut self, pat: &syn::PatIdent) {
        self.local.push(pat.ident.clone());
        visit::visit_pat_ident(self, pat);
    }

    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        if let Some((_, call)) = called(wait)
            && answers_with_a_result(wait, &self.handle).is_some()
        {
            self.calls_steps = true;
            let whole = call.args.iter().skip(1).filter(|argument| matches!(plain(argument), Expr::Path(_)));
            self.moved.extend(whole.filter_map(variable));
        }
        visit::visit_expr_await(self, wait);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        let written = match expr {
            Expr::Assign(assign) => variable(&assign.left),
            Expr::Reference(borrowed) if borrowed.mutability.is_some() => variable(&borrowed.expr),
            _ => None,
        };
        if let Expr::Assign(assign) = expr
            && let Expr::Tuple(places) = &*assign.left
        {
            self.updated.extend(places.elems.iter().filter_map(variable));
        }
        if let Expr::Call(call) = expr
            && !is_handle(call.args.first(), &self.handle.to_string())
        {
            self.passed.extend(call.args.iter().filter_map(as_ident).cloned());
        }
        if let Expr::Binary(update) = expr
            && is_update(update.op)
        {
            self.updated.extend(variable(&update.left));
        }
        self.written.extend(written.filter(|name| *name != self.handle));
        visit::visit_expr(self, expr);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        let Some(Ok(inner)) = Branches::of(mac, &self.handle.to_string()) else { return };
        // A nested race or `undo_on_error!` block is checked separately.
        if !inner.race(mac) && !crate::model::branches::is_block(mac) {
            if let Branches::All { item, .. } = &inner {
                self.visit_pat(item);
            }
            inner.blocks().iter().for_each(|block| self.visit_block(block));
        }
    }
}

/// Returns the root variable of a place expression.
pub(super) fn variable(place: &Expr) -> Option<Ident> {
    match plain(place) {
        Expr::Path(path) => path.path.get_ident().cloned(),
        Expr::Field(field) => variable(&field.base),
        Expr::Index(index) => variable(&index.expr),
        Expr::Unary(unary) => variable(&unary.expr),
        _ => None,
    }
}

pub(super) fn is_update(operator: syn::BinOp) -> bool {
    use syn::BinOp::*;
    matches!(operator, AddAssign(_) | SubAssign(_) | MulAssign(_) | DivAssign(_) | RemAssign(_))
        || matches!(operator, BitXorAssign(_) | BitAndAssign(_) | BitOrAssign(_) | ShlAssign(_) | ShrAssign(_))
}
