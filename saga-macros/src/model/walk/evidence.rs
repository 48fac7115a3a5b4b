//! Tracks evidence, the `Done<S>` of a completed step, through variables, tuples, structs, options and lists. It
//! records the edges on which an effect is *settled*: undone, consumed or never applied. The library's flow analysis
//! uses this to tell which effects still exist.
//!
//! A value that cannot be tracked is [`Holds::Nothing`], which settles nothing.

use super::Walk;
use super::races::variable;
use super::taken::TAKING;
use crate::messages::written;
use crate::model::arguments;
use crate::model::bindings::names;
use crate::model::calls::{plain, result_variant};
use crate::model::graph::{Extent, Frontier, Settle, Source};
use crate::model::patterns::{cover, fit};
use crate::syntax::{as_ident, is_capitalized, is_one_of, mentions, place_of, tail_expr};
use quote::ToTokens;
use syn::{Block, Expr, ExprMethodCall, Pat, Type};

/// The position of evidence within a value.
#[derive(Debug, Clone, Default, PartialEq)]
pub(in crate::model) enum Holds {
    #[default]
    Nothing,
    /// A `Done<..>` from one of the sources. If it is a list item, it counts as settled only once all items are
    /// settled.
    Evidence {
        sources: Vec<Source>,
        is_item: bool,
    },
    /// The return value of the part called at this node, or one field of it.
    OfPart {
        node: usize,
        field: Option<String>,
        is_item: bool,
    },
    /// A `Result` or `Option` whose `Err` or `None` means that the effect was never applied.
    Attempt(Box<Holds>),
    /// A `Result` or `Option` whose `Err` or `None` proves nothing.
    Wrapped(Box<Holds>),
    List(Box<Holds>),
    Tuple(Vec<Holds>),
    Struct(Vec<(String, Holds)>),
}

/// A variable that holds evidence, or may be assigned evidence later.
pub(in crate::model) struct Slot {
    /// `None` after a mutation that cannot be tracked.
    holds: Option<Holds>,
    /// The value of [`Walk::conditions`] when the variable was bound.
    bound_at: usize,
    is_mutable: bool,
}

/// Methods that return all evidence of their receiver, in the same shape.
const PASSING: &[&str] =
    &["collect", "drain", "inspect", "inspect_err", "into_iter", "map_err", "ok", "ok_or", "ok_or_else", "rev", "take"];
/// Methods that may drop evidence from their receiver. Any other method may be harmless, and is left to the engine.
const DROPPING: &[&str] = &[
    "clear",
    "dedup_by",
    "dedup_by_key",
    "extract_if",
    "pop",
    "pop_back",
    "pop_front",
    "remove",
    "replace",
    "retain",
    "retain_mut",
    "split_off",
    "swap_remove",
    "truncate",
];

impl Holds {
    pub(super) fn of_call(node: usize) -> Holds {
        Holds::Attempt(Box::new(Holds::Evidence { sources: vec![Source::Node(node)], is_item: false }))
    }

    pub(super) fn wrapped(self) -> Holds {
        Holds::Wrapped(Box::new(self))
    }

    /// Derives the evidence of a part's parameter from its type, which identifies only the step.
    pub(super) fn of_type(ty: &Type) -> Holds {
        let inner = |name| arguments(ty, name).and_then(|inner| inner.into_iter().next());
        if let Some(Type::Path(step)) = inner("Done") {
            return Holds::Evidence { sources: vec![Source::Step(step.path)], is_item: false };
        }
        match (inner("Vec"), inner("Option").or_else(|| inner("Result"))) {
            (Some(item), _) => Holds::List(Box::new(Holds::of_type(&item))),
            (_, Some(value)) => Holds::Attempt(Box::new(Holds::of_type(&value))),
            _ => Holds::Nothing,
        }
    }

