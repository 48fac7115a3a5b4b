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
    let krate = krate(library, "failure", &input.attrs);
    let name = &input.ident;
    let (generics, types, clause) = input.generics.split_for_impl();
    let (mut classes, mut codes, mut references, mut waits) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let (mut allows, mut bases) = (Vec::new(), Vec::new());
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("failure")) {
        // Errors in other entries are reported when those entries are parsed.
        let _ = attribute.parse_nested_meta(|meta| match meta.path.is_ident("allow") {
            true => allowed(&meta).map(|names| allows.extend(names)),
            false if meta.input.peek(syn::Token![=]) => meta.value()?.parse::<syn::Expr>().map(drop),
            false => Ok(()),
        });
    }
    errors.allow("failure", &allows);
    let mut unanswered = None;
    // Adds the match arms of one variant, or of the struct, to the lists above. Each list becomes one method.
    let mut add_variant = |path: TokenStream, at: &dyn ToTokens, attributes: &[Attribute], fields: &Fields| {
        let declared = declared(attributes, fields, at, errors);
        if let Some(at) = declared.unanswered
            && (unanswered.replace(unanswered_value(&path, fields)).is_some() || fields.len() > 1)
        {
            errors.push(syn::Error::new(at, messages::UNANSWERED_FORM));
        }
        // Only `unanswered` may lack a class. `Unknown` is the fallback because it claims nothing.
        match declared.class.unwrap_or_else(|| Class::Fixed(format_ident!("Unknown"))) {
            Class::Fixed(class) => {
                classes.push(quote!(#path { .. } => #krate::contract::Class::#class,));
                bases.push(basis(&krate, &path, &class, attributes, fields));
                if input.generics.params.is_empty() {
                    let marked = fields.iter().find(|field| is_marked(field, "from") || is_marked(field, "source"));
                    let wrapped = marked.map(|field| unboxed(&field.ty).unwrap_or_else(|| field.ty.clone()));
                    if let Some(ty) = wrapped.filter(|_| !declared.allows_its_class) {
                        errors.warn_if(class.span(), &is(&krate, &ty, &quote!(FAILURE)), messages::OVERRIDDEN_CLASS);
                    }
                }
            }
            Class::Inner(member) => {
                let boxed = field(fields, &member).and_then(|field| unboxed(&field.ty)).map(|_| quote!(&**));
                let inner = |method: TokenStream| quote!(#path { #member: inner, .. } => #krate::Failure::#method(#boxed inner),);
                classes.push(inner(quote!(class)));
                bases.push(quote!(#path { #member: inner, .. } => #krate::Failure::__basis(#boxed inner).inherited(),));
                if declared.code.is_none() {
                    codes.push(inner(quote!(code)));
                }
                if declared.reference.is_none() {
                    references.push(inner(quote!(reference)));
                }
                if declared.retry_after.is_none() {
                    waits.push(inner(quote!(retry_after)));
                }
            }
        }
        if let Some(code) = declared.code {
            codes.push(quote!(#path { .. } => ::core::option::Option::Some(#code),));
        }
        if let Some(member) = declared.reference {
            let value = match is_option(fields, &member) {
                true => quote!(reference.as_ref().map(::std::string::ToString::to_string)),
                false => quote!(::core::option::Option::Some(::std::string::ToString::to_string(reference))),
            };
            references.push(quote!(#path { #member: reference, .. } => #value,));
        }
        if let Some(member) = declared.retry_after {
            // `Into` accepts both a `Duration` and an `Option<Duration>`.
            waits.push(quote!(#path { #member: wait, .. } => ::core::convert::Into::into(*wait),));
        }
    };
    match &input.data {
        Data::Enum(data) => {
            // A class on the enum applies to the variants that have none.
            let defaults: Vec<Attribute> =
                input.attrs.iter().filter(|attribute| classifies(attribute)).cloned().collect();
            for variant in &data.variants {
                let ident = &variant.ident;
                let inherited = if variant.attrs.iter().any(classifies) { &[] } else { defaults.as_slice() };
                let attributes = [variant.attrs.as_slice(), inherited].concat();
                add_variant(quote!(Self::#ident), ident, &attributes, &variant.fields);
            }
        }
        Data::Struct(data) => add_variant(quote!(Self), name, &input.attrs, &data.fields),
        Data::Union(_) => {
            errors.at(name, messages::FAILURE_UNION);
            return quote!();
        }
    }
    // Build the methods from the arms.
    let class = match classes.is_empty() {
        true => quote!(match *self {}),
        false => quote!(match self { #(#classes)* }),
    };
    let optional_method = |name: TokenStream, value: TokenStream, arms: &[TokenStream]| {
        (!arms.is_empty()).then(|| {
            quote! {
                #[allow(unreachable_patterns)]
                fn #name(&self) -> ::core::option::Option<#value> {
                    match self { #(#arms)* _ => ::core::option::Option::None }
                }
            }
        })
    };
    let code = optional_method(quote!(code), quote!(&str), &codes);
    let reference = optional_method(quote!(reference), quote!(::std::string::String), &references);
    let retry_after = optional_method(quote!(retry_after), quote!(::core::time::Duration), &waits);
    let basis = (!bases.is_empty()).then(|| {
        quote! {
            fn __basis(&self) -> #krate::__private::Basis {
                match self { #(#bases)* }
            }
        }
    });
    let conversion = unanswered.map(|unanswered| conversion(input, &krate, &unanswered));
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
            let boxed = field(fields, &member).and_then(|field| unboxed(&field.ty)).map(|_| quote!(&**));
            quote!(#path { #member: inner, .. } => {
                #[allow(unused_imports)]
                use #krate::__private::generated::Foreign as _;
                #krate::__private::generated::Wrapped(#boxed inner).basis()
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
        // This has been reported.
        _ if fields.len() > 1 => quote!(::core::option::Option::None.unwrap()),
        Some(name) if name == "Unanswered" => unanswered.clone(),
        _ => {
            quote_spanned!(ty.span()=> <#ty as ::core::convert::From<::std::string::String>>::from(#unanswered.message))
        }
    };
    let (members, values) = (members(fields), fields.iter().map(value));
    quote!(#variant { #(#members: #values),* })
}

/// Generates `From<StepError<Self>>`.
fn conversion(input: &DeriveInput, krate: &TokenStream, unanswered: &TokenStream) -> TokenStream {
    let (name, (generics, types, clause)) = (&input.ident, input.generics.split_for_impl());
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

fn declared(attributes: &[Attribute], fields: &Fields, at: &dyn ToTokens, errors: &mut Errors) -> Declared {
    let mut declared = Declared::default();
    let mut failed = false;
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("failure")) {
        let parsed = attribute.parse_nested_meta(|meta| {
            let class = ["transient", "refused", "unknown"].into_iter().find(|class| meta.path.is_ident(class));
            if declared.class.is_some() && (class.is_some() || meta.path.is_ident("inner")) {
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
    if declared.class.is_none() && declared.unanswered.is_none() && !failed {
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
    let index = fields.iter().position(is_source).or((fields.len() == 1).then_some(0))?;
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
