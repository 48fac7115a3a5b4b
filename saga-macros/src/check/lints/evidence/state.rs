//! The abstract state of the analysis: which effects exist at a point of the body, and which variables hold their
//! evidence or their unchecked results.

use super::outcomes::Outcomes;
use crate::lint::Warning;
use crate::messages;
use crate::syntax::{as_ident, ends_in, last_ident, last_name};
use proc_macro2::{Span, TokenStream};
use std::collections::{BTreeMap, BTreeSet};
use syn::{Expr, Ident, Pat, PatTuple, Path};

pub(super) type CallId = usize;

/// A call of a step or a part, a wait, or a macro with branches.
#[derive(Debug, Default)]
pub(super) struct Call {
    /// The callee. `None` for waits and branches.
    pub(super) step: Option<Path>,
    /// The last variable that was bound to its evidence.
    pub(super) name: Option<String>,
    /// The effects that this call consumes. They are left behind if the call is refused.
    pub(super) left: BTreeSet<CallId>,
    /// The effects whose evidence it borrows.
    pub(super) borrows: BTreeSet<CallId>,
    /// For a branching macro: the content of its `Ok`. The `Ok` of any other call holds that call's own evidence.
    pub(super) holds: Option<Value>,
    /// If its evidence is in a list: the method, such as `find`, that kept some items and dropped the others.
    pub(super) chosen_by: Option<Ident>,
    /// Whether its evidence is bound in `if let .. && other`, and so is dropped if `other` is false.
    pub(super) under_a_condition: bool,
    /// For a wait: its span, and the condition under which its value is an answer.
    pub(super) signal: Option<(Span, TokenStream)>,
}

impl Call {
    pub(super) fn step_name(&self) -> Option<&Ident> {
        last_ident(self.step.as_ref()?)
    }
}

/// The possible contents of an expression.
#[derive(Debug, Clone, Default)]
pub(super) struct Value {
    /// The calls whose evidence it holds.
    pub(super) evidence: BTreeSet<CallId>,
    /// The calls whose `Result` it holds. Each has completed if its result is `Ok`.
    pub(super) results: BTreeSet<CallId>,
    /// The calls whose `Result` was reduced to a `bool`, which hides a refusal.
    pub(super) hides: BTreeSet<CallId>,
    /// The calls whose output it holds without their evidence.
    pub(super) data: BTreeSet<CallId>,
    /// Whether one of the calls in `data` has been undone.
    pub(super) is_stale: bool,
    /// The span of the `first!` that returned it.
    pub(super) race: Option<Span>,
    /// The span of the `collect` that turned a list of results into this one `Result`.
    pub(super) collected: Option<Span>,
    /// The elements, if it is a tuple.
    pub(super) parts: Vec<Value>,
    /// Whether it holds any number of values from one call site.
    pub(super) is_list: bool,
    /// Whether it holds only some items of a list. Consuming it then leaves the effects of the other items.
    pub(super) is_partial: bool,
    /// Whether an item was removed from this list. Code that removes a second item is assumed to handle all items.
    pub(super) picked: bool,
}

impl Value {
    pub(super) fn and(mut self, other: Value) -> Value {
        self.evidence.extend(other.evidence);
        self.results.extend(other.results);
        self.hides.extend(other.hides);
        self.data.extend(other.data);
        self.is_stale |= other.is_stale;
        self.is_list |= other.is_list;
        self.is_partial |= other.is_partial;
        self.picked |= other.picked;
        self.race = self.race.or(other.race);
        self.collected = self.collected.or(other.collected);
        if self.parts.len() == other.parts.len() {
            self.parts = self.parts.into_iter().zip(other.parts).map(|(left, right)| left.and(right)).collect();
        } else if self.parts.is_empty() {
            self.parts = other.parts;
        }
        self
    }

    /// Returns all evidence, including that in tuple elements.
    pub(super) fn all(&self) -> BTreeSet<CallId> {
        self.parts.iter().flat_map(Value::all).chain(self.evidence.iter().copied()).collect()
    }

    /// Returns all results, including those in tuple elements.
    pub(super) fn all_results(&self) -> BTreeSet<CallId> {
        self.parts.iter().flat_map(Value::all_results).chain(self.results.iter().copied()).collect()
    }

    /// Returns whether this is a list of results, which may contain both `Ok` and `Err`.
    pub(super) fn is_mixed(&self) -> bool {
        self.is_list && !self.results.is_empty()
    }
}

/// The state at one point of the body.
#[derive(Debug, Clone, Default)]
pub(super) struct State {
    pub(super) unreachable: bool,
    /// The effects that exist and are not consumed. The value is the call that would have consumed the effect but was
    /// refused, if any.
    pub(super) live: BTreeMap<CallId, Option<CallId>>,
    /// The existing effects of calls that borrowed other evidence. They are listed even if no variable holds them.
    pub(super) dependent: BTreeSet<CallId>,
    /// Effects that were not chosen, as in `let best = if .. { ritz } else { savoy };`. No variable holds them.
    pub(super) unchosen: BTreeSet<CallId>,
    /// Effects whose evidence was dropped because another branch was refused. Each has the warning to emit if the path
    /// goes on to return `Ok`.
    pub(super) abandoned: BTreeMap<CallId, (Span, Warning)>,
    pub(super) names: BTreeMap<String, Value>,
    /// Variables that still hold an effect's evidence on one path, although another path has moved it to a different
    /// variable.
    pub(super) left_in: BTreeMap<String, CallId>,
    /// The effects from `left_in` whose variable has gone out of scope, each with the name of that variable.
    pub(super) ended_in: BTreeMap<CallId, String>,
}

