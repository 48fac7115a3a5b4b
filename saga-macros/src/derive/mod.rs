//! The derive macros `Failure`, `Signal` and `Environment`. Each parses, checks and expands in a single pass.

pub(crate) mod environment;
pub(crate) mod failure;
mod form;
pub(crate) mod signal;

use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;
use syn::meta::ParseNestedMeta;
use syn::{Attribute, DeriveInput, Field, Fields, Index, LitStr, Member, Path, Type};

/// Runs a derive, and returns its code followed by its errors.
pub(crate) fn run(
    tokens: TokenStream,
    library: Library,
    derive: impl FnOnce(&DeriveInput, Library, &mut Errors) -> TokenStream,
) -> TokenStream {
    let mut errors = Errors::default();
    match syn::parse2::<DeriveInput>(tokens) {
        Ok(input) => {
            errors.under(&input.ident, &input.attrs);
            let code = derive(&input, library, &mut errors);
            let errors = errors.into_tokens();
            quote!(#code #errors)
        }
        Err(error) => error.to_compile_error(),
    }
}

/// Returns the path of the library: the value of `crate = ..` in the derive's helper attribute, or else its name.
fn krate(library: Library, helper: &str, attributes: &[Attribute]) -> TokenStream {
    let name = Ident::new(library.name(), Span::call_site());
    let mut krate = quote!(::#name);
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident(helper)) {
        // The derive itself parses the other entries and reports their errors.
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

/// Parses the lint names in `allow(..)`.
fn allowed(meta: &ParseNestedMeta<'_>) -> syn::Result<Vec<Ident>> {
    let names;
    syn::parenthesized!(names in meta.input);
    Ok(names.parse_terminated(<Ident as syn::parse::Parse>::parse, syn::Token![,])?.into_iter().collect())
}

/// Parses `= "text"`, and rejects a blank string.
fn text(meta: &ParseNestedMeta<'_>, name: &str) -> syn::Result<LitStr> {
    let text: LitStr = meta.value()?.parse()?;
    if text.value().trim().is_empty() {
        return Err(syn::Error::new(text.span(), messages::empty_attribute(name)));
    }
    Ok(text)
}

/// Returns the member that a setting names, with its type. Fails if there is no such field.
fn named_field<'a>(meta: &ParseNestedMeta<'_>, member: Member, fields: &'a Fields) -> syn::Result<(Member, &'a Type)> {
    match field(fields, &member) {
        Some(field) => Ok((member, &field.ty)),
        None => Err(syn::Error::new_spanned(&member, messages::no_such_field(&meta.path, &member))),
    }
}

fn members(fields: &Fields) -> impl Iterator<Item = Member> {
    fields.iter().enumerate().map(|(index, field)| match &field.ident {
        Some(name) => Member::Named(name.clone()),
        None => Member::Unnamed(Index::from(index)),
    })
}

fn field<'a>(fields: &'a Fields, member: &Member) -> Option<&'a Field> {
    members(fields).position(|known| known == *member).and_then(|index| fields.iter().nth(index))
}
