//! The expansion of `#[part]`: the user's function as it is, and a marker type that has its machine.

use super::saga::{
    anything, assertions, fallback, imports, order, reading, registers, shapes, signals_of_parts, steps,
};
use super::{outline, text};
use crate::errors::Errors;
use crate::model::SagaModel;
use proc_macro2::TokenStream;
use quote::quote;

pub(crate) fn expand(part: &SagaModel, errors: &Errors) -> TokenStream {
    let (krate, item, graph) = (&part.krate, &part.item, &part.graph);
    let (name, everywhere, function) = (&item.signature.ident, &item.attributes.everywhere, item.as_written());
    if graph.nodes.is_empty() {
        return function;
    }
    let (marker, fallback, imports) = (text::marker(item), fallback(part), imports(graph));
    let precise = part.precise.as_ref().unwrap_or(graph);
    let steps = text::code(&part.settings, &format!("::saga_core::nodes::<{}>()", steps(&outline::steps(graph))));
    let readings = [
        reading(part, graph, "__Recorded", "RECORDED", &steps),
        reading(part, precise, "__Reading", "PRECISE", &steps),
    ];
    let assertions = if errors.is_empty() { assertions(part, precise, "in_part") } else { Vec::new() };
    let order = if assertions.is_empty() { String::new() } else { order(part, "read::<__Reading>") };
    let besides = text::code(&part.settings, &[registers(graph), anything(graph), order].concat());
    let (shapes, of_parts) = (shapes(graph), signals_of_parts(krate, graph));
    quote! {
        #function
        #marker
        #(#everywhere)*
        const _: () = { #fallback {
            impl #krate::Part for #name {
                type Recorded = __Recorded;
                type Precise = __Reading;
                fn signals() -> ::std::vec::Vec<#krate::SignalShape> {
                    [::std::vec![#(#shapes),*] #(, #of_parts)*].concat()
                }
            }
            impl #krate::Site for #name {
                const NODE: #krate::definition::NodeKind = #krate::definition::NodeKind::NotJournaled("part");
            }
            impl<P> #krate::SiteOn<P> for #name #besides
            #imports
            #(#readings)*
            #(#assertions)*
        } };
    }
}
