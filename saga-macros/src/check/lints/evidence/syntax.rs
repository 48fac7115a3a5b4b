//! Syntax helpers for the evidence lint.

use crate::syntax::{as_path, is_named, last_ident, split_guard, tail_expr};
use syn::visit_mut::{self, VisitMut};
use syn::{Arm, Expr, Pat, Stmt, parse_quote};

/// Replaces each `.await` expression with `()`, so that the arguments of steps do not count as part of the value.
pub(super) fn without_calls(expr: &Expr) -> Expr {
    struct Remover;
    impl VisitMut for Remover {
        fn visit_expr_mut(&mut self, expr: &mut Expr) {
            match expr {
                Expr::Await(_) => *expr = parse_quote!(()),
                _ => visit_mut::visit_expr_mut(self, expr),
            }
        }
    }
    let mut expr = expr.clone();
    Remover.visit_expr_mut(&mut expr);
    expr
}

/// Guesses whether a returned value is an error: `Err(..)`, a macro, or a call of a function with a name such as
/// `reject`. In an `early` return, every function call other than `Ok(..)` counts as an error.
pub(super) fn is_error(expr: &Expr, early: bool) -> bool {
    let name = match expr {
        Expr::Call(call) if early => return !is_named(&call.func, &["Ok"]),
        Expr::Call(call) => as_path(&call.func).and_then(last_ident),
        Expr::MethodCall(call) => Some(&call.method),
        Expr::Macro(_) => return true,
        _ => None,
    };
    name.is_some_and(|name| {
        let name = name.to_string().to_lowercase();
        ["err", "fail", "refus", "reject", "deny", "denied", "abort"].iter().any(|word| name.starts_with(word))
    })
}

/// Returns the names that a condition binds for its block.
pub(super) fn bound_in(condition: &Expr) -> Vec<String> {
    match condition {
        Expr::Let(binding) => crate::model::names(&binding.pat),
        Expr::Binary(both) => [bound_in(&both.left), bound_in(&both.right)].concat(),
        Expr::Paren(inner) => bound_in(&inner.expr),
        _ => Vec::new(),
    }
}

pub(super) fn declared(statement: &Stmt) -> Vec<String> {
    match statement {
        Stmt::Local(local) => crate::model::names(&local.pat),
        _ => Vec::new(),
    }
}

/// Splits an arm into its `|` alternatives, each with the guard of the arm.
pub(super) fn cases(arm: &Arm) -> Vec<(&Arm, &Pat, Option<&Expr>)> {
    let (pat, guard) = split_guard(&arm.pat);
    match pat {
        Pat::Or(either) => either.cases.iter().map(|case| (arm, case, guard)).collect(),
        _ => vec![(arm, pat, guard)],
    }
}

/// Returns whether a branch may end with a value that describes its outcome, rather than with `()` or the output of a
/// step.
pub(super) fn gives_a_result(branch: &syn::Block) -> bool {
    fn of_value(value: &Expr) -> bool {
        match value {
            Expr::Tuple(unit) => !unit.elems.is_empty(),
            Expr::Try(inner) => of_value(&inner.expr),
            Expr::Unary(inner) => of_value(&inner.expr),
            Expr::MethodCall(call) if call.method == "into_inner" => of_value(&call.receiver),
            Expr::Await(wait) => crate::model::called(wait).is_none() && !matches!(*wait.base, Expr::Macro(_)),
            _ => true,
        }
    }
    fn of_tail(tail: &Expr) -> bool {
        match tail {
            Expr::Call(ok) if is_named(&ok.func, &["Ok"]) => ok.args.first().is_some_and(of_value),
            Expr::Block(block) => gives_a_result(&block.block),
            Expr::If(choice) => {
                gives_a_result(&choice.then_branch)
                    || choice.else_branch.as_ref().is_some_and(|(_, other)| of_tail(other))
            }
            Expr::Match(choice) => choice.arms.iter().any(|arm| of_tail(&arm.body)),
            _ => false,
        }
    }
    tail_expr(branch).is_some_and(of_tail)
}
