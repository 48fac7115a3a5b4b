//! What is known of a value: whether it is a call's `Ok` or its `Err`, also through a variable and behind a pattern.
//!
//! Decides only that. What cannot be told counts as either.

use super::evidence::Holds;
use super::{Reading, Walk};
use crate::model::bindings::names;
use crate::model::calls::{called, is_handle};
use crate::model::graph::{Frontier, On, Outcome};
use crate::model::patterns::cover;
use crate::model::tokens::mentions;
use quote::ToTokens;
use std::collections::{HashMap, HashSet};
use syn::{Expr, ExprCall, Ident, Pat};

/// What the names in a scope mean.
pub(super) struct Seen {
    results: HashMap<String, Vec<usize>>,
    sides: HashMap<String, bool>,
    evidence: HashMap<String, Vec<Option<syn::Path>>>,
    filled: HashSet<String>,
    done: HashSet<String>,
    perhaps_done: HashMap<String, proc_macro2::TokenStream>,
    holding: HashMap<String, usize>,
}

impl Walk<'_> {
    /// Follows a plain variable that holds the result of a call, so that a later `match` on it is understood.
    pub(super) fn remember(&mut self, pat: &Pat, value: &Outcome) {
        let Pat::Ident(name) = pat else {
            self.tells_more |= value.says();
            return;
        };
        let text = name.ident.to_string();
        let from_calls = value.other.is_empty()
            && value.ok.iter().all(|exit| exit.on == On::Done)
            && value.err.iter().all(|exit| exit.on == On::Refused)
            && value.exits().next().is_some();
        if from_calls && name.mutability.is_none() && name.subpat.is_none() {
            if self.rebound.contains(&text) {
                self.tells_more = true;
            } else {
                self.results.insert(text, value.exits().map(|exit| exit.from).collect());
            }
        } else {
            self.tells_more |= value.says() && (!self.graph.compounds.is_empty() || self.graph.has_races());
        }
    }

    /// What the names stood for is out of sight from here to the end of the scope.
    pub(super) fn forget(&mut self, names: impl IntoIterator<Item = String>) {
        for name in names {
            self.results.remove(&name);
            self.sides.remove(&name);
            self.evidence.remove(&name);
            self.filled.remove(&name);
            self.done.remove(&name);
            self.perhaps_done.remove(&name);
            self.holding.remove(&name);
        }
    }

    /// The names of a pattern stand for something new: for evidence, as in `let slot = reserve(cx).await?;`, or for anything else.
    pub(super) fn binds(&mut self, pat: &Pat, value: &Expr) {
        self.binds_to(pat, value, self.held(value));
    }

    /// The same where the pattern takes only some of the value, such as an item.
    pub(super) fn binds_to(&mut self, pat: &Pat, value: &Expr, holds: Holds) {
        self.forget(names(pat));
        self.bind_evidence(pat, holds);
        for name in names(pat) {
            let step = step_behind(pat, value, &self.handle);
            let is_child = |step: &syn::Path| step.segments.last().is_some_and(|last| last.ident == "child");
            if step.is_some_and(|(step, _)| !is_child(step) && !self.parts.contains(step)) {
                self.done.insert(name.clone());
            } else if let Some((part, _)) = step.filter(|(part, _)| self.parts.contains(part)) {
                let krate = self.krate;
                self.perhaps_done
                    .insert(name.clone(), quote::quote!(<#part as #krate::__private::Part>::RETURNS_EVIDENCE));
            }
            self.tells_more |= step.is_some() && self.rebound.contains(&name) && self.follows_evidence;
            let step = match self.reading {
                Reading::Recorded => step.filter(|_| !self.rebound.contains(&name)),
                Reading::Precise => step.filter(|_| !self.opaque.contains(&name)),
            };
            let effects = match step {
                Some((step, call)) => self.undone_with(step, call),
                None if may_hold_evidence(value, &self.evidence) => vec![None],
                None => continue,
            };
            self.evidence.insert(name, effects);
        }
    }

    /// The steps that are undone with a call: itself, and those whose effects it took over.
    fn undone_with(&self, step: &syn::Path, call: &ExprCall) -> Vec<Option<syn::Path>> {
        let mut effects = vec![Some(step.clone())];
        for taken in call.args.iter().filter_map(|argument| self.evidence.get(&variable(argument)?.to_string())) {
            effects.extend(taken.iter().filter(|effect| !effects.contains(effect)).cloned().collect::<Vec<_>>());
        }
        effects
    }

    /// Reads what has a scope of its own: behind it, each name means again what it did before.
    pub(super) fn scoped<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let outside = self.seen();
        let outcome = read(self);
        self.see(outside);
        outcome
    }

    /// What each name means here.
    pub(super) fn seen(&self) -> Seen {
        Seen {
            results: self.results.clone(),
            sides: self.sides.clone(),
            evidence: self.evidence.clone(),
            filled: self.filled.clone(),
            done: self.done.clone(),
            perhaps_done: self.perhaps_done.clone(),
            holding: self.holding.clone(),
        }
    }

    pub(super) fn see(&mut self, seen: Seen) {
        Seen {
            results: self.results,
            sides: self.sides,
            evidence: self.evidence,
            filled: self.filled,
            done: self.done,
            perhaps_done: self.perhaps_done,
            holding: self.holding,
        } = seen;
    }

    pub(super) fn variable(&mut self, name: &Ident, from: Frontier) -> Outcome {
        let mut outcome = Outcome::default();
        if self.reading == Reading::Precise {
            match self.sides.get(&name.to_string()) {
                Some(true) => outcome.ok = from,
                Some(false) => outcome.err = from,
                None => outcome.other = from,
            }
            return outcome;
        }
        let calls = self.results.get(&name.to_string());
        for exit in from {
            let known = calls.is_some_and(|calls| calls.contains(&exit.from));
            match exit.on {
                On::Done if known => outcome.ok.push(exit),
                On::Refused if known => outcome.err.push(exit),
                _ => {
                    // It came about before something else.
                    self.tells_more |= calls.is_some();
                    outcome.other.push(exit);
                }
            }
        }
        outcome
    }

    /// The part of a value that a pattern may match, and the part that it may not.
    pub(super) fn divide(&mut self, value: Outcome, pat: &Pat) -> (Frontier, Frontier) {
        let cover = cover(pat);
        let Outcome { ok, err, other } = value;
        let (mut matched, mut rest) = (other.clone(), other);
        if cover.ok {
            matched.extend(ok.iter().cloned());
        }
        if cover.err {
            matched.extend(err.iter().cloned());
        }
        if !cover.all_ok {
            rest.extend(ok);
        }
        if !cover.all_err {
            rest.extend(err);
        }
        (matched, rest)
    }
}