impl State {
    pub(super) fn unreachable() -> State {
        State { unreachable: true, ..State::default() }
    }

    /// Merges the states of two paths.
    pub(super) fn or(self, other: State) -> State {
        if self.unreachable {
            return other;
        }
        let mut merged = self;
        if !other.unreachable {
            merged.live.extend(other.live);
            merged.dependent.extend(other.dependent);
            merged.unchosen.extend(other.unchosen);
            merged.abandoned.extend(other.abandoned);
            merged.left_in.extend(other.left_in);
            merged.ended_in.extend(other.ended_in);
            for (name, value) in other.names {
                let known = merged.names.remove(&name).unwrap_or_default();
                merged.names.insert(name, known.and(value));
            }
        }
        merged
    }

    /// Ends the scope of `names`, and restores the variables of `outside` that they shadowed.
    pub(super) fn forget(&mut self, names: Vec<String>, outside: &State) {
        for name in names {
            if let Some(effect) = self.left_in.remove(&name) {
                self.unchosen.insert(effect);
                self.ended_in.insert(effect, name.clone());
            }
            match outside.names.get(&name) {
                Some(shadowed) => self.names.insert(name, shadowed.clone()),
                None => self.names.remove(&name),
            };
        }
    }

    /// Merges alternative paths, each with its value.
    pub(super) fn one_of(paths: Vec<(State, Value)>) -> (State, Value) {
        let any: BTreeSet<CallId> = paths.iter().flat_map(|(_, value)| value.all()).collect();
        let left_in = State::left_on_one_path(&paths);
        let unreachable = (State::unreachable(), Value::default());
        let (mut state, value) = paths.into_iter().fold(unreachable, |(state, value), (mut path, path_value)| {
            let not_chosen = any.iter().filter(|call| !path_value.all().contains(call) && path.live.contains_key(call));
            path.unchosen.extend(not_chosen.copied().collect::<Vec<_>>());
            (state.or(path), value.and(path_value))
        });
        state.left_in.extend(left_in);
        (state, value)
    }

    /// Finds variables that are moved on only some paths. For example, after `if *next < *best { undo(cx, best).await?;
    /// best = next; }`, the implicit `else` path still holds `next`.
    fn left_on_one_path(paths: &[(State, Value)]) -> Vec<(String, CallId)> {
        let paths: Vec<&State> = paths.iter().map(|(path, _)| path).filter(|path| !path.unreachable).collect();
        let is_moved = |name: &String, effect: &CallId| {
            paths.iter().any(|other| {
                !other.names.contains_key(name) && other.names.values().any(|value| value.evidence.contains(effect))
            })
        };
        let held = paths.iter().flat_map(|path| {
            path.names
                .iter()
                .filter_map(|(name, value)| Some((name, *value.evidence.first()?)))
                .filter(|(_, effect)| path.live.contains_key(effect))
        });
        held.filter(|(name, effect)| is_moved(name, effect)).map(|(name, effect)| (name.clone(), effect)).collect()
    }

    /// Assumes that a result is `Ok`: records its effects, and returns its content.
    pub(super) fn completed(&mut self, calls: &[Call], answer: Value) -> Value {
        let Value { results, .. } = &answer;
        let of = |call: &CallId| match &calls[*call].holds {
            Some(value) => value.clone(),
            None => Value { evidence: BTreeSet::from([*call]), ..Value::default() },
        };
        let new = results.iter().map(of).fold(Value::default(), Value::and);
        // An earlier test of this result may have assumed a refusal, and marked the effects that it consumes as live.
        self.live.retain(|_, refused| refused.is_none_or(|call| !results.contains(&call)));
        self.live.extend(new.all().into_iter().map(|call| (call, None)));
        self.dependent.extend(new.all().into_iter().filter(|call| !calls[*call].borrows.is_empty()));
        Value { results: BTreeSet::new(), ..answer }.and(new)
    }

    /// Assumes that these calls were refused, so that the effects that they would have consumed remain.
    pub(super) fn refused(&mut self, calls: &[Call], results: &BTreeSet<CallId>) {
        for call in results {
            self.live.extend(calls[*call].left.iter().map(|left| (*left, Some(*call))));
        }
    }

    /// Assumes that a variable is `None`, so that an assignment to it overwrites nothing.
    pub(super) fn holds_nothing(&mut self, option: &Expr) {
        if let Some(value) = as_ident(option).and_then(|name| self.names.get_mut(&name.to_string())) {
            value.evidence.clear();
        }
    }

