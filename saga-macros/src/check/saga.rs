//! Checks of a saga or a part: its signature, its properties and its body.

use super::{forbidden, intent, is, lints, replies, since, states};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Kind, PartFacts, SagaModel, Site};
use crate::syntax::typed_inputs;
use crate::table::REVEALABLE;
use quote::quote;
use syn::spanned::Spanned;

pub(crate) fn check(saga: &SagaModel, errors: &mut Errors) {
    let signature = &saga.item.signature;
    super::names(&signature.ident, &saga.settings, &saga.inputs, errors);
    if signature.asyncness.is_none() {
        errors.at(signature.fn_token, messages::SAGA_NOT_ASYNC);
    }
    if !signature.generics.params.is_empty() {
        errors.at(&signature.generics.params, messages::SAGA_GENERIC);
    }
    if let Some(clause) = &signature.generics.where_clause {
        errors.at(clause, messages::SAGA_GENERIC);
    }
    let missing = |name: &str| !saga.settings.has(name) && !saga.settings.mentioned(name);
    if missing("version") {
        errors.at(&signature.ident, messages::no_version(&signature.ident));
    }
    if missing("owner") {
        errors.at(&signature.ident, messages::no_owner(&signature.ident));
    }
    for input in &saga.inputs {
        forbidden::check_input(&input.ty, errors);
    }
    for name in saga.settings.names("reveal").into_iter().flatten() {
        let is_input = saga.inputs.iter().any(|input| input.name == *name);
        let is_keyword = REVEALABLE.iter().any(|word| name == word);
        if is_input && is_keyword {
            errors.at(name, messages::reveals_two_things(name));
        } else if !is_input && !is_keyword {
            errors.at(name, messages::reveals_nothing(name));
        }
    }
    body(saga, errors);
    since::check(saga, errors);
    intent::check_saga(saga, errors);
    states::check(saga, errors);
}

/// Reports all errors and warnings of a part. Returns the facts needed to lint its callers.
pub(crate) fn check_part(part: &SagaModel, errors: &mut Errors) -> PartFacts {
    for input in typed_inputs(&part.item.signature) {
        forbidden::check_input(&input.ty, errors);
    }
    super::names(&part.item.signature.ident, &part.settings, &[], errors);
    since::check_part(part, errors);
    body(part, errors)
}

fn body(saga: &SagaModel, errors: &mut Errors) -> PartFacts {
    let signature = &saga.item.signature;
    let mut facts = PartFacts::default();
    if let Some(body) = &saga.body {
        forbidden::check(signature, body, errors);
        // The remaining checks assume a body without errors.
        if let Some(handle) = &saga.handle
            && errors.is_empty()
        {
            replies::check(handle, signature, body, errors);
            requests_as_signals(saga, errors);
            facts = lints::check_body(saga, handle, body, errors);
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

/// Reports a `signal::<M>(cx)` whose `M` is a request. That wait would consume the request without answering it.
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
            // Only a body with parts needs this warning. Without parts, calling `ask` on a saga that never answers the
            // request fails to compile.
            let is_request = is(&saga.krate, &signal.args, &quote!(REQUEST));
            errors.warn_if(node.at.span(), &is_request, messages::request_as_a_signal(&signal.args));
        }
    }
}

/// A copy of `saga_core::definition::LONGEST_BODY`. A test in `saga-tests` compares them.
const LONGEST_BODY: usize = 256;
