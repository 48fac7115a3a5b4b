//! Finds the calls such as `offers.next()` and `seat.take()` whose item is passed on to a step or an `undo`.
//!
//! The graph does not count items, so it cannot prove that such an item and the rest of its list are all settled. That
//! is how correct bodies pick one offer, so the walk keeps tracking the list, and the engine checks the turn.

use super::Context;
use crate::model::bindings::names;
use crate::model::branches::Branches;
use crate::model::calls::is_handle;
use crate::syntax::{Nodes, is_one_of, mentions, place_of, tail_expr, words};
use quote::ToTokens;
use syn::{Block, Expr};

/// Methods that return everything that they remove from their receiver.
pub(super) const TAKING: &[&str] = &["by_ref", "drain", "next", "next_back", "take", "take_if"];

/// A value, and the variables that receive it. `None` stands for an awaited call, or the caller of a part.
type Flow = (Option<Vec<String>>, Expr);

/// Returns the [`place_of`] of the method name in each such call.
pub(super) fn handed_on(body: &Block, Context { handle, is_part, .. }: Context<'_>) -> Vec<String> {
    let mut flows = flows(body, handle);
    let mut passed: Vec<String> = Vec::new();
    let mut calls = Vec::new();
    if is_part && let Some(returned) = tail_expr(body) {
        flows.push((None, returned.clone()));
    }
    flows.retain(|(_, value)| !matches!(value, Expr::Reference(_) | Expr::Unary(_)) && !mentions(value, "into_inner"));
    // A path that returns does not reach the `continue_as_new` below it.
    flows.extend(Nodes::in_block(body).exprs.into_iter().filter_map(returning).map(|path| (None, path)));
    // Work backwards from the values that are handed on. `passed` collects the variables that they mention, and a value
    // that flows into one of those variables is handed on too.
    while let Some(index) = flows.iter().position(|flow| is_handed_on(flow, &passed)) {
        let (_, value) = flows.swap_remove(index);
        passed.extend(words(&value));
        calls.extend(Nodes::in_expr(&value).exprs.into_iter().filter_map(|expr| match expr {
            Expr::MethodCall(call) if is_one_of(&call.method, TAKING) => Some(place_of(&call.method.to_token_stream())),
            _ => None,
        }));
    }
    calls
}

/// Returns whether the value goes to an awaited call or to the caller, directly or through a variable in `passed`.
fn is_handed_on((receivers, _): &Flow, passed: &[String]) -> bool {
    match receivers {
        None => true,
        Some(variables) => variables.iter().any(|name| passed.contains(name)),
    }
}

/// Returns the expression, or its `then` branch, if that ends with a `return`.
fn returning(expr: &Expr) -> Option<Expr> {
    match expr {
        Expr::Return(_) => Some(expr.clone()),
        Expr::Block(syn::ExprBlock { block, .. }) | Expr::If(syn::ExprIf { then_branch: block, .. }) => {
            match block.stmts.last()? {
                syn::Stmt::Expr(Expr::Return(_), _) => Some(syn::parse_quote!(#block)),
                _ => None,
            }
        }
        _ => None,
    }
}

fn flows(block: &Block, handle: &str) -> Vec<Flow> {
    let Nodes { exprs, locals, macros, .. } = Nodes::in_block(block);
    let bound = |pat, value: &Expr| (Some(names(pat)), value.clone());
    let mut all: Vec<_> =
        locals.iter().filter_map(|local| Some(bound(&local.pat, &local.init.as_ref()?.expr))).collect();
    for expr in exprs {
        match expr {
            Expr::Call(call) if is_handle(call.args.first(), handle) => {
                all.extend(call.args.iter().map(|argument| (None, argument.clone())));
            }
            Expr::MethodCall(call) => {
                all.extend(call.args.iter().map(|argument| (Some(words(&call.receiver)), argument.clone())));
            }
            Expr::Assign(assign) => all.push((Some(words(&assign.left)), (*assign.right).clone())),
            Expr::Let(condition) => all.push(bound(&condition.pat, &condition.expr)),
            Expr::ForLoop(each) => all.push(bound(&each.pat, &each.expr)),
            Expr::Match(choice) => all.extend(choice.arms.iter().map(|arm| bound(&arm.pat, &choice.expr))),
            _ => {}
        }
    }
    for branches in macros.into_iter().filter_map(|mac| Branches::of(mac, handle)?.ok()) {
        all.extend(branches.blocks().iter().flat_map(|block| flows(block, handle)));
        if let Branches::All { item, items, .. } = branches {
            all.push((Some(names(&item)), *items));
        }
    }
    all
}
