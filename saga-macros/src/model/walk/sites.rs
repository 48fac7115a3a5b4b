//! Walks awaited calls, the only places where a body may wait, and rejects other uses of `.await` and the handle.

use super::evidence::{Holds, settle};
use super::{Reading, Walk};
use crate::messages;
use crate::model::branches::{Branches, has_syntax_error, is_block};
use crate::model::calls::{
    WAITS, chain_root, has_closure_with, is_constructor, is_handle, plain, publishes_state, result_variant,
    started_saga, takes_handle,
};
use crate::model::graph::{Compound, Exit, Frontier, Kind, On, Outcome, Site, Source};
use crate::model::jumps;
use crate::source;
use crate::syntax::{as_ident, as_int, ends_in, is_one_of, mentions, uses};
use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::{Expr, ExprAwait, ExprCall, ExprMethodCall, PathArguments};

/// The methods that may be chained to a wait for a signal before `.await`.
const WAIT_METHODS: &[&str] = &["within", "until", "forever", "matching", "any"];

/// Returns whether this is a call with the handle, optionally followed by wait methods.
fn is_call_or_wait(expr: &Expr, handle: &str) -> bool {
    match plain(expr) {
        Expr::MethodCall(call) => is_one_of(&call.method, WAIT_METHODS) && is_call_or_wait(&call.receiver, handle),
        call @ Expr::Call(ExprCall { func, .. }) => takes_handle(call, handle) && !is_constructor(func),
        _ => false,
    }
}

/// Returns whether each use of the variable is followed by `.await`, a wait method, or any name without arguments. Such
/// a name may be one that the user is still typing.
fn is_only_used_as_wait(tokens: TokenStream, variable: &syn::Ident) -> bool {
    use proc_macro2::TokenTree::{Group, Ident, Punct};
    let trees: Vec<_> = tokens.into_iter().collect();
    trees.iter().enumerate().all(|(index, tree)| match (tree, &trees[index + 1..]) {
        (Group(group), _) => is_only_used_as_wait(group.stream(), variable),
        (Ident(name), _) if name != variable => true,
        (Ident(_), [Punct(dot), Ident(method), Group(_), ..]) if method != "await" => {
            dot.as_char() == '.' && is_one_of(method, WAIT_METHODS)
        }
        (Ident(_), rest) => matches!(rest, [Punct(dot), Ident(_), ..] if dot.as_char() == '.'),
        _ => true,
    })
}

