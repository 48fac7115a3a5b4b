//! Detects code that awaits or jumps. Only such code gets nodes in the graph.

use crate::syntax::{FlowEffect, flow_effect};
use syn::visit::{self, Visit};
use syn::{Expr, Macro};

/// Returns whether the expression awaits, returns, breaks or continues, or has a macro that may.
pub(super) fn in_expr(expr: &Expr) -> bool {
    let mut finder = Finder::default();
    finder.visit_expr(expr);
    finder.found
}

/// Like [`in_expr`], for a block. Pass `loops = 1` for a loop body, to ignore the jumps of that loop.
pub(super) fn in_block(block: &syn::Block, loops: usize) -> bool {
    let mut finder = Finder { loops, ..Finder::default() };
    finder.visit_block(block);
    finder.found
}

/// Searches for an `.await` outside of closures and items.
pub(super) struct Awaits(bool);

impl Awaits {
    pub(super) fn found_by(visit: impl FnOnce(&mut Awaits)) -> bool {
        let mut awaits = Awaits(false);
        visit(&mut awaits);
        awaits.0
    }
}

impl Visit<'_> for Awaits {
    fn visit_expr_await(&mut self, _: &syn::ExprAwait) {
        self.0 = true;
    }
    fn visit_expr_closure(&mut self, _: &syn::ExprClosure) {}
    fn visit_item(&mut self, _: &syn::Item) {}
}

#[derive(Default)]
struct Finder {
    /// The number of enclosing loops inside the searched code. An unlabelled jump within one of them does not count.
    loops: usize,
    found: bool,
}

impl Visit<'_> for Finder {
    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::Await(_) | Expr::Try(_) | Expr::Return(_) | Expr::Yield(_) | Expr::Verbatim(_) => self.found = true,
            Expr::Break(jump) if jump.label.is_some() || self.loops == 0 => self.found = true,
            Expr::Continue(jump) if jump.label.is_some() || self.loops == 0 => self.found = true,
            Expr::Closure(_) | Expr::Async(_) => {}
            Expr::Loop(_) | Expr::While(_) | Expr::ForLoop(_) => {
                self.loops += 1;
                visit::visit_expr(self, expr);
                self.loops -= 1;
            }
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        self.found |= flow_effect(mac) != FlowEffect::Nothing;
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
