//! `#[main]`: runs an `async fn` on a runtime that the library starts.

use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use crate::parse::FunctionItem;
use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;

pub(crate) fn expand(library: Library, arguments: TokenStream, tokens: TokenStream) -> TokenStream {
    let mut errors = Errors::default();
    let item = FunctionItem::read(tokens.clone()).ok();
    let Some(item) = item.filter(|item| item.signature.asyncness.is_some() && item.signature.inputs.is_empty()) else {
        errors.at(tokens.clone().into_iter().next(), messages::MAIN_FORM);
        return errors.put_behind(tokens);
    };
    if !arguments.is_empty() {
        errors.at(arguments, messages::MAIN_ARGUMENTS);
    }
    let library = Ident::new(library.name(), Span::call_site());
    let visibility = &item.visibility;
    let name = &item.signature.ident;
    let result = &item.signature.output;
    let shown = &item.attributes.shown;
    errors.put_behind(quote! {
        #(#shown)*
        #visibility fn #name() #result {
            #item
            ::#library::__private::block_on(#name())
        }
    })
}
