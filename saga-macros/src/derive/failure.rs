//! `#[derive(Failure)]`: classifies each variant of an error by what it proves about the effect. A variant without a
//! class is a compile error.

use super::{allowed, field, krate, members, named_field, text};
use crate::check::is;
use crate::errors::Errors;
use crate::library::Library;
use crate::lint::Lint;
use crate::messages;
use crate::model::arguments;
use crate::syntax::type_ident;
use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Attribute, Data, DeriveInput, Field, Fields, LitStr, Member, Type};

/// The `#[failure(..)]` settings of a variant or struct.
#[derive(Default)]
struct Declared {
    class: Option<Class>,
    code: Option<LitStr>,
    reference: Option<Member>,
    retry_after: Option<Member>,
    allows_its_class: bool,
    /// The span of `unanswered`.
    unanswered: Option<Span>,
}

enum Class {
    /// A class that the attribute names.
    Fixed(Ident),
    /// The class of the error in this field.
    Inner(Member),
}

pub(crate) fn expand(input: &DeriveInput, library: Library, errors: &mut Errors) -> TokenStream {
    let name = &input.ident;
    let mut derive = Derive {
        krate: krate(library, "failure", &input.attrs),
        is_generic: !input.generics.params.is_empty(),
        ..Derive::default()
    };
    errors.allow("failure", &allowed_lints(&input.attrs));
    match &input.data {
        Data::Enum(data) => {
            // A class on the enum applies to the variants that have none.
            let defaults: Vec<Attribute> =
                input.attrs.iter().filter(|attribute| classifies(attribute)).cloned().collect();
            for variant in &data.variants {
                let ident = &variant.ident;
                let inherited = if variant.attrs.iter().any(classifies) { &[] } else { defaults.as_slice() };
                let attributes = [variant.attrs.as_slice(), inherited].concat();
                let path = quote!(Self::#ident);
                derive.add(&Variant { path, name: ident, attributes: &attributes, fields: &variant.fields }, errors);
            }
        }
        Data::Struct(data) => {
            derive.add(&Variant { path: quote!(Self), name, attributes: &input.attrs, fields: &data.fields }, errors);
        }
        Data::Union(_) => {
            errors.at(name, messages::FAILURE_UNION);
            return quote!();
        }
    }
    derive.implementation(input)
}

/// Returns the lint names in `#[failure(allow(..))]`.
fn allowed_lints(attributes: &[Attribute]) -> Vec<Ident> {
    let mut lints = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("failure")) {
        // Errors in other entries are reported when those entries are parsed.
        let _ = attribute.parse_nested_meta(|meta| {
            if meta.path.is_ident("allow") {
                lints.extend(allowed(&meta)?);
            } else if meta.input.peek(syn::Token![=]) {
                meta.value()?.parse::<syn::Expr>()?;
            }
            Ok(())
        });
    }
    lints
}

/// One variant of the enum, or the whole struct.
struct Variant<'a> {
    /// `Self::Name`, or `Self` for a struct.
    path: TokenStream,
    name: &'a Ident,
    attributes: &'a [Attribute],
    fields: &'a Fields,
}

/// Collects the generated code, variant by variant. Each list of match arms becomes one method of `Failure`.
#[derive(Default)]
struct Derive {
    krate: TokenStream,
    is_generic: bool,
    class_arms: Vec<TokenStream>,
    basis_arms: Vec<TokenStream>,
    code_arms: Vec<TokenStream>,
    reference_arms: Vec<TokenStream>,
    retry_after_arms: Vec<TokenStream>,
    /// The expression that builds the variant that is marked `unanswered`.
    unanswered: Option<TokenStream>,
}

impl Derive {
    /// Adds the match arms of one variant, and reports the mistakes in its settings.
    fn add(&mut self, variant: &Variant<'_>, errors: &mut Errors) {
        let mut declared = declared(variant.attributes, variant.fields, variant.name, errors);
        if let Some(at) = declared.unanswered {
            let earlier = self.unanswered.replace(unanswered_value(&variant.path, variant.fields));
            if earlier.is_some() || variant.fields.len() > 1 {
                errors.push(syn::Error::new(at, messages::UNANSWERED_FORM));
            }
        }
        // Only `unanswered` may lack a class. `Unknown` is the fallback because it claims nothing.
        match declared.class.take().unwrap_or_else(|| Class::Fixed(format_ident!("Unknown"))) {
            Class::Fixed(class) => {
                self.add_fixed_class(variant, &class);
                if !self.is_generic && !declared.allows_its_class {
                    self.warn_of_overridden_class(variant, &class, errors);
                }
            }
            Class::Inner(member) => self.delegate_to_inner(variant, &member, &declared),
        }
        self.add_declared_details(variant, &declared);
    }

