//! Detects loops that run at least once: over a literal list or range, or over a list that the body has checked with
//! `is_empty`.
//!
//! Only the precise reading uses this. A list that the body itself may change counts as possibly empty.

use super::Walk;
use crate::syntax::{as_ident, as_int, is_one_of};
use proc_macro2::{Spacing, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{Expr, Stmt, UnOp};

const LENGTH_PRESERVING: &[&str] = &["clone", "cloned", "copied", "enumerate", "into_iter", "iter", "rev", "to_vec"];
const GETTERS: &[&str] = &["contains", "first", "get", "is_empty", "last", "len"];

impl Walk<'_> {
    /// Forgets the lists that the statement may change. Call this first, because the statement may be a loop.
    pub(super) fn forget_changed_lists(&mut self, statement: &Stmt) {
        let is_mutable =
            |list: &String| self.mutable_names.contains(list) || self.known.mutable_references.contains(list);
        self.known.non_empty.retain(|list| !(is_mutable(list) && may_change(statement.to_token_stream(), list)));
    }

    /// After `if items.is_empty() { return ..; }`, records that `items` is non-empty in the rest of the block.
    pub(super) fn record_emptiness_check(&mut self, statement: &Stmt) {
        let Stmt::Expr(Expr::If(if_expr), _) = statement else { return };
        let Expr::MethodCall(call) = &*if_expr.cond else { return };
        let leaves = matches!(
            if_expr.then_branch.stmts.last(),
            Some(Stmt::Expr(Expr::Return(_) | Expr::Break(_) | Expr::Continue(_), _))
        );
        if call.method == "is_empty"
            && leaves
            && if_expr.else_branch.is_none()
            && let Some(name) = as_ident(&call.receiver).map(ToString::to_string)
        {
            self.known.non_empty.insert(name);
        }
    }

    pub(super) fn is_non_empty(&self, items: &Expr) -> bool {
        match items {
            Expr::Array(list) => !list.elems.is_empty(),
            Expr::Reference(inner) => self.is_non_empty(&inner.expr),
            Expr::Paren(inner) => self.is_non_empty(&inner.expr),
            Expr::MethodCall(call) => is_one_of(&call.method, LENGTH_PRESERVING) && self.is_non_empty(&call.receiver),
            Expr::Path(list) => {
                list.path.get_ident().is_some_and(|name| self.known.non_empty.contains(&name.to_string()))
            }
            Expr::Range(range) => {
                let bound = |bound: &Option<Box<Expr>>| bound.as_deref().and_then(number);
                bound(&range.start).zip(bound(&range.end)).is_some_and(|(start, end)| start < end)
            }
            _ => false,
        }
    }
}

fn number(expr: &Expr) -> Option<i128> {
    match expr {
        Expr::Unary(inner) if matches!(inner.op, UnOp::Neg(_)) => number(&inner.expr).map(|number| -number),
        _ => as_int(expr)?.base10_parse().ok(),
    }
}

/// Returns whether the tokens may remove items from the list. It searches tokens, so that it also sees into macros.
///
/// A helper that gets an existing `&mut` may only sort the list, so that case is left to the engine.
fn may_change(tokens: TokenStream, list: &str) -> bool {
    use TokenTree::{Group, Ident, Punct};
    let trees: Vec<_> = tokens.into_iter().collect();
    trees.iter().enumerate().any(|(index, tree)| match (&trees[..index], tree, &trees[index + 1..]) {
        (_, Group(group), _) => may_change(group.stream(), list),
        (before, Ident(name), after) if name == list => match (before, after) {
            ([.., Ident(word)], _) if word == "mut" => true,
            (_, [Punct(dot), Ident(method), ..]) if dot.as_char() == '.' => {
                !is_one_of(method, LENGTH_PRESERVING) && !is_one_of(method, GETTERS)
            }
            (_, [Punct(sign), ..]) if sign.as_char() == '=' => sign.spacing() == Spacing::Alone,
            _ => false,
        },
        _ => false,
    })
}
