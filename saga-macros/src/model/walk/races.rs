//! What a branch that can lose may not do with the variables around it: take their evidence over, or leave its own results in them.

use super::Walk;
use crate::messages;
use crate::model::branches::Branches;
use crate::model::calls::{answers_with_a_result, called, plain};
use syn::visit::{self, Visit};
use syn::{Expr, ExprAwait, Ident, Macro};

/// Methods that put a value into their receiver.
const WRITERS: &[&str] = &["push", "push_back", "push_front", "insert", "extend", "replace", "get_or_insert"];

impl Walk<'_> {
    pub(super) fn refuse_what_outlives_a_branch(&mut self, branches: &Branches) {
        for block in branches.blocks() {
            let mut found = Found {
                handle: quote::format_ident!("{}", self.handle),
                own: Vec::new(),
                given: Vec::new(),
                written: Vec::new(),
                calls_steps: false,
            };
            if let Branches::All { item, .. } = branches {
                found.visit_pat(item);
            }
            found.visit_block(block);
            let Found { own, given, written, calls_steps, .. } = found;
            if let Some(name) = given.iter().find(|name| !own.contains(name) && self.done.contains(&name.to_string())) {
                self.errors.at(name, messages::evidence_in_a_race(name));
            }
            if let Some(name) = written.iter().find(|name| calls_steps && !own.contains(name)) {
                self.errors.at(name, messages::written_in_a_race(name));
            }
        }
    }
}

/// The variables of one branch.
struct Found {
    handle: Ident,
    /// Bound in it.
    own: Vec<Ident>,
    /// Passed to a step by value.
    given: Vec<Ident>,
    written: Vec<Ident>,
    calls_steps: bool,
}

impl Visit<'_> for Found {
    fn visit_pat_ident(&mut self, pat: &syn::PatIdent) {
        self.own.push(pat.ident.clone());
        visit::visit_pat_ident(self, pat);
    }

    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        if let Some((_, call)) = called(wait).filter(|_| answers_with_a_result(wait, &self.handle).is_some()) {
            self.calls_steps = true;
            let whole = call.args.iter().skip(1).filter(|argument| matches!(plain(argument), Expr::Path(_)));
            self.given.extend(whole.filter_map(variable));
        }
        visit::visit_expr_await(self, wait);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        let written = match expr {
            Expr::Assign(assign) => variable(&assign.left),
            Expr::MethodCall(call) if WRITERS.iter().any(|name| call.method == name) && !is_text_replacement(call) => {
                variable(&call.receiver)
            }
            Expr::Reference(borrowed) if borrowed.mutability.is_some() => variable(&borrowed.expr),
            _ => None,
        };
        self.written.extend(written.filter(|name| *name != self.handle));
        visit::visit_expr(self, expr);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        let Some(Ok(inner)) = Branches::of(mac, &self.handle.to_string()) else { return };
        // A race within this one reports for itself.
        if !inner.race(mac) {
            if let Branches::All { item, .. } = &inner {
                self.visit_pat(item);
            }
            inner.blocks().iter().for_each(|block| self.visit_block(block));
        }
    }
}

/// The variable that a place belongs to.
fn variable(place: &Expr) -> Option<Ident> {
    match plain(place) {
        Expr::Path(path) => path.path.get_ident().cloned(),
        Expr::Field(field) => variable(&field.base),
        Expr::Index(index) => variable(&index.expr),
        Expr::Unary(unary) => variable(&unary.expr),
        _ => None,
    }
}

/// `text.replace(from, to)` changes nothing; `option.replace(value)` does.
fn is_text_replacement(call: &syn::ExprMethodCall) -> bool {
    call.method == "replace" && call.args.len() == 2
}
