//! What the attribute of a saga computes from its inputs, outside of its body: the start that follows an undo, and its labels.

use super::inputs;
use crate::model::SagaModel;
use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;

/// The constants of `SagaType` for that.
pub(super) fn of(saga: &SagaModel) -> TokenStream {
    after_undo(saga).into_iter().chain(labels(saga)).collect()
}

fn labels(saga: &SagaModel) -> Option<TokenStream> {
    let (krate, inputs) = (&saga.krate, saga.settings.labels("labels").map(|_| read_inputs(saga))?);
    let values = saga.settings.labels("labels")?.iter().map(|label| {
        let (name, ty, value) = (inputs::journal_name(&label.name), &label.ty, &label.value);
        let value = quote_spanned!(value.span()=> &(#value));
        quote!((#name, <#ty as #krate::Labelled>::value(#value)))
    });
    Some(quote! {
        #[allow(unused_parens)]
        const LABELS: ::core::option::Option<#krate::Labels> = ::core::option::Option::Some(|__inputs| {
            #inputs
            ::core::result::Result::Ok(::std::vec![#(#values),*])
        });
    })
}

/// A function of the saga's marker type for each label.
pub(super) fn label_functions(saga: &SagaModel) -> Option<TokenStream> {
    let (krate, item) = (&saga.krate, &saga.item);
    let (marker, visibility) = (&item.signature.ident, &item.visibility);
    let functions = saga.settings.labels("labels")?.iter().map(|label| {
        let (function, name, ty) = (&label.name, inputs::journal_name(&label.name), &label.ty);
        let doc = format!("The label `{name}`, to search by.");
        quote!(#[doc = #doc] #visibility const fn #function() -> #krate::Label<#ty> { #krate::Label::named(#name) })
    });
    Some(quote!(#[allow(dead_code, unreachable_pub)] impl #marker { #(#functions)* }))
}

/// Every name in an expression, of variables and of fields.
pub(super) fn names_in(tokens: TokenStream) -> Vec<String> {
    let names = |tree| match tree {
        TokenTree::Ident(name) => vec![inputs::journal_name(&name)],
        TokenTree::Group(group) => names_in(group.stream()),
        _ => Vec::new(),
    };
    tokens.into_iter().flat_map(names).collect()
}

fn after_undo(saga: &SagaModel) -> Option<TokenStream> {
    let (krate, next) = (
        &saga.krate,
        saga.settings.start("after_undo").filter(|next| !next.saga.is_ident(&saga.item.signature.ident))?,
    );
    let why = next.parameter.as_ref().map_or_else(|| quote!(_), ToTokens::to_token_stream);
    let (inputs, call) = (read_inputs(saga), &next.call);
    Some(quote! {
        const AFTER_UNDO: ::core::option::Option<#krate::AfterUndo> = ::core::option::Option::Some(|__inputs, __why| {
            #inputs
            let #why = __why;
            ::core::result::Result::Ok(#krate::Start::any(#call))
        });
    })
}

/// Binds each input to its name.
fn read_inputs(saga: &SagaModel) -> TokenStream {
    let krate = &saga.krate;
    let read = saga.inputs.iter().map(|input| {
        let (name, form) = (&input.name, inputs::form(krate, input));
        quote!(#[allow(unused_variables)] let #name = #krate::Input::read(#form, __inputs)?;)
    });
    read.collect()
}
