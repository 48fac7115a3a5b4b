//! Generates the function of a part, whose future names the part so that a body test can stub it.

use crate::model::SagaModel;
use crate::syntax::mentions_any;
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::{FnArg, GenericParam, Pat, ReturnType};

/// Wraps the user's function. Returns `None` if the part cannot be stubbed, and so stays as it was written.
pub(super) fn stubbable(part: &SagaModel) -> Option<TokenStream> {
    let krate = &part.krate;
    let item = &part.item;
    let mut signature = part.item.signature.clone();
    let ReturnType::Type(_, result) = &item.signature.output else { return None };
    let generics = Vec::from_iter(item.signature.generics.params.iter().filter_map(|parameter| match parameter {
        GenericParam::Type(parameter) => Some(&parameter.ident),
        GenericParam::Const(parameter) => Some(&parameter.ident),
        GenericParam::Lifetime(_) => None,
    }));
    // A stub's result is passed as `Any`, so it must be one type that borrows nothing.
    let is_generic = generics.iter().any(|name| mentions_any(result, &[&name.to_string()]));
    if is_generic || mentions_any(result, &["impl"]) || may_borrow(result) || has_macro_or_never(result) {
        return None;
    }
    let mut arguments = Vec::new();
    for (position, input) in signature.inputs.iter_mut().enumerate() {
        let FnArg::Typed(input) = input else { return None };
        // Only an `async fn` may elide a lifetime inside `impl Trait`, and a `cfg` could remove the parameter.
        if mentions_any(&input.ty, &["impl"]) && may_borrow(&input.ty)
            || has_macro_or_never(&input.ty)
            || !input.attrs.is_empty()
        {
            return None;
        }
        let name = match &*input.pat {
            Pat::Ident(binding)
                if !binding.ident.to_string().starts_with('_') && binding.ident != item.signature.ident =>
            {
                binding.ident.clone()
            }
            _ => format_ident!("input_{position}_"),
        };
        *input.pat = Pat::Verbatim(name.to_token_stream());
        arguments.push(name);
    }
    let name = &item.signature.ident;
    let saga = arguments.first()?;
    let visibility = &item.visibility;
    signature.asyncness = None;
    signature.output = syn::parse_quote! {
        -> #krate::__private::generated::PartCall<#name, impl ::core::future::Future<Output = #result>>
    };
    let shown = &item.attributes.shown;
    let everywhere = &item.attributes.everywhere;
    let written = super::conversions::explicit(part, item.named(name));
    Some(quote! {
        #(#shown)* #(#everywhere)* #visibility #signature {
            #written
            #krate::__private::generated::part_call(#saga, |stubbed_| {
                #krate::__private::generated::unpack_stub::<
                    dyn ::core::marker::Send + ::core::ops::FnOnce(&()) -> #result
                >(stubbed_)(&())
            })(#name::<#(#generics),*>(#(#arguments),*))
        }
    })
}

fn may_borrow(ty: &impl ToTokens) -> bool {
    ty.to_token_stream().to_string().contains(['&', '\''])
}

/// A macro may expand to any type, and `!` cannot be written as the output of a future.
fn has_macro_or_never(ty: &impl ToTokens) -> bool {
    ty.to_token_stream().to_string().contains('!')
}
