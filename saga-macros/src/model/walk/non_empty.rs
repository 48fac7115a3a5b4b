//! Detects loops that run at least once: over a literal list or range, or over a list that the body has checked with
//! `is_empty`.
//!
//! Only the precise reading uses this. A list that may be mutated counts as possibly empty.

use super::Walk;
use crate::model::tokens::mentions;
use quote::ToTokens;
use syn::{Expr, Lit, Stmt, UnOp};

/// Methods that preserve the number of items.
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
            && let Expr::Path(list) = &*call.receiver
            && let Some(name) = list.path.get_ident().map(ToString::to_string)
            && !rest.iter().any(|statement| may_change(statement, &name))
        {
            self.non_empty.insert(name);
        }
    }

    /// Returns whether `items` certainly yields an item.
    pub(super) fn is_non_empty(&self, items: &Expr) -> bool {
        match items {
            Expr::Array(list) => !list.elems.is_empty(),
            Expr::Reference(inner) => self.is_non_empty(&inner.expr),
            Expr::Paren(inner) => self.is_non_empty(&inner.expr),
            Expr::MethodCall(call) => {
                LENGTH_PRESERVING.iter().any(|name| call.method == name) && self.is_non_empty(&call.receiver)
            }
            Expr::Path(list) => list.path.get_ident().is_some_and(|name| self.non_empty.contains(&name.to_string())),
            Expr::Range(range) => {
                match (range.start.as_deref().and_then(number), range.end.as_deref().and_then(number)) {
                    (Some(start), Some(end)) => start < end,
                    _ => false,
                }
            }
            _ => false,
        }
    }
}

fn number(expr: &Expr) -> Option<i128> {
    match expr {
        Expr::Lit(literal) => match &literal.lit {
            Lit::Int(number) => number.base10_parse().ok(),
            _ => None,
        },
        Expr::Unary(inner) if matches!(inner.op, UnOp::Neg(_)) => number(&inner.expr).map(|number| -number),
        _ => None,
    }
}

/// Returns whether the statement may remove items from the list. Any use other than iterating or a known getter counts.
fn may_change(statement: &Stmt, list: &str) -> bool {
    let text = statement.to_token_stream().to_string();
    let changes = |suffixes: &[&str]| suffixes.iter().any(|suffix| text.contains(&format!("{list}{suffix}")));
    mentions(statement.to_token_stream(), list)
        && (text.contains(&format!("mut {list}"))
            || changes(&[" = "])
            || text.match_indices(&format!("{list} .")).chain(text.match_indices(&format!("{list}."))).any(
                |(at, dot)| {
                    let method: String = text[at + dot.len()..]
                        .trim_start()
                        .chars()
                        .take_while(|character| character.is_alphanumeric() || *character == '_')
                        .collect();
                    !LENGTH_PRESERVING.contains(&&*method)
                        && !["contains", "first", "get", "is_empty", "last", "len"].contains(&&*method)
                },
            ))
}
