//! The rules of a saga's declaration that syntax alone can tell. Order is decided by the compiler, from the machine.

use super::{answers, dropped, forbidden, loops, replies};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Kind, SagaModel, Site};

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

/// Reports everything that is wrong with a part.
pub(crate) fn check_part(part: &SagaModel, errors: &mut Errors) {
    for input in &part.item.signature.inputs {
        if let syn::FnArg::Typed(input) = input {
            forbidden::check_input(&input.ty, errors);
        }
    }
    body(part, errors);
}

fn body(saga: &SagaModel, errors: &mut Errors) {
    let signature = &saga.item.signature;
    if let Some(body) = &saga.body {
        forbidden::check(&signature.ident, &saga.inputs, body, errors);
        // What is wrong otherwise has to be mended first.
        if let Some(handle) = saga.handle.as_ref().filter(|_| errors.is_empty()) {
            replies::check(handle, signature, body, errors);
            requests_as_signals(saga, errors);
            answers::check(&saga.krate, handle, body, saga.settings.micros("deadline").copied(), errors);
            loops::check(&saga.krate, handle, body, errors);
            dropped::check(&saga.krate, handle, body, errors);
        }
    }
    if errors.is_empty() && saga.body.is_some() {
        let unused = saga.parts().iter().filter(|part| !saga.graph.paths.contains(part));
        unused.for_each(|part| errors.at(part, messages::part_not_called(part)));
    }
    if saga.graph.nodes.len() > LONGEST_BODY {
        errors.at(&signature.ident, messages::too_long(&signature.ident, saga.graph.nodes.len()));
    }
}

fn requests_as_signals(saga: &SagaModel, errors: &mut Errors) {
    let requests = saga.graph.requests();
    for node in &saga.graph.nodes {
        if let Kind::Site(site @ Site { generics: Some(signal), .. }) = &node.kind
            && requests.contains(&signal)
            && !saga.graph.is_request(site)
        {
            errors.at(&node.at, messages::REQUEST_AS_A_SIGNAL);
        }
    }
}

/// `saga_core::definition::LONGEST_BODY`; a test of `saga-tests` compares them.
const LONGEST_BODY: usize = 256;
