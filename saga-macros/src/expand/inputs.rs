//! How inputs are written, read back and handed on. The same for steps and sagas.

use crate::model::{Borrowed, Evidence, Parameter, Passed, krate_span};
use proc_macro2::{Span, TokenStream};
use quote::{quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Ident, Path, Type};

/// A variable of generated code. Hygiene keeps it from the user's variables, but not from the user's function beside it, which may
/// have any name.
pub(super) fn local(name: &str) -> Ident {
    Ident::new(&format!("__{name}"), Span::mixed_site())
}

/// The name of a parameter in the journal.
pub(super) fn journal_name(name: &Ident) -> String {
    syn::ext::IdentExt::unraw(name).to_string()
}

/// The form of an input: asks, at the user's type, for what it needs. With the same words wherever it stands: the compiler prints
/// the same complaint once.
pub(super) fn form(krate: &Path, input: &Parameter) -> TokenStream {
    let name = journal_name(&input.name);
    let of = |form: &str, ty: &Type| {
        let span = ty.span();
        let (krate, form) = (krate_span(krate, span), Ident::new(form, span));
        quote_spanned!(span=> #krate::__private::#form::<#ty>(#name))
    };
    match &input.passed {
        Passed::Owned(ty) => of("owned", ty),
        Passed::Borrowed(Borrowed::Whole(ty)) => of("lent", ty),
        Passed::Borrowed(Borrowed::Items(item)) => of("items", item),
        Passed::Borrowed(Borrowed::Text) => quote!(#krate::__private::text(#name)),
        Passed::Evidence(Evidence::Needed) => quote!(#krate::__private::needed(#name)),
        Passed::Evidence(Evidence::Consumed) => quote!(#krate::__private::consumed(#name)),
    }
}

/// All inputs in their forms, each with a comma behind it.
pub(super) fn forms(krate: &Path, inputs: &[Parameter]) -> TokenStream {
    let forms = inputs.iter().map(|input| form(krate, input));
    quote!(#(#forms,)*)
}

/// A method that core has for each number of inputs.
pub(super) fn numbered(method: &str, inputs: &[Parameter], span: Span) -> Ident {
    Ident::new(&format!("{method}{}", inputs.len()), span)
}

/// What clippy has to say of many arguments it says of the user's own function; of the caller it need not say it again.
pub(super) fn many(inputs: &[Parameter]) -> Option<TokenStream> {
    (inputs.len() > 6).then(|| quote!(#[allow(clippy::too_many_arguments)]))
}

/// The names and the types of the caller's parameters: the user's, without `mut`.
pub(super) fn parameters(inputs: &[Parameter]) -> (Vec<&Ident>, Vec<&Type>) {
    inputs.iter().map(|input| (&input.name, &input.ty)).unzip()
}
