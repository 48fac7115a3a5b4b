//! What the attribute of a saga computes from its inputs, outside of its body: the start that follows an undo.

use super::inputs;
use crate::model::SagaModel;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};

/// The constants of `SagaType` for that.
pub(super) fn of(saga: &SagaModel) -> Option<TokenStream> {
    after_undo(saga)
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
