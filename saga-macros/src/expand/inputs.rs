//! Generates the code that serializes, deserializes and forwards the inputs of steps and sagas.

use crate::model::{Borrowed, Evidence, Parameter, Passed, arguments, krate_span};
use crate::parse::Settings;
use proc_macro2::{Span, TokenStream};
use quote::{quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Ident, Path, Type};

/// Returns the name of a generated variable. Hygiene separates it from the user's variables, but not from the user's
/// function. The prefix avoids a clash with that function's name.
pub(super) fn local(name: &str) -> Ident {
    Ident::new(&format!("__{name}"), Span::mixed_site())
}

/// Returns the name under which an identifier is journaled, without any `r#`.
pub(super) fn journal_name(name: &Ident) -> String {
    syn::ext::IdentExt::unraw(name).to_string()
}

/// Like [`journal_name`], for a name in an attribute that may refer to one of the inputs.
pub(super) fn input_name(name: &Ident, inputs: &[Parameter]) -> String {
    inputs
        .iter()
        .find(|input| input.name == *name)
        .map_or_else(|| journal_name(name), |input| input.journal_name.clone())
}

/// Generates the *form* of an input: a value that describes how the input is passed. The form also checks the input's
/// trait bounds, and reports a failure at the user's type.
///
/// The tokens are identical at each use, so that the compiler deduplicates the error.
pub(super) fn form(krate: &Path, input: &Parameter) -> TokenStream {
    let name = &input.journal_name;
    let of = |form: &str, ty: &Type| {
        let span = ty.span();
        let krate = krate_span(krate, span);
        let form = Ident::new(form, span);
        quote_spanned!(span=> #krate::__private::#form::<#ty>(#name))
    };
    // The step is named, because an undo or a check that leaves out its inputs gives the compiler nothing to infer it
    // from.
    let evidence = |form: &str| {
        let done = if let Type::Reference(borrowed) = &input.ty { &*borrowed.elem } else { &input.ty };
        let step = arguments(done, "Done").and_then(|mut steps| steps.pop());
        of(form, &step.unwrap_or_else(|| syn::parse_quote!(_)))
    };
    match &input.passed {
        Passed::Owned(ty) => of("owned", ty),
        Passed::Borrowed(Borrowed::Whole(ty)) => of("lent", ty),
        Passed::Borrowed(Borrowed::Items(item)) => of("items", item),
        Passed::Borrowed(Borrowed::Text) => quote!(#krate::__private::text(#name)),
        Passed::Evidence(Evidence::Needed) => evidence("needed"),
        Passed::Evidence(Evidence::Consumed) => evidence("consumed"),
    }
}

/// Generates the forms of all inputs, each followed by a comma.
pub(super) fn forms(krate: &Path, inputs: &[Parameter]) -> TokenStream {
    let forms = inputs.iter().map(|input| form(krate, input));
    quote!(#(#forms,)*)
}

/// Returns the name of the library method for this number of inputs, such as `call2`.
pub(super) fn numbered(method: &str, inputs: &[Parameter], span: Span) -> Ident {
    Ident::new(&format!("{method}{}", inputs.len()), span)
}

/// Allows `too_many_arguments` on the generated function, because clippy already reports the user's function.
pub(super) fn allow_many_arguments(inputs: &[Parameter]) -> Option<TokenStream> {
    if inputs.len() > 6 { Some(quote!(#[allow(clippy::too_many_arguments)])) } else { None }
}

/// Returns the names and types of the generated function's parameters: the user's, without `mut`.
pub(super) fn parameters(inputs: &[Parameter]) -> (Vec<&Ident>, Vec<&Type>) {
    inputs.iter().map(|input| (&input.name, &input.ty)).unzip()
}

/// Generates the Rust path of a step or saga that declares another name.
pub(super) fn renamed_path(function: &Ident, settings: &Settings) -> Option<TokenStream> {
    if !settings.has("name") {
        return None;
    }
    let function = journal_name(function);
    Some(quote!(::core::concat!(::core::module_path!(), "::", #function)))
}