    /// Returns the evidence inside `Ok` or `Some`.
    pub(super) fn inner(self) -> Holds {
        match self {
            Holds::Attempt(inner) | Holds::Wrapped(inner) => *inner,
            part @ Holds::OfPart { .. } => part,
            _ => Holds::Nothing,
        }
    }

    /// Returns the evidence in one item of a list.
    pub(super) fn item(&self) -> Holds {
        match self {
            Holds::List(item) => item.map(&|sources, _| Holds::Evidence { sources, is_item: true }, true),
            Holds::OfPart { node, field, .. } => Holds::OfPart { node: *node, field: field.clone(), is_item: true },
            _ => Holds::Nothing,
        }
    }

    /// Returns the evidence in a field of a struct or a tuple.
    fn field(&self, name: &str) -> Holds {
        match self {
            Holds::OfPart { node, field: None, is_item } => {
                Holds::OfPart { node: *node, field: Some(name.to_owned()), is_item: *is_item }
            }
            _ => self.fields().into_iter().find(|(known, _)| known == name).unwrap_or_default().1,
        }
    }

    /// Splits the outermost struct or tuple into its fields. Any other value is one field without a name.
    pub(super) fn fields(&self) -> Vec<(String, Holds)> {
        match self {
            Holds::Attempt(inner) | Holds::Wrapped(inner) | Holds::List(inner) => inner.fields(),
            Holds::Tuple(parts) => (0..parts.len()).map(|index| index.to_string()).zip(parts.clone()).collect(),
            Holds::Struct(fields) => fields.clone(),
            _ => vec![(String::new(), self.clone())],
        }
    }

    /// Rebuilds the value with each `Evidence` replaced by `evidence(sources, is_item)`. If `into_items` is set, the
    /// results of parts are also marked as list items.
    fn map(&self, evidence: &impl Fn(Vec<Source>, bool) -> Holds, into_items: bool) -> Holds {
        let inside = |inner: &Holds| Box::new(inner.map(evidence, into_items));
        match self {
            Holds::Nothing => Holds::Nothing,
            Holds::Evidence { sources, is_item } => evidence(sources.clone(), *is_item),
            Holds::OfPart { node, field, is_item } => {
                Holds::OfPart { node: *node, field: field.clone(), is_item: *is_item || into_items }
            }
            Holds::Attempt(inner) => Holds::Attempt(inside(inner)),
            Holds::Wrapped(inner) => Holds::Wrapped(inside(inner)),
            Holds::List(inner) => Holds::List(inside(inner)),
            Holds::Tuple(parts) => Holds::Tuple(parts.iter().map(|part| *inside(part)).collect()),
            Holds::Struct(fields) => {
                Holds::Struct(fields.iter().map(|(name, field)| (name.clone(), *inside(field))).collect())
            }
        }
    }

    /// Merges the evidence of two values. Different shapes give `Nothing`.
    pub(super) fn or(self, other: Holds) -> Holds {
        let both = |one: Box<Holds>, other: Box<Holds>| Box::new(one.or(*other));
        match (self, other) {
            (Holds::Nothing, one) | (one, Holds::Nothing) => one,
            (Holds::Evidence { mut sources, is_item }, Holds::Evidence { sources: more, is_item: other }) => {
                let new_sources: Vec<_> = more.into_iter().filter(|source| !sources.contains(source)).collect();
                sources.extend(new_sources);
                Holds::Evidence { sources, is_item: is_item || other }
            }
            (Holds::Attempt(one), Holds::Attempt(other)) => Holds::Attempt(both(one, other)),
            (Holds::Attempt(one) | Holds::Wrapped(one), Holds::Attempt(other) | Holds::Wrapped(other)) => {
                Holds::Wrapped(both(one, other))
            }
            (Holds::List(one), Holds::List(other)) => Holds::List(both(one, other)),
            (Holds::Tuple(one), Holds::Tuple(other)) if one.len() == other.len() => {
                Holds::Tuple(one.into_iter().zip(other).map(|(one, other)| one.or(other)).collect())
            }
            (Holds::Struct(one), other @ Holds::Struct(_)) => Holds::Struct(
                one.into_iter().map(|(name, field)| (name.clone(), field.or(other.field(&name)))).collect(),
            ),
            (one, other) if one == other => one,
            _ => Holds::Nothing,
        }
    }

