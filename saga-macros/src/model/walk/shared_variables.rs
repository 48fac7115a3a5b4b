//! Explains why concurrent branches cannot change the same variable. The borrow checker rejects such code too, but does
//! not say what to write.

use super::Walk;
use super::races::{is_update, variable};
use crate::messages;
use crate::model::bindings;
use crate::model::branches::Branches;
use crate::model::calls::plain;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident};

impl Walk<'_> {
    /// Reports only code that the borrow checker certainly rejects.
    pub(super) fn check_shared_variables(&mut self, branches: &Branches) {
        let mut earlier: Vec<Expr> = Vec::new();
        for block in branches.blocks() {
            let mut local = [bindings::all_names(block), bindings::bound_by_macros(block)].concat();
            if let Branches::All { item, .. } = branches {
                local.extend(bindings::names(item));
            }
            // An uppercase name is a constant or a static.
            let is_outer = |name: &Ident| {
                let name = name.to_string();
                !name.starts_with(char::is_uppercase) && name != self.handle && !local.contains(&name)
            };
            // The branches of `join!` may change different fields of one variable.
            let is_shared = |place: &&Expr| matches!(branches, Branches::All { .. }) || earlier.contains(place);
            let places = changed_places(block);
            if let Some(name) = places.iter().filter(is_shared).filter_map(variable).find(is_outer) {
                return self.errors.at(&name, messages::shared_by_branches(&name));
            }
            let outer: Vec<Expr> =
                places.into_iter().filter(|place| variable(place).as_ref().is_some_and(is_outer)).collect();
            earlier.extend(outer);
        }
    }
}

/// Returns the places that a block assigns to, with `=` or an operator such as `+=`.
fn changed_places(block: &Block) -> Vec<Expr> {
    struct Places(Vec<Expr>);
    impl Visit<'_> for Places {
        fn visit_expr(&mut self, expr: &Expr) {
            match expr {
                Expr::Assign(assign) => self.0.push(plain(&assign.left).clone()),
                Expr::Binary(update) if is_update(update.op) => self.0.push(plain(&update.left).clone()),
                // These may change their own copy of a variable.
                Expr::Closure(_) | Expr::Async(_) => return,
                _ => {}
            }
            visit::visit_expr(self, expr);
        }
    }
    let mut places = Places(Vec::new());
    places.visit_block(block);
    places.0
}
