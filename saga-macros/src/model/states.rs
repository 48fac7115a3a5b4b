//! The variants of a saga's state type, which follow from the calls in its graph.
//!
//! All calls of one step, signal, child or part share a variant, and so do all sleeps.

use super::graph::{Graph, Kind, On, Returned, Site};
use crate::syntax::{ends_in, last_ident};
use proc_macro2::Span;
use std::collections::BTreeSet;
use std::ops::Range;
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{AngleBracketedGenericArguments, Ident, Path};

/// The variant before the first call.
pub(crate) const STARTING: &str = "Starting";

/// The variants after those of the calls, each with its documentation.
pub(crate) const FIXED: [(&str, &str); 7] = [
    (
        "OtherVersion",
        "The run belongs to another version of the saga, and is at a call that this version does not have.",
    ),
    ("Unwinding", "The run is undoing its effects."),
    ("InReview", "The run cannot continue until a person decides a review."),
    ("Completed", "The body has returned this output. If the run is a child, its parent can still undo it."),
    ("Refused", "The body has returned this error, and all effects are undone."),
    ("Cancelled", "The run was cancelled or its deadline passed, and all effects are undone. Contains the reason."),
    ("Abandoned", "A person has abandoned the run. Some effects may remain."),
];

/// The built-in calls at which a run never stays. A detached start is recognized by its saga.
const PASSING: &[&str] = &["now", "new_uuid", "since", "undo", "publish_state", "show_state", "answer_request"];

