//! What the variables of a body stand for at one place: effects of steps that took place, and answers that nobody has looked at.
//!
//! Decides what is there and who holds it. Knows no syntax but patterns.

use super::sides::Sides;
use crate::lint::Warning;
use crate::messages;
use proc_macro2::{Span, TokenStream};
use std::collections::{BTreeMap, BTreeSet};
use syn::{Expr, Ident, Pat, PatTuple, Path};

/// A call in the body, by its number.
pub(super) type CallId = usize;

/// A call of a step, or branches side by side.
#[derive(Debug, Default)]
pub(super) struct Call {
    /// Nothing for branches.
    pub(super) step: Option<Path>,
    /// The variable that got its evidence last.
    pub(super) name: Option<String>,
    /// What nothing takes over if it is refused.
    pub(super) left: BTreeSet<CallId>,
    /// What it was shown the evidence of.
    pub(super) on: BTreeSet<CallId>,
    /// What its `Ok` has in it, where that is not its own evidence.
    pub(super) holds: Option<Value>,
    /// The method that took some out of the list, and dropped the others.
    pub(super) chosen_by: Option<Ident>,
    /// Whether a condition in the same `if` may drop its evidence.
    pub(super) under_a_condition: bool,
    /// For a wait: its place, and the condition under which its value is an answer.
    pub(super) hears: Option<(Span, TokenStream)>,
}

/// What an expression may be.
#[derive(Debug, Clone, Default)]
pub(super) struct Value {
    /// Evidence of these.
    pub(super) evidence: BTreeSet<CallId>,
    /// Results of these: each took place if it is `Ok`.
    pub(super) answers: BTreeSet<CallId>,
    /// Made of these results, so that a refusal no longer shows.
    pub(super) hides: BTreeSet<CallId>,
    /// What these gave, without their evidence.
    pub(super) data: BTreeSet<CallId>,
    /// One of these was undone since then.
    pub(super) out_of_date: bool,
    /// It is the value of this `first!`.
    pub(super) decided: Option<Span>,
    /// It is a list of results that this `collect` has turned into one `Result`.
    pub(super) collected: Option<Span>,
    /// Those of a tuple.
    pub(super) parts: Vec<Value>,
    /// Any number of them, from one call.
    pub(super) is_list: bool,
    /// Some of a list: the others stay.
    pub(super) partly: bool,
    /// One was taken out of this list. Whoever takes out another one is believed to see to all.
    pub(super) picked: bool,
}

impl Value {
    /// One of the two, or both.
    pub(super) fn and(mut self, other: Value) -> Value {
        self.evidence.extend(other.evidence);
        self.answers.extend(other.answers);
        self.hides.extend(other.hides);
        self.data.extend(other.data);
        self.out_of_date |= other.out_of_date;
        self.is_list |= other.is_list;
        self.partly |= other.partly;
        self.picked |= other.picked;
        self.decided = self.decided.or(other.decided);
        self.collected = self.collected.or(other.collected);
        if self.parts.len() == other.parts.len() {
            self.parts = self.parts.into_iter().zip(other.parts).map(|(left, right)| left.and(right)).collect();
        } else if self.parts.is_empty() {
            self.parts = other.parts;
        }
        self
    }

    /// All evidence in it.
    pub(super) fn all(&self) -> BTreeSet<CallId> {
        self.parts.iter().flat_map(Value::all).chain(self.evidence.iter().copied()).collect()
    }

    /// All results in it.
    pub(super) fn all_answers(&self) -> BTreeSet<CallId> {
        self.parts.iter().flat_map(Value::all_answers).chain(self.answers.iter().copied()).collect()
    }

    /// Whether some of this list are `Ok` and others `Err`, for all that can be told.
    pub(super) fn is_mixed(&self) -> bool {
        self.is_list && !self.answers.is_empty()
    }
}

