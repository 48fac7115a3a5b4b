//! Checks of `since`: its version must be in range, and the condition must be false for at least some runs.

use crate::errors::Errors;
use crate::messages;
use crate::model::SagaModel;
use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;

pub(super) fn check(saga: &SagaModel, errors: &mut Errors) {
    let Some(&version) = saga.settings.number("version") else { return };
    let (krate, name) = (&saga.krate, &saga.item.signature.ident);
    let Some(earlier) = saga.settings.path("continues") else {
        if !saga.settings.mentioned("continues") {
            saga.graph.since.iter().for_each(|(_, at)| errors.warn(*at, messages::SINCE_ALWAYS_TRUE));
        }
        return;
    };
    if !saga.graph.removing.is_empty() || !saga.parts().is_empty() {
        let first = saga.graph.since.iter().find(|(since, _)| *since == version).map(|(_, at)| *at);
        let warning = messages::moved_to_the_end(version).with_place("the first `since` of this version is", first);
        let saga = quote!(<#name as #krate::SagaType>);
        let is_moved = quote!(#saga::SINCE.removes_in(#version) && #saga::DEFINITION.appends_to(__EARLIER.0));
        errors.warn_of_flow(earlier.span(), &is_moved, &warning);
    }
    let is_stale = |calls: TokenStream| quote!(#calls.has_a_stale_one(&<#name as #krate::SagaType>::SINCE, &__EARLIER.3, __EARLIER.0.version));
    for &(since, at) in &saga.graph.since {
        if !(2..=version).contains(&since) {
            errors.push(syn::Error::new(at, messages::SINCE_OUT_OF_RANGE));
        } else if since < version {
            let own = quote!((#krate::__private::notes::SinceCalls { own: &[#since], ..#krate::__private::notes::SinceCalls::NONE }));
            errors.warn_of_flow(at, &is_stale(own), &messages::stale_since(version));
        }
    }
    for part in saga.parts().iter().filter(|_| version > 2) {
        let calls = quote!(<#part as #krate::__private::Part>::SINCE);
        errors.warn_of_flow(part.span(), &is_stale(calls), &messages::stale_since(version));
    }
}

pub(super) fn check_part(part: &SagaModel, errors: &mut Errors) {
    let Some(&version) = part.settings.number("version") else { return };
    for (_, at) in part.graph.since.iter().filter(|(since, _)| !(2..=version).contains(since)) {
        errors.push(syn::Error::new(*at, messages::SINCE_OUT_OF_RANGE.replace("this saga", "this part")));
    }
    // A nested part may have the condition, and a constant may hold its number.
    let graph = &part.graph;
    let is_since = |path: usize| graph.paths[path].segments.last().is_some_and(|last| last.ident == "since");
    let sees_all =
        part.parts().is_empty() && graph.sites().filter(|(_, site)| is_since(site.path)).count() == graph.since.len();
    if version > 1
        && sees_all
        && part.body.is_some()
        && errors.is_empty()
        && graph.since.iter().all(|(since, _)| *since != version)
    {
        errors.at(&part.item.signature.ident, messages::part_version_unused(version));
    }
}
