//! Generates `saga_core::__private::notes`: facts about a body that its graph does not contain.

use crate::model::{Extent, Graph, Kind, SagaModel, Source};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use syn::Path;

/// Returns the notes as source text for the elements of an array. They refer to the name of `steps[n]` as `__STEPS[n]`.
fn elements(saga: &SagaModel, graph: &Graph, steps: &mut Vec<Path>) -> String {
    let mut calls = |source: &Source| calls(source, steps);
    let mut notes = Vec::new();
    for (from, node) in graph.nodes.iter().enumerate() {
        for (edge, settle) in node.next.iter().flat_map(|edge| edge.settles.iter().map(move |settle| (edge, settle))) {
            if settle.extent != Extent::Item {
                let to = edge.to;
                let calls = calls(&settle.source);
                let all = settle.extent == Extent::All;
                notes.push(format!("Settles {{ from: {from}, to: {to}, calls: {calls}, all: {all} }}"));
            }
        }
        if let Kind::Site(site) = &node.kind {
            if site.chooses {
                notes.push(format!("Chooses({from})"));
            }
            if site.matches {
                notes.push(format!("Matches({from})"));
            }
            if site.is_forever {
                notes.push(format!("Forever({from})"));
            }
            if graph.is_request(site) {
                notes.push(format!("Request({from})"));
            }
        }
    }
    // A race that is not a `first!` is an `all!` with `fail fast`. Its `Race` node directly precedes the fork.
    let forks = graph.forks.iter().filter(|fork| !fork.is_first).map(|fork| fork.nodes.start - 1);
    let failing_fast = forks.filter(|fork| matches!(graph.nodes[fork - 1].kind, Kind::Race));
    notes.extend(failing_fast.map(|fork| format!("FailsFast({fork})")));
    notes.extend(graph.returned.iter().map(|(source, field)| format!("Returns({}, {field:?})", calls(source))));
    notes.extend(graph.undone_calls.iter().map(|(undo, source)| format!("Undoes({undo}, {})", calls(source))));
    notes.extend(graph.hidden.iter().map(|source| format!("Hides({})", calls(source))));
    let name = &saga.item.signature.ident;
    if saga.settings.has("keeps") {
        notes.push(format!("Keeps(<{name} as ::saga_core::SagaType>::KEEPS)"));
    }
    if graph.is_incomplete {
        notes.push("Incomplete".to_owned());
    }
    notes.iter().map(|note| format!("::saga_core::__private::notes::Note::{note}, ")).collect()
}

fn calls(source: &Source, steps: &mut Vec<Path>) -> String {
    let calls = match source {
        Source::Node(call) => format!("At({call})"),
        Source::Field(part, field) => format!("Field({part}, {field:?})"),
        Source::Step(step) => {
            steps.push(step.clone());
            format!("Of(__STEPS[{}])", steps.len() - 1)
        }
    };
    format!("::saga_core::__private::notes::Calls::{calls}")
}

/// Generates the constants `NOTES` and `NOTES_OF_PARTS` of a `Reading` impl.
pub(super) fn constants(saga: &SagaModel, graph: &Graph) -> TokenStream {
    let mut steps = Vec::new();
    let krate = &saga.krate;
    let elements = elements(saga, graph, &mut steps);
    let of_parts = graph.sites().filter_map(|(node, site)| {
        let part = graph.alias(site.undone.filter(|path| saga.parts().contains(&graph.paths[*path]))?);
        Some((node, quote!(<#part as #krate::__private::Part>::EVIDENCE)))
    });
    let of_parameters =
        graph.undone_parameters.iter().map(|(node, step)| (*node, quote!(<#step as #krate::Step>::CONTRACT.name)));
    let undos = of_parts.chain(of_parameters).map(|(node, evidence)| {
        let node = Literal::usize_unsuffixed(node);
        quote!(#krate::__private::notes::Note::Undoes(#node, #krate::__private::notes::Calls::Of(#evidence)),)
    });
    let undos: TokenStream = undos.collect();
    let mut constants = TokenStream::new();
    if !elements.is_empty() || !undos.is_empty() {
        let elements = super::text::code(&saga.settings, &elements);
        let step_names = if steps.is_empty() {
            TokenStream::new()
        } else {
            quote!(const __STEPS: &[&str] = &[#(<#steps as #krate::Step>::CONTRACT.name),*];)
        };
        constants.extend(
            quote!(const NOTES: &'static [#krate::__private::notes::Note] = { #step_names &[#elements #undos] };),
        );
    }
    let calls: Vec<_> =
        graph.sites().filter(|(_, site)| site.is_part).map(|(_, site)| graph.alias(site.path)).collect();
    if !calls.is_empty() {
        constants.extend(quote!(const NOTES_OF_PARTS: &'static [&'static [#krate::__private::notes::Note]] = &[#(<#calls as #krate::__private::Part>::NOTES),*];));
    }
    constants
}

/// Generates the constant `SINCE` for a part, and for a saga that calls `since` or a part.
pub(super) fn since(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let graph = &saga.graph;
    let parts = graph.parts();
    let calls_since_or_a_part = !graph.since.is_empty() || !parts.is_empty();
    if !saga.is_part && !calls_since_or_a_part {
        return None;
    }
    let versions = graph.since.iter().map(|(version, _)| version);
    let removing = &graph.removing;
    let aliases = parts.iter().map(|path| graph.alias(*path));
    let nodes = graph.nodes.len();
    let part_calls = graph.sites().filter_map(|(node, site)| {
        let part = parts.iter().position(|path| site.is_part && *path == site.path)?;
        Some(quote!((#node, #part)))
    });
    let edges = graph.nodes.iter().enumerate().flat_map(|(from, node)| node.next.iter().map(move |edge| (from, edge)));
    let guards = edges.filter_map(|(from, edge)| {
        let (to, (version, answer)) = (edge.to, edge.guard?);
        Some(quote!(((#from, #to), #version, #answer)))
    });
    let ty = quote!(#krate::__private::notes::SinceCalls);
    let calls = quote!(#ty {
        own: &[#(#versions),*], removing: &[#(#removing),*],
        parts: &[#(<#aliases as #krate::__private::Part>::SINCE),*],
        nodes: #nodes, part_calls: &[#(#part_calls),*], guards: &[#(#guards),*], versioned: ::core::option::Option::None
    });
    Some(match saga.part_version() {
        Some((name, version)) => {
            quote!(const SINCE: #ty = #ty { versioned: ::core::option::Option::Some((#name, #version, &#calls)), ..#ty::NONE };)
        }
        None => quote!(const SINCE: #ty = #calls;),
    })
}
