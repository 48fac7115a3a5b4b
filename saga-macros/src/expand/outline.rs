//! Encodes a saga's name, settings and graph as the compact `OUTLINE` string that `saga_core::__private::outline`
//! parses.

use crate::constant::Number;
use crate::model::{Graph, Kind, On, Returned, SagaModel};
use crate::parse::LONGEST_NAME;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};

/// Returns the path indices of the distinct awaited steps.
pub(super) fn steps(graph: &Graph) -> Vec<usize> {
    let mut steps = Vec::new();
    for (_, site) in graph.sites() {
        if site.is_step() && !steps.contains(&site.path) {
            steps.push(site.path);
        }
    }
    steps
}

/// Generates the outline. The compiler inserts the settings that are constants.
pub(super) fn encode(saga: &SagaModel, graph: &Graph) -> TokenStream {
    /// The digits of the largest `u128`.
    const LONGEST_NUMBER: usize = 39;
    let krate = &saga.krate;
    let settings = &saga.settings;
    let outline = of_literals(saga, graph);
    if !["version", "deadline", "owner"].iter().any(|name| settings.constant(name).is_some()) {
        return outline.to_token_stream();
    }
    let capacity = outline.len() + 2 * LONGEST_NUMBER + LONGEST_NAME;
    let version = settings.number("version").unwrap_or(Number::Now(1));
    let deadline = super::text::option(settings.number("deadline"));
    let owner = settings.code("owner").unwrap_or_else(|| quote!(""));
    quote!(const { &#krate::__private::outline::WithSettings::<#capacity>::new(#outline, #version, #deadline, #owner) }.as_str())
}

fn of_literals(saga: &SagaModel, graph: &Graph) -> String {
    let name = saga.settings.item_name(&saga.item.signature.ident);
    let literal = |name| if let Some(Number::Now(number)) = saga.settings.number(name) { Some(number) } else { None };
    let version = literal("version").unwrap_or(1);
    let deadline = literal("deadline").map(|micros| micros.to_string()).unwrap_or_default();
    let owner = saga.settings.text("owner").map(syn::LitStr::value).unwrap_or_default();
    let steps = steps(if graph.is_incomplete { graph } else { &saga.graph });
    // One character per step: `!` if the body completes right after it.
    let last: String = steps.iter().map(|step| if comes_last(graph, *step) { '!' } else { '.' }).collect();
    let mut states = String::new();
    let mut transitions = String::new();
    let mut texts = Vec::new();
    let mut labels = Vec::new();
    // A node is written to `states` as a code for its kind, followed by its number of edges. An edge is written to
    // `transitions` as its target and its condition, followed by `'` if it has an entry in `labels`.
    for node in &graph.nodes {
        match &node.kind {
            Kind::Start => states.push('^'),
            Kind::Site(site) => {
                let number = |path| steps.iter().position(|step| site.is_step() && *step == path);
                match (number(site.path), site.undone.and_then(number)) {
                    (Some(undo), Some(undone)) => states.push_str(&format!("u{undo}:{undone}:")),
                    (Some(step), None) => states.push_str(&format!("s{step}:")),
                    (None, _) => states.push('w'),
                }
            }
            Kind::Branch(label) => {
                states.push('b');
                texts.push(one_line(label));
            }
            Kind::Fork => states.push('f'),
            Kind::Again { .. } => states.push('a'),
            Kind::Block => states.push('k'),
            Kind::BlockFailed => states.push('z'),
            Kind::Race => states.push('r'),
            Kind::BranchEnd => states.push('n'),
            Kind::Joined => states.push('j'),
            Kind::Return(Returned::Ok) => states.push('o'),
            Kind::Return(Returned::Err) => states.push('e'),
            Kind::Return(Returned::Either) => states.push('x'),
        }
        states.push_str(&node.next.len().to_string());
        for edge in &node.next {
            transitions.push_str(&edge.to.min(usize::from(u16::MAX)).to_string());
            transitions.push(match edge.on {
                On::Any => '.',
                On::Done => '+',
                On::Refused => '-',
            });
            let label = match node.kind {
                // The fingerprint covers this label: see `PART_VERSION` in `saga-model`.
                Kind::Start if saga.is_part && version > 1 => format!("part version {version}"),
                _ => one_line(&edge.label),
            };
            if !label.is_empty() {
                transitions.push('\'');
                labels.push(label);
            }
        }
    }
    texts.extend(labels);
    text([&last, &name, &version.to_string(), &deadline, &states, &transitions, &texts.join("\n"), &owner])
}

/// Joins the fields. Only the last one may contain the separator.
pub(super) fn text(fields: [&str; 8]) -> String {
    fields.join("\x1f")
}

fn one_line(label: &str) -> String {
    label.replace(['\n', '\x1f'], " ")
}

/// Returns whether the body returns `Ok` after the step, with no further call. A pivot in that position breaks no rule.
fn comes_last(graph: &Graph, step: usize) -> bool {
    let calls = graph.sites().filter(|(_, site)| site.path == step).map(|(node, _)| &graph.nodes[node]);
    let mut pending: Vec<usize> =
        calls.flat_map(|node| &node.next).filter(|edge| edge.on != On::Refused).map(|edge| edge.to).collect();
    let mut seen = vec![false; graph.nodes.len()];
    while let Some(node) = pending.pop() {
        if std::mem::replace(&mut seen[node], true) {
            continue;
        }
        match graph.nodes[node].kind {
            Kind::Branch(_) => pending.extend(graph.nodes[node].next.iter().map(|edge| edge.to)),
            Kind::Return(Returned::Ok) => {}
            _ => return false,
        }
    }
    true
}
