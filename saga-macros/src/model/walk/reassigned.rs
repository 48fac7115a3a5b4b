//! Tracks the side of a `mut` result of `join!` through assignments, as in a fallback for a refused branch.
//!
//! The side differs between the paths through a statement, so it is stored on the exits and not in the scope.

use super::Walk;
use crate::model::graph::{Frontier, Outcome};
use crate::syntax::{Nodes, as_ident, is_one_of, mentions};
use syn::{Expr, Ident, Stmt};

/// Methods of `Result` that cannot change the side of their receiver.
const SIDE_PRESERVING: &[&str] = &[
    "and",
    "and_then",
    "as_deref",
    "as_mut",
    "as_ref",
    "err",
    "expect",
    "inspect",
    "inspect_err",
    "is_err",
    "is_ok",
    "map",
    "map_err",
    "ok",
    "or",
    "or_else",
    "unwrap",
];

fn may_change(expr: &Expr, name: &Ident) -> bool {
    match expr {
        Expr::Assign(assign) => mentions(&assign.left, &name.to_string()),
        Expr::Reference(borrowed) => borrowed.mutability.is_some() && mentions(&borrowed.expr, &name.to_string()),
        Expr::MethodCall(call) => as_ident(&call.receiver) == Some(name) && !is_one_of(&call.method, SIDE_PRESERVING),
        _ => false,
    }
}

fn contains_a_change(expr: &Expr, name: &Ident) -> bool {
    Nodes::in_expr(expr).exprs.into_iter().any(|inner| may_change(inner, name))
}

/// Returns whether the statements change the variable only by assignments that the walk follows.
pub(super) fn is_only_assigned(name: &Ident, statements: &[Stmt]) -> bool {
    let is_followed = |expr: &&Expr| match expr {
        Expr::Assign(assign) if as_ident(&assign.left) == Some(name) => true,
        Expr::Async(_) | Expr::Call(_) | Expr::Closure(_) | Expr::MethodCall(_) => !contains_a_change(expr, name),
        _ => !may_change(expr, name),
    };
    statements.iter().map(Nodes::in_statement).all(|nodes| {
        nodes.exprs.iter().all(is_followed)
            && nodes.bindings.iter().all(|binding| binding.by_ref.is_none() || binding.mutability.is_none())
    })
}

impl Walk<'_> {
    /// Splits the frontier by the side of a tracked `mut` variable. Returns `None` for any other variable.
    pub(super) fn reassigned_variable(&self, name: &Ident, from: &Frontier) -> Option<Outcome> {
        let (variable, mut outcome) = (self.known.reassigned.get(name)?, Outcome::default());
        for exit in from {
            outcome.join(match self.graph.sides_at(exit).get(variable) {
                Some(Some(side)) => Outcome::on(*side, vec![exit.clone()]),
                _ => Outcome::unknown(vec![exit.clone()]),
            });
        }
        Some(outcome)
    }

    /// Walks an assignment to a tracked `mut` variable. Returns `None` for any other assignment.
    pub(super) fn assignment(&mut self, assign: &syn::ExprAssign, from: &Frontier) -> Option<Outcome> {
        let (variable, mut after) = (*self.known.reassigned.get(as_ident(&assign.left)?)?, Frontier::new());
        for (side, mut exits) in self.expr(&assign.right, from.clone()).by_side() {
            exits.iter_mut().for_each(|exit| _ = exit.assigned.insert(variable, side));
            after.extend(exits);
        }
        Some(Outcome::unknown(after))
    }

    /// Forgets the sides that a loop assigns, because its body is walked only once.
    pub(super) fn forget_assigned_in(&mut self, repeated: &Expr, from: &mut Frontier) {
        for (_, variable) in self.known.reassigned.iter().filter(|(name, _)| contains_a_change(repeated, name)) {
            from.iter_mut().for_each(|exit| _ = exit.assigned.insert(*variable, None));
            self.graph.defers_requirements = true;
        }
    }

    /// Returns a tracked `mut` variable that the statement assigns.
    pub(super) fn assigned_by(&self, statement: &Stmt) -> Option<Ident> {
        let Stmt::Expr(expr, _) = statement else { return None };
        self.known.reassigned.keys().find(|name| contains_a_change(expr, name)).cloned()
    }
}
