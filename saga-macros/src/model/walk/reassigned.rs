//! Tracks the side of a `mut` result of `join!` through assignments, as in a fallback for a refused branch.
//!
//! The side differs between the paths through a statement, so it is stored on the exits and not in the scope.
//!
//! A change that the walk cannot follow keeps the earlier side, and so does the head of a loop. An unknown side would
//! refuse correct programs, and the engine checks the paths that this omits.

use super::Walk;
use crate::model::graph::{Frontier, Outcome};
use crate::syntax::{Nodes, as_ident};
use syn::{Expr, Ident, Stmt};

fn assigns(expr: &Expr, name: &Ident) -> bool {
    let is_assignment = |inner: &Expr| matches!(inner, Expr::Assign(assign) if as_ident(&assign.left) == Some(name));
    Nodes::in_expr(expr).exprs.into_iter().any(is_assignment)
}

impl Walk<'_> {
    /// Splits the frontier by the side of a tracked `mut` variable. Returns `None` for any other variable.
    pub(super) fn reassigned_variable(&self, name: &Ident, from: &Frontier) -> Option<Outcome> {
        let variable = self.known.reassigned.get(name)?;
        let mut outcome = Outcome::default();
        for exit in from {
            outcome.join(match self.graph.sides_at(exit).get(variable) {
                Some(side) => Outcome::on(*side, vec![exit.clone()]),
                None => Outcome::unknown(vec![exit.clone()]),
            });
        }
        Some(outcome)
    }

    /// Walks an assignment to a tracked `mut` variable. Returns `None` for any other assignment.
    pub(super) fn assignment(&mut self, assign: &syn::ExprAssign, from: &Frontier) -> Option<Outcome> {
        let variable = *self.known.reassigned.get(as_ident(&assign.left)?)?;
        let mut after = Frontier::new();
        for (side, mut exits) in self.expr(&assign.right, from.clone()).by_side() {
            exits.iter_mut().for_each(|exit| exit.assigned.extend(side.map(|side| (variable, side))));
            after.extend(exits);
        }
        Some(Outcome::unknown(after))
    }

    /// Returns a tracked `mut` variable that the statement assigns.
    pub(super) fn assigned_by(&self, statement: &Stmt) -> Option<Ident> {
        let Stmt::Expr(expr, _) = statement else { return None };
        self.known.reassigned.keys().find(|name| assigns(expr, name)).cloned()
    }
}
