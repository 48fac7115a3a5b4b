//! The pieces of a generated call to a step's function, undo or check.

use super::{inputs, text};
use crate::model::{ArgumentValue, Companion, StepModel, krate_span};
use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, quote, quote_spanned};
use syn::Path;
use syn::spanned::Spanned;

/// Passes an undo or a check to `complete`, the library function that adds the parameters that it leaves out.
fn completed(step: &StepModel, path: &Path, complete: &str) -> TokenStream {
    let krate = krate_span(&step.krate, path.span());
    let complete = text::code(&step.settings, complete);
    quote_spanned!(path.span()=> #krate::__private::generated::#complete(#path))
}

/// Generates the function to call for an undo. `gets_reference` tells whether the output is passed as `&T`.
pub(super) fn undo_function(step: &StepModel, undo: &Companion, gets_reference: bool) -> TokenStream {
    if undo.arguments.is_some() {
        return undo.path.to_token_stream();
    }
    // The type arguments have one `_` for the context, the transaction if any, and each input.
    let head = if step.transaction.is_some() { "(_, _)" } else { "(_,)" };
    let inputs = "_,".repeat(step.inputs.len());
    let unused = if gets_reference { "&Self::Output" } else { "::core::option::Option<&Self::Output>" };
    let may_omit_output = step.undo_may_omit_output();
    completed(step, &undo.path, &format!("complete_undo::<{head}, ({inputs}), {unused}, {may_omit_output}, _, _>"))
}

/// Generates the function to call for a check.
pub(super) fn check_function(step: &StepModel, check: &Companion) -> TokenStream {
    if check.arguments.is_some() || step.inputs.is_empty() {
        return check.path.to_token_stream();
    }
    completed(step, &check.path, &format!("complete_check::<({}), _, _>", "_,".repeat(step.inputs.len())))
}

/// Generates the call of an undo or a check, in a closure that has the `variables`. `head` is the context and any
/// transaction, and `output` the expression for the output of an undo.
pub(super) fn companion_call(
    step: &StepModel,
    companion: &Companion,
    function: &TokenStream,
    head: &TokenStream,
    output: Option<TokenStream>,
) -> TokenStream {
    let span = companion.path.span();
    let Some(arguments) = &companion.arguments else {
        let (inputs, output) = (variables(step, None), output.iter());
        return spanned_call(function, &quote!(#head #inputs #(, #output)*), span);
    };
    // A parameter of the wrong type is reported at its name in the attribute.
    let arguments = arguments.iter().map(|argument| {
        let value = match argument.value {
            ArgumentValue::Input(index) => input_variable(index).to_token_stream(),
            ArgumentValue::Output => output.to_token_stream(),
        };
        located_at(&value, argument.name.span())
    });
    let head = located_at(head, span);
    quote_spanned!(span=> #function(#head #(, #arguments)*))
}

/// Generates the closure parameters after the context, each preceded by a comma: the inputs, then the output.
pub(super) fn variables(step: &StepModel, made: Option<Ident>) -> TokenStream {
    let variables = (0..step.inputs.len()).map(input_variable).chain(made);
    quote!(#(, #variables)*)
}

fn input_variable(index: usize) -> Ident {
    inputs::local(&format!("input{index}"))
}

pub(super) fn spanned_call(function: &TokenStream, arguments: &TokenStream, span: Span) -> TokenStream {
    let arguments = located_at(arguments, span);
    quote_spanned!(span=> #function(#arguments))
}

/// Makes errors in the tokens point at `span`, and keeps their hygiene.
fn located_at(tokens: &TokenStream, span: Span) -> TokenStream {
    let trees = tokens.clone().into_iter().map(|mut tree| {
        tree.set_span(tree.span().located_at(span));
        tree
    });
    trees.collect()
}
