//! The part of `#[derive(Signal)]` that describes a form: the team to ask, and the doc comments that become its labels.

use crate::errors::Errors;
use crate::expand::option;
use crate::messages;
use crate::parse::scalar;
use crate::syntax::mentions_any;
use crate::table::{Place, Property, Takes};
use proc_macro2::{Span, TokenStream};
use quote::quote;
use syn::ext::IdentExt;
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Attribute, Data, DeriveInput, Expr, ExprLit, Fields, Ident, Lit, Member, Meta};

/// The `ask`, `remind` and `approval` settings of a signal.
#[derive(Default)]
pub(super) struct FormSettings {
    ask: Option<TokenStream>,
    remind: Option<TokenStream>,
    two_people: bool,
    /// The span of the first setting that requires `ask`.
    needs_ask: Option<Span>,
}

impl FormSettings {
    /// Parses an entry of `#[signal(..)]`. Returns `false` if it is not one of these settings.
    pub(super) fn read(&mut self, meta: &ParseNestedMeta<'_>, errors: &mut Errors) -> syn::Result<bool> {
        let (name, takes, example) = match meta.path.get_ident().map(Ident::to_string).as_deref() {
            Some("ask") => ("ask", Takes::Text, "ask = \"editors\""),
            Some("remind") => ("remind", Takes::Duration, "remind = \"4h\""),
            Some("approval") => ("approval", Takes::QuotedOrInside("two", Place::Approval), "approval = \"two\""),
            _ => return Ok(false),
        };
        let error = || syn::Error::new(meta.path.span(), messages::form_on_a_signal(name, example));
        let value = scalar(&Property { place: Place::Step, name, takes, example }, meta.input, errors, &error)?;
        match takes {
            Takes::Text => self.ask = value.code(),
            Takes::Duration => self.remind = value.code(),
            _ => self.two_people = true,
        }
        if name != "ask" && self.needs_ask.is_none() {
            self.needs_ask = Some(meta.path.span());
        }
        Ok(true)
    }

    pub(super) fn check(&self, input: &DeriveInput, is_a_request: bool, errors: &mut Errors) {
        match (&self.ask, self.needs_ask) {
            (Some(team), _) if is_a_request => errors.at(team, messages::ASKED_REQUEST),
            (Some(_), _) => RejectUntraceable(errors).visit_derive_input(input),
            (None, Some(at)) if errors.is_empty() => errors.push(syn::Error::new(at, messages::ONLY_WITH_ASK)),
            _ => {}
        }
    }

    /// Generates `Signal::FORM`.
    pub(super) fn form(
        &self,
        krate: &TokenStream,
        input: &DeriveInput,
        matching: Option<&Member>,
        is_request: bool,
    ) -> TokenStream {
        let mut docs = vec![(String::new(), doc(&input.attrs))];
        let mut matching_field = None;
        match &input.data {
            Data::Struct(data) => {
                docs.extend(field_docs("", &data.fields));
                matching_field = matching
                    .and_then(|member| super::field(&data.fields, member))
                    .and_then(|field| Some(name(field.ident.as_ref()?, &field.attrs)));
            }
            Data::Enum(data) => {
                for variant in &data.variants {
                    let name = name(&variant.ident, &variant.attrs);
                    docs.push((name.clone(), doc(&variant.attrs)));
                    docs.extend(field_docs(&format!("{name}."), &variant.fields));
                }
            }
            Data::Union(_) => {}
        }
        let docs = docs.iter().map(|(path, doc)| quote!((#path, #doc)));
        let ask = option(self.ask.as_ref());
        let two_people = self.two_people;
        let remind = option(self.remind.as_ref());
        let matching = option(matching_field);
        quote! {
            const FORM: #krate::__private::SignalForm =
                #krate::__private::SignalForm { ask: #ask, remind: #remind, two_people: #two_people, is_request: #is_request, matching: #matching, docs: &[#(#docs),*] };
        }
    }
}

fn field_docs(prefix: &str, fields: &Fields) -> Vec<(String, String)> {
    let named = fields.iter().filter_map(|field| Some((name(field.ident.as_ref()?, &field.attrs), doc(&field.attrs))));
    named.map(|(name, doc)| (format!("{prefix}{name}"), doc)).collect()
}

/// Returns the JSON name of a field or variant. Only `#[serde(rename = "..")]` is taken into account.
fn name(name: &Ident, attributes: &[Attribute]) -> String {
    let serde = attributes.iter().filter(|attribute| attribute.path().is_ident("serde"));
    let entries = serde.filter_map(|attribute| {
        attribute.parse_args_with(syn::punctuated::Punctuated::<Meta, syn::Token![,]>::parse_terminated).ok()
    });
    entries.flatten().find_map(|entry| string_value(&entry, "rename")).unwrap_or_else(|| name.unraw().to_string())
}

/// Returns the first paragraph of a doc comment, on one line. Later paragraphs are meant for programmers.
fn doc(attributes: &[Attribute]) -> String {
    let lines: Vec<String> = attributes.iter().filter_map(|attribute| string_value(&attribute.meta, "doc")).collect();
    let paragraph =
        lines.iter().map(|line| line.trim()).skip_while(|line| line.is_empty()).take_while(|line| !line.is_empty());
    paragraph.flat_map(str::split_whitespace).collect::<Vec<&str>>().join(" ")
}

fn string_value(meta: &Meta, name: &str) -> Option<String> {
    let Meta::NameValue(entry) = meta else { return None };
    match &entry.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) if entry.path.is_ident(name) => Some(text.value()),
        _ => None,
    }
}

/// Rejects `untagged`, `tag` and `flatten`. They hide the type's structure, so no form can be built for it.
struct RejectUntraceable<'a>(&'a mut Errors);

impl Visit<'_> for RejectUntraceable<'_> {
    fn visit_attribute(&mut self, attribute: &Attribute) {
        if attribute.path().is_ident("serde") && mentions_any(&attribute.meta, &["untagged", "tag", "flatten"]) {
            self.0.at(attribute, messages::NO_FORM);
        }
    }
}
