//! Walks awaited calls, the only places where a body may wait, and rejects other uses of `.await` and the handle.
//!
//! A *site* is the node of an awaited call. The parent module defines *handle* and *evidence*.

use super::evidence::{Holds, settle};
use super::{Reading, Walk};
use crate::messages;
use crate::model::branches::{Branches, has_syntax_error, is_block};
use crate::model::calls::{
    WAITS, before_or_duplicate, chain_root, has_closure_with, is_constructor, is_handle, plain, publishes_state,
    result_variant, started_saga, takes_handle,
};
use crate::model::graph::{Compound, Exit, Frontier, Kind, On, Outcome, Site, Source};
use crate::model::jumps;
use crate::source;
use crate::syntax::{as_ident, as_int, ends_in, is_one_of, mentions, uses};
use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::{AngleBracketedGenericArguments, Expr, ExprAwait, ExprCall, ExprMethodCall, ExprPath, Path, PathArguments};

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

/// An awaited call that takes the handle, such as `signal::<M>(cx).any().within(..)`.
struct AwaitedCall<'e> {
    /// The call without its chained methods: `signal::<M>(cx)`.
    call: &'e ExprCall,
    /// The callee: `signal::<M>`.
    function: &'e ExprPath,
    /// The chained methods, last method first.
    chained: Vec<&'e ExprMethodCall>,
}

impl AwaitedCall<'_> {
    /// Returns the last chained call of this method.
    fn chained_call(&self, method: &str) -> Option<&ExprMethodCall> {
        self.chained.iter().copied().find(|call| call.method == method)
    }
}

/// The first and last node of one call. They differ only for an `undo` of several steps.
struct SiteNodes {
    first: usize,
    last: usize,
}

