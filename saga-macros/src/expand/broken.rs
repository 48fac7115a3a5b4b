//! The fallback expansion of a step or saga with an invalid signature.
//!
//! Its associated types resolve to rustc's internal `{type error}`, for which rustc reports no follow-up errors.

use super::inputs::journal_name;
use crate::errors::Errors;
use crate::model::{SagaModel, StepModel};
use crate::parse::FunctionItem;
use proc_macro2::TokenStream;
use quote::quote;
use syn::FnArg;

/// Expands an invalid step. One of its errors is emitted inside `Output`, which makes `Output` a `{type error}`.
pub(super) fn step(step: &StepModel, errors: &mut Errors) -> TokenStream {
    let krate = &step.krate;
    let item = &step.item;
    if let Some(FnArg::Receiver(_)) = item.signature.inputs.first() {
        let visibility = &item.visibility;
        return quote!(#visibility #item);
    }
    let marker = super::text::marker(item);
    let error = errors.take().unwrap_or_default();
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    let contract = super::step::contract(step);
    let outline = super::text::code(&step.settings, &super::step::outline(step));
    let error_type = quote!(<#name as #krate::Step>::Output);
    let callee = callee(item, &error_type);
    quote! {
        #marker
        #(#everywhere)*
        impl #krate::Step for #name {
            #outline
            #contract
            type Env = #error_type;
            type Lookup = #error_type;
            type Output = <[(); #error] as ::core::iter::Iterator>::Item;
            type Error = #error_type;
            fn act(_: #krate::__private::Attempt<'_, Self>) -> #krate::__private::Attempt<'_, Self> {
                #[allow(dead_code)]
                #item
                loop {}
            }
        }
        #callee
    }
}

/// Expands an invalid saga in the same way.
pub(super) fn saga(saga: &SagaModel, errors: &mut Errors) -> TokenStream {
    let krate = &saga.krate;
    let item = &saga.item;
    if let Some(FnArg::Receiver(_)) = item.signature.inputs.first() {
        let visibility = &item.visibility;
        return quote!(#visibility #item);
    }
    let marker = super::text::marker(item);
    let error = errors.take().unwrap_or_default();
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    let error_type = quote!(<#name as #krate::SagaType>::Output);
    let callee = callee(item, &error_type);
    let text = super::outline::text(["", &journal_name(name), "1", "", "", "", "", ""]);
    let site = super::text::code(&saga.settings, &super::saga::site(name));
    quote! {
        #marker
        #(#everywhere)*
        const _: () = {
            impl #krate::SagaType for #name {
                const OUTLINE: &'static str = #text;
                const STEPS: #krate::__private::outline::Chain<#krate::definition::NodeKind> = #krate::__private::nodes::<()>();
                type Machine = #krate::__private::Machine<0, 0>;
                type Output = <[(); #error] as ::core::iter::Iterator>::Item;
                type Error = #error_type;
                fn body<'a>(_: &'a mut #krate::Saga, _: &#krate::__private::InputReader<'_>) -> #krate::__private::Begun<'a, Self> {
                    #[allow(dead_code)]
                    #item
                    loop {}
                }
            }
            impl<P> #krate::RunsOn<P> for #name {
                fn register(_: &mut #krate::__private::StepTable<P>) {}
            }
            impl<M> #krate::Awaits<M> for #name {}
            impl<P> #krate::ChildrenRunOn<P> for #name {}
            #site
        };
        #callee
    }
}

/// Generates the item that users call. It is a constant of type `{type error}`, because calls of a function would also
/// get errors for mismatched arguments.
fn callee(item: &FunctionItem, error_type: &TokenStream) -> TokenStream {
    let visibility = &item.visibility;
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    quote! {
        #(#everywhere)*
        #[allow(non_upper_case_globals, missing_docs, dead_code, unreachable_pub)]
        #visibility const #name: #error_type = ::core::panic!();
    }
}
