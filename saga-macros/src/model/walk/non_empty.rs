//! Detects loops that run at least once: over a literal list or range, or over a list that the body has checked with
//! `is_empty`.
//!
//! Only the precise reading uses this. A list that may be mutated counts as possibly empty.

use super::Walk;
use crate::syntax::{as_ident, as_int, is_one_of, mentions};
use quote::ToTokens;
use syn::{Expr, Stmt, UnOp};

const LENGTH_PRESERVING: &[&str] = &["clone", "cloned", "copied", "enumerate", "into_iter", "iter", "rev", "to_vec"];

impl Walk<'_> {
    /// After `if items.is_empty() { return ..; }`, records that `items` is non-empty in the rest of the block.
    pub(super) fn record_emptiness_check(&mut self, statement: &Stmt, rest: &[Stmt]) {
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
            && !rest.iter().any(|statement| may_change(statement, &name))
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

/// Returns whether the statement may remove items from the list. Any use other than iterating or a known getter counts.
fn may_change(statement: &Stmt, list: &str) -> bool {
    let text = statement.to_token_stream().to_string();
    let calls_a_mutator = |(at, dot): (usize, &str)| {
        let rest = text[at + dot.len()..].trim_start();
        let method = rest.split(|next: char| !next.is_alphanumeric() && next != '_').next().unwrap_or_default();
        !LENGTH_PRESERVING.contains(&method)
            && !["contains", "first", "get", "is_empty", "last", "len"].contains(&method)
    };
    mentions(statement, list)
        && (text.contains(&format!("mut {list}"))
            || text.contains(&format!("{list} = "))
            || text
                .match_indices(&format!("{list} ."))
                .chain(text.match_indices(&format!("{list}.")))
                .any(calls_a_mutator))
}
