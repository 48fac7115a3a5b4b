//! The derives: `Failure`, `Signal`, `Environment`. Each is small enough to parse, check and expand in one file.

pub(crate) mod environment;
pub(crate) mod failure;
mod form;
pub(crate) mod signal;

use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;
use syn::{Attribute, DeriveInput, Field, Fields, Index, LitStr, Member, Path};

/// Runs one derive: its code, and what is wrong.
pub(crate) fn run(
    tokens: TokenStream,
    library: Library,
    derive: impl FnOnce(&DeriveInput, Library, &mut Errors) -> TokenStream,
) -> TokenStream {
    let mut errors = Errors::default();
    match syn::parse2::<DeriveInput>(tokens) {
        Ok(input) => {
            errors.under(&input.attrs);
            let code = derive(&input, library, &mut errors);
            let errors = errors.into_tokens();
            quote!(#code #errors)
        }
        Err(error) => error.to_compile_error(),
    }
}

/// The path of the library: its name, or that from `#[failure(crate = ..)]`, `#[signal(crate = ..)]` or `#[environment(crate = ..)]` on the type.
fn krate(library: Library, own: &str, attributes: &[Attribute]) -> TokenStream {
    let name = Ident::new(library.name(), Span::call_site());
    let mut krate = quote!(::#name);
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident(own)) {
        // Other entries, and mistakes in them, are the business of the derive.
        let _ = attribute.parse_nested_meta(|meta| {
            if meta.path.is_ident("crate") {
                let path: Path = meta.value()?.parse()?;
                krate = quote!(#path);
            } else if meta.input.peek(syn::Token![=]) {
                let _: syn::Expr = meta.value()?.parse()?;
            } else if meta.path.is_ident("allow") {
                allowed(&meta)?;
            }
            Ok(())
        });
    }
    krate
}

/// The names in `allow(..)`.
fn allowed(meta: &syn::meta::ParseNestedMeta<'_>) -> syn::Result<Vec<Ident>> {
    let names;
    syn::parenthesized!(names in meta.input);
    Ok(names.parse_terminated(<Ident as syn::parse::Parse>::parse, syn::Token![,])?.into_iter().collect())
}

/// `= "text"`, not empty.
fn text(meta: &syn::meta::ParseNestedMeta<'_>, name: &str) -> syn::Result<LitStr> {
    let text: LitStr = meta.value()?.parse()?;
    if text.value().trim().is_empty() {
        return Err(syn::Error::new(text.span(), messages::empty_attribute(name)));
    }
    Ok(text)
}

fn members(fields: &Fields) -> impl Iterator<Item = Member> {
    fields.iter().enumerate().map(|(index, field)| match &field.ident {
        Some(name) => Member::Named(name.clone()),
        None => Member::Unnamed(Index::from(index)),
    })
}

/// The field that a member names.
fn field<'a>(fields: &'a Fields, member: &Member) -> Option<&'a Field> {
    members(fields).position(|known| known == *member).and_then(|index| fields.iter().nth(index))
}
