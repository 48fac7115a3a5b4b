//! What the syntax of an expression tells by itself: what it binds, calls and returns.

use syn::visit_mut::{self, VisitMut};
use syn::{Arm, Expr, Pat, Stmt, parse_quote};

/// An expression without what it awaits: what a step takes is told to nobody else.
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

pub(super) fn ends_in(function: &Expr, names: &[&str]) -> bool {
    let last = match function {
        Expr::Path(path) => path.path.segments.last(),
        _ => None,
    };
    last.is_some_and(|last| names.iter().any(|name| last.ident == name))
}

/// Whether a value that is returned is an error, for all that can be read: `Err(..)`, or a function whose name says so. Who leaves early with what
/// a function gives hardly ends well.
pub(super) fn says_no(expr: &Expr, early: bool) -> bool {
    let name = match expr {
        Expr::Call(call) if early => return !ends_in(&call.func, &["Ok"]),
        Expr::Call(call) => match &*call.func {
            Expr::Path(path) => path.path.segments.last().map(|last| last.ident.to_string()),
            _ => None,
        },
        Expr::MethodCall(call) => Some(call.method.to_string()),
        Expr::Macro(_) => return true,
        _ => None,
    };
    name.is_some_and(|name| {
        let name = name.to_lowercase();
        ["err", "fail", "refus", "reject", "deny", "denied", "abort"].iter().any(|word| name.starts_with(word))
    })
}

/// The names that a condition binds for its block.
pub(super) fn bound_in(condition: &Expr) -> Vec<String> {
    match condition {
        Expr::Let(form) => crate::model::names(&form.pat),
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

/// Each pattern of an arm, with its guard: what `|` joins are several ways to its body.
pub(super) fn cases(arm: &Arm) -> Vec<(&Arm, &Pat, Option<&Expr>)> {
    let (pat, guard) = match &arm.pat {
        Pat::Guard(guarded) => (&*guarded.pat, Some(&*guarded.guard)),
        pat => (pat, None),
    };
    match pat {
        Pat::Or(either) => either.cases.iter().map(|case| (arm, case, guard)).collect(),
        _ => vec![(arm, pat, guard)],
    }
}

/// Whether a branch of `first!` may end with a value that says what happened: not `()`, and not the output of a step.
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
            Expr::Call(ok) if ends_in(&ok.func, &["Ok"]) => ok.args.first().is_some_and(of_value),
            Expr::Block(block) => gives_a_result(&block.block),
            Expr::If(choice) => {
                gives_a_result(&choice.then_branch)
                    || choice.else_branch.as_ref().is_some_and(|(_, other)| of_tail(other))
            }
            Expr::Match(choice) => choice.arms.iter().any(|arm| of_tail(&arm.body)),
            _ => false,
        }
    }
    matches!(branch.stmts.last(), Some(Stmt::Expr(tail, None)) if of_tail(tail))
}