    /// Returns the first effect of a value that is not consumed yet.
    pub(super) fn first_live(&self, value: &Value) -> Option<CallId> {
        value.evidence.iter().find(|call| self.live.contains_key(call)).copied()
    }

    /// Marks the effects of a value as handled.
    pub(super) fn settle(&mut self, value: &Value) {
        if value.is_partial {
            return;
        }
        for call in value.all() {
            self.live.remove(&call);
            self.dependent.remove(&call);
        }
    }

    /// Marks all output of the `undone` calls as stale.
    pub(super) fn undo(&mut self, undone: &BTreeSet<CallId>) {
        self.names.values_mut().for_each(|value| value.is_stale |= !value.data.is_disjoint(undone));
    }

    /// Stops tracking effects whose evidence is given up on purpose, with `into_inner`.
    pub(super) fn left_as_data(&mut self, value: &Value) {
        value.all().iter().for_each(|call| _ = self.live.remove(call));
    }

    /// Assumes that `value` matches `pat`, and binds the variables of the pattern.
    pub(super) fn bind(&mut self, calls: &mut [Call], pat: &Pat, value: Value) {
        match pat {
            Pat::Ident(name) if name.ident == "None" => self.assume_empty(calls, &value),
            Pat::Ident(name) => {
                let value = if value.is_mixed() {
                    Value { results: value.results.clone(), ..self.completed(calls, value) }
                } else {
                    value
                };
                let of: BTreeSet<CallId> = value.all().into_iter().chain(value.results.iter().copied()).collect();
                for call in &of {
                    let known = &mut calls[*call].name;
                    // If the variable may hold one of several calls, keep the names that those calls already have.
                    if of.len() == 1 || known.is_none() {
                        *known = Some(name.ident.to_string());
                    }
                }
                self.names.insert(name.ident.to_string(), value);
            }
            Pat::Type(typed) => self.bind(calls, &typed.pat, value),
            Pat::Paren(inner) => self.bind(calls, &inner.pat, value),
            Pat::Reference(inner) => self.bind(calls, &inner.pat, value),
            Pat::Or(cases) => cases.cases.iter().for_each(|case| self.bind(calls, case, value.clone())),
            Pat::Tuple(parts) if parts.elems.len() == value.parts.len() => {
                for (part, value) in parts.elems.iter().zip(value.parts) {
                    self.bind(calls, part, value);
                }
            }
            Pat::TupleStruct(variant) => {
                let inside = match last_name(&variant.path).as_str() {
                    "Ok" | "Some" => self.completed(calls, value),
                    "Err" => {
                        self.assume_empty(calls, &value);
                        Value::default()
                    }
                    _ => Value::default(),
                };
                for part in &variant.elems {
                    self.bind(calls, part, inside.clone());
                }
            }
            _ => crate::model::names(pat).into_iter().for_each(|name| _ = self.names.insert(name, Value::default())),
        }
    }

    /// Assumes that `value` does not match `pat`.
    pub(super) fn bind_not(&mut self, calls: &[Call], pat: &Pat, value: &Value) {
        if matches!(pat, Pat::TupleStruct(variant) if ends_in(&variant.path, &["Ok", "Some"])) {
            self.assume_empty(calls, value);
        } else if !value.parts.is_empty() {
            let mut outcomes = Outcomes::of(value.parts.len());
            outcomes.take(pat);
            self.unnamed(calls, value, &outcomes);
        }
    }

    /// Assumes that a value is `Err` or `None`, so that its effects do not exist. In a list of results, the other items
    /// may still be `Ok`.
    fn assume_empty(&mut self, calls: &[Call], value: &Value) {
        self.refused(calls, &value.results);
        self.abandon_collected(value.collected, &value.results);
        if !value.is_mixed() {
            self.settle(value);
        }
    }

    /// Records that `collect` has returned an error, and so has dropped the evidence in the `Ok` results.
    pub(super) fn abandon_collected(&mut self, collected: Option<Span>, results: &BTreeSet<CallId>) {
        if let Some(at) = collected {
            self.abandoned.extend(results.iter().map(|call| (*call, (at, messages::COLLECTED))));
        }
    }

    /// Records the effects of the tuple elements that match a `_` and may be `Ok`.
    pub(super) fn bind_wildcards(&mut self, calls: &[Call], pat: &PatTuple, value: &Value, outcomes: &Outcomes) {
        for (number, (part, value)) in pat.elems.iter().zip(&value.parts).enumerate() {
            if matches!(part, Pat::Wild(_)) && outcomes.may_be_ok(number) {
                self.completed(calls, value.clone());
            }
        }
    }

    /// Records the effects of a tuple whose elements are not bound, so that no variable holds their evidence.
    pub(super) fn unnamed(&mut self, calls: &[Call], value: &Value, outcomes: &Outcomes) {
        for (number, part) in value.parts.iter().enumerate() {
            if outcomes.may_be_ok(number) {
                self.completed(calls, part.clone());
            } else {
                self.refused(calls, &part.results);
            }
        }
    }
}
