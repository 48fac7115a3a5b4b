//! What `continues = ..` expands to, and what every saga says of itself for a later version. The machines are compared in `saga-core`.

use super::inputs::journal_name;
use crate::messages;
use crate::model::{SagaModel, krate_span};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Path, Type};

/// The items of `SagaType` for that.
pub(super) fn items(saga: &SagaModel, output: &Type) -> TokenStream {
    let inputs: String =
        saga.inputs.iter().map(|input| format!("\n{}: {}", journal_name(&input.name), written(&input.ty))).collect();
    let (krate, signature) = (&saga.krate, format!("{inputs}\n-> {}\n", written(output)));
    let continued = saga.settings.path("continues").map(|_| {
        quote! {
            fn continued() -> ::std::vec::Vec<&'static #krate::definition::Definition> {
                __EARLIER.2()
            }
        }
    });
    quote!(const SIGNATURE: &'static str = #signature; #continued)
}

/// The earlier version, and the assertion that its open runs can go on. The user's path stands once, and the assertion ends at its
/// first fault, so that one mistake is one error.
pub(super) fn assertion(saga: &SagaModel, output: &Type, sound: bool) -> Option<TokenStream> {
    let (old, new) = (saga.settings.path("continues")?, &saga.item.signature.ident);
    let has = |at: Span, part: String, message: &str| {
        let krate = krate_span(&saga.krate, at);
        quote_spanned!(at=> #krate::definition::Definition::signature_has(__EARLIER.1, #part, #message);)
    };
    let inputs = saga.inputs.iter().flat_map(|input| {
        let name = journal_name(&input.name);
        [
            has(input.name.span(), format!("\n{name}: "), &messages::input_is_new(&name)),
            has(input.ty.span(), format!("\n{name}: {}\n", written(&input.ty)), &messages::input_changed(&name)),
        ]
    });
    let output = has(output.span(), format!("\n-> {}\n", written(output)), messages::OUTPUT_CHANGED);
    let at = old.segments.last()?.ident.span();
    let (krate, mut new) = (krate_span(&saga.krate, at), new.clone());
    new.set_span(new.span().located_at(at));
    let machines = quote_spanned!(at=> <#new as #krate::SagaType>::DEFINITION.continues(__EARLIER.0););
    let assertion = sound.then(|| quote!(const _: () = { #machines #(#inputs)* #output };));
    let krate = &saga.krate;
    Some(quote! {
        type __Earlier = &'static #krate::definition::Definition;
        type __Facts = (__Earlier, &'static str, fn() -> ::std::vec::Vec<__Earlier>, #krate::__private::notes::SinceCalls);
        const __EARLIER: __Facts = {
            const fn of<S: #krate::SagaType>() -> __Facts {
                (const { &S::DEFINITION }, S::SIGNATURE, #krate::__private::continued::<S>, S::SINCE)
            }
            of::<#old>()
        };
        #assertion
    })
}

/// A type as it is written, without the modules in its paths: two versions stand in two modules, and reach one type by different paths.
fn written(ty: &Type) -> String {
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
