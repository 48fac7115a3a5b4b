//! Syntactic tests on awaited calls: the callee, the saga handle argument, and whether the value is a `Result`.

use crate::syntax::{as_ident, as_int, as_path, ends_in, is_capitalized, is_one_of, mentions};
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, ExprAwait, ExprCall};

/// The built-in calls that do not return a `Result`. If a user's step has one of these names, the only consequence is
/// that it is checked more conservatively.
pub(super) const WAITS: &[&str] =
    &["signal", "sleep", "sleep_until", "now", "new_uuid", "since", "show_state", "answer_request"];

/// Returns the callee and the call if the awaited expression is a direct call of a path, with or without
/// `.or_duplicate()`.
pub(crate) fn called(wait: &ExprAwait) -> Option<(&syn::Path, &ExprCall)> {
    let Expr::Call(call) = before_or_duplicate(wait).unwrap_or(&wait.base) else { return None };
    Some((as_path(&call.func)?, call))
}

/// Returns the `call` in `call.or_duplicate().await`.
pub(super) fn before_or_duplicate(wait: &ExprAwait) -> Option<&Expr> {
    match plain(&wait.base) {
        Expr::MethodCall(method) if method.method == "or_duplicate" => Some(plain(&method.receiver)),
        _ => None,
    }
}

/// Returns the callee's name if the awaited call returns a `Result`. Steps, parts, `child` and `undo` do; waits do not.
pub(crate) fn answers_with_a_result<'a>(wait: &'a ExprAwait, handle: &syn::Ident) -> Option<&'a syn::Ident> {
    let (step, call) = called(wait)?;
    let syn::PathSegment { ident: step, arguments } = step.segments.last()?;
    let is_wait =
        is_one_of(step, WAITS) || is_request(step, arguments) || starts_a_run(step, call) || publishes_state(call);
    let takes_handle = call.args.first().and_then(as_ident) == Some(handle);
    if takes_handle && !is_wait { Some(step) } else { None }
}

/// Returns whether the callee is `request::<M>`. A step may have that name, but cannot have a type parameter.
pub(crate) fn is_request(name: &syn::Ident, arguments: &syn::PathArguments) -> bool {
    name == "request" && !arguments.is_none()
}

/// Returns whether the call starts a run without waiting for it.
pub(crate) fn starts_a_run(name: &syn::Ident, call: &ExprCall) -> bool {
    starts_a_turn(call) || name == "start_detached"
}

/// Returns whether the call is `continue_as_new(cx, saga(..))`, under either of its names.
pub(crate) fn starts_a_turn(call: &ExprCall) -> bool {
    is_built_in(call, "continue_as_new", "again") && started_saga(call).is_some()
}

/// Returns whether the call is `publish_state::<T>(..)`, under either of its names.
pub(super) fn publishes_state(call: &ExprCall) -> bool {
    is_built_in(call, "publish_state", "show_state")
}

/// A user's step may have the newer name of a built-in call, but a step has no generic arguments.
fn is_built_in(call: &ExprCall, name: &str, former: &str) -> bool {
    let last = as_path(plain(&call.func)).and_then(|path| path.segments.last());
    let Some(last) = last else { return false };
    let has_newer_name = last.ident == name && !last.arguments.is_none();
    last.ident == former || has_newer_name
}

/// Spells each `continue_as_new(cx, saga(..))` as `continue_as_new::<>(..)`, which means the same to the compiler.
/// Later passes can then tell it from a step of that name without knowing the saga.
pub(super) fn disambiguate_turns(body: &mut syn::Block, saga: &syn::Ident) {
    struct Turns<'a>(&'a syn::Ident);
    impl VisitMut for Turns<'_> {
        fn visit_expr_call_mut(&mut self, call: &mut ExprCall) {
            if started_saga(call).is_some_and(|saga| saga.is_ident(self.0))
                && let Expr::Path(function) = &mut *call.func
                && let Some(last) = function.path.segments.last_mut()
                && last.ident == "continue_as_new"
                && last.arguments.is_none()
            {
                last.arguments =
                    syn::PathArguments::AngleBracketed(syn::parse_quote_spanned!(last.ident.span()=> ::<>));
            }
            visit_mut::visit_expr_call_mut(self, call);
        }
    }
    Turns(saga).visit_block_mut(body);
}

