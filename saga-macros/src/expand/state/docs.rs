//! The documentation of a state type: its variants, their transitions, and which of them are undone or irreversible.

use super::{ALLOWED, StateType};
use crate::expand::text;
use crate::messages::written;
use crate::model::{Callee, STARTING, SagaModel, Variant};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};

/// Returns the documentation of a variant that stands for calls.
pub(super) fn of_call(variant: &Variant<'_>) -> String {
    let link = |path| format!("[`{0}`](fn@{0})", written(path));
    match variant.callee {
        Callee::Step(path) => format!("The run is at the step {}.", link(path)),
        Callee::Child(path) => format!("The run waits for its child {}.", link(path)),
        Callee::Part(path) => format!("The run is in the part {}.", link(path)),
        Callee::Signal(signal) => format!("The run waits for the signal `{}`.", written(&signal.args)),
        Callee::Sleep => "The run sleeps.".to_owned(),
    }
}

pub(super) fn of_enum(state: &StateType<'_>) -> String {
    let saga = &state.saga.item.signature.ident;
    format!(
        "The state of a run of [`{saga}`](fn@{saga}), as `Handle::state` returns it.\n\n{}",
        transitions(state).join("\n")
    )
}

/// Returns the lines of a table in Markdown, with the states that can follow each state.
pub(in crate::expand) fn transitions(state: &StateType<'_>) -> Vec<String> {
    let StateType { name, variants, .. } = state;
    let link = |variant: &str| format!("[`{variant}`]({name}::{variant})");
    let next = |nodes: &[usize], is_refused| {
        Vec::from_iter(variants.successors(nodes, is_refused).into_iter().map(link)).join(", ")
    };
    let row = |variant: &str, nodes: &[usize]| {
        format!("| {} | {} | {} |", link(variant), next(nodes, false), next(nodes, true))
    };
    let mut lines = vec!["| state | next | if its call fails |".to_owned(), "| --- | --- | --- |".to_owned()];
    lines.push(row(STARTING, &[0]));
    lines.extend(variants.all.iter().map(|variant| row(&variant.name, &variant.nodes)));
    lines.push(format!("| {} | {}, {} | |", link("Unwinding"), link("Refused"), link("Cancelled")));
    lines.push(String::new());
    lines.push(format!(
        "Until its pivot, a cancel or the deadline also leads to `Unwinding`. A `retriable` step does not fail. Any \
         open run can come to `InReview`. [`{name}Effects`] shows the undos and the pivot."
    ));
    lines
}

/// Generates a page that tells which variants are undone, and which are irreversible.
///
/// The macro does not see the contracts of the steps, which may be in another crate, so it cannot put them into a doc
/// comment. But on the page of a type alias, rustdoc evaluates the types of the aliased struct's fields.
pub(super) fn effects(state: &StateType<'_>) -> TokenStream {
    let StateType { saga: SagaModel { krate, item, .. }, name, variants, support, .. } = state;
    let saga = &item.signature.ident;
    let map = quote!(<#saga as #krate::state::HasState>::STATE_MAP);
    let has_contract = |index: usize| !matches!(variants.all[index].callee, Callee::Signal(_) | Callee::Sleep);
    let fields = state.calls.iter().filter(|(index, _)| has_contract(*index)).map(|(index, variant)| {
        let doc = of_call(&variants.all[*index]);
        let effect = quote!(#support::Effect<{ #map.has_undo(#index) }, { #map.is_irreversible(#index) }>);
        quote!(#[doc = #doc] pub #variant: <() as #effect>::Shown)
    });
    let doc = format!(
        "The undos and the pivot of [`{saga}`](fn@{saga}). This type exists only in the documentation.\n\n\
         An unwind undoes each state that shows `HasUndo`. The first `Irreversible` state of a run is its pivot, \
         after which it can only go forward."
    );
    let (alias, aliased) = (format_ident!("{name}Effects"), format_ident!("{name}Contracts"));
    let (everywhere, visibility) = (&item.attributes.everywhere, &item.visibility);
    let allowed = text::code(&state.saga.settings, ALLOWED);
    quote! {
        #(#everywhere)* #[cfg(doc)] #allowed #[allow(non_snake_case)]
        struct #aliased { #(#fields),* }
        #(#everywhere)* #[cfg(doc)] #allowed #[allow(private_interfaces)]
        #[doc = #doc]
        #visibility type #alias = #aliased;
    }
}