    /// Keeps only the evidence of calls at node `first` or later. If an `if` or `match` picks between existing values,
    /// the values that it did not pick still hold evidence, so only evidence created inside the expression is tracked.
    pub(super) fn made_from(&self, first: usize) -> Holds {
        let keep = |mut sources: Vec<Source>, is_item| {
            sources.retain(|source| matches!(source, Source::Node(node) if *node >= first));
            if sources.is_empty() { Holds::Nothing } else { Holds::Evidence { sources, is_item } }
        };
        match self {
            Holds::OfPart { node, .. } if *node < first => Holds::Nothing,
            _ => self.map(&keep, false),
        }
    }

    /// Returns the entries that settle every effect in this value.
    pub(super) fn settles(&self) -> Vec<Settle> {
        let settle = |source, is_item| Settle { source, extent: if is_item { Extent::Item } else { Extent::One } };
        match self {
            Holds::Nothing => Vec::new(),
            Holds::Evidence { sources, is_item } => {
                sources.iter().map(|source| settle(source.clone(), *is_item)).collect()
            }
            Holds::OfPart { node, field: None, is_item } => vec![settle(Source::Node(*node), *is_item)],
            Holds::OfPart { node, field: Some(field), is_item } => {
                vec![settle(Source::Field(*node, field.clone()), *is_item)]
            }
            Holds::Struct(fields) => fields.iter().flat_map(|(_, field)| field.settles()).collect(),
            Holds::Attempt(inner) | Holds::Wrapped(inner) => inner.settles(),
            Holds::List(items) => items.settles().into_iter().map(Settle::of_all).collect(),
            Holds::Tuple(parts) => parts.iter().flat_map(Holds::settles).collect(),
        }
    }

    /// Returns the effects that were never applied if the value matches `pat` and none of `earlier`.
    pub(super) fn absent(&self, earlier: &[&Pat], pat: Option<&Pat>) -> Vec<Settle> {
        let matches_only_err = pat.is_some_and(|pat| !cover(pat).ok);
        let is_err_or_none = matches_only_err || earlier.iter().any(|pat| cover(pat).all_ok);
        match self {
            // A part may return `None` although its effect exists. The engine finds that case.
            Holds::Attempt(_) | Holds::OfPart { .. } if is_err_or_none => self.settles(),
            Holds::Attempt(inner) | Holds::Wrapped(inner) => match pat.and_then(inside_ok) {
                Some(pat) => {
                    let unguarded = earlier.iter().filter(|pat| !matches!(pat, Pat::Guard(_)));
                    inner.absent(&unguarded.filter_map(|pat| inside_ok(pat)).collect::<Vec<_>>(), Some(pat))
                }
                None => Vec::new(),
            },
            Holds::Tuple(parts) if parts.len() <= 8 => absent_in_tuple(parts, earlier, pat),
            _ => Vec::new(),
        }
    }
}

/// Like [`Holds::absent`], for a tuple. In the arm `(Ok(seat), Err(_))`, for example, the second effect is absent.
fn absent_in_tuple(elements: &[Holds], earlier: &[&Pat], pat: Option<&Pat>) -> Vec<Settle> {
    // Try every combination of `Ok` and `Err`, with one bit per element and 1 for `Ok`. An element that is `Ok` in no
    // combination that reaches this arm was never applied.
    let is_ok = |bits: usize, index: usize| (bits >> index) & 1 == 1;
    let mut may_be_ok = 0;
    for bits in 0..1_usize << elements.len() {
        let sides: Vec<Option<bool>> = (0..elements.len()).map(|index| Some(is_ok(bits, index))).collect();
        let may_match = pat.is_none_or(|pat| fit(pat, &sides).may);
        if may_match && !earlier.iter().any(|pat| fit(pat, &sides).must) {
            may_be_ok |= bits;
        }
    }
    let mut absent = Vec::new();
    for (index, element) in elements.iter().enumerate() {
        if !is_ok(may_be_ok, index) && matches!(element, Holds::Attempt(_)) {
            absent.extend(element.settles());
        }
    }
    absent
}

