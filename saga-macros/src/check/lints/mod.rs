//! Lints: likely mistakes that follow from declarations and from the code, never from the names that a user chose.
//!
//! They can miss a mistake or report correct code, so each finding is a warning that `allow(..)` turns off. There is
//! one exception: an `idempotent(key)` step is rejected if [`key_usage`] finds no way in which it could send its key.

mod callees;
pub(super) mod companions;
mod discarded;
mod dropped_replies;
mod flow;
pub(super) mod key_usage;
mod polling;
mod related;
pub(super) mod shortened_keys;
pub(super) mod transactions;
mod unreachable_errors;
pub(super) mod varying;
mod waits;

use crate::errors::Errors;
use crate::model::{PartFacts, SagaModel, branch_blocks};
use callees::Callees;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident};
use waits::Waits;

/// Runs all lints on the body of a saga or a part. Returns the facts needed to lint a part's callers.
pub(super) fn check_body(saga: &SagaModel, handle: &Ident, body: &Block, errors: &mut Errors) -> PartFacts {
    let signature = &saga.item.signature;
    let callees = Callees { krate: &saga.krate, parts: saga.parts(), paths: &saga.graph.paths };
    let has_replies = saga.is_part || !saga.graph.requests().is_empty();
    let drops_a_reply = has_replies && errors.is_empty() && dropped_replies::check(handle, signature, body, errors);
    discarded::check(callees, handle, body, errors);
    let mut expressions = Expressions { callees, handle, waits: Waits::new(callees, &saga.settings), errors };
    expressions.visit_block(body);
    let longest_wait = expressions.waits.longest;
    flow::check(saga, handle, !drops_a_reply, errors);
    PartFacts { longest_wait }
}

/// Runs the lints that examine one expression at a time.
struct Expressions<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    waits: Waits<'a>,
    errors: &'a mut Errors,
}

impl Visit<'_> for Expressions<'_> {
    fn visit_expr(&mut self, expr: &Expr) {
        self.waits.check(self.handle, expr, self.errors);
        polling::check(self.callees, self.handle, expr, self.errors);
        unreachable_errors::check(self.callees, self.handle, expr, self.errors);
        visit::visit_expr(self, expr);
    }

    fn visit_macro(&mut self, mac: &syn::Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