impl Walk<'_> {
    /// Walks an `.await`. Also returns the evidence in its value, and whether it awaits a [`Compound`].
    pub(super) fn awaited(&mut self, wait: &ExprAwait, from: Frontier) -> (Outcome, Holds, bool) {
        let base = plain(&wait.base);
        if let Expr::Macro(invocation) = base
            && let Some(branches) = Branches::of(&invocation.mac, self.handle)
        {
            let mac = &invocation.mac;
            match branches {
                Ok(branches) => {
                    let (outcome, holds) = self.branches(&branches, mac, from);
                    return (outcome, holds, !is_block(mac));
                }
                Err(_) if has_syntax_error(mac) => self.has_syntax_error = true,
                Err(_) => self.inline_errors.instead_of(base, &mac.path, messages::branches(&mac.path, self.handle)),
            }
            return (Outcome::unknown(from), Holds::Nothing, false);
        }
        let mut node = None;
        let outcome = self.awaited_call(wait, from, &mut node);
        match node.map(|node| (node, &self.graph.nodes[node].kind)) {
            Some((node, Kind::Site(site))) if site.is_part => {
                let at = self.graph.nodes[node].at.clone();
                self.add_compound(node, at.to_string().replace(' ', ""), at, &base.to_token_stream());
                (outcome, Holds::OfPart { node, field: None, is_item: false }.wrapped(), true)
            }
            Some((node, Kind::Site(site))) if site.is_step() => (outcome, Holds::of_call(node), false),
            _ => (outcome, Holds::Nothing, false),
        }
    }

    /// Records a compound. `call` holds all tokens of the call, including its arguments.
    pub(super) fn add_compound(&mut self, node: usize, name: String, at: TokenStream, call: &TokenStream) {
        self.graph.compounds.push(Compound { node, at, name, is_propagated: false, repeats: self.repeats(call) });
        self.needs_desugaring = true;
    }

    /// Returns whether the call uses no variable of the enclosing loops.
    pub(super) fn repeats(&self, call: &impl ToTokens) -> bool {
        !self.loop_names.iter().any(|name| uses(call, name))
    }

    pub(super) fn uses_mutable(&self, tokens: &impl ToTokens) -> bool {
        self.mutable_names.iter().any(|name| uses(tokens, name))
    }

    /// Walks an awaited call, and sets `result_node` to its node if its value is a `Result`.
    fn awaited_call(&mut self, wait: &ExprAwait, mut from: Frontier, result_node: &mut Option<usize>) -> Outcome {
        let mut base = plain(&wait.base);
        // Split `signal::<M>(cx).any().within(..)` into the call and its chained methods, last method first.
        let mut chained = Vec::new();
        while let Expr::MethodCall(call) = base {
            if !takes_handle(chain_root(base), self.handle) {
                break;
            }
            chained.push(call);
            base = plain(&call.receiver);
        }
        let Expr::Call(call) = base else { return self.not_journaled(wait, from) };
        if !is_handle(call.args.first(), self.handle) {
            return self.not_journaled(wait, from);
        }
        let Expr::Path(function) = plain(&call.func) else {
            self.errors.at(&call.func, messages::CALLED_BY_VALUE);
            return Outcome::unknown(from);
        };
        // A module that is imported inside the body can shadow a step too.
        let first = function.path.segments.first().map(|first| &first.ident);
        if let Some(name) = first.filter(|name| self.declared.contains(&name.to_string())) {
            self.errors.at(name, messages::bound_inside(name));
            return Outcome::unknown(from);
        }
        if let Some(unknown) = chained.iter().find(|call| !is_one_of(&call.method, WAIT_METHODS)) {
            self.inline_errors.at(call, &unknown.method, messages::chained_before_await(&unknown.method));
            return Outcome::unknown(from);
        }
        if is_constructor(&call.func)
            || function.qself.is_some()
            || function.path.segments.iter().rev().skip(1).any(|part| !part.arguments.is_none())
        {
            self.errors.at(function, messages::CALLED_BY_VALUE);
            return Outcome::unknown(from);
        }
        // Walk the arguments after the handle, which are evaluated before the call.
        for argument in call.args.iter().chain(chained.iter().rev().flat_map(|call| &call.args)).skip(1) {
            from = self.expr(argument, from).all();
        }
        let mut path = function.path.clone();
        let mut generics = path.segments.last_mut().and_then(|last| match std::mem::take(&mut last.arguments) {
            PathArguments::AngleBracketed(generics) => Some(generics),
            _ => None,
        });
        let is_part = self.context.parts.contains(&path);
        // The graph of a generic part is the same for all types.
        generics.take_if(|_| is_part);
        // Handle the built-in calls that have rules of their own.
        let is = |names: &[&str]| ends_in(&path, names);
        if generics.is_none() && is(&["signal"]) {
            self.errors.at(function, messages::SIGNAL_WITHOUT_TYPE);
            return Outcome::unknown(from);
        }
        if publishes_state(call) {
            self.record_state_type(function, generics.take());
        }
        if is(&["again", "continue_as_new"])
            && started_saga(call).is_some_and(|saga| saga.is_ident(&self.context.signature.ident))
        {
            return self.continue_as_new(function, call.args.get(1), from);
        }
        if let Some(number) = call.args.get(1).and_then(as_int).filter(|_| is(&["since"])) {
            self.graph.since.extend(number.base10_parse().ok().map(|version| (version, number.span())));
        }
        let child = match is(&["child", "start_detached"]).then(|| started_saga(call)) {
            Some(None) => {
                let message =
                    if is(&["child"]) { messages::CHILD_WITHOUT_SAGA } else { messages::DETACHED_WITHOUT_SAGA };
                self.errors.at(function, message);
                return Outcome::unknown(from);
            }
            Some(Some(saga)) if saga.is_ident(&self.context.signature.ident) => {
                self.inline_errors.instead_of(call, saga, messages::CHILD_OF_ITSELF);
                return Outcome::unknown(from);
            }
            child => child.flatten(),
        };
        // Collect the properties of the node. A plain value is one that is not a `Result`.
        let value_is_plain =
            generics.is_some() || !chained.is_empty() || is(WAITS) || publishes_state(call) || is(&["start_detached"]);

        let at = child.map_or_else(|| function.to_token_stream(), ToTokens::to_token_stream);
        let child = child.map(|saga| self.graph.path(saga));
        let chooses = chained.iter().any(|call| call.method == "matching" || call.method == "any");
        let is_forever = chained.iter().any(|call| call.method == "forever");
        let matching = chained.iter().find(|call| call.method == "matching");
        let (matches, values) = (matching.is_some(), matching.map_or(&call.args, |matching| &matching.args));
        let is_alike_for_all_items =
            self.item_names.as_ref().is_some_and(|names| !names.iter().any(|name| uses(values, name)));
        // A wait has stated its limit if it has a method besides the one that chooses the signal.
        let bounded = generics.is_none() || chained.len() > usize::from(chooses);
        // For an `undo`, find the steps that it undoes. `undone` is `[None]` if they are unknown, and for other calls.
        let evidence = call.args.get(1).filter(|_| is(&["undo"]));
        let variable = evidence.map(plain).and_then(as_ident).map(ToString::to_string);
        let undone =
            variable.as_ref().and_then(|name| self.known.evidence.get(name).cloned()).unwrap_or_else(|| vec![None]);
        let parameter = variable.and_then(|name| self.evidence_parameters.get(&name).cloned());
        if undone.iter().flatten().any(|step| ends_in(step, &["child"])) {
            self.inline_errors.instead_of(call, evidence, messages::UNDO_OF_A_CHILD);
            return Outcome::unknown(from);
        }
        // Add the node.
        let path = self.graph.path(&path);
        let undone: Vec<Option<usize>> =
            undone.iter().map(|step| step.as_ref().map(|step| self.graph.path(step))).collect();
        let site = |undone| Site {
            path,
            bounded,
            chooses,
            matches,
            is_alike_for_all_items,
            is_forever,
            generics: generics.clone(),
            child,
            undone,
            is_part,
        };
        let mut node = self.graph.place(Kind::Site(site(undone[0])), at, from);
        *result_node = (!value_is_plain).then_some(node);
        self.graph.undone_parameters.extend(parameter.map(|step| (node, step)));
        let source = match evidence.map(|evidence| self.held(evidence)) {
            Some(holds @ (Holds::Evidence { .. } | Holds::OfPart { .. })) => holds.settles().pop(),
            _ => None,
        };
        // A parameter's step is taken from its type, because an import may have renamed it.
        let source = source.map(|settle| settle.source).filter(|source| !matches!(source, Source::Step(_)));
        self.graph.undone_calls.extend(source.filter(|_| undone[0].is_none()).map(|source| (node, source)));
        // Undoing a step also undoes the steps whose evidence it consumed, so add a node for each of them. Only the
        // first node gets an assertion.
        for taken in &undone[1..] {
            let before = vec![Exit::new(node, On::Done)];
            node = self.graph.place(Kind::Site(site(*taken)), TokenStream::new(), before);
        }
        let end = |on| vec![Exit::new(node, on)];
        if value_is_plain {
            return Outcome::unknown(end(On::Any));
        }
        // A step that takes evidence by value consumes it, and so does `undo`. A part's own graph records what it
        // consumes.
        let mut ok = end(On::Done);
        for argument in call.args.iter().skip(1).filter(|_| !is_part && child.is_none()) {
            if let holds @ (Holds::Evidence { .. } | Holds::OfPart { .. }) = self.held(argument) {
                settle(&mut ok, &holds.settles());
            }
        }
        Outcome { ok, err: end(On::Refused), other: Vec::new() }
    }

    /// Records the type in `publish_state`. A saga may use only one, so that readers know how to deserialize its state.
    fn record_state_type(&mut self, at: &syn::ExprPath, state: Option<syn::AngleBracketedGenericArguments>) {
        match (state, &self.graph.state) {
            _ if self.context.is_part => self.errors.at(at, messages::STATE_IN_A_PART),
            (None, _) => self.errors.at(at, messages::STATE_WITHOUT_TYPE),
            (Some(state), Some(known)) if state != *known => {
                self.errors.at(&state.args, messages::second_state(&known.args))
            }
            (state, _) => self.graph.state = state,
        }
    }

    /// Reports an awaited expression that is not a call with the handle.
    fn not_journaled(&mut self, wait: &ExprAwait, from: Frontier) -> Outcome {
        match plain(&wait.base) {
            // `check::forbidden` reports this call, and suggests a replacement.
            Expr::Call(call) if source::called(call).is_some() => {}
            Expr::Async(block) => self.errors.at(block.async_token, messages::ASYNC_BLOCK),
            // This would only be a follow-up error of the misuse that was already reported.
            _ if self.handle_misused => {}
            base => match self.specific_await_error(base) {
                Some(message) => self.inline_errors.instead_of(base, base, message),
                None => self.inline_errors.at(base, base, messages::not_journaled(self.handle)),
            },
        }
        Outcome::unknown(from)
    }

    /// Returns a more specific message if the awaited expression contains a step.
    fn specific_await_error(&self, base: &Expr) -> Option<String> {
        let handle = self.handle;
        if has_closure_with(base, handle) {
            return Some(messages::handle_in_closure(handle));
        }
        match base {
            Expr::Match(_) | Expr::If(_) if mentions(base, handle) => {
                Some(messages::AWAIT_AFTER_IF_OR_MATCH.to_owned())
            }
            Expr::Try(try_expr) if takes_handle(chain_root(&try_expr.expr), handle) => {
                Some(messages::try_before_await(handle))
            }
            Expr::Call(call) => match call.args.first().map(plain) {
                Some(Expr::Reference(borrowed)) if is_handle(Some(&borrowed.expr), handle) => {
                    Some(messages::borrowed_again(handle))
                }
                _ => call.args.iter().any(|inner| takes_handle(chain_root(inner), handle)).then(|| {
                    match plain(&call.func) {
                        Expr::Path(path) if path.path.is_ident("timeout") => {
                            messages::forbidden(path, &messages::LIMIT)
                        }
                        _ => messages::awaited_inside(handle),
                    }
                }),
            },
            _ => None,
        }
    }

    pub(super) fn call(&mut self, call: &ExprCall, from: Frontier) -> Outcome {
        if is_handle(call.args.first(), self.handle) {
            let message = if is_constructor(&call.func) { messages::handle_used } else { messages::not_awaited };
            self.inline_errors.at(call, &call.func, message(self.handle));
            self.handle_misused = true;
            return Outcome::unknown(from);
        }
        let mut after = self.expr(&call.func, from).all();
        for argument in &call.args {
            after = self.expr(argument, after).all();
        }
        match result_variant(&call.func) {
            Some(side) => Outcome::on(side, after),
            None => Outcome::unknown(after),
        }
    }

    /// Reports a call that is not awaited, and returns whether it did. The call keeps its type, so that editor
    /// completion works.
    pub(super) fn report_unawaited(&mut self, expr: &Expr) -> bool {
        let is_unawaited = is_call_or_wait(expr, self.handle);
        if let (true, Expr::Call(call)) = (is_unawaited, chain_root(expr)) {
            self.errors.at(&call.func, messages::not_awaited(self.handle));
            self.handle_misused = true;
        }
        is_unawaited
    }

    /// Like [`Self::report_unawaited`], for `let wait = signal::<M>(cx);`. Reports nothing if `rest` uses the variable
    /// as if the call had been awaited.
    pub(super) fn report_bound_unawaited(&mut self, statement: &syn::Stmt, rest: &[syn::Stmt]) -> bool {
        let Some((name, call)) = super::sides::named(statement) else { return false };
        is_call_or_wait(call, self.handle)
            && rest.iter().all(|statement| is_only_used_as_wait(statement.to_token_stream(), name))
            && self.report_unawaited(call)
    }

    pub(super) fn method(&mut self, call: &ExprMethodCall, from: Frontier) -> Outcome {
        if takes_handle(chain_root(&call.receiver), self.handle) {
            let (base, message) = (chain_root(&call.receiver), messages::not_awaited(self.handle));
            // For a wait method, wrap the whole chain in the error, so that the calls inside it keep their types.
            match is_one_of(&call.method, WAIT_METHODS) && is_call_or_wait(&call.receiver, self.handle) {
                true => self.inline_errors.at(call, base, message),
                false => self.inline_errors.at(base, base, message),
            }
            return Outcome::unknown(from);
        }
        let value = self.expr(&call.receiver, from);
        if call.args.iter().any(jumps::in_expr) {
            let after = call.args.iter().fold(value.all(), |from, argument| self.expr(argument, from).all());
            return Outcome::unknown(after);
        }
        for argument in &call.args {
            // These arguments contain no jumps, but may misuse the handle.
            let _ = self.expr(argument, Vec::new());
        }
        let Outcome { ok, err, mut other } = value;
        match call.method.to_string().as_str() {
            "map" | "map_err" | "inspect" | "inspect_err" | "as_ref" | "as_mut" | "as_deref" | "copied" | "cloned" => {
                Outcome { ok, err, other }
            }
            "and_then" if self.reading == Reading::Recorded => {
                self.needs_precise |= !ok.is_empty();
                other.extend(ok);
                Outcome { ok: Vec::new(), err, other }
            }
            "or_else" if self.reading == Reading::Recorded => {
                self.needs_precise |= !err.is_empty();
                other.extend(err);
                Outcome { ok, err: Vec::new(), other }
            }
            _ => self.apply_method(call, Outcome { ok, err, other }),
        }
    }
}
