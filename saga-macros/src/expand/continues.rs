//! Expands `continues = ..`, and the signature that every saga exposes to later versions. The library compares the
//! graphs.
//!
//! The generated tuple `__EARLIER` describes the earlier version. It holds, in this order, its definition, its
//! signature, a function that lists versions, and its calls of `since`.

use crate::messages;
use crate::model::{SagaModel, krate_span};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Path, Type};

/// Generates `SagaType::SIGNATURE` and, with `continues`, `SagaType::earlier_versions`.
pub(super) fn items(saga: &SagaModel, output: &Type) -> TokenStream {
    let inputs: String =
        saga.inputs.iter().map(|input| format!("\n{}: {}", input.journal_name, type_name(&input.ty))).collect();
    let krate = &saga.krate;
    let signature = format!("{inputs}\n-> {}\n", type_name(output));
    let continued = saga.settings.path("continues").map(|_| {
        quote! {
            fn earlier_versions() -> #krate::__private::generated::Versions {
                __EARLIER.2()
            }
        }
    });
    quote!(const SIGNATURE: &'static str = #signature; #continued)
}

/// Generates the reference to the earlier version, and the assertion that its open runs can continue.
///
/// The user's path occurs only once and the assertion stops at its first failure, so one mistake causes one error.
pub(super) fn assertion(saga: &SagaModel, output: &Type, sound: bool) -> Option<TokenStream> {
    let old = saga.settings.path("continues")?;
    let new = &saga.item.signature.ident;
    // A signature has one line per input and one for the output, so a text search compares each of them.
    let has = |at: Span, part: String, message: &str| {
        let krate = krate_span(&saga.krate, at);
        quote_spanned!(at=> #krate::definition::Definition::signature_has(__EARLIER.1, #part, #message);)
    };
    let inputs = saga.inputs.iter().flat_map(|input| {
        let name = &input.journal_name;
        [
            has(input.name.span(), format!("\n{name}: "), &messages::input_is_new(name)),
            has(input.ty.span(), format!("\n{name}: {}\n", type_name(&input.ty)), &messages::input_changed(name)),
        ]
    });
    let output = has(output.span(), format!("\n-> {}\n", type_name(output)), messages::OUTPUT_CHANGED);
    let at = old.segments.last()?.ident.span();
    let krate = krate_span(&saga.krate, at);
    let mut new = new.clone();
    new.set_span(new.span().located_at(at));
    let graphs = quote_spanned!(at=> <#new as #krate::SagaType>::DEFINITION.continues(__EARLIER.0););
    let mut name = new.clone();
    name.set_span(Span::call_site());
    let assertion = if sound { quote!({ const #name: () = { #graphs #(#inputs)* #output }; }) } else { quote!() };
    let krate = &saga.krate;
    Some(quote! {
        type __Earlier = &'static #krate::definition::Definition;
        type __Facts = (__Earlier, &'static str, fn() -> #krate::__private::generated::Versions, #krate::__private::notes::SinceCalls);
        const __EARLIER: __Facts = {
            const fn of<S: #krate::SagaType>() -> __Facts {
                (const { &S::DEFINITION }, S::SIGNATURE, #krate::__private::continued::<S>, S::SINCE)
            }
            of::<#old>()
        };
        #assertion
    })
}

/// Formats a type without module prefixes, because two versions in different modules may name one type by different
/// paths.
fn type_name(ty: &Type) -> String {
    struct LastSegments;
    impl VisitMut for LastSegments {
        fn visit_path_mut(&mut self, path: &mut Path) {
            *path = Path { leading_colon: None, segments: path.segments.last().cloned().into_iter().collect() };
            visit_mut::visit_path_mut(self, path);
        }
    }
    let mut ty = ty.clone();
    LastSegments.visit_type_mut(&mut ty);
    ty.to_token_stream().to_string().split_whitespace().collect()
}
