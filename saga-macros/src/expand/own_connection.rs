//! Expands the functions of a `transactional(own_connection)` step, each of which first locks the step's barrier row.
//!
//! The *barrier row* is the record of the call in the step's own database. `made` is the step's output, and `forms`
//! describes how each input is passed (see `inputs::form`).

use super::inputs;
use super::step_calls::{companion_call, spanned_call, undo_function, variables};
use crate::model::{StepModel, krate_span};
use proc_macro2::{Ident, TokenStream};
use quote::{quote, quote_spanned};
use syn::Type;
use syn::spanned::Spanned;

/// Generates the calls that pass the step, its undo and its check to the attempt.
pub(super) fn functions(step: &StepModel, transaction: &Type, forms: &TokenStream) -> Vec<Option<TokenStream>> {
    let cx = inputs::local("cx");
    let lock = lock(step, transaction);
    vec![Some(run(step, &lock, forms)), undo(step, &lock, forms), Some(quote!(.own_check(|#cx| #lock)))]
}

/// An environment that does not match the transaction is reported at the transaction's type.
fn lock(step: &StepModel, transaction: &Type) -> TokenStream {
    let span = transaction.span();
    let cx = inputs::local("cx");
    let krate = krate_span(&step.krate, span);
    let cx = Ident::new(&cx.to_string(), cx.span().located_at(span));
    quote_spanned!(span=> #krate::__private::lock_barrier::<Self, #transaction>(#cx))
}

fn run(step: &StepModel, lock: &TokenStream, forms: &TokenStream) -> TokenStream {
    let name = &step.item.signature.ident;
    let ([cx, tx], others) = (["cx", "tx"].map(inputs::local), variables(step, None));
    let method = inputs::numbered("own_step", &step.inputs, name.span());
    let call = spanned_call(&quote!(#name), &quote!(#cx, &mut #tx #others), name.span());
    quote! {
        .#method(|#cx #others| async move {
            let mut #tx = match #lock.for_step().await {
                ::core::result::Result::Ok(locked) => locked,
                ::core::result::Result::Err(result) => return result,
            };
            let returned = #call.await;
            #tx.finish_step(returned).await
        }, #forms)
    }
}

/// The call has the span of the user's path, so a wrong signature is reported there.
fn undo(step: &StepModel, lock: &TokenStream, forms: &TokenStream) -> Option<TokenStream> {
    let undo = step.undo.as_ref()?;
    let path = &undo.path;
    let krate = krate_span(&step.krate, path.span());
    let ([cx, tx, made], others) = (["cx", "tx", "made"].map(inputs::local), variables(step, None));
    let method = inputs::numbered("own_undo", &step.inputs, path.span());
    let output = quote_spanned!(path.span()=> #made.get());
    let head = quote!(#krate::__private::UndoContext::of(#cx), &mut #tx);
    let call = companion_call(step, undo, &undo_function(step, undo, true), &head, Some(output));
    Some(quote! {
        .#method(|#cx #others, #made| async move {
            let (mut #tx, #made) = match #lock.for_undo(#made).await {
                ::core::result::Result::Ok(locked) => locked,
                ::core::result::Result::Err(result) => return result,
            };
            let returned = #call.await;
            #tx.finish_undo(returned).await
        }, #forms)
    })
}
