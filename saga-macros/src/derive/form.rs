//! What `#[derive(Signal)]` says for people: who is asked, and the doc comments that become the words of a form.

use crate::errors::Errors;
use crate::messages;
use crate::model::mentions;
use crate::parse::{Value, literal};
use crate::table::Takes;
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Attribute, Data, DeriveInput, Expr, ExprLit, Fields, Ident, Lit, LitStr, Member, Meta};

/// `ask`, `remind` and `approval`.
#[derive(Default)]
pub(super) struct Asking {
    ask: Option<LitStr>,
    remind: Option<u64>,
    two_people: bool,
    /// Where the first one stands that means nothing without `ask`.
    needs_ask: Option<Span>,
}

impl Asking {
    /// Reads an entry of `#[signal(..)]`, and says whether it is one of these.
    pub(super) fn read(&mut self, meta: &ParseNestedMeta<'_>) -> syn::Result<bool> {
        let (name, takes, example) = match meta.path.get_ident().map(Ident::to_string).as_deref() {
            Some("ask") => ("ask", Takes::Text, "ask = \"editors\""),
            Some("remind") => ("remind", Takes::Duration, "remind = \"4h\""),
            Some("approval") => {
                ("approval", Takes::QuotedOrInside("two", crate::table::Place::Approval), "approval = \"two\"")
            }
            _ => return Ok(false),
        };
        let given = meta
            .value()
            .and_then(|value| value.parse())
            .map_err(|_| meta.error(messages::form_on_a_signal(name, example)))?;
        match literal(name, takes, example, given)? {
            Value::Text(team) => self.ask = Some(team),
            Value::Micros(micros) => self.remind = Some(micros),
            _ => self.two_people = true,
        }
        self.needs_ask = self.needs_ask.or((name != "ask").then(|| meta.path.span()));
        Ok(true)
    }

    pub(super) fn check(&self, input: &DeriveInput, is_a_request: bool, errors: &mut Errors) {
        match (&self.ask, self.needs_ask) {
            (Some(team), _) if is_a_request => errors.at(team, messages::ASKED_REQUEST),
            (Some(_), _) => Shapeless(errors).visit_derive_input(input),
            (None, Some(at)) if errors.is_empty() => errors.push(syn::Error::new(at, messages::ONLY_WITH_ASK)),
            _ => {}
        }
    }

    /// The constant of `Signal` for all that.
    pub(super) fn form(&self, krate: &TokenStream, input: &DeriveInput, matching: Option<&Member>) -> TokenStream {
        let some = |value: Option<TokenStream>| {
            value.map_or_else(
                || quote!(::core::option::Option::None),
                |value| quote!(::core::option::Option::Some(#value)),
            )
        };
        let mut docs = vec![(String::new(), doc(&input.attrs))];
        let mut chosen = None;
        match &input.data {
            Data::Struct(data) => {
                docs.extend(of_fields("", &data.fields));
                chosen = matching
                    .and_then(|member| super::field(&data.fields, member))
                    .and_then(|field| Some(name(field.ident.as_ref()?, &field.attrs)));
            }
            Data::Enum(data) => {
                for variant in &data.variants {
                    let name = name(&variant.ident, &variant.attrs);
                    docs.push((name.clone(), doc(&variant.attrs)));
                    docs.extend(of_fields(&format!("{name}."), &variant.fields));
                }
            }
            Data::Union(_) => {}
        }
        let docs = docs.iter().map(|(path, doc)| quote!((#path, #doc)));
        let (ask, two_people) = (some(self.ask.as_ref().map(ToTokens::to_token_stream)), self.two_people);
        let remind = some(self.remind.map(|micros| quote!(::core::time::Duration::from_micros(#micros))));
        let matching = some(chosen.map(|name| quote!(#name)));
        quote! {
            const FORM: #krate::__private::SignalForm =
                #krate::__private::SignalForm { ask: #ask, remind: #remind, two_people: #two_people, matching: #matching, docs: &[#(#docs),*] };
        }
    }
}

fn of_fields(before: &str, fields: &Fields) -> Vec<(String, String)> {
    let named = fields.iter().filter_map(|field| Some((name(field.ident.as_ref()?, &field.attrs), doc(&field.attrs))));
    named.map(|(name, doc)| (format!("{before}{name}"), doc)).collect()
}

/// The name in the JSON, as far as `rename` says it.
fn name(name: &Ident, attributes: &[Attribute]) -> String {
    let serde = attributes.iter().filter(|attribute| attribute.path().is_ident("serde"));
    let entries = serde.filter_map(|attribute| {
        attribute.parse_args_with(syn::punctuated::Punctuated::<Meta, syn::Token![,]>::parse_terminated).ok()
    });
    entries.flatten().find_map(|entry| text_of(&entry, "rename")).unwrap_or_else(|| name.unraw().to_string())
}

/// The first paragraph of a doc comment, on one line. What follows is for programmers.
fn doc(attributes: &[Attribute]) -> String {
    let lines: Vec<String> = attributes.iter().filter_map(|attribute| text_of(&attribute.meta, "doc")).collect();
    let paragraph =
        lines.iter().map(|line| line.trim()).skip_while(|line| line.is_empty()).take_while(|line| !line.is_empty());
    paragraph.flat_map(str::split_whitespace).collect::<Vec<&str>>().join(" ")
}

fn text_of(meta: &Meta, name: &str) -> Option<String> {
    match meta {
        Meta::NameValue(entry) if let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = &entry.value => {
            entry.path.is_ident(name).then(|| text.value())
        }
        _ => None,
    }
}

/// Refuses what makes serde read a value in a way that has no shape.
struct Shapeless<'a>(&'a mut Errors);

impl Visit<'_> for Shapeless<'_> {
    fn visit_attribute(&mut self, attribute: &Attribute) {
        let has = |word: &str| mentions(attribute.meta.to_token_stream(), word);
        if attribute.path().is_ident("serde") && ["untagged", "tag", "flatten"].into_iter().any(has) {
            self.0.at(attribute, messages::NO_FORM);
        }
    }
}
