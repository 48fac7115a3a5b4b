//! The rules of a saga's declaration that syntax alone can tell. Order is decided by the compiler, from the machine.

use super::callees::{Callees, is};
use super::{answers, carried, dropped, flow, forbidden, loops, replies, spelling};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Kind, PartFacts, SagaModel, Site};
use quote::quote;
use syn::spanned::Spanned;

/// Reports everything that is wrong with a saga's declaration.
pub(crate) fn check(saga: &SagaModel, errors: &mut Errors) {
    let signature = &saga.item.signature;
    super::names(&signature.ident, &saga.inputs, errors);
    if signature.asyncness.is_none() {
        errors.at(signature.fn_token, messages::SAGA_NOT_ASYNC);
    }
    if !signature.generics.params.is_empty() {
        errors.at(&signature.generics.params, messages::SAGA_GENERIC);
    }
    if let Some(clause) = &signature.generics.where_clause {
        errors.at(clause, messages::SAGA_GENERIC);
    }
    let missing = |name: &str| saga.settings.get(name).is_none() && !saga.settings.mentioned(name);
    if missing("version") {
        errors.at(&signature.ident, messages::no_version(&signature.ident));
    }
    if missing("owner") {
        errors.at(&signature.ident, messages::no_owner(&signature.ident));
    }
    for input in &saga.inputs {
        forbidden::check_input(&input.ty, errors);
    }
    body(saga, errors);
    super::extras::check_since(saga, errors);
    if let Some(keeps) =
        saga.settings.get("keeps").filter(|_| errors.is_empty() && saga.body.is_some() && !saga.graph.is_endless())
    {
        errors.at(keeps, messages::KEEPS_WITHOUT_AGAIN);
    }
}

/// Reports everything that is wrong with a part. Returns what the warnings in its callers need.
pub(crate) fn check_part(part: &SagaModel, errors: &mut Errors) -> PartFacts {
    for input in &part.item.signature.inputs {
        if let syn::FnArg::Typed(input) = input {
            forbidden::check_input(&input.ty, errors);
        }
    }
    body(part, errors)
}

fn body(saga: &SagaModel, errors: &mut Errors) -> PartFacts {
    let (signature, mut facts) = (&saga.item.signature, PartFacts::default());
    if let Some(body) = &saga.body {
        forbidden::check(signature, body, errors);
        // What is wrong otherwise has to be mended first.
        if let Some(handle) = saga.handle.as_ref().filter(|_| errors.is_empty()) {
            replies::check(handle, signature, body, errors);
            requests_as_signals(saga, errors);
            let callees = Callees { krate: &saga.krate, parts: saga.parts(), paths: &saga.graph.paths };
            let has_patterns = ["match", "_"].iter().any(|word| crate::model::mentions(saga.item.body.clone(), word));
            let normalized = has_patterns.then(|| spelling::normalized(body, &handle.to_string()));
            let body = normalized.as_ref().unwrap_or(body);
            let has_replies = saga.is_part || !saga.graph.requests().is_empty();
            let drops_a_reply = has_replies && errors.is_empty() && carried::check(handle, signature, body, errors);
            facts = answers::check(callees, handle, body, saga.settings.micros("deadline").copied(), errors);
            loops::check(callees, handle, body, errors);
            dropped::check(callees, handle, saga.is_part.then_some(signature), body, errors);
            flow::check(saga, handle, !drops_a_reply, errors);
        }
    }
    if errors.is_empty() && saga.body.is_some() {
        let unused = saga.parts().iter().filter(|part| !saga.graph.paths.contains(part));
        unused.for_each(|part| errors.at(part, messages::part_not_called(part)));
    }
    if saga.graph.nodes.len() > LONGEST_BODY {
        errors.at(&signature.ident, messages::too_long(&signature.ident, saga.graph.nodes.len()));
    }
    facts
}

fn requests_as_signals(saga: &SagaModel, errors: &mut Errors) {
    let requests = saga.graph.requests();
    for node in &saga.graph.nodes {
        let Kind::Site(site @ Site { generics: Some(signal), .. }) = &node.kind else { continue };
        if saga.graph.is_request(site) {
            continue;
        }
        if requests.contains(&signal) {
            errors.at(&node.at, messages::REQUEST_AS_A_SIGNAL);
        } else if saga.is_part || !saga.parts().is_empty() {
            // Without parts, `ask` does not compile for such a saga.
            let is_request = is(&saga.krate, &signal.args, &quote!(REQUEST));
            errors.warn_if(node.at.span(), &is_request, messages::request_as_a_signal(&signal.args));
        }
    }
}

/// `saga_core::definition::LONGEST_BODY`; a test of `saga-tests` compares them.
const LONGEST_BODY: usize = 256;
