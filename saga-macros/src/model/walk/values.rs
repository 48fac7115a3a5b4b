//! Tracks whether a value is the `Ok` or `Err` of a call, through variables and patterns. An untracked value may be
//! either.
//!
//! A value's *side* says which of the two it is (see `sides`). The parent module explains the two *readings*.

use super::evidence::Holds;
use super::{Reading, Walk};
use crate::model::bindings::{binds_a_mutable_reference, names};
use crate::model::calls::{before_or_duplicate, called, is_handle};
use crate::model::graph::{Frontier, On, Outcome};
use crate::model::patterns::cover;
use crate::syntax::{as_ident, ends_in, is_among, is_one_of, mentions, without_arguments};
use quote::ToTokens;
use std::collections::{BTreeMap, HashMap, HashSet};
use syn::{Expr, ExprCall, Ident, Pat};

/// What the walk knows about the variables in scope.
#[derive(Clone, Default)]
pub(super) struct Bindings {
    /// Variables that hold the result of a call, with the nodes of those calls.
    pub(super) results: HashMap<String, Vec<usize>>,
    /// Precise reading only: the side of each variable on the current path.
    pub(super) sides: HashMap<String, bool>,
    /// Precise reading only: the number of each `mut` variable whose side is tracked.
    pub(super) reassigned: BTreeMap<Ident, usize>,
    /// For each variable that holds evidence, the steps that an `undo` of it would undo: its own step, and the steps
    /// whose evidence that step consumed. `None` stands for an unknown step.
    pub(super) evidence: HashMap<String, Vec<Option<syn::Path>>>,
    /// Lists that the body has checked to be non-empty.
    pub(super) non_empty: HashSet<String>,
    /// Variables that are a `&mut`, so that any function that gets them may change their value.
    pub(super) mutable_references: HashSet<String>,
    /// Variables that were bound to the evidence of a step, including untracked ones.
    pub(super) done: HashSet<String>,
    /// Variables that hold a part's result or are a parameter of this part. Each has the constant expression that tells
    /// whether it is evidence.
    pub(super) maybe_done: HashMap<String, proc_macro2::TokenStream>,
    /// The index of each variable in [`Walk::slots`].
    pub(super) holding: HashMap<String, usize>,
}

impl Walk<'_> {
    /// Tracks a plain variable that holds the result of a call, so that a later `match` on it splits the flow.
    pub(super) fn remember(&mut self, pat: &Pat, value: &Outcome) {
        let Pat::Ident(name) = pat else {
            self.needs_precise |= value.has_known_side();
            return;
        };
        let text = name.ident.to_string();
        // Whether the edge by which each exit leaves its call already tells `Ok` from `Err`.
        let from_calls = value.other.is_empty()
            && value.ok.iter().all(|exit| exit.on == On::Done)
            && value.err.iter().all(|exit| exit.on == On::Refused)
            && value.exits().next().is_some();
        if from_calls && name.mutability.is_none() && name.subpat.is_none() {
            if self.rebound.contains(&text) {
                self.needs_precise = true;
            } else {
                self.known.results.insert(text, value.exits().map(|exit| exit.from).collect());
            }
        } else {
            let has_compounds_or_races = !self.graph.compounds.is_empty() || self.graph.has_races();
            self.needs_precise |= value.has_known_side() && has_compounds_or_races;
        }
    }

    /// Forgets what is known about these names until the end of the scope, because they are shadowed.
    pub(super) fn forget(&mut self, names: impl IntoIterator<Item = String>) {
        for name in names {
            self.known.results.remove(&name);
            self.known.sides.remove(&name);
            self.known.reassigned.retain(|known, _| *known != name);
            self.known.evidence.remove(&name);
            self.known.non_empty.remove(&name);
            self.known.mutable_references.remove(&name);
            self.known.done.remove(&name);
            self.known.maybe_done.remove(&name);
            self.known.holding.remove(&name);
        }
    }

    /// Rebinds the names of a pattern, and records any evidence, as in `let slot = reserve(cx).await?;`.
    pub(super) fn bind(&mut self, pat: &Pat, value: &Expr) {
        self.bind_to(pat, value, self.held(value));
    }

    /// Like [`Self::bind`], for a pattern that receives only a piece of the value, such as an item.
    pub(super) fn bind_to(&mut self, pat: &Pat, value: &Expr, holds: Holds) {
        let is_reference =
            binds_a_mutable_reference(pat, value, |name| self.known.mutable_references.contains(&name.to_string()));
        self.forget(names(pat));
        if is_reference {
            self.known.mutable_references.extend(names(pat));
        }
        self.bind_evidence(pat, holds);
        for name in names(pat) {
            let step = bound_call(pat, value, self.handle);
            if step.is_some_and(|(step, _)| !ends_in(step, &["child"]) && !is_among(step, self.context.parts)) {
                self.known.done.insert(name.clone());
            } else if let Some((part, _)) = step.filter(|(part, _)| is_among(part, self.context.parts)) {
                let krate = self.context.krate;
                let part = without_arguments(part);
                let is_evidence = quote::quote!(<#part as #krate::__private::Part>::RETURNS_EVIDENCE);
                self.known.maybe_done.insert(name.clone(), is_evidence);
            }
            self.needs_precise |= step.is_some() && self.rebound.contains(&name) && self.tracks_evidence;
            let is_trackable = match self.reading {
                Reading::Recorded => !self.rebound.contains(&name),
                Reading::Precise => !self.opaque.contains(&name),
            };
            let effects = match step {
                Some((step, call)) if is_trackable => self.undone_with(&without_arguments(step), call),
                _ if may_hold_evidence(value, &self.known.evidence) => vec![None],
                _ => continue,
            };
            self.known.evidence.insert(name, effects);
        }
    }

    /// Returns the steps that an `undo` of this call would undo: `step`, and the steps whose evidence the call
    /// consumed.
    fn undone_with(&self, step: &syn::Path, call: &ExprCall) -> Vec<Option<syn::Path>> {
        let mut effects = vec![Some(step.clone())];
        for argument in call.args.iter().filter_map(as_ident) {
            let Some(consumed) = self.known.evidence.get(&argument.to_string()) else { continue };
            let new_effects: Vec<_> = consumed.iter().filter(|effect| !effects.contains(effect)).cloned().collect();
            effects.extend(new_effects);
        }
        effects
    }

    /// Runs `walk` in a nested scope, and restores the bindings afterwards.
    pub(super) fn scoped<T>(&mut self, walk: impl FnOnce(&mut Self) -> T) -> T {
        let outside = self.known.clone();
        let outcome = walk(self);
        self.known = outside;
        outcome
    }

    pub(super) fn variable(&mut self, name: &Ident, from: Frontier) -> Outcome {
        if let Some(outcome) = self.reassigned_variable(name, &from) {
            return outcome;
        }
        if self.reading == Reading::Precise {
            return match self.known.sides.get(&name.to_string()) {
                Some(side) => Outcome::on(*side, from),
                None => Outcome::unknown(from),
            };
        }
        let mut outcome = Outcome::default();
        let calls = self.known.results.get(&name.to_string());
        for exit in from {
            let known = calls.is_some_and(|calls| calls.contains(&exit.from));
            match exit.on {
                On::Done if known => outcome.ok.push(exit),
                On::Refused if known => outcome.err.push(exit),
                _ => {
                    // The exit is not from the call that bound the variable, so only the precise reading can know the
                    // variable's side.
                    self.needs_precise |= calls.is_some();
                    outcome.other.push(exit);
                }
            }
        }
        outcome
    }
}

