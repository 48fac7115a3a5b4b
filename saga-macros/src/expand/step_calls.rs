//! The pieces of a generated call to a step's function, undo or check.

use super::{inputs, text};
use crate::model::{StepModel, krate_span};
use proc_macro2::{Ident, Span, TokenStream};
use quote::{quote, quote_spanned};
use syn::Path;
use syn::spanned::Spanned;

/// Passes an undo or a check to `complete`, the library function that adds the parameters that it leaves out.
pub(super) fn completed(step: &StepModel, path: &Path, complete: &str) -> TokenStream {
    let krate = krate_span(&step.krate, path.span());
    let complete = text::code(&step.settings, complete);
    quote_spanned!(path.span()=> #krate::__private::generated::#complete(#path))
}

/// Like `completed`, for an undo. `gets_reference` tells whether the output is passed as `&T`.
pub(super) fn completed_undo(step: &StepModel, path: &Path, gets_reference: bool) -> TokenStream {
    // The type arguments have one `_` for the context, the transaction if any, and each input.
    let head = if step.transaction.is_some() { "(_, _)" } else { "(_,)" };
    let inputs = "_,".repeat(step.inputs.len());
    let unused = if gets_reference { "&Self::Output" } else { "::core::option::Option<&Self::Output>" };
    let may_omit_output = step.undo_may_omit_output();
    completed(step, path, &format!("complete_undo::<{head}, ({inputs}), {unused}, {may_omit_output}, _, _>"))
}

/// Generates the closure parameters after the context, each preceded by a comma: the inputs, then the output.
pub(super) fn variables(step: &StepModel, made: Option<Ident>) -> TokenStream {
    let inputs = (0..step.inputs.len()).map(|index| inputs::local(&format!("input{index}")));
    let variables = inputs.chain(made);
    quote!(#(, #variables)*)
}

pub(super) fn spanned_call(function: &TokenStream, arguments: &TokenStream, span: Span) -> TokenStream {
    let arguments = arguments.clone().into_iter().map(|mut tree| {
        tree.set_span(tree.span().located_at(span));
        tree
    });
    let arguments: TokenStream = arguments.collect();
    quote_spanned!(span=> #function(#arguments))
}
