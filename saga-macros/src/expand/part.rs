//! Expands `#[part]` to the user's function and a marker type that holds its graph.

use super::part_function::stubbable;
use super::saga::{
    assertions, fallback, imports, order, placeholder_macros, reading, registration, shapes, signals_of_parts, steps,
};
use super::{conversions, notes, outline, text};
use crate::check::is;
use crate::errors::Errors;
use crate::model::{Graph, SagaModel, arguments, evidence_in};
use crate::syntax::mentions_any;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{ReturnType, Type};

pub(crate) fn expand(part: &SagaModel, errors: &Errors) -> TokenStream {
    let krate = &part.krate;
    let item = &part.item;
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    let function = item.as_written();
    if !part.callable {
        return function;
    }
    // An invalid part still implements `Part`, so that its callers get no follow-up errors.
    let is_sound = errors.is_empty() && part.body.is_some();
    let incomplete = Graph::incomplete();
    let (graph, precise) = if is_sound { (&part.graph, part.checked()) } else { (&incomplete, &incomplete) };
    let function =
        if is_sound { stubbable(part).unwrap_or_else(|| conversions::explicit(part, function)) } else { function };
    let marker = text::marker(item);
    let fallback = fallback(part);
    let imports = imports(part);
    let steps =
        text::code(&part.settings, &format!("::saga_core::__private::nodes::<{}>()", steps(&outline::steps(graph))));
    let readings = [
        reading(part, graph, "__Recorded", "RECORDED", &steps),
        reading(part, precise, "__Reading", "PRECISE", &steps),
    ];
    let assertions = if is_sound { assertions(part, precise, "in_part") } else { Vec::new() };
    let warnings = if is_sound { errors.flow_warnings().clone() } else { TokenStream::new() };
    let facts = if is_sound { vec![notes::since(part).unwrap_or_default(), facts(part)] } else { Vec::new() };
    let order =
        if assertions.is_empty() && warnings.is_empty() { String::new() } else { order(part, "read::<__Reading>") };
    let remainder =
        text::code(&part.settings, &[registration(part, graph), placeholder_macros(&part.graph), order].concat());
    let shapes = shapes(graph);
    let of_parts = signals_of_parts(krate, graph);
    let children = text::code(&part.settings, &super::children::implementation(name, graph));
    quote! {
        #function
        #marker
        #(#everywhere)*
        const _: () = { #fallback {
            impl #krate::__private::Part for #name {
                type Recorded = __Recorded;
                type Precise = __Reading;
                #(#facts)*
                fn signals() -> ::std::vec::Vec<#krate::__private::SignalShape> {
                    [::std::vec![#(#shapes),*] #(, #of_parts)*].concat()
                }
            }
            impl #krate::__private::Site for #name {
                const NODE: #krate::definition::NodeKind = #krate::definition::NodeKind::NotJournaled("part");
            }
            impl<P> #krate::__private::SiteOn<P> for #name {}
            impl<P> #krate::__private::generated::PartOn<P> for #name #remainder
            #imports
            #children
            #(#readings)*
            #(#assertions)*
            #warnings
        } };
    }
}

/// Generates the constants that the lints in a part's callers evaluate.
fn facts(part: &SagaModel) -> TokenStream {
    let krate = &part.krate;
    let ReturnType::Type(_, result) = &part.item.signature.output else { return TokenStream::new() };
    let steps = evidence_in(result);
    let evidence = if steps.is_empty() {
        quote!()
    } else {
        quote!(const RETURNS_EVIDENCE: bool = #(<#steps as #krate::Step>::CONTRACT.is_compensable())||*;)
    };
    let output = arguments(result, "Result").and_then(|sides| sides.into_iter().next());
    let whole = output.as_ref().and_then(|output| arguments(output, "Done")?.into_iter().next());
    let whole = whole.map(|step| quote!(const EVIDENCE: &'static str = <#step as #krate::Step>::CONTRACT.name;));
    let answer = output
        .filter(|output| steps.is_empty() && !part.is_generic(output))
        .and_then(|output| is_answer(krate, &output));
    let answer = answer.map(|is_answer| quote!(const RETURNS_AN_ANSWER: bool = #is_answer;));
    let longest_in_body = part.facts.longest_wait;
    let parts = part.parts();
    let wait = if longest_in_body > 0 || !parts.is_empty() {
        quote!(const LONGEST_WAIT: u64 = #krate::__private::generated::longest(&[#longest_in_body #(, <#parts as #krate::__private::Part>::LONGEST_WAIT)*]);)
    } else {
        quote!()
    };
    quote!(#evidence #whole #answer #wait)
}

/// Generates the condition under which the part only reads or waits, and its output can mean "no".
fn is_answer(krate: &syn::Path, output: &Type) -> Option<TokenStream> {
    let tokens = output.to_token_stream();
    // A dropped `Reply` has its own warning. A constant cannot name a lifetime or `impl`, which a macro may hide.
    let is_skipped = mentions_any(&tokens, &["Reply", "impl"]) || tokens.to_string().contains(['&', '\'', '!']);
    if is_skipped {
        return None;
    }
    let summary = quote!(<Self as #krate::__private::Part>::SUMMARY);
    let has_no_effect = quote!(#summary.only_reads || #summary.awaits_a_signal && !#summary.has_an_effect);
    let as_a_signal = is(krate, output, &quote!(SIGNAL_CAN_MEAN_NO));
    let can_mean_no = quote!(#krate::__private::generated::can_mean_no::<#output>() || #as_a_signal);
    Some(quote!((#can_mean_no) && (#has_no_effect)))
}
