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