/// What the calls of a variant do.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Callee<'a> {
    Step(&'a Path),
    Child(&'a Path),
    Part(&'a Path),
    Signal(&'a AngleBracketedGenericArguments),
    Sleep,
}

/// A variant that stands for calls.
pub(crate) struct Variant<'a> {
    pub(crate) name: String,
    pub(crate) callee: Callee<'a>,
    /// The nodes of its calls.
    pub(crate) nodes: Vec<usize>,
    /// The span of its first call.
    pub(crate) span: Span,
}

/// The variants that stand for the calls of a graph, in source order.
pub(crate) struct Variants<'a> {
    graph: &'a Graph,
    pub(crate) all: Vec<Variant<'a>>,
}

impl<'a> Variants<'a> {
    pub(crate) fn of(graph: &'a Graph) -> Variants<'a> {
        let mut all: Vec<Variant<'a>> = Vec::new();
        for (node, site) in graph.sites() {
            let Some(callee) = callee(graph, site) else { continue };
            match all.iter_mut().find(|variant| variant.callee == callee) {
                Some(variant) => variant.nodes.push(node),
                None => {
                    let span = graph.nodes[node].at.span();
                    all.push(Variant { name: name(callee), callee, nodes: vec![node], span });
                }
            }
        }
        Variants { graph, all }
    }

    /// Returns whether an earlier or a fixed variant has the name of this one.
    pub(crate) fn is_name_taken(&self, variant: usize) -> bool {
        let name = self.all[variant].name.as_str();
        let is_fixed = name == STARTING || FIXED.iter().any(|(fixed, _)| *fixed == name);
        is_fixed || self.all[..variant].iter().any(|earlier| earlier.name == name)
    }

    fn at(&self, node: usize) -> Option<usize> {
        self.all.iter().position(|variant| variant.nodes.contains(&node))
    }

    /// Returns the nodes whose calls can be open while a run is in this variant: its own, and those of concurrent
    /// branches. A run with several open calls is in the first of their variants, so earlier variants do not count.
    pub(crate) fn open_nodes(&self, variant: usize) -> BTreeSet<usize> {
        let own = &self.all[variant].nodes;
        let later = self.all[variant + 1..].iter().flat_map(|later| &later.nodes);
        let concurrent = later.filter(|other| own.iter().any(|node| self.are_concurrent(*node, **other)));
        own.iter().chain(concurrent).copied().collect()
    }

    /// Like [`Variants::open_nodes`], but returns their variants.
    pub(crate) fn open_variants(&self, variant: usize) -> BTreeSet<usize> {
        self.open_nodes(variant).into_iter().filter_map(|node| self.at(node)).collect()
    }

    fn are_concurrent(&self, one: usize, other: usize) -> bool {
        let mut shared =
            self.graph.forks.iter().filter(|fork| fork.nodes.contains(&one) && fork.nodes.contains(&other));
        shared.any(|fork| {
            let are_in_sequence = self.leads_to(one, other, &fork.nodes) || self.leads_to(other, one, &fork.nodes);
            fork.is_per_item || !are_in_sequence
        })
    }

    fn leads_to(&self, from: usize, to: usize, within: &Range<usize>) -> bool {
        let mut reached = BTreeSet::new();
        let mut pending = vec![from];
        while let Some(node) = pending.pop() {
            let next = self.graph.nodes[node].next.iter().map(|edge| edge.to);
            pending.extend(next.filter(|next| within.contains(next) && reached.insert(*next)));
        }
        reached.contains(&to)
    }

    /// Returns the names of the variants that can come next after `nodes`, either if their call is refused or if not.
    pub(crate) fn successors(&self, nodes: &[usize], is_refused: bool) -> Vec<&str> {
        let edges = nodes.iter().filter_map(|node| self.graph.nodes.get(*node)).flat_map(|node| &node.next);
        let mut pending: Vec<usize> =
            edges.filter(|edge| (edge.on == On::Refused) == is_refused).map(|edge| edge.to).collect();
        let mut reached = BTreeSet::new();
        while let Some(node) = pending.pop() {
            let ends_the_turn = matches!(self.graph.nodes[node].kind, Kind::Again { .. });
            if reached.insert(node) && self.at(node).is_none() && !ends_the_turn {
                // No call that a run passes can be refused.
                let next = self.graph.nodes[node].next.iter().filter(|edge| edge.on != On::Refused);
                pending.extend(next.map(|edge| edge.to));
            }
        }
        let mut names = Vec::new();
        for node in reached {
            let here: &[&str] = match (&self.graph.nodes[node].kind, self.at(node)) {
                (_, Some(variant)) => &[&self.all[variant].name],
                (Kind::Return(Returned::Ok), _) => &["Completed"],
                (Kind::Return(Returned::Err), _) => &["Unwinding"],
                (Kind::Return(Returned::Either), _) => &["Completed", "Unwinding"],
                (Kind::Again { .. }, _) => &[STARTING],
                _ => &[],
            };
            for name in here {
                if !names.contains(name) {
                    names.push(*name);
                }
            }
        }
        names
    }
}

fn callee<'a>(graph: &'a Graph, site: &'a Site) -> Option<Callee<'a>> {
    let path = &graph.paths[site.path];
    if site.is_part {
        Some(Callee::Part(path))
    } else if let Some(saga) = site.child {
        if graph.is_call_of(site, "child") { Some(Callee::Child(&graph.paths[saga])) } else { None }
    } else if let Some(signal) = &site.generics {
        Some(Callee::Signal(signal))
    } else if ends_in(path, &["sleep", "sleep_until"]) {
        Some(Callee::Sleep)
    } else if ends_in(path, PASSING) {
        None
    } else {
        Some(Callee::Step(path))
    }
}

fn name(callee: Callee<'_>) -> String {
    match callee {
        Callee::Step(path) | Callee::Child(path) | Callee::Part(path) => {
            last_ident(path).map(upper_camel_case).unwrap_or_default()
        }
        Callee::Signal(signal) => {
            // `events::Event<Paid>` becomes `WaitForEventPaid`.
            struct Names(String);
            impl syn::visit::Visit<'_> for Names {
                fn visit_path(&mut self, path: &Path) {
                    self.0.extend(last_ident(path).map(upper_camel_case));
                    syn::visit::visit_path(self, path);
                }
            }
            let mut names = Names("WaitFor".to_owned());
            syn::visit::Visit::visit_angle_bracketed_generic_arguments(&mut names, signal);
            names.0
        }
        Callee::Sleep => "Sleep".to_owned(),
    }
}

/// Converts `reserve_seat` to `ReserveSeat`.
fn upper_camel_case(name: &Ident) -> String {
    let mut converted = String::new();
    for word in name.unraw().to_string().split('_') {
        let mut characters = word.chars();
        converted.extend(characters.next().into_iter().flat_map(char::to_uppercase).chain(characters));
    }
    // A step such as `_3ds` would otherwise give a name that starts with a digit.
    let is_identifier = converted.starts_with(char::is_alphabetic) && converted != "Self";
    if is_identifier { converted } else { format!("Step{converted}") }
}

/// Converts `ReserveSeat` to `reserve_seat`, and `HTTPState` to `http_state`.
pub(crate) fn snake_case(name: &str) -> String {
    let characters: Vec<char> = name.chars().collect();
    let mut converted = String::new();
    for (index, character) in characters.iter().enumerate() {
        let starts_word = index > 0
            && character.is_uppercase()
            && (!characters[index - 1].is_uppercase()
                || characters.get(index + 1).is_some_and(|next| next.is_lowercase()));
        if starts_word {
            converted.push('_');
        }
        converted.extend(character.to_lowercase());
    }
    converted
}