/// The call whose evidence a name is, in `slot = reserve(cx).await?` or in `Ok(slot) = reserve(cx).await`.
fn step_behind<'a>(pat: &Pat, value: &'a Expr, handle: &str) -> Option<(&'a syn::Path, &'a ExprCall)> {
    let wait = match (pat, value) {
        (Pat::Ident(_), Expr::Try(attempt)) => &*attempt.expr,
        (Pat::Type(typed), Expr::Try(_)) => return step_behind(&typed.pat, value, handle),
        (Pat::TupleStruct(ok), wait) if ok.path.is_ident("Ok") && matches!(ok.elems.first(), Some(Pat::Ident(_))) => {
            wait
        }
        _ => return None,
    };
    let Expr::Await(wait) = wait else { return None };
    called(wait).filter(|(_, call)| is_handle(call.args.first(), handle))
}

/// Whether a value is evidence, for all that can be read: it comes from a step or from other evidence, and is not what a step gave.
fn may_hold_evidence(value: &Expr, known: &HashMap<String, Vec<Option<syn::Path>>>) -> bool {
    let is_output = match value {
        Expr::Unary(_) | Expr::Binary(_) | Expr::Field(_) | Expr::Reference(_) => true,
        Expr::MethodCall(call) => ["into_inner", "clone", "len", "to_owned"].iter().any(|name| call.method == name),
        _ => false,
    };
    let tokens = value.to_token_stream();
    !is_output && (mentions(tokens.clone(), "await") || known.keys().any(|name| mentions(tokens.clone(), name)))
}

fn variable(expr: &Expr) -> Option<&Ident> {
    match expr {
        Expr::Path(path) => path.path.get_ident(),
        _ => None,
    }
}