/// Splits `signal::<M>` into `signal` and `::<M>`.
fn split_generics(path: &Path) -> (Path, Option<AngleBracketedGenericArguments>) {
    let mut path = path.clone();
    let arguments = path.segments.last_mut().map(|last| std::mem::take(&mut last.arguments));
    match arguments {
        Some(PathArguments::AngleBracketed(generics)) => (path, Some(generics)),
        _ => (path, None),
    }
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
        if before_or_duplicate(wait).is_some() {
            let (outcome, holds) = self.call_or_duplicate(wait, from);
            return (outcome, holds, false);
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
    pub(super) fn awaited_call(
        &mut self,
        wait: &ExprAwait,
        mut from: Frontier,
        result_node: &mut Option<usize>,
    ) -> Outcome {
        let Some(awaited) = self.parse_awaited_call(wait) else { return Outcome::unknown(from) };
        if self.report_invalid_call(&awaited) {
            return Outcome::unknown(from);
        }
        let AwaitedCall { call, function, .. } = awaited;

        // Walk the arguments after the handle, which are evaluated before the call.
        let chained_arguments = awaited.chained.iter().rev().flat_map(|method| &method.args);
        for argument in call.args.iter().chain(chained_arguments).skip(1) {
            from = self.expr(argument, from).all();
        }
        let (path, mut generics) = split_generics(&function.path);
        let is_part = self.context.parts.contains(&path);
        if is_part {
            // The graph of a generic part is the same for all types.
            generics = None;
        }

        // Handle the built-in calls that have rules of their own.
        let is_named = |names: &[&str]| ends_in(&path, names);
        if is_named(&["signal"]) && generics.is_none() {
            self.errors.at(function, messages::SIGNAL_WITHOUT_TYPE);
            return Outcome::unknown(from);
        }
        if publishes_state(call) {
            self.record_state_type(function, generics.take());
        }
        if is_named(&["again", "continue_as_new"])
            && started_saga(call).is_some_and(|saga| saga.is_ident(&self.context.signature.ident))
        {
            return self.continue_as_new(function, call.args.get(1), from);
        }
        if is_named(&["since"])
            && let Some(number) = call.args.get(1).and_then(as_int)
            && let Ok(version) = number.base10_parse()
        {
            self.graph.since.push((version, number.span()));
        }
        let mut at = function.to_token_stream();
        let mut child = None;
        if is_named(&["child", "start_detached"]) {
            let Some(saga) = self.valid_started_saga(&awaited, &path) else { return Outcome::unknown(from) };
            at = saga.to_token_stream();
            child = Some(self.graph.path(saga));
        }
        let evidence = if is_named(&["undo"]) { call.args.get(1) } else { None };
        let undone = self.steps_undone_with(evidence);
        if undone.iter().flatten().any(|step| ends_in(step, &["child"])) {
            self.inline_errors.instead_of(call, evidence, messages::UNDO_OF_A_CHILD);
            return Outcome::unknown(from);
        }

        let is_wait = generics.is_some() || !awaited.chained.is_empty() || is_named(WAITS);
        let returns_result = !(is_wait || publishes_state(call) || is_named(&["start_detached"]));
        let site = Site { path: self.graph.path(&path), child, is_part, ..self.site_of_wait(&awaited, generics) };
        if before_or_duplicate(wait).is_some() {
            from = vec![self.graph.pass_through(Kind::Branch("already done?".to_owned()), from)];
        }
        let nodes = self.place_site(&site, &undone, evidence, at, from);
        if !returns_result {
            return Outcome::unknown(vec![Exit::new(nodes.last, On::Any)]);
        }
        *result_node = Some(nodes.first);

        let mut ok = vec![Exit::new(nodes.last, On::Done)];
        // A part's own graph records the evidence that it consumes.
        if !is_part && child.is_none() {
            self.settle_consumed_evidence(call, &mut ok);
        }
        Outcome { ok, err: vec![Exit::new(nodes.last, On::Refused)], other: Vec::new() }
    }

    /// Splits an awaited expression into the call and its chained methods. Returns `None`, and reports the reason, if
    /// it is not a call of a path with the handle.
    fn parse_awaited_call<'e>(&mut self, wait: &'e ExprAwait) -> Option<AwaitedCall<'e>> {
        let mut base = before_or_duplicate(wait).unwrap_or(plain(&wait.base));
        let mut chained = Vec::new();
        while let Expr::MethodCall(call) = base {
            if !takes_handle(chain_root(base), self.handle) {
                break;
            }
            chained.push(call);
            base = plain(&call.receiver);
        }
        let call = match base {
            Expr::Call(call) if is_handle(call.args.first(), self.handle) => call,
            _ => {
                self.report_not_journaled(wait);
                return None;
            }
        };
        let Expr::Path(function) = plain(&call.func) else {
            self.errors.at(&call.func, messages::CALLED_BY_VALUE);
            return None;
        };
        Some(AwaitedCall { call, function, chained })
    }

    /// Reports a callee that cannot be a step, or an unknown chained method. Returns whether it did.
    fn report_invalid_call(&mut self, awaited: &AwaitedCall<'_>) -> bool {
        let call = awaited.call;
        let function = awaited.function;
        // A module that is imported inside the body can shadow a step too.
        if let Some(first) = function.path.segments.first()
            && self.declared.contains(&first.ident.to_string())
        {
            self.errors.at(&first.ident, messages::bound_inside(&first.ident));
            return true;
        }
        if let Some(unknown) = awaited.chained.iter().find(|call| !is_one_of(&call.method, WAIT_METHODS)) {
            self.inline_errors.at(call, &unknown.method, messages::chained_before_await(&unknown.method));
            return true;
        }
        let has_generic_parent = function.path.segments.iter().rev().skip(1).any(|parent| !parent.arguments.is_none());
        let is_qualified_by_type = function.qself.is_some() || has_generic_parent;
        if is_constructor(&call.func) || is_qualified_by_type {
            self.errors.at(function, messages::CALLED_BY_VALUE);
            return true;
        }
        false
    }

    /// Returns the saga that `child` or `start_detached` starts. Returns `None`, and reports the reason, if the call
    /// names no saga, or names the saga that is being walked.
    fn valid_started_saga<'e>(&mut self, awaited: &AwaitedCall<'e>, callee: &Path) -> Option<&'e Path> {
        let Some(saga) = started_saga(awaited.call) else {
            let is_child = ends_in(callee, &["child"]);
            let message = if is_child { messages::CHILD_WITHOUT_SAGA } else { messages::DETACHED_WITHOUT_SAGA };
            self.errors.at(awaited.function, message);
            return None;
        };
        if saga.is_ident(&self.context.signature.ident) {
            self.inline_errors.instead_of(awaited.call, saga, messages::CHILD_OF_ITSELF);
            return None;
        }
        Some(saga)
    }

    /// Returns the steps that an `undo` of this evidence undoes. Returns `[None]` if they are unknown, and for other
    /// calls, which pass no evidence here.
    fn steps_undone_with(&self, evidence: Option<&Expr>) -> Vec<Option<Path>> {
        if let Some(variable) = evidence.map(plain).and_then(as_ident)
            && let Some(steps) = self.known.evidence.get(&variable.to_string())
        {
            return steps.clone();
        }
        vec![None]
    }

    /// Returns a site with only the properties that describe how the call waits.
    fn site_of_wait(&self, awaited: &AwaitedCall<'_>, generics: Option<AngleBracketedGenericArguments>) -> Site {
        let matching = awaited.chained_call("matching");
        let chooses = matching.is_some() || awaited.chained_call("any").is_some();
        // A wait has stated its limit if it has a method besides the one that chooses the signal.
        let states_limit = awaited.chained.len() > usize::from(chooses);
        let values = matching.map_or(&awaited.call.args, |matching| &matching.args);
        let is_alike_for_all_items =
            self.item_names.as_ref().is_some_and(|names| !names.iter().any(|name| uses(values, name)));
        Site {
            bounded: generics.is_none() || states_limit,
            chooses,
            matches: matching.is_some(),
            is_alike_for_all_items,
            is_forever: awaited.chained_call("forever").is_some(),
            generics,
            ..Site::default()
        }
    }

    /// Adds a node for each entry of `undone`, which is the result of [`Self::steps_undone_with`] for `evidence`.
    fn place_site(
        &mut self,
        site: &Site,
        undone: &[Option<Path>],
        evidence: Option<&Expr>,
        at: TokenStream,
        from: Frontier,
    ) -> SiteNodes {
        let undone: Vec<Option<usize>> =
            undone.iter().map(|step| step.as_ref().map(|step| self.graph.path(step))).collect();
        let kind = |undone| Kind::Site(Site { undone, generics: site.generics.clone(), ..*site });
        let first = self.graph.place(kind(undone[0]), at, from);
        if let Some(evidence) = evidence {
            self.record_undone_parameter(first, evidence);
            if undone[0].is_none() {
                self.record_undone_call(first, evidence);
            }
        }
        // Undoing a step also undoes the steps whose evidence it consumed, so add a node for each of them. Only the
        // first node gets an assertion.
        let mut last = first;
        for consumed in &undone[1..] {
            last = self.graph.place(kind(*consumed), TokenStream::new(), vec![Exit::new(last, On::Done)]);
        }
        SiteNodes { first, last }
    }

    /// Records the step that the `undo` at `node` undoes, if its evidence is a parameter of the part.
    fn record_undone_parameter(&mut self, node: usize, evidence: &Expr) {
        if let Some(variable) = as_ident(plain(evidence))
            && let Some(step) = self.evidence_parameters.get(&variable.to_string())
        {
            self.graph.undone_parameters.push((node, step.clone()));
        }
    }

    /// Records a call that the evidence may come from, for an `undo` whose step is unknown.
    fn record_undone_call(&mut self, node: usize, evidence: &Expr) {
        let holds = self.held(evidence);
        if matches!(holds, Holds::Evidence { .. } | Holds::OfPart { .. })
            && let Some(settled) = holds.settles().pop()
            // A parameter's step is taken from its type, because an import may have renamed it.
            && !matches!(settled.source, Source::Step(_))
        {
            self.graph.undone_calls.push((node, settled.source));
        }
    }

    /// Settles, on the `ok` exits, the evidence that a step or an `undo` takes by value, and therefore consumes.
    fn settle_consumed_evidence(&self, call: &ExprCall, ok: &mut Frontier) {
        for argument in call.args.iter().skip(1) {
            if let holds @ (Holds::Evidence { .. } | Holds::OfPart { .. }) = self.held(argument) {
                settle(ok, &holds.settles());
            }
        }
    }

    /// Records the type in `publish_state`. A saga may use only one, so that readers know how to deserialize its state.
    fn record_state_type(&mut self, at: &ExprPath, state: Option<AngleBracketedGenericArguments>) {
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
    fn report_not_journaled(&mut self, wait: &ExprAwait) {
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
                _ if call.args.iter().any(|inner| takes_handle(chain_root(inner), handle)) => match plain(&call.func) {
                    Expr::Path(path) if path.path.is_ident("timeout") => {
                        Some(messages::forbidden(path, &messages::LIMIT))
                    }
                    _ => Some(messages::awaited_inside(handle)),
                },
                _ => None,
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
        if is_unawaited && let Expr::Call(call) = chain_root(expr) {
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
            let base = chain_root(&call.receiver);
            let message = messages::not_awaited(self.handle);
            // For a wait method, wrap the whole chain in the error, so that the calls inside it keep their types.
            let is_wait_method = is_one_of(&call.method, WAIT_METHODS) && is_call_or_wait(&call.receiver, self.handle);
            if is_wait_method {
                self.inline_errors.at(call, base, message);
            } else {
                self.inline_errors.at(base, base, message);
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