/// Splits an outcome into the exits that may match the pattern and those that may fail to match it.
pub(super) fn split_by_pattern(value: Outcome, pat: &Pat) -> (Frontier, Frontier) {
    let cover = cover(pat);
    let mut matched = value.other.clone();
    let mut rest = value.other;
    for (exits, may_match, must_match) in [(value.ok, cover.ok, cover.all_ok), (value.err, cover.err, cover.all_err)] {
        if may_match {
            matched.extend(exits.iter().cloned());
        }
        if !must_match {
            rest.extend(exits);
        }
    }
    (matched, rest)
}

/// Returns the call whose evidence is bound in `slot = reserve(cx).await?` or `Ok(slot) = reserve(cx).await`.
fn bound_call<'a>(pat: &Pat, value: &'a Expr, handle: &str) -> Option<(&'a syn::Path, &'a ExprCall)> {
    let wait = match (pat, value) {
        (Pat::Ident(_), Expr::Try(try_expr)) => &*try_expr.expr,
        (Pat::Type(typed), Expr::Try(_)) => return bound_call(&typed.pat, value, handle),
        (Pat::TupleStruct(ok), wait) if ok.path.is_ident("Ok") && matches!(ok.elems.first(), Some(Pat::Ident(_))) => {
            wait
        }
        _ => return None,
    };
    let Expr::Await(wait) = wait else { return None };
    // Such a call gives a second `Result`, not evidence.
    if before_or_duplicate(wait).is_some() {
        return None;
    }
    called(wait).filter(|(_, call)| is_handle(call.args.first(), handle))
}

/// Returns whether the value may be evidence: it comes from a step or other evidence, and is not just a step's output.
fn may_hold_evidence(value: &Expr, known: &HashMap<String, Vec<Option<syn::Path>>>) -> bool {
    let is_output = match value {
        Expr::Unary(_) | Expr::Binary(_) | Expr::Field(_) | Expr::Reference(_) => true,
        Expr::MethodCall(call) => is_one_of(&call.method, &["into_inner", "clone", "len", "to_owned"]),
        _ => false,
    };
    let tokens = value.to_token_stream();
    !is_output && (mentions(tokens.clone(), "await") || known.keys().any(|name| mentions(tokens.clone(), name)))
}
