//! `#[derive(Signal)]`: makes a type a message that a run can wait for.

use super::{allowed, krate, members, named_field, text};
use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use crate::syntax::{mentions_any, type_ident};
use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Data, DeriveInput, Field, Member, Type, parse_quote};

pub(crate) fn expand(input: &DeriveInput, library: Library, errors: &mut Errors) -> TokenStream {
    let krate = krate(library, "signal", &input.attrs);
    let name = &input.ident;
    let mut generics = input.generics.clone();
    if !generics.params.is_empty() {
        errors.at(&generics.params, messages::SIGNAL_GENERIC);
        // These bounds prevent follow-up errors where the signal is used.
        generics
            .make_where_clause()
            .predicates
            .push(parse_quote!(Self: #krate::Journaled + ::core::marker::Send + ::core::marker::Sync + 'static));
    }
    let (generics, types, clause) = generics.split_for_impl();
    let mut matching_field: Option<(Member, &Type)> = None;
    let mut answer: Option<Type> = None;
    let mut allows = Vec::new();
    let mut form_settings = super::form::FormSettings::default();
    let mut signal_name = syn::ext::IdentExt::unraw(name).to_string();
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("signal")) {
        let parsed = attribute.parse_nested_meta(|meta| {
            if meta.path.is_ident("name") {
                signal_name = text(&meta, "name")?.value();
            } else if meta.path.is_ident("matching") {
                let member = meta.value()?.parse()?;
                let Data::Struct(data) = &input.data else { return Err(meta.error(messages::MATCHING_NO_STRUCT)) };
                matching_field = Some(named_field(&meta, member, &data.fields)?);
            } else if meta.path.is_ident("answer") {
                answer = Some(meta.value()?.parse()?);
            } else if meta.path.is_ident("crate") {
                meta.value()?.parse::<syn::Path>()?;
            } else if meta.path.is_ident("allow") {
                allows.extend(allowed(&meta)?);
            } else if !form_settings.read(&meta, errors)? {
                return Err(meta.error(messages::SIGNAL_FORM));
            }
            Ok(())
        });
        if let Err(error) = parsed {
            errors.push(error);
        }
    }
    errors.allow("signal", &allows);
    form_settings.check(input, answer.is_some(), errors);
    let matched = matching_field.as_ref().map(|(member, _)| member);
    let form = form_settings.form(&krate, input, matched, answer.is_some());
    let can_mean_no = can_mean_no(&input.data, matched);
    SkippedFields(errors).visit_derive_input(input);
    let chosen_by = matching_field.as_ref().map(|(member, _)| {
        quote! {
            fn chosen_by(&self) -> ::core::option::Option<::std::string::String> {
                ::core::option::Option::Some(#krate::__private::compared(&self.#member))
            }
        }
    });
    let matching = matching_field
        .as_ref()
        .map(|(_, ty)| quote!(impl #generics #krate::Matching for #name #types #clause { type Field = #ty; }));
    let answer_shape = if answer.is_some() {
        quote! {
            const ANSWER_SHAPE: ::core::option::Option<#krate::__private::ShapeOf> =
                ::core::option::Option::Some(#krate::__private::answer_shape::<Self>);
        }
    } else {
        quote!()
    };
    let request =
        answer.map(|ty| quote!(impl #generics #krate::Request for #name #types #clause { type Answer = #ty; }));
    quote! {
        #request
        impl #generics #krate::Signal for #name #types #clause {
            const NAME: &'static str = #signal_name;
            const CAN_MEAN_NO: bool = #can_mean_no;
            #form
            #answer_shape
            #chosen_by
        }
        #matching
    }
}

/// Returns whether the signal can be a rejection. The `matched` field is none, because the body chooses its value.
fn can_mean_no(data: &Data, matched: Option<&Member>) -> bool {
    match data {
        Data::Enum(data) => data.variants.len() > 1,
        Data::Struct(data) => members(&data.fields).zip(&data.fields).any(|(member, field)| {
            let is_bool = type_ident(&field.ty).is_some_and(|name| name == "bool");
            is_bool && Some(&member) != matched
        }),
        Data::Union(_) => false,
    }
}

/// Warns about fields that serde skips, because their values never reach the run.
struct SkippedFields<'a>(&'a mut Errors);

impl Visit<'_> for SkippedFields<'_> {
    fn visit_field(&mut self, field: &Field) {
        let skips = |attribute: &&syn::Attribute| {
            let keys = ["skip", "skip_serializing", "skip_deserializing"];
            attribute.path().is_ident("serde") && mentions_any(&attribute.meta, &keys)
        };
        if let Some(attribute) = field.attrs.iter().find(skips) {
            self.0.warn(attribute.span(), messages::SIGNAL_FIELD_SKIPPED);
        }
        visit::visit_field(self, field);
    }
}