    fn add_fixed_class(&mut self, variant: &Variant<'_>, class: &Ident) {
        let krate = &self.krate;
        let path = &variant.path;
        self.class_arms.push(quote!(#path { .. } => #krate::contract::Class::#class,));
        self.basis_arms.push(basis(krate, path, class, variant.attributes, variant.fields));
    }

    /// Warns if the variant wraps an error that is a `Failure` too, whose own class the fixed class would override.
    fn warn_of_overridden_class(&self, variant: &Variant<'_>, class: &Ident, errors: &mut Errors) {
        let marked = variant.fields.iter().find(|field| is_marked(field, "from") || is_marked(field, "source"));
        let Some(marked) = marked else { return };
        let wrapped = unboxed(&marked.ty).unwrap_or_else(|| marked.ty.clone());
        errors.warn_if(class.span(), &is(&self.krate, &wrapped, &quote!(FAILURE)), messages::OVERRIDDEN_CLASS);
    }

    /// Adds the arms that ask the error in `member`, for the class and for each detail that the variant leaves open.
    fn delegate_to_inner(&mut self, variant: &Variant<'_>, member: &Member, declared: &Declared) {
        let krate = &self.krate;
        let path = &variant.path;
        let unbox = unboxing(variant.fields, member);
        let arm = |method: TokenStream| quote!(#path { #member: inner, .. } => #krate::Failure::#method(#unbox inner),);
        self.class_arms.push(arm(quote!(class)));
        self.basis_arms
            .push(quote!(#path { #member: inner, .. } => #krate::Failure::__basis(#unbox inner).inherited(),));
        if declared.code.is_none() {
            self.code_arms.push(arm(quote!(code)));
        }
        if declared.reference.is_none() {
            self.reference_arms.push(arm(quote!(reference)));
        }
        if declared.retry_after.is_none() {
            self.retry_after_arms.push(arm(quote!(retry_after)));
        }
    }

    /// Adds the arms for the variant's own `code`, `reference` and `retry_after`.
    fn add_declared_details(&mut self, variant: &Variant<'_>, declared: &Declared) {
        let path = &variant.path;
        if let Some(code) = &declared.code {
            self.code_arms.push(quote!(#path { .. } => ::core::option::Option::Some(#code),));
        }
        if let Some(member) = &declared.reference {
            let value = match is_option(variant.fields, member) {
                true => quote!(reference.as_ref().map(::std::string::ToString::to_string)),
                false => quote!(::core::option::Option::Some(::std::string::ToString::to_string(reference))),
            };
            self.reference_arms.push(quote!(#path { #member: reference, .. } => #value,));
        }
        if let Some(member) = &declared.retry_after {
            // `Into` accepts both a `Duration` and an `Option<Duration>`.
            self.retry_after_arms.push(quote!(#path { #member: wait, .. } => ::core::convert::Into::into(*wait),));
        }
    }

    /// Generates the `Failure` impl, and the conversion from `StepError` if a variant is marked `unanswered`.
    fn implementation(&self, input: &DeriveInput) -> TokenStream {
        let Derive { krate, class_arms, .. } = self;
        let name = &input.ident;
        let (generics, types, clause) = input.generics.split_for_impl();
        let class = match class_arms.is_empty() {
            true => quote!(match *self {}),
            false => quote!(match self { #(#class_arms)* }),
        };
        let code = optional_method(quote!(code), quote!(&str), &self.code_arms);
        let reference = optional_method(quote!(reference), quote!(::std::string::String), &self.reference_arms);
        let retry_after = optional_method(quote!(retry_after), quote!(::core::time::Duration), &self.retry_after_arms);
        let basis = basis_method(krate, &self.basis_arms);
        let conversion = self.unanswered.as_ref().map(|unanswered| conversion(input, krate, unanswered));
        quote! {
            #conversion
            impl #generics #krate::Failure for #name #types #clause {
                fn class(&self) -> #krate::contract::Class { #class }
                #code
                #reference
                #retry_after
                #basis
            }
        }
    }
}

/// Generates a method that returns `Option<value>`. Without arms, the trait's default applies.
fn optional_method(name: TokenStream, value: TokenStream, arms: &[TokenStream]) -> Option<TokenStream> {
    if arms.is_empty() {
        return None;
    }
    Some(quote! {
        #[allow(unreachable_patterns)]
        fn #name(&self) -> ::core::option::Option<#value> {
            match self { #(#arms)* _ => ::core::option::Option::None }
        }
    })
}

fn basis_method(krate: &TokenStream, arms: &[TokenStream]) -> Option<TokenStream> {
    if arms.is_empty() {
        return None;
    }
    Some(quote! {
        fn __basis(&self) -> #krate::__private::Basis {
            match self { #(#arms)* }
        }
    })
}

/// Generates `&**`, which turns a `&Box<T>` into a `&T`, if the field is a `Box`.
fn unboxing(fields: &Fields, member: &Member) -> Option<TokenStream> {
    field(fields, member).and_then(|field| unboxed(&field.ty)).map(|_| quote!(&**))
}

/// Generates the arm of `Failure::__basis` for a variant that has its own class.
fn basis(
    krate: &TokenStream,
    path: &TokenStream,
    class: &Ident,
    attributes: &[Attribute],
    fields: &Fields,
) -> TokenStream {
    // The trait's default asks `Error::source`, which does not reveal the inner error of a transparent variant.
    let wraps_an_error = fields.iter().any(is_source) || attributes.iter().any(is_transparent);
    match inner(fields) {
        Some(member) if wraps_an_error => {
            let unbox = unboxing(fields, &member);
            quote!(#path { #member: inner, .. } => {
                #[allow(unused_imports)]
                use #krate::__private::generated::Foreign as _;
                #krate::__private::generated::Wrapped(#unbox inner).basis()
            })
        }
        _ if class == "Refused" => quote!(#path { .. } => #krate::__private::Basis::Answer,),
        _ => quote!(#path { .. } => #krate::__private::Basis::Declared,),
    }
}

fn is_transparent(attribute: &Attribute) -> bool {
    attribute.path().is_ident("error") && attribute.parse_args::<Ident>().is_ok_and(|name| name == "transparent")
}

/// Generates the variant that holds the variable `__unanswered`.
fn unanswered_value(variant: &TokenStream, fields: &Fields) -> TokenStream {
    let unanswered = quote!(__unanswered);
    let value = |Field { ty, .. }: &Field| match type_ident(ty) {
        // A variant with several fields has already been reported.
        _ if fields.len() > 1 => quote!(::core::option::Option::None.unwrap()),
        Some(name) if name == "Unanswered" => unanswered.clone(),
        _ => {
            quote_spanned!(ty.span()=> <#ty as ::core::convert::From<::std::string::String>>::from(#unanswered.message))
        }
    };
    let members = members(fields);
    let values = fields.iter().map(value);
    quote!(#variant { #(#members: #values),* })
}

/// Generates `From<StepError<Self>>`.
fn conversion(input: &DeriveInput, krate: &TokenStream, unanswered: &TokenStream) -> TokenStream {
    let name = &input.ident;
    let (generics, types, clause) = input.generics.split_for_impl();
    quote! {
        #[automatically_derived]
        #[allow(clippy::useless_conversion, clippy::init_numbered_fields)]
        impl #generics ::core::convert::From<#krate::StepError<Self>> for #name #types #clause {
            fn from(__error: #krate::StepError<Self>) -> Self {
                match __error {
                    #krate::StepError::Failed(__error) => __error,
                    #krate::StepError::Unanswered(__unanswered) => #unanswered,
                }
            }
        }
    }
}

fn is_number(ty: &Type) -> bool {
    let Type::Path(path) = ty else { return false };
    let name = path.path.get_ident().map(ToString::to_string).unwrap_or_default();
    name.strip_prefix(['u', 'i', 'f']).is_some_and(|bits| bits == "size" || bits.parse::<u8>().is_ok())
}

/// Parses the `#[failure(..)]` attributes of a variant or struct. A missing class is reported at `at`.
fn declared(attributes: &[Attribute], fields: &Fields, at: &dyn ToTokens, errors: &mut Errors) -> Declared {
    let mut declared = Declared::default();
    let mut failed = false;
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("failure")) {
        let parsed = attribute.parse_nested_meta(|meta| {
            let class = ["transient", "refused", "unknown"].into_iter().find(|class| meta.path.is_ident(class));
            let is_a_class = class.is_some() || meta.path.is_ident("inner");
            if is_a_class && declared.class.is_some() {
                return Err(meta.error(messages::TWO_CLASSES));
            }
            if let Some(class) = class {
                let mut variant = class.to_owned();
                variant[..1].make_ascii_uppercase();
                let at = meta.path.span();
                declared.class = Some(Class::Fixed(Ident::new(&variant, at)));
            } else if meta.path.is_ident("inner") {
                let inner = inner(fields).ok_or_else(|| meta.error(messages::NO_INNER_FAILURE))?;
                declared.class = Some(Class::Inner(inner));
            } else if meta.path.is_ident("unanswered") {
                declared.unanswered = Some(meta.path.span());
            } else if meta.path.is_ident("code") {
                declared.code = Some(text(&meta, "code")?);
            } else if meta.path.is_ident("reference") {
                declared.reference = Some(named_field(&meta, meta.value()?.parse()?, fields)?.0);
            } else if meta.path.is_ident("retry_after") {
                let (member, ty) = named_field(&meta, meta.value()?.parse()?, fields)?;
                if is_number(ty) {
                    return Err(syn::Error::new_spanned(ty, messages::WAIT_NO_DURATION));
                }
                declared.retry_after = Some(member);
            } else if meta.path.is_ident("allow") {
                declared.allows_its_class = allowed(&meta)?.iter().any(|name| name == Lint::OverriddenClass.name());
            } else if meta.path.is_ident("crate") {
                meta.value()?.parse::<syn::Path>()?;
            } else {
                return Err(meta.error(messages::FAILURE_FORM));
            }
            Ok(())
        });
        if let Err(error) = parsed {
            failed = true;
            errors.push(error);
        }
    }
    let is_unclassified = declared.class.is_none() && declared.unanswered.is_none();
    if is_unclassified && !failed {
        errors.at(at, messages::unclassified(&at.to_token_stream()));
    }
    if let (Some(Class::Fixed(class)), Some(member)) = (&declared.class, &declared.retry_after)
        && class == "Refused"
    {
        errors.at(member, messages::WAIT_OF_REFUSED);
    }
    declared
}

/// Returns whether the attribute declares a class.
fn classifies(attribute: &Attribute) -> bool {
    let Some(list) = attribute.meta.require_list().ok().filter(|list| list.path.is_ident("failure")) else {
        return false;
    };
    let tokens = Vec::from_iter(list.tokens.clone().into_iter().map(|token| token.to_string()));
    // A value, as in `reference = inner`, names a field.
    let mut names = tokens.split(|token| token == ",").filter_map(<[String]>::first);
    names.any(|name| ["transient", "refused", "unknown", "inner"].contains(&name.as_str()))
}

/// Returns the field that holds a variant's inner error: the one marked as the source, or else the only one.
fn inner(fields: &Fields) -> Option<Member> {
    let index = if fields.len() == 1 { 0 } else { fields.iter().position(is_source)? };
    members(fields).nth(index)
}

fn is_source(field: &Field) -> bool {
    ["from", "source"].iter().any(|name| is_marked(field, name))
        || field.ident.as_ref().is_some_and(|name| name == "source")
}

fn is_marked(field: &Field, name: &str) -> bool {
    field.attrs.iter().any(|attribute| attribute.path().is_ident(name))
}

/// Returns the `T` of `Box<T>`. Large errors are often boxed.
fn unboxed(ty: &Type) -> Option<Type> {
    arguments(ty, "Box")?.pop()
}

fn is_option(fields: &Fields, member: &Member) -> bool {
    field(fields, member).and_then(|field| type_ident(&field.ty)).is_some_and(|name| name == "Option")
}

#[cfg(test)]
mod tests {
    use syn::parse_quote;

    #[test]
    fn a_field_with_the_name_of_a_class_is_no_class() {
        assert!(!super::classifies(&parse_quote!(#[failure(reference = inner)])));
        assert!(super::classifies(&parse_quote!(#[failure(reference = id, inner)])));
    }
}
