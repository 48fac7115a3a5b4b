//! Builds the control-flow graph of a body from its syntax alone, without the contracts of its steps.
//!
//! The walk follows evaluation order. It carries a frontier of unconnected edges, split by what is known about the
//! current value. It is conservative: code that it cannot analyze may take any path.
//!
//! A body may be walked twice, and each walk is called a *reading*. The fingerprint is computed from the first,
//! *recorded* reading. Its graph must therefore never change, or open runs would no longer match their code. If more
//! can be inferred about a value, the order rules are checked on a second, [precise](sides) reading.
//!
//! The *handle* is the body's `cx: &mut Saga`. *Evidence* is the `Done<S>` that a completed step returns. The *order
//! rules* restrict the order of steps, as in "nothing may fail after the pivot".

mod branches;
mod control;
mod duplicates;
mod ends;
mod evidence;
mod expressions;
mod hidden;
mod macros;
mod non_empty;
mod races;
mod reassigned;
mod shared_variables;
mod sides;
mod sites;
mod taken;
mod values;

use super::graph::{Exit, Frontier, Graph, Kind, On, Outcome};
use super::inline_errors::InlineErrors;
use super::{bindings, conditional};
use crate::errors::Errors;
use crate::model::arguments;
use crate::syntax::{mentions, tail_expr, typed_inputs, words};
use evidence::{Holds, Slot};
use quote::{ToTokens, quote};
use std::collections::{HashMap, HashSet};
use syn::{Block, FnArg, Ident, Signature};
use values::Bindings;

/// A copy of `saga_core::definition::LONGEST_BODY`. A larger precise graph cannot be checked, and is discarded.
const MAX_NODES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reading {
    /// The stable graph from which the fingerprint is computed.
    Recorded,
    /// A graph that uses everything that can be inferred about values.
    Precise,
}

/// The function whose body is walked.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) krate: &'a syn::Path,
    pub(super) signature: &'a Signature,
    /// The name of the handle, the body's first parameter.
    pub(super) handle: &'a str,
    /// The paths in `parts(..)`.
    pub(super) parts: &'a [syn::Path],
    pub(super) is_part: bool,
}

pub(super) struct Walked {
    pub(super) graph: Graph,
    /// The graph of the second reading, if it differs from `graph`.
    pub(super) precise: Option<Graph>,
    pub(super) inline_errors: InlineErrors,
    /// Whether the body may use a shorthand that `desugar` rewrites.
    pub(super) needs_desugaring: bool,
    /// Whether a branch has a syntax error, and is therefore missing from the graph.
    pub(super) has_syntax_error: bool,
}

pub(super) struct Walk<'a> {
    context: Context<'a>,
    handle: &'a str,
    graph: Graph,
    reading: Reading,
    /// Whether to use all that is known about macros. Only a second walk does.
    refines_macros: bool,
    /// Whether more is known about a macro than the recorded graph assumes.
    has_refined_macros: bool,
    /// Whether the precise reading may give a different graph.
    needs_precise: bool,
    errors: &'a mut Errors,
    scopes: Vec<Scope>,
    /// For each enclosing branch, the exits that leave it through `?` or `return`. The innermost branch is last.
    branch_ends: Vec<Outcome>,
    known: Bindings,
    /// Precise reading only: for each `Joined` node of a `join!`, whether each branch's result is `Ok`, if known.
    branch_sides: HashMap<usize, Vec<Option<bool>>>,
    /// The number of `mut` variables whose sides have been tracked.
    reassigned_count: usize,
    /// The number of paths into which the enclosing blocks have been split.
    path_count: usize,
    /// Names that are bound more than once, and are therefore not tracked.
    rebound: Vec<String>,
    /// The names that a macro may bind in a way that the walk does not see.
    opaque: Vec<String>,
    /// The variables that are declared `mut`. Only `for` loops and `all!` need them, so this is empty in other bodies.
    mutable_names: Vec<String>,
    has_a_break: bool,
    /// The parameters of a part that are evidence, each with its step.
    evidence_parameters: HashMap<String, syn::Type>,
    /// The names of the items that the body declares or imports.
    declared: HashSet<String>,
    /// Whether a misuse of the handle has been reported. Suppresses follow-up errors.
    handle_misused: bool,
    inline_errors: InlineErrors,
    needs_desugaring: bool,
    /// The shared return node for success.
    completed: Option<usize>,
    /// The shared return node for propagated refusals.
    refused: Option<usize>,
    has_syntax_error: bool,
    /// Whether the most recent `.await` awaited the last entry of `graph.compounds`.
    awaited_a_compound: bool,
    /// The parameters after the handle; `None` for one that the body may change.
    parameters: Vec<Option<Ident>>,
    /// The names that the innermost enclosing per-item branch binds, if there is one.
    item_names: Option<Vec<String>>,
    /// The names that the enclosing loops bind.
    loop_names: Vec<String>,
    /// Whether the body can settle an effect. If not, the following fields and `known.holding` are not maintained.
    tracks_evidence: bool,
    /// The evidence in the most recently walked expressions, by address.
    values: Vec<(usize, Holds)>,
    /// The evidence in the most recent `.await`.
    awaited: Holds,
    slots: Vec<Slot>,
    /// The number of conditions and jumps walked so far.
    conditions: usize,
    /// The slot of the list that the current `while let` condition takes an item from.
    draining: Option<usize>,
    /// The result of [`taken::handed_on`].
    handed_on: Vec<String>,
}