/// Like [`called`], but only for calls of steps and parts.
pub(crate) fn step_called<'a>(wait: &'a ExprAwait, handle: &syn::Ident) -> Option<(&'a syn::Path, &'a ExprCall)> {
    let step = answers_with_a_result(wait, handle)?;
    if step == "undo" || step == "child" {
        return None;
    }
    called(wait)
}

/// Returns whether a closure uses the handle, as in `try_join_all(ids.iter().map(|id| reserve(cx, *id)))`.
pub(super) fn has_closure_with(expr: &Expr, handle: &str) -> bool {
    struct Finder<'a>(&'a str, bool);
    impl syn::visit::Visit<'_> for Finder<'_> {
        fn visit_expr_closure(&mut self, closure: &syn::ExprClosure) {
            self.1 |= mentions(&closure.body, self.0);
        }
    }
    let mut finder = Finder(handle, false);
    syn::visit::Visit::visit_expr(&mut finder, expr);
    finder.1
}

/// Returns whether the callee is an associated function, such as `Flow::new`, or a variant. Neither can be a step.
pub(super) fn is_constructor(function: &Expr) -> bool {
    let Some(path) = as_path(plain(function)) else { return false };
    path.segments.iter().rev().take(2).any(|segment| is_capitalized(&segment.ident))
}

/// Returns the path of the saga in `child(cx, saga(..))`.
pub(super) fn started_saga(call: &ExprCall) -> Option<&syn::Path> {
    let Some(Expr::Call(start)) = call.args.get(1).map(plain) else { return None };
    match plain(&start.func) {
        Expr::Path(saga) if saga.qself.is_none() && call.args.len() == 2 => Some(&saga.path),
        _ => None,
    }
}

/// Strips parentheses and invisible groups.
pub(super) fn plain(expr: &Expr) -> &Expr {
    match expr {
        Expr::Paren(inner) => plain(&inner.expr),
        Expr::Group(inner) => plain(&inner.expr),
        _ => expr,
    }
}

/// Returns the first receiver of a method chain.
pub(super) fn chain_root(expr: &Expr) -> &Expr {
    match plain(expr) {
        Expr::MethodCall(call) => chain_root(&call.receiver),
        base => base,
    }
}

pub(super) fn takes_handle(expr: &Expr, handle: &str) -> bool {
    matches!(expr, Expr::Call(call) if is_handle(call.args.first(), handle))
}

pub(super) fn is_handle(argument: Option<&Expr>, handle: &str) -> bool {
    match argument.map(plain) {
        Some(Expr::Path(path)) => path.path.is_ident(handle),
        // An explicit reborrow: `&mut *cx`.
        Some(Expr::Reference(reference)) => match plain(&reference.expr) {
            Expr::Unary(unary) if matches!(unary.op, syn::UnOp::Deref(_)) => is_handle(Some(&unary.expr), handle),
            _ => false,
        },
        _ => false,
    }
}

/// Returns `Some(true)` for the path `Ok`, and `Some(false)` for `Err`.
pub(super) fn result_variant(function: &Expr) -> Option<bool> {
    let mut names = as_path(plain(function))?.segments.iter().rev().map(|segment| &segment.ident);
    let variant = names.next().filter(|variant| is_one_of(variant, &["Ok", "Err"]))?;
    let is_of_result = names.next().is_none_or(|parent| parent == "Result");
    if is_of_result { Some(variant == "Ok") } else { None }
}

/// Returns the version in `since(cx, 2).await`.
pub(super) fn since_number(condition: &Expr) -> Option<u32> {
    let Expr::Await(wait) = plain(condition) else { return None };
    let (_, call) = called(wait).filter(|(path, _)| ends_in(path, &["since"]))?;
    as_int(call.args.get(1)?)?.base10_parse().ok()
}