/// One way through the body, at one place.
#[derive(Debug, Clone, Default)]
pub(super) struct State {
    /// Nothing comes here.
    pub(super) over: bool,
    /// The effects that are there and nothing has taken over; and what would have, but was refused.
    pub(super) there: BTreeMap<CallId, Option<CallId>>,
    /// Those that were made with the evidence of another one, and are there, whoever holds them.
    pub(super) standing: BTreeSet<CallId>,
    /// Those that were not chosen: `let best = if .. { ritz } else { savoy };`. No variable leads to them any more.
    pub(super) passed_over: BTreeSet<CallId>,
    /// Those whose evidence was dropped because another branch was refused, each with its warning for a path that returns `Ok`.
    pub(super) abandoned: BTreeMap<CallId, (Span, Warning)>,
    pub(super) names: BTreeMap<String, Value>,
    /// Variables that still hold an effect on one way, where another way has handed it to another variable.
    pub(super) left_in: BTreeMap<String, CallId>,
    /// Those whose variable ended so.
    pub(super) ended_in: BTreeMap<CallId, String>,
}

impl State {
    /// Either way.
    pub(super) fn or(self, other: State) -> State {
        if self.over {
            return other;
        }
        let mut both = self;
        if !other.over {
            both.there.extend(other.there);
            both.standing.extend(other.standing);
            both.passed_over.extend(other.passed_over);
            both.abandoned.extend(other.abandoned);
            both.left_in.extend(other.left_in);
            both.ended_in.extend(other.ended_in);
            for (name, value) in other.names {
                let known = both.names.remove(&name).unwrap_or_default();
                both.names.insert(name, known.and(value));
            }
        }
        both
    }

    /// These names end here, and mean again what they did outside.
    pub(super) fn forget(&mut self, names: Vec<String>, outside: &State) {
        for name in names {
            if let Some(effect) = self.left_in.remove(&name) {
                self.passed_over.insert(effect);
                self.ended_in.insert(effect, name.clone());
            }
            match outside.names.get(&name) {
                Some(hidden) => self.names.insert(name, hidden.clone()),
                None => self.names.remove(&name),
            };
        }
    }

    /// One of several ways, each with the value that it gives.
    pub(super) fn one_of(ways: Vec<(State, Value)>) -> (State, Value) {
        let any: BTreeSet<CallId> = ways.iter().flat_map(|(_, value)| value.all()).collect();
        let left_in = State::left_on_one_way(&ways);
        let begin = (State { over: true, ..State::default() }, Value::default());
        let (mut state, value) = ways.into_iter().fold(begin, |(state, value), (mut way, given)| {
            let given_up = any.iter().filter(|call| !given.all().contains(call) && way.there.contains_key(call));
            way.passed_over.extend(given_up.copied().collect::<Vec<_>>());
            (state.or(way), value.and(given))
        });
        state.left_in.extend(left_in);
        (state, value)
    }

    /// `if *next < *best { undo(cx, best).await?; best = next; }`: on the other way, `next` is still there.
    fn left_on_one_way(ways: &[(State, Value)]) -> Vec<(String, CallId)> {
        let ways: Vec<&State> = ways.iter().map(|(way, _)| way).filter(|way| !way.over).collect();
        let handed_on = |name: &String, effect: &CallId| {
            ways.iter().any(|other| {
                !other.names.contains_key(name) && other.names.values().any(|value| value.evidence.contains(effect))
            })
        };
        let held = ways.iter().flat_map(|way| {
            way.names
                .iter()
                .filter_map(|(name, value)| Some((name, *value.evidence.first()?)))
                .filter(|(_, effect)| way.there.contains_key(effect))
        });
        held.filter(|(name, effect)| handed_on(name, effect)).map(|(name, effect)| (name.clone(), effect)).collect()
    }

    /// It is `Ok`, and this is in it.
    pub(super) fn took_place(&mut self, calls: &[Call], answer: Value) -> Value {
        let Value { answers, .. } = &answer;
        let of = |call: &CallId| match &calls[*call].holds {
            Some(value) => value.clone(),
            None => Value { evidence: BTreeSet::from([*call]), ..Value::default() },
        };
        let new = answers.iter().map(of).fold(Value::default(), Value::and);
        // An earlier test of the same result may have followed its refusal.
        self.there.retain(|_, refused| refused.is_none_or(|call| !answers.contains(&call)));
        self.there.extend(new.all().into_iter().map(|call| (call, None)));
        self.standing.extend(new.all().into_iter().filter(|call| !calls[*call].on.is_empty()));
        Value { answers: BTreeSet::new(), ..answer }.and(new)
    }

    /// It is `Err`.
    pub(super) fn refused(&mut self, calls: &[Call], answers: &BTreeSet<CallId>) {
        for call in answers {
            self.there.extend(calls[*call].left.iter().map(|left| (*left, Some(*call))));
        }
    }

