//! Heuristic lints, which guess from names and from the shape of the code.
//!
//! They can miss a mistake or report correct code, so each finding is a warning that `allow(..)` turns off. There is
//! one exception: an `idempotent(key)` step is rejected if [`key_usage`] finds no way in which it could send its key.
//!
//! An *answer* is a value that may mean "no": the result of a wait, of a race or of a yes/no step. A *rejection* is an
//! answer that does mean "no". A *refusal* is the `Err` of a step.

mod answers;
mod callees;
pub(super) mod companions;
mod dropped_replies;
mod evidence;
mod flow;
pub(super) mod key_flow;
pub(super) mod key_usage;
mod loops;
mod normalize;
mod rejections;
pub(super) mod shortened_keys;
mod syntax;
pub(super) mod varying;

use crate::errors::Errors;
use crate::model::{PartFacts, SagaModel};
use crate::syntax::mentions_any;
use callees::Callees;
use syn::{Block, Ident};

/// Runs all lints on the body of a saga or a part. Returns the facts needed to lint a part's callers.
pub(super) fn check_body(saga: &SagaModel, handle: &Ident, body: &Block, errors: &mut Errors) -> PartFacts {
    let signature = &saga.item.signature;
    let callees = Callees { krate: &saga.krate, parts: saga.parts(), paths: &saga.graph.paths };
    let has_patterns = mentions_any(saga.item.body.clone(), &["match", "_"]);
    let normalized = has_patterns.then(|| normalize::normalized(body, &handle.to_string()));
    let body = normalized.as_ref().unwrap_or(body);
    let has_replies = saga.is_part || !saga.graph.requests().is_empty();
    let drops_a_reply = has_replies && errors.is_empty() && dropped_replies::check(handle, signature, body, errors);
    let facts = answers::check(callees, handle, body, saga.settings.micros("deadline").copied(), errors);
    loops::check(callees, handle, body, errors);
    evidence::check(callees, handle, saga.is_part.then_some(signature), body, errors);
    flow::check(saga, handle, !drops_a_reply, errors);
    facts
}
