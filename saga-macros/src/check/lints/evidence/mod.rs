//! Lint for effects that a body leaves behind: a step consumes their evidence on one path, but not on another.
//!
//! The walk interprets the body abstractly, in two passes. If it does not understand a use of evidence, it assumes that
//! this use handles the effect.

mod discarded;
mod expressions;
mod loops;
mod outcomes;
mod state;
mod syntax;

use super::callees::Callees;
use crate::errors::Errors;
use crate::lint::Warning;
use crate::messages;
use crate::model::{Branches, arguments, cover, evidence_in};
use crate::syntax::{as_ident, is_call_of, is_one_of, mentions, typed_inputs};
use loops::JumpTarget;
use outcomes::Outcomes;
use proc_macro2::Span;
use quote::{ToTokens, quote};
use state::{Call, CallId, State, Value};
use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident, Local, Pat, Path, Stmt};
use syntax::{bound_in, cases, declared, is_error, without_calls};

/// Runs the lint on a body. `part` is the signature if the body belongs to a part.
pub(super) fn check(
    callees: Callees<'_>,
    handle: &Ident,
    part: Option<&syn::Signature>,
    body: &Block,
    errors: &mut Errors,
) {
    let mut walk = Walk {
        callees,
        handle,
        errors,
        calls: Vec::new(),
        call_ids: HashMap::new(),
        parsed_branches: HashMap::new(),
        consumed_somewhere: BTreeSet::new(),
        consumed_in_each_iteration: BTreeSet::new(),
        state: State::default(),
        jumps: Vec::new(),
        outside: BTreeSet::new(),
        pass: Pass::First,
        in_return: false,
        returns_evidence: false,
    };
    walk.body(part, body);
    // The second pass needs to know which effects are consumed on some path, which the first pass has collected.
    if !walk.consumed_somewhere.is_empty() {
        (walk.state, walk.pass) = (State::default(), Pass::Second);
        walk.body(part, body);
    }
}

/// The pass of the walk, which selects the warnings to emit.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// Warns about mistakes that are visible locally.
    First,
    /// Warns about effects that are left behind.
    Second,
    /// Emits nothing. The first iteration of a loop only computes the initial state of the second.
    Silent,
}

struct Walk<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    errors: &'a mut Errors,
    calls: Vec<Call>,
    /// The ID of each call, by the address of its syntax node.
    call_ids: HashMap<usize, CallId>,
    /// The parsed branches of each macro, by its address. Parsing only once keeps the keys of `call_ids` stable.
    parsed_branches: HashMap<usize, Rc<Option<Branches>>>,
    /// The effects that a step consumes on some path.
    consumed_somewhere: BTreeSet<CallId>,
    /// The effects from before a loop that every iteration consumes. No warning is needed: rustc rejects the move.
    consumed_in_each_iteration: BTreeSet<CallId>,
    state: State,
    jumps: Vec<JumpTarget>,
    /// The effects that existed before the current branch. The branch is not responsible for them.
    outside: BTreeSet<CallId>,
    pass: Pass,
    /// Whether the walk is inside a `return`.
    in_return: bool,
    /// Whether evidence in the returned value goes on to the caller of a part.
    returns_evidence: bool,
}