/// Returns the pattern inside `Ok(..)` or `Some(..)`.
fn inside_ok(pat: &Pat) -> Option<&Pat> {
    match pat {
        Pat::Guard(guarded) => inside_ok(&guarded.pat),
        Pat::TupleStruct(variant) if cover(pat).ok && !cover(pat).err => variant.elems.first(),
        _ => None,
    }
}

pub(super) fn settle(frontier: &mut Frontier, settles: &[Settle]) {
    frontier.iter_mut().for_each(|exit| exit.settles.extend_from_slice(settles));
}

/// Variants are not tracked, because two of them may hold different evidence in fields of one name.
fn is_variant(path: &syn::Path) -> bool {
    path.segments.iter().nth_back(1).is_some_and(|parent| is_capitalized(&parent.ident))
}

fn is_ok_or_some(function: &Expr) -> bool {
    result_variant(function) == Some(true) || as_ident(function).is_some_and(|name| name == "Some")
}

pub(super) fn address(expr: &Expr) -> usize {
    std::ptr::from_ref(expr).addr()
}

impl Walk<'_> {
    /// Returns the evidence in an expression that has just been walked.
    pub(super) fn held(&self, expr: &Expr) -> Holds {
        match self.values.iter().rfind(|(at, _)| *at == address(expr)) {
            Some((_, holds)) => holds.clone(),
            None if self.tracks_evidence => self.composed(expr, usize::MAX),
            None => Holds::Nothing,
        }
    }

    /// Returns the evidence in a block's tail expression, which may have been walked on several paths.
    pub(super) fn held_by_block(&self, block: &Block) -> Holds {
        let Some(tail) = tail_expr(block) else { return Holds::Nothing };
        let ways = self.values.iter().filter(|(at, _)| *at == address(tail));
        ways.fold(Holds::Nothing, |all, (_, holds)| all.or(holds.clone()))
    }

    /// Records the evidence in an expression. `first_value` is the index in `self.values` of its first operand, and
    /// `first` is the index of its first graph node.
    pub(super) fn record_evidence(&mut self, expr: &Expr, first_value: usize, first: usize) {
        let holds = match expr {
            Expr::Await(_) => std::mem::take(&mut self.awaited),
            _ => self.composed(expr, first),
        };
        if holds == Holds::Nothing || matches!(expr, Expr::Await(_)) {
            self.hide_operands(expr);
        }
        self.track_mutation(expr);
        self.values.truncate(first_value);
        self.values.push((address(expr), holds));
    }

    /// Derives the evidence in an expression from that in its operands. `first` is the expression's first graph node.
    fn composed(&self, expr: &Expr, first: usize) -> Holds {
        match expr {
            Expr::Path(_) => self.slot(expr).and_then(|slot| self.slots[slot].holds.clone()).unwrap_or_default(),
            Expr::Paren(inner) => self.held(&inner.expr),
            Expr::Group(inner) => self.held(&inner.expr),
            Expr::Try(try_expr) => self.held(&try_expr.expr).inner(),
            Expr::Tuple(tuple) => Holds::Tuple(tuple.elems.iter().map(|part| self.held(part)).collect()),
            Expr::Array(items) => {
                Holds::List(Box::new(items.elems.iter().fold(Holds::Nothing, |all, item| all.or(self.held(item)))))
            }
            Expr::Field(field) => self.held(&field.base).field(&written(&field.member)),
            Expr::Struct(literal) if !is_variant(&literal.path) => Holds::Struct(
                literal.fields.iter().map(|field| (written(&field.member), self.held(&field.expr))).collect(),
            ),
            Expr::Call(call) if is_ok_or_some(&call.func) => {
                call.args.first().map(|value| self.held(value).wrapped()).unwrap_or_default()
            }
            Expr::MethodCall(call) => self.returned_by(call),
            Expr::Block(block) if block.label.is_none() => self.held_by_block(&block.block),
            Expr::If(conditional) => {
                let else_branch = conditional.else_branch.as_ref().map(|(_, else_branch)| self.held(else_branch));
                self.held_by_block(&conditional.then_branch)
                    .made_from(first)
                    .or(else_branch.unwrap_or_default().made_from(first))
            }
            Expr::Match(conditional) => {
                conditional.arms.iter().fold(Holds::Nothing, |all, arm| all.or(self.held(&arm.body).made_from(first)))
            }
            _ => Holds::Nothing,
        }
    }

    fn returned_by(&self, call: &ExprMethodCall) -> Holds {
        let receiver = self.held(&call.receiver);
        let method = call.method.to_string();
        let argument = call.args.to_token_stream().to_string().replace(' ', "");
        let maps_to_ok = argument == "Result::ok" || argument.ends_with(".ok()");
        let keeps_ok = method == "flatten" || (method == "filter_map" && maps_to_ok);
        let drains_a_range = method == "drain" && argument != "..";
        match receiver {
            // On a list, these may omit items.
            Holds::List(_) if method == "take" || drains_a_range => Holds::Nothing,
            Holds::List(items) if keeps_ok => match *items {
                Holds::Attempt(inner) | Holds::List(inner) => Holds::List(inner),
                _ => Holds::Nothing,
            },
            Holds::List(_) if method == "chain" => {
                receiver.or(call.args.first().map(|more| self.held(more)).unwrap_or_default())
            }
            Holds::List(item) if method == "enumerate" => {
                Holds::List(Box::new(Holds::Tuple(vec![Holds::Nothing, *item])))
            }
            // A struct's methods are the user's own.
            Holds::Struct(_) => Holds::Nothing,
            Holds::Attempt(inner) if method == "into_iter" => Holds::List(inner),
            // Collecting results may produce a single `Result`.
            Holds::List(items) if method == "collect" && matches!(*items, Holds::Attempt(_)) => Holds::Nothing,
            _ if method == "unwrap" || method == "expect" => receiver.inner(),
            _ if PASSING.contains(&&*method) => receiver,
            _ => Holds::Nothing,
        }
    }

    /// Updates the evidence in a variable that the expression empties, pushes to or assigns.
    fn track_mutation(&mut self, expr: &Expr) {
        match expr {
            _ if let Some(slot) = self.emptied_by(expr) => self.slots[slot].holds = None,
            Expr::MethodCall(call) if let Some(slot) = self.slot(&call.receiver) => {
                if is_one_of(&call.method, &["push", "push_back"])
                    && let Some(added) = call.args.first()
                    && self.is_certain(added)
                {
                    // If the body has no `break`, a loop pushes every item, so the target list holds all of the
                    // evidence.
                    let whole = |sources, is_item| Holds::Evidence { sources, is_item: is_item && self.has_a_break };
                    let added = Holds::List(Box::new(self.held(added).map(&whole, false)));
                    self.slots[slot].holds = self.slots[slot].holds.take().map(|list| list.or(added));
                }
            }
            Expr::Assign(assign) if let Some(slot) = self.slot(&assign.left) => {
                // Track only a first assignment, as in `let mut seat = None; seat = Some(..);`.
                self.slots[slot].holds = match (&self.slots[slot].holds, self.held(&assign.right)) {
                    (Some(Holds::Nothing), Holds::Wrapped(inner) | Holds::Attempt(inner))
                        if self.is_certain(&assign.right) =>
                    {
                        Some(Holds::Attempt(inner))
                    }
                    _ => None,
                };
            }
            _ => {}
        }
    }

    /// Returns the slot from which the expression may remove evidence in a way that the walk does not follow.
    fn emptied_by(&self, expr: &Expr) -> Option<usize> {
        let place = match expr {
            Expr::MethodCall(call) => &call.receiver,
            Expr::Reference(borrowed) if borrowed.mutability.is_some() => &borrowed.expr,
            Expr::Assign(assign) if self.slot(&assign.left).is_none() => &assign.left,
            _ => return None,
        };
        let slot = *self.known.holding.get(&variable(place)?.to_string())?;
        if !self.slots[slot].is_mutable || self.draining == Some(slot) {
            return None;
        }
        let is_whole_variable = self.slot(place).is_some();
        if !is_whole_variable {
            // Released versions accept a helper that borrows an element of a tuple.
            let is_tuple = matches!(self.slots[slot].holds, Some(Holds::Tuple(_)));
            if is_tuple || self.held(place).settles().is_empty() {
                return None;
            }
        }
        match expr {
            Expr::MethodCall(call) if !self.may_lose_evidence(call) => None,
            _ => Some(slot),
        }
    }

    /// Returns whether the method may remove evidence from its receiver without handing it on to a step or an `undo`.
    fn may_lose_evidence(&self, call: &ExprMethodCall) -> bool {
        let removes = is_one_of(&call.method, DROPPING) || is_one_of(&call.method, TAKING);
        if !removes || self.handed_on.contains(&place_of(&call.method.to_token_stream())) {
            return false;
        }
        // A method that is called on a `Done<..>` belongs to the step's output, which is immutable.
        !matches!(self.held(&call.receiver), Holds::Evidence { .. })
    }

    /// Returns whether every variable in `expr` that holds evidence reaches this point unconditionally from where it
    /// was bound.
    fn is_certain(&self, expr: &Expr) -> bool {
        let is_stale = |slot: &Slot| slot.bound_at != self.conditions && slot.holds != Some(Holds::Nothing);
        !self.known.holding.iter().any(|(name, slot)| is_stale(&self.slots[*slot]) && mentions(expr, name))
    }

    fn slot(&self, expr: &Expr) -> Option<usize> {
        self.known.holding.get(&as_ident(plain(expr))?.to_string()).copied()
    }

    /// Returns the slot and evidence of the list in `while let Some(item) = list.pop()`.
    pub(super) fn drained_by(&self, condition: &Expr) -> Option<(usize, Holds)> {
        let Expr::Let(let_expr) = condition else { return None };
        let Expr::MethodCall(call) = &*let_expr.expr else { return None };
        let takes_one = is_one_of(&call.method, &["pop", "pop_back", "pop_front", "next"]);
        let slot = self.slot(&call.receiver)?;
        let takes_every_item = takes_one && cover(&let_expr.pat).all_ok;
        if !takes_every_item {
            return None;
        }
        Some((slot, self.slots[slot].holds.clone()?))
    }

    /// Destructures the evidence of a value into the variables of a pattern.
    pub(super) fn bind_evidence(&mut self, pat: &Pat, holds: Holds) {
        if !self.tracks_evidence {
            return;
        }
        match (pat, holds) {
            (Pat::Ident(name), holds) if name.subpat.is_none() && name.by_ref.is_none() => {
                self.declare(name.ident.to_string(), holds, name.mutability.is_some());
            }
            (Pat::Type(typed), holds) => self.bind_evidence(&typed.pat, holds),
            (Pat::Guard(guarded), holds) => self.bind_evidence(&guarded.pat, holds),
            (Pat::Tuple(parts), Holds::Tuple(values)) if parts.elems.len() == values.len() => {
                parts.elems.iter().zip(values).for_each(|(part, holds)| self.bind_evidence(part, holds));
            }
            (Pat::Tuple(parts), holds @ Holds::OfPart { .. }) => {
                for (index, part) in parts.elems.iter().take_while(|part| !matches!(part, Pat::Rest(_))).enumerate() {
                    self.bind_evidence(part, holds.field(&index.to_string()));
                }
            }
            (Pat::Struct(parts), holds) => {
                parts.fields.iter().for_each(|part| self.bind_evidence(&part.pat, holds.field(&written(&part.member))));
            }
            (Pat::Or(either), holds) => self.bind_alternatives(pat, either, &holds),
            (pat, holds) => {
                if let Some(inner) = inside_ok(pat) {
                    self.bind_evidence(inner, holds.inner());
                }
            }
        }
    }

    /// Binds `pat`, which is the or-pattern `either`. In `(Ok(done), Err(_)) | (Err(_), Ok(done))`, a name has one of
    /// several sources, so each case is bound in turn and the results are merged.
    fn bind_alternatives(&mut self, pat: &Pat, either: &syn::PatOr, holds: &Holds) {
        let variables = names(pat);
        let mut merged = vec![Holds::Nothing; variables.len()];
        for case in &either.cases {
            self.bind_evidence(case, holds.clone());
            for (name, so_far) in variables.iter().zip(&mut merged) {
                let in_case = self.known.holding.remove(name).and_then(|slot| self.slots[slot].holds.take());
                *so_far = std::mem::take(so_far).or(in_case.unwrap_or_default());
            }
        }
        for (name, holds) in variables.into_iter().zip(merged) {
            self.declare(name, holds, mentions(pat, "mut"));
        }
    }

    fn declare(&mut self, name: String, holds: Holds, is_mutable: bool) {
        self.known.holding.insert(name, self.slots.len());
        self.slots.push(Slot { holds: Some(holds), bound_at: self.conditions, is_mutable });
    }

    /// Returns the effects in `list` that a completed loop settles: those settled on every path from `head` to `end`.
    pub(super) fn drained(&self, list: &Holds, head: usize, end: usize) -> Vec<Settle> {
        if !matches!(list, Holds::List(_) | Holds::OfPart { .. }) {
            return Vec::new();
        }
        // A loop over the structs that a part returned settles each field separately.
        let whole = list.settles();
        let in_loop = self.graph.nodes[head..].iter().flat_map(|node| &node.next).flat_map(|edge| &edge.settles);
        let fields = in_loop.filter_map(|settle| {
            let Source::Field(part, _) = settle.source else { return None };
            let extent = whole.iter().find(|all| all.source == Source::Node(part))?.extent;
            Some(Settle { extent, ..settle.clone() })
        });
        let candidates = whole.iter().cloned().chain(fields);
        candidates.filter(|settle| self.is_settled_on_every_path(settle, head, end)).map(Settle::of_all).collect()
    }

    /// Searches for a path from `head` to `end` on which no edge settles the effect. Returns `true` if there is none.
    fn is_settled_on_every_path(&self, settle: &Settle, head: usize, end: usize) -> bool {
        let mut pending = vec![head];
        let mut seen = vec![head];
        while let Some(node) = pending.pop() {
            for edge in &self.graph.nodes[node].next {
                let settles_effect = edge.settles.iter().any(|known| known.source == settle.source);
                // This edge bypasses a per-item branch when the list is empty, and then there is nothing to settle.
                let is_bypass = node == head && edge.to == end && end > head + 1;
                if settles_effect || is_bypass {
                    continue;
                }
                if edge.to == end {
                    return false;
                }
                if edge.to > head && !seen.contains(&edge.to) {
                    seen.push(edge.to);
                    pending.push(edge.to);
                }
            }
        }
        true
    }
}