/// A loop or labelled block that a jump can target.
struct Scope {
    label: Option<String>,
    /// The target of `continue`, if this is a loop.
    head: Option<usize>,
    breaks: Outcome,
}

impl<'a> Walk<'a> {
    pub(super) fn body(context: Context<'a>, body: &Block, errors: &'a mut Errors) -> Walked {
        conditional::reject_awaits(body, errors);
        let mut inline_errors = InlineErrors::default();
        bindings::reject_shadowed_steps(body, context.signature, context.handle, errors, &mut inline_errors);
        let mut walk = Walk::new(Reading::Recorded, context, body, errors);
        walk.inline_errors = inline_errors;
        walk.function_body(body);
        let needs_second = walk.needs_precise || walk.has_refined_macros;
        let Walk { graph, inline_errors, needs_precise, needs_desugaring, has_syntax_error, .. } = walk;
        let mut precise = None;
        if needs_second {
            // If this walk only refines macros, keep the recorded reading, so that the order rules get no stricter.
            let reading = if needs_precise { Reading::Precise } else { Reading::Recorded };
            precise = Walk::read_again(reading, context, body, &graph);
        }
        Walked { graph, precise, inline_errors, needs_desugaring, has_syntax_error }
    }

    /// Walks the body a second time. Returns `None` if the graph is too large to check, or adds nothing to `recorded`.
    fn read_again(reading: Reading, context: Context<'_>, body: &Block, recorded: &Graph) -> Option<Graph> {
        // The first walk has already reported any errors.
        let mut errors = Errors::default();
        let mut walk = Walk::new(reading, context, body, &mut errors);
        walk.refines_macros = true;
        walk.graph.paths.clone_from(&recorded.paths);
        walk.function_body(body);
        let graph = walk.graph;
        if graph.nodes.len() > MAX_NODES || graph.has_same_structure(recorded) {
            return None;
        }
        Some(graph)
    }

