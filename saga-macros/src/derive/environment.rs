//! `#[derive(Environment)]`: implements `Provides` for the type of each field of a struct.

use super::{krate, members};
use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Type};

pub(crate) fn expand(input: &DeriveInput, library: Library, errors: &mut Errors) -> TokenStream {
    let krate = krate(library, "environment", &input.attrs);
    let name = &input.ident;
    let Data::Struct(data) = &input.data else {
        errors.at(name, messages::ENVIRONMENT_STRUCT);
        return quote!();
    };
    if !input.generics.params.is_empty() {
        let borrows = input.generics.lifetimes().next().is_some();
        let message = if borrows { messages::ENVIRONMENT_BORROWS } else { messages::ENVIRONMENT_GENERIC };
        errors.at(&input.generics.params, message);
        return quote!();
    }
    let mut provided: Vec<&Type> = Vec::new();
    let mut implementations = TokenStream::new();
    for (field, member) in data.fields.iter().zip(members(&data.fields)) {
        let ty = &field.ty;
        if provided.contains(&ty) {
            errors.at(ty, messages::two_fields(&quote!(#ty)));
            continue;
        }
        provided.push(ty);
        implementations.extend(quote! {
            impl #krate::Provides<#ty> for #name {
                fn provide(&self) -> &#ty { &self.#member }
            }
        });
    }
    let provides_unit = provided.iter().any(|ty| matches!(ty, Type::Tuple(tuple) if tuple.elems.is_empty()));
    if !provides_unit {
        // Steps without an environment must run in any environment.
        implementations.extend(quote! {
            impl #krate::Provides<()> for #name {
                fn provide(&self) -> &() { &() }
            }
        });
    }
    implementations
}