impl Walk<'_> {
    /// Walks the whole body. A part starts with the evidence that it takes by value.
    fn body(&mut self, part: Option<&syn::Signature>, body: &Block) {
        for input in part.into_iter().flat_map(typed_inputs) {
            if !matches!(*input.ty, syn::Type::Reference(_))
                && let [step] = &evidence_in(&input.ty)[..]
            {
                let call = self.call(input, Call { step: Some(step.clone()), ..Call::default() });
                let is_list = arguments(&input.ty, "Vec").is_some();
                self.state.live.insert(call, None);
                let value = Value { evidence: BTreeSet::from([call]), is_list, ..Value::default() };
                self.state.bind(&mut self.calls, &input.pat, value);
            }
        }
        self.returns_evidence = part.is_some();
        self.block(body, true);
    }

    /// Registers a call. The syntax node `at` identifies it, so it keeps its ID when it is visited again.
    fn call<T>(&mut self, at: &T, call: Call) -> CallId {
        let next = self.calls.len();
        let id = *self.call_ids.entry(std::ptr::from_ref(at).addr()).or_insert(next);
        if id == next {
            self.calls.push(call);
        } else {
            let name = self.calls[id].name.take();
            self.calls[id] = Call { name, ..call };
        }
        id
    }

    /// Warns about an effect if its step is compensable.
    fn warn(&mut self, at: Span, of: CallId, warning: impl std::borrow::Borrow<Warning>) {
        if let Some(step) = &self.calls[of].step {
            self.errors.warn_if(at, &self.callees.gives_evidence(step), warning);
        }
    }

    /// Walks a block. `returned` is true if its value is the result of the body or of a branch.
    fn block(&mut self, block: &Block, returned: bool) -> Value {
        let outer = self.state.names.clone();
        let mut value = Value::default();
        for (index, statement) in block.stmts.iter().enumerate() {
            match statement {
                Stmt::Expr(last, None) if index + 1 == block.stmts.len() => value = self.tail(last, returned),
                Stmt::Expr(expr, _) => {
                    let dropped = self.value(expr);
                    self.check_unread(expr, &dropped);
                    self.check_replaced(expr, &dropped);
                    self.state.refused(&self.calls, &dropped.results);
                }
                Stmt::Local(local) => self.local(local),
                Stmt::Macro(_) | Stmt::Item(_) => {}
            }
        }
        if self.pass == Pass::Second && !self.state.unreachable {
            self.check_shadowed(block, &outer);
            self.check_swapped_out(block);
        }
        self.state.forget(block.stmts.iter().flat_map(declared).collect(), &State { names: outer, ..State::default() });
        value
    }

    fn local(&mut self, local: &Local) {
        let Some(init) = &local.init else { return };
        let (empty, value) = (self.empty_unless(&local.pat, &init.expr), self.value(&init.expr));
        if let Some((_, other)) = &init.diverge {
            let before = self.state.clone();
            empty.iter().for_each(|list| self.state.settle(list));
            self.state.bind_not(&self.calls, &local.pat, &value);
            self.value(other);
            self.state = before;
        }
        if matches!(&local.pat, Pat::Wild(_)) {
            self.state.refused(&self.calls, &value.results);
        }
        if let Pat::Ident(name) = &local.pat {
            self.check_rebound(&name.ident, &value);
        }
        self.state.bind(&mut self.calls, &local.pat, value);
    }

    /// Walks an expression in tail position, with `returned` as in [`Walk::block`].
    fn tail(&mut self, expr: &Expr, returned: bool) -> Value {
        match expr {
            Expr::Paren(inner) => self.tail(&inner.expr, returned),
            Expr::Block(inner) if inner.label.is_none() => self.block(&inner.block, returned),
            Expr::If(choice) => {
                let before = self.state.clone();
                let mut otherwise = self.condition(&choice.cond);
                otherwise.forget(bound_in(&choice.cond), &before);
                let then = self.block(&choice.then_branch, returned);
                self.state.forget(bound_in(&choice.cond), &otherwise);
                let first = (std::mem::replace(&mut self.state, otherwise), then);
                let other = choice.else_branch.as_ref().map(|(_, other)| self.tail(other, returned));
                let second = (std::mem::take(&mut self.state), other.unwrap_or_default());
                self.merge(vec![first, second])
            }
            Expr::Match(choice) => {
                let scrutinee = self.value(&choice.expr);
                self.moved(&choice.expr);
                let before = std::mem::take(&mut self.state);
                let mut outcomes = Outcomes::of(scrutinee.parts.len());
                let (mut guarded, undoes) = (false, mentions(choice, "undo"));
                let mut paths = Vec::new();
                for (arm, pat, guard) in choice.arms.iter().flat_map(cases) {
                    self.state = before.clone();
                    // If the guard fails, a later arm may match the same outcomes.
                    let here = if guard.is_some() { outcomes.clone().take(pat) } else { outcomes.take(pat) };
                    match pat {
                        Pat::Wild(_) if !scrutinee.parts.is_empty() => {
                            self.state.unnamed(&self.calls, &scrutinee, &here);
                        }
                        // An `Ok` whose guard has failed also reaches this arm.
                        Pat::Wild(_) if guarded => drop(self.state.completed(&self.calls, scrutinee.clone())),
                        Pat::Wild(_) => self.state.refused(&self.calls, &scrutinee.results),
                        _ => self.state.bind(&mut self.calls, pat, scrutinee.clone()),
                    }
                    if undoes {
                        self.record_wildcards(pat, &scrutinee, &here);
                    }
                    guarded |= guard.is_some() && cover(pat).ok;
                    if let Pat::Tuple(parts) = pat {
                        self.state.bind_wildcards(&self.calls, parts, &scrutinee, &here);
                    }
                    if let Some(guard) = guard {
                        self.value(guard);
                    }
                    let value = self.tail(&arm.body, returned);
                    self.state.forget(crate::model::names(pat), &before);
                    paths.push((std::mem::take(&mut self.state), value));
                }
                self.merge(paths)
            }
            _ if returned => self.end(expr),
            _ => self.value(expr),
        }
    }

    /// Continues after alternative paths, and returns their merged value.
    fn merge(&mut self, paths: Vec<(State, Value)>) -> Value {
        let (state, value) = State::one_of(paths);
        self.state = state;
        value
    }

    /// Unbinds the variables that are moved into a matched tuple, as in `match (slot, car)`.
    fn moved(&mut self, value: &Expr) {
        let Expr::Tuple(parts) = value else { return };
        let holds_a_call = |value: &Value| !value.evidence.is_empty() || !value.results.is_empty();
        for name in parts.elems.iter().filter_map(as_ident).map(ToString::to_string) {
            if self.state.names.get(&name).is_some_and(holds_a_call) {
                self.state.names.remove(&name);
            }
        }
    }

    /// Continues with the state in which the condition is true, and returns the state in which it is false.
    fn condition(&mut self, condition: &Expr) -> State {
        match condition {
            Expr::Paren(inner) => self.condition(&inner.expr),
            Expr::Binary(both) if matches!(both.op, syn::BinOp::And(_)) => {
                let first = self.condition(&both.left);
                let bound = bound_in(&both.left);
                let held: Vec<CallId> =
                    bound.iter().filter_map(|name| self.state.names.get(name)).flat_map(Value::all).collect();
                held.into_iter().for_each(|call| self.calls[call].under_a_condition = true);
                first.or(self.condition(&both.right))
            }
            Expr::Let(binding) => {
                let (empty, value) = (self.empty_unless(&binding.pat, &binding.expr), self.value(&binding.expr));
                self.moved(&binding.expr);
                let mut otherwise = self.state.clone();
                empty.iter().for_each(|list| otherwise.settle(list));
                otherwise.bind_not(&self.calls, &binding.pat, &value);
                self.state.bind(&mut self.calls, &binding.pat, value);
                otherwise
            }
            Expr::MethodCall(call) if is_one_of(&call.method, &["is_ok", "is_some", "is_err", "is_none"]) => {
                let Value { hides, collected, .. } = self.value(condition);
                let mut otherwise = self.state.clone();
                let good = call.method == "is_ok" || call.method == "is_some";
                let refused = if good { &mut otherwise } else { &mut self.state };
                refused.refused(&self.calls, &hides);
                refused.abandon_collected(collected, &hides);
                if call.method == "is_none" || call.method == "is_some" {
                    refused.holds_nothing(&call.receiver);
                }
                otherwise
            }
            _ => {
                self.value(condition);
                self.state.clone()
            }
        }
    }

    /// Walks an expression that the body or a branch returns, and ends the path.
    fn end(&mut self, expr: &Expr) -> Value {
        let mut value = self.value(expr);
        if !is_call_of(expr, "Ok") {
            value = self.state.completed(&self.calls, value);
        }
        if self.returns_evidence && !is_error(expr, self.in_return) {
            self.consumed_somewhere.extend(value.all().into_iter().filter(|call| self.calls[*call].signal.is_none()));
        }
        if self.pass == Pass::First && !self.state.unreachable && !is_error(expr, self.in_return) {
            for (call, (at, warning)) in std::mem::take(&mut self.state.abandoned) {
                self.warn(at, call, warning);
            }
        }
        if self.pass == Pass::Second && !is_error(expr, self.in_return) {
            self.state.refused(&self.calls, &value.hides);
            let tokens = without_calls(expr).to_token_stream();
            // If the return value mentions an effect, the caller learns of it, so do not warn. The exception is an
            // effect whose consuming step was refused.
            let names = self.state.names.iter().filter(|(name, _)| mentions(tokens.clone(), name));
            let reported: BTreeSet<CallId> = names.flat_map(|(_, value)| value.all()).chain(value.all()).collect();
            self.check_left_behind(expr.span(), |state, call| state.live[&call].is_some() || !reported.contains(&call));
        }
        self.state.unreachable = true;
        value
    }

    /// Warns about the first effect that is unconsumed on this path, but consumed on another. `counts` filters the
    /// candidates.
    fn check_left_behind(&mut self, at: Span, counts: impl Fn(&State, CallId) -> bool) {
        if self.pass != Pass::Second || self.state.unreachable {
            return;
        }
        let live = self.state.live.iter().filter(|(call, _)| counts(&self.state, **call));
        let rest = self.jumps.iter().flat_map(|jumps| &jumps.items);
        let unchosen = self.state.unchosen.iter().chain(rest).map(|call| (*call, None));
        let all = live.map(|(call, by)| (*call, *by)).chain(unchosen);
        let mut left = all.filter(|(call, _)| {
            self.consumed_somewhere.contains(call)
                && !self.outside.contains(call)
                && !self.consumed_in_each_iteration.contains(call)
        });
        let Some((call, refused)) = left.next() else { return };
        let holds_only_it = |(_, value): &(&String, &Value)| value.all().iter().eq([&call]);
        let all = self.state.names.iter().filter(holds_only_it);
        let held = all.max_by_key(|(_, value)| value.is_list).map(|(name, value)| (name.clone(), value.is_list));
        let known = held.as_ref().map(|(name, _)| name).or(self.calls[call].name.as_ref());
        let warning = match (refused.map(|by| &self.calls[by].step), &held, known) {
            (None, _, _) if let Some(name) = self.state.ended_in.get(&call) => messages::left_on_one_path(name),
            (None, _, Some(name)) if let Some(method) = &self.calls[call].chosen_by => {
                messages::rest_of_list_dropped(name, method)
            }
            (None, None, Some(name)) if self.calls[call].under_a_condition => messages::dropped_by_a_condition(name),
            (None, Some((name, true)), _) => messages::some_left_behind(name, self.handle),
            (None, Some((name, false)), _) => messages::left_behind(name, self.handle),
            (None, None, _) if let Some(step) = self.calls[call].step_name() => {
                messages::left_without_a_name(step, self.handle)
            }
            (Some(Some(step)), _, Some(name)) if let Some(made_by) = &self.calls[call].step => {
                let (is_evidence, can_fail) = (self.callees.gives_evidence(made_by), self.callees.can_fail(step));
                let warning = messages::left_after_refusal(name, &step.segments[step.segments.len() - 1].ident);
                return self.errors.warn_if(at, &quote!(#is_evidence && #can_fail), warning);
            }
            (Some(None), _, Some(name))
                if let Some(made_by) = &self.calls[call].step
                    && let Some(consumer) = self.consumer_of(call) =>
            {
                let (is_evidence, can_fail) = (self.callees.gives_evidence(made_by), self.callees.can_fail(consumer));
                return self.errors.warn_if(at, &quote!(#is_evidence && #can_fail), messages::left_after_failure(name));
            }
            _ => return,
        };
        self.warn(at, call, &warning);
    }

    /// Returns the first step that consumes this effect.
    fn consumer_of(&self, effect: CallId) -> Option<&Path> {
        self.calls.iter().filter(|call| call.left.contains(&effect)).find_map(|call| call.step.as_ref())
    }

    /// Applies the expressions in order, and returns the union of their values.
    fn union_of<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> Value {
        exprs.into_iter().map(|expr| self.value(expr)).fold(Value::default(), Value::and)
    }

    /// Applies an expression to the state, and returns its value.
    fn value(&mut self, expr: &Expr) -> Value {
        match expr {
            Expr::If(_) | Expr::Match(_) | Expr::Paren(_) => return self.tail(expr, false),
            Expr::Block(inner) => match &inner.label {
                None => return self.block(&inner.block, false),
                Some(label) => {
                    self.enter(Some(&label.name));
                    let value = self.block(&inner.block, false);
                    return self.leave(value);
                }
            },
            Expr::Path(path) if let Some(name) = path.path.get_ident().map(ToString::to_string) => {
                self.state.left_in.remove(&name);
                return self.state.names.get(&name).cloned().unwrap_or_default();
            }
            Expr::Unary(inner) if matches!(inner.op, syn::UnOp::Deref(_)) => {
                return Value { data: self.value(&inner.expr).all(), ..Value::default() };
            }
            Expr::Tuple(tuple) => {
                let parts = tuple.elems.iter().map(|part| self.value(part)).collect();
                return Value { parts, ..Value::default() };
            }
            Expr::Array(items) => return self.union_of(&items.elems),
            Expr::Try(try_expr) => {
                let answer = self.value(&try_expr.expr);
                return self.state.completed(&self.calls, answer);
            }
            Expr::Await(wait) => return self.awaited(wait),
            Expr::Call(call) => return self.called(call),
            Expr::MethodCall(call) => return self.method(call),
            Expr::Assign(assign) => self.assign(assign),
            Expr::Loop(loop_expr) => return self.endless_loop(loop_expr),
            Expr::While(loop_expr) => self.while_loop(loop_expr),
            Expr::ForLoop(loop_expr) => self.for_loop(loop_expr),
            Expr::Break(jump) => self.break_loop(jump),
            Expr::Continue(jump) => self.continue_loop(jump),
            Expr::Return(end) => {
                let rest: Vec<CallId> = self.jumps.iter().flat_map(|jumps| &jumps.rest).copied().collect();
                self.state.live.extend(rest.into_iter().map(|call| (call, None)));
                if let Some(value) = &end.expr {
                    self.in_return = true;
                    self.tail(value, true);
                    self.in_return = false;
                }
                self.state.unreachable = true;
            }
            Expr::Struct(literal) => {
                let fields = self.union_of(literal.fields.iter().map(|field| &field.expr));
                self.state.settle(&fields);
            }
            Expr::Path(_) | Expr::Closure(_) | Expr::Async(_) | Expr::Macro(_) => {}
            // Any other expression only inspects evidence.
            _ => visit::visit_expr(&mut Subexpressions(self), expr),
        }
        Value::default()
    }
}

/// Walks the subexpressions of an expression that does nothing to evidence itself.
struct Subexpressions<'a, 'b>(&'a mut Walk<'b>);

impl Visit<'_> for Subexpressions<'_, '_> {
    fn visit_expr(&mut self, expr: &Expr) {
        self.0.value(expr);
    }
    fn visit_item(&mut self, _: &syn::Item) {}
}