    fn new(reading: Reading, context: Context<'a>, body: &Block, errors: &'a mut Errors) -> Walk<'a> {
        let rebound = std::cell::LazyCell::new(|| bindings::all_names(body));
        let in_body = words(body);
        let has = |names: &[&str]| in_body.iter().any(|word| names.contains(&word.as_str()));
        let is_a_turn = |expr: &&syn::Expr| matches!(expr, syn::Expr::Call(call) if super::calls::starts_a_turn(call));
        let is_endless = has(&["continue_as_new"]) && crate::syntax::Nodes::in_block(body).exprs.iter().any(is_a_turn);
        let tracks_evidence = context.is_part || is_endless || has(&["undo", "again"]);
        let unchanged = |input: &FnArg| {
            let FnArg::Typed(input) = input else { return None };
            let syn::Pat::Ident(name) = &*input.pat else { return None };
            let is_unchanged =
                tracks_evidence && name.mutability.is_none() && !rebound.contains(&name.ident.to_string());
            if is_unchanged { Some(name.ident.clone()) } else { None }
        };
        let mut walk = Walk {
            context,
            handle: context.handle,
            graph: Graph::default(),
            reading,
            refines_macros: false,
            has_refined_macros: false,
            needs_precise: false,
            errors,
            scopes: Vec::new(),
            branch_ends: Vec::new(),
            known: Bindings::default(),
            branch_sides: HashMap::new(),
            reassigned_count: 0,
            path_count: 1,
            rebound: untracked_names(reading, body),
            opaque: bindings::bound_by_opaque_macros(body, context.handle),
            mutable_names: match has(&["for", "all"]) {
                true => bindings::mutable_names(&[words(context.signature), in_body.clone()].concat()),
                false => Vec::new(),
            },
            has_a_break: tracks_evidence && has(&["break"]),
            evidence_parameters: HashMap::new(),
            declared: bindings::declared(body),
            handle_misused: false,
            inline_errors: InlineErrors::default(),
            needs_desugaring: false,
            completed: None,
            refused: None,
            has_syntax_error: false,
            awaited_a_compound: false,
            parameters: context.signature.inputs.iter().skip(1).map(unchanged).collect(),
            item_names: None,
            loop_names: Vec::new(),
            tracks_evidence,
            values: Vec::new(),
            awaited: Holds::Nothing,
            slots: Vec::new(),
            conditions: 0,
            draining: None,
            handed_on: if tracks_evidence && has(taken::TAKING) { taken::handed_on(body, context) } else { Vec::new() },
        };
        if context.is_part {
            let body_mentions_undo = has(&["undo"]);
            for input in typed_inputs(context.signature) {
                walk.track_parameter(input, body_mentions_undo);
                if let (syn::Pat::Ident(name), Some([step])) = (&*input.pat, arguments(&input.ty, "Done").as_deref())
                    && !rebound.contains(&name.ident.to_string())
                {
                    walk.evidence_parameters.insert(name.ident.to_string(), step.clone());
                }
            }
        }
        walk
    }

    /// Starts to track a parameter of a part, through which it can receive evidence or a mutable reference.
    fn track_parameter(&mut self, input: &syn::PatType, body_mentions_undo: bool) {
        if mentions(&input.ty, "mut") {
            self.known.mutable_references.extend(bindings::names(&input.pat));
        }
        let holds = Holds::of_type(&input.ty);
        if matches!(holds, Holds::Evidence { .. }) {
            self.known.maybe_done.extend(bindings::names(&input.pat).into_iter().map(|name| (name, quote!(true))));
        }
        if body_mentions_undo && !holds.settles().is_empty() {
            // Undoing a step that consumes this parameter also undoes the parameter's effect.
            self.needs_precise = true;
            if self.reading == Reading::Precise {
                let names = bindings::names(&input.pat).into_iter();
                self.known.evidence.extend(names.map(|name| (name, vec![None])));
            }
        }
        self.bind_evidence(&input.pat, holds);
    }

    fn function_body(&mut self, body: &Block) {
        let start = self.graph.pass_through(Kind::Start, Vec::new());
        let end = self.block(body, vec![start]);
        self.record_returned_evidence(&self.held_by_block(body));
        let tail = tail_expr(body);
        if let Some(tail) = tail {
            self.reject_returned_evidence(tail);
        }
        self.returns(end, &tail.to_token_stream());
    }
}

/// Returns the names that a reading cannot track. The precise reading understands scopes, so it excludes only names
/// that a macro may rebind.
fn untracked_names(reading: Reading, body: &Block) -> Vec<String> {
    match reading {
        Reading::Recorded => bindings::bound_twice(body),
        Reading::Precise => bindings::bound_by_macros(body),
    }
}

pub(super) fn exit(from: usize) -> Exit {
    Exit::new(from, On::Any)
}

/// Labels the exits that have no label yet.
pub(super) fn label_all(frontier: &mut Frontier, label: &str) {
    for exit in frontier.iter_mut().filter(|exit| exit.label.is_empty()) {
        exit.label = label.to_owned();
    }
}
