//! Checks of `since`: its version must be in range, and the condition must be false for at least some runs.
//!
//! `since(cx, 3).await` is true for a run that started under version 3 or later. `__EARLIER` is the generated constant
//! that describes the version in `continues = ..`.

use crate::constant::{Condition, Number};
use crate::errors::Errors;
use crate::messages;
use crate::model::SagaModel;
use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;

pub(super) fn check(saga: &SagaModel, errors: &mut Errors) {
    let Some(version) = saga.settings.number("version") else { return };
    let krate = &saga.krate;
    let name = &saga.item.signature.ident;
    let Some(earlier) = saga.settings.path("continues") else {
        if !saga.settings.mentioned("continues") {
            saga.graph.since.iter().for_each(|(_, at)| errors.warn(*at, messages::SINCE_ALWAYS_TRUE));
        }
        return;
    };
    let version_text = match version {
        Number::Now(number) => number.to_string(),
        Number::Later(_) => "<this version>".to_owned(),
    };
    let is_older = |number: u32| Number::Now(number.into()).is_below(&version);
    if !saga.graph.removing.is_empty() || !saga.parts().is_empty() {
        let first = saga.graph.since.iter().find(|(since, _)| is_older(*since).possible().is_none()).map(|(_, at)| *at);
        let warning =
            messages::moved_to_the_end(&version_text).with_place("the first `since` of this version is", first);
        let saga = quote!(<#name as #krate::SagaType>);
        let is_moved =
            quote!(#saga::SINCE.removes_in(#saga::DEFINITION.version) && #saga::DEFINITION.appends_to(__EARLIER.0));
        errors.warn_of_flow(earlier.span(), &is_moved, &warning);
    }
    // A `since` is stale if the call is new, but its number is so low that it is also true for old runs.
    let is_stale = |applies: &TokenStream, calls: TokenStream| quote!(#applies && #calls.has_a_stale_one(&<#name as #krate::SagaType>::SINCE, &__EARLIER.3, __EARLIER.0.version));
    for &(since, at) in &saga.graph.since {
        let is_at_most_version = version.is_below(&Number::Now(since.into())).negated();
        let is_in_range = is_at_most_version.and(&Condition::Now(since >= 2));
        errors.at_if(at, &is_in_range.negated(), messages::SINCE_OUT_OF_RANGE);
        if let Some(is_older) = is_older(since).and(&is_in_range).possible() {
            let calls = quote!((#krate::__private::notes::SinceCalls { own: &[#since], ..#krate::__private::notes::SinceCalls::NONE }));
            errors.warn_of_flow(at, &is_stale(&is_older, calls), &messages::stale_since(&version_text));
        }
    }
    // The lowest `since` is 2, so a part can have a stale one only from the saga's third version on.
    let Some(is_third_or_later) = is_older(2).possible() else { return };
    for part in saga.parts() {
        let calls = quote!(<#part as #krate::__private::Part>::SINCE);
        errors.warn_of_flow(part.span(), &is_stale(&is_third_or_later, calls), &messages::stale_since(&version_text));
    }
}

pub(super) fn check_part(part: &SagaModel, errors: &mut Errors) {
    // Only a part with its own versions needs a name. If such a part omits `version`, its `since` would silently refer
    // to the caller's version. Treating the part as version 1 rejects every `since` in it.
    let has_name_without_version = part.settings.has("name") && !part.settings.mentioned("version");
    let version = match part.part_version() {
        Some((_, version)) => version,
        None if has_name_without_version => 1,
        None => return,
    };
    for (_, at) in part.graph.since.iter().filter(|(since, _)| !(2..=version).contains(since)) {
        errors.push(syn::Error::new(*at, messages::SINCE_OUT_OF_PART_RANGE));
    }
}
