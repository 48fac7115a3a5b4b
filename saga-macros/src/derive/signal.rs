//! `#[derive(Signal)]`: a message that a run can wait for, under the name of its type or the name given.

use super::{allowed, field, krate, text};
use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use crate::model::{mentions, names_a_failure, names_a_verdict};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Data, DeriveInput, Field, Member, Type, parse_quote};

pub(crate) fn expand(input: &DeriveInput, library: Library, errors: &mut Errors) -> TokenStream {
    let krate = krate(library, "signal", &input.attrs);
    let name = &input.ident;
    if !input.generics.params.is_empty() {
        errors.at(&input.generics.params, messages::SIGNAL_GENERIC);
    }
    let mut generics = input.generics.clone();
    if !generics.params.is_empty() {
        // It has been reported: what uses it says nothing more.
        generics
            .make_where_clause()
            .predicates
            .push(parse_quote!(Self: #krate::Journaled + ::core::marker::Send + ::core::marker::Sync + 'static));
    }
    let (generics, types, clause) = generics.split_for_impl();
    let mut chosen: Option<(Member, Type)> = None;
    let mut answer: Option<Type> = None;
    let mut allows = Vec::new();
    let mut asking = super::form::Asking::default();
    let mut called = syn::ext::IdentExt::unraw(name).to_string();
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("signal")) {
        let parsed = attribute.parse_nested_meta(|meta| {
            if meta.path.is_ident("name") {
                called = text(&meta, "name")?.value();
                Ok(())
            } else if meta.path.is_ident("matching") {
                let member: Member = meta.value()?.parse()?;
                let fields = match &input.data {
                    Data::Struct(data) => &data.fields,
                    _ => return Err(meta.error(messages::MATCHING_NO_STRUCT)),
                };
                let field = field(fields, &member);
                let field = field
                    .ok_or_else(|| syn::Error::new_spanned(&member, messages::no_such_field(&meta.path, &member)))?;
                chosen = Some((member, field.ty.clone()));
                Ok(())
            } else if meta.path.is_ident("answer") {
                answer = Some(meta.value()?.parse()?);
                Ok(())
            } else if meta.path.is_ident("crate") {
                meta.value()?.parse::<syn::Path>().map(drop)
            } else if meta.path.is_ident("allow") {
                allowed(&meta).map(|names| allows.extend(names))
            } else if asking.read(&meta)? {
                Ok(())
            } else {
                Err(meta.error(messages::SIGNAL_FORM))
            }
        });
        if let Err(error) = parsed {
            errors.push(error);
        }
    }
    errors.allow("signal", &allows);
    asking.check(input, answer.is_some(), errors);
    let form = asking.form(&krate, input, chosen.as_ref().map(|(member, _)| member));
    let mut skipped = Skipped { errors };
    skipped.visit_derive_input(input);
    let chosen_by = chosen.as_ref().map(|(member, _)| {
        quote! {
            fn chosen_by(&self) -> ::core::option::Option<::std::string::String> {
                ::core::option::Option::Some(#krate::__private::compared(&self.#member))
            }
        }
    });
    let matching = chosen
        .as_ref()
        .map(|(_, ty)| quote!(impl #generics #krate::Matching for #name #types #clause { type Field = #ty; }));
    let request =
        answer.map(|ty| quote!(impl #generics #krate::Request for #name #types #clause { type Answer = #ty; }));
    let may_say_no = may_say_no(&input.data).then(|| {
        quote!(
            const MAY_SAY_NO: bool = true;
        )
    });
    quote! {
        #request
        impl #generics #krate::Signal for #name #types #clause {
            const NAME: &'static str = #called;
            #may_say_no
            #form
            #chosen_by
        }
        #matching
    }
}

/// Whether the signal may be a rejection: one of its variants names a failure, or a `bool` in it is a verdict.
fn may_say_no(data: &Data) -> bool {
    match data {
        Data::Enum(data) => {
            data.variants.len() > 1 && data.variants.iter().any(|variant| names_a_failure(&variant.ident.to_string()))
        }
        Data::Struct(data) => data.fields.iter().any(|field| {
            field.ty == parse_quote!(bool) && field.ident.as_ref().is_none_or(|name| names_a_verdict(&name.to_string()))
        }),
        Data::Union(_) => false,
    }
}

/// Warns of fields that a message loses on its way.
struct Skipped<'a> {
    errors: &'a mut Errors,
}

impl Visit<'_> for Skipped<'_> {
    fn visit_field(&mut self, field: &Field) {
        let skips = |attribute: &&syn::Attribute| {
            let words = ["skip", "skip_serializing", "skip_deserializing"];
            attribute.path().is_ident("serde")
                && words.iter().any(|word| mentions(attribute.meta.to_token_stream(), word))
        };
        if let Some(attribute) = field.attrs.iter().find(skips) {
            self.errors.warn(attribute.span(), messages::SIGNAL_FIELD_SKIPPED);
        }
        visit::visit_field(self, field);
    }
}
