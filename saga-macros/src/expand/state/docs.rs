//! The documentation of a state type: its variants, their transitions, and which of them are undone or irreversible.

use super::StateType;
use crate::messages::written;
use crate::model::{Callee, STARTING, Variant, snake_case};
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
         open run can come to `InReview`. [The constants of `{name}`]({name}#implementations) show the undos and the \
         pivot."
    ));
    lines
}

/// Generates constants that tell which variants are undone, and which are irreversible.
///
/// The macro does not see the contracts of the steps, which may be in another crate, so it cannot put them into a doc
/// comment. But rustdoc evaluates an associated constant, and prints its value.
pub(super) fn contracts(state: &StateType<'_>) -> TokenStream {
    let StateType { saga, name, variants, .. } = state;
    let krate = &saga.krate;
    let saga = &saga.item.signature.ident;
    let map = quote!(<#saga as #krate::state::HasState>::STATE_MAP);
    let has_contract =
        |(_, variant): &(usize, &Variant<'_>)| !matches!(variant.callee, Callee::Signal(_) | Callee::Sleep);
    let with_contracts = || variants.all.iter().enumerate().filter(has_contract);
    let constants = |suffix: &str, method: TokenStream| {
        let constants = with_contracts().map(|(index, variant)| {
            let constant = format_ident!("{}_{suffix}", snake_case(&variant.name).to_uppercase());
            quote!(pub const #constant: bool = #map.#method(#index);)
        });
        TokenStream::from_iter(constants)
    };
    let undos = constants("HAS_UNDO", quote!(has_undo));
    let pivots = constants("IS_IRREVERSIBLE", quote!(is_irreversible));
    quote! {
        /// # Undos
        ///
        /// Whether an unwind undoes the effect of each state. These constants exist only in the documentation.
        #[cfg(doc)]
        #[allow(missing_docs)]
        impl #name { #undos }
        /// # Pivot
        ///
        /// The first irreversible state is the pivot, from which a run can only go forward. These constants exist only
        /// in the documentation.
        #[cfg(doc)]
        #[allow(missing_docs)]
        impl #name { #pivots }
    }
}