    /// This variable is `None`, so an assignment to it overwrites nothing.
    pub(super) fn holds_nothing(&mut self, option: &Expr) {
        if let Expr::Path(path) = option
            && let Some(value) = path.path.get_ident().and_then(|name| self.names.get_mut(&name.to_string()))
        {
            value.evidence.clear();
        }
    }

    /// The first effect of a value that is still there.
    pub(super) fn still_there(&self, value: &Value) -> Option<CallId> {
        value.evidence.iter().find(|call| self.there.contains_key(call)).copied()
    }

    pub(super) fn settle(&mut self, value: &Value) {
        if value.partly {
            return;
        }
        for call in value.all() {
            self.there.remove(&call);
            self.standing.remove(&call);
        }
    }

    /// What variables have of these is out of date.
    pub(super) fn undo(&mut self, undone: &BTreeSet<CallId>) {
        self.names.values_mut().for_each(|value| value.out_of_date |= !value.data.is_disjoint(undone));
    }

    /// From here on, only its data is known: it stays.
    pub(super) fn left_as_data(&mut self, value: &Value) {
        value.all().iter().for_each(|call| _ = self.there.remove(call));
    }

    /// The value has the form of the pattern: what follows from that, and what its names stand for.
    pub(super) fn bind(&mut self, calls: &mut [Call], pat: &Pat, value: Value) {
        match pat {
            Pat::Ident(name) if name.ident == "None" => self.is_none(calls, &value),
            Pat::Ident(name) => {
                let value = if value.is_mixed() {
                    Value { answers: value.answers.clone(), ..self.took_place(calls, value) }
                } else {
                    value
                };
                let of: BTreeSet<CallId> = value.all().into_iter().chain(value.answers.iter().copied()).collect();
                for call in &of {
                    let known = &mut calls[*call].name;
                    // What may be another one gets no new name by it.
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
                let inside = match &*variant.path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default()
                {
                    "Ok" | "Some" => self.took_place(calls, value),
                    "Err" => {
                        self.is_none(calls, &value);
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

    /// The value has another form than the pattern.
    pub(super) fn bind_not(&mut self, calls: &[Call], pat: &Pat, value: &Value) {
        if variant(pat).is_some_and(|name| name == "Ok" || name == "Some") {
            self.is_none(calls, value);
        } else if !value.parts.is_empty() {
            let mut sides = Sides::of(value.parts.len());
            sides.take(pat);
            self.unnamed(calls, value, &sides);
        }
    }

    /// There is nothing in it: what it would have held was refused, or never made. Of a list only one was.
    fn is_none(&mut self, calls: &[Call], value: &Value) {
        self.refused(calls, &value.answers);
        self.abandon_collected(value.collected, &value.answers);
        if !value.is_mixed() {
            self.settle(value);
        }
    }

    /// If these results were collected into one `Result`, and that is an error, the evidence of those that are `Ok` is gone.
    pub(super) fn abandon_collected(&mut self, collected: Option<Span>, results: &BTreeSet<CallId>) {
        if let Some(at) = collected {
            self.abandoned.extend(results.iter().map(|call| (*call, (at, messages::COLLECTED))));
        }
    }

    /// A tuple matches a pattern on these sides: the parts that it has `_` for get no names.
    pub(super) fn left_out(&mut self, calls: &[Call], pat: &PatTuple, value: &Value, sides: &Sides) {
        for (number, (part, value)) in pat.elems.iter().zip(&value.parts).enumerate() {
            if matches!(part, Pat::Wild(_)) && sides.may_be_ok(number) {
                self.took_place(calls, value.clone());
            }
        }
    }

    /// A tuple is on these sides, and its parts get no names: what took place is there, and nobody holds it.
    pub(super) fn unnamed(&mut self, calls: &[Call], value: &Value, sides: &Sides) {
        for (number, part) in value.parts.iter().enumerate() {
            if sides.may_be_ok(number) {
                self.took_place(calls, part.clone());
            } else {
                self.refused(calls, &part.answers);
            }
        }
    }
}

fn variant(pat: &Pat) -> Option<&Ident> {
    match pat {
        Pat::TupleStruct(variant) => variant.path.segments.last().map(|last| &last.ident),
        _ => None,
    }
}
