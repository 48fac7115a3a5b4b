//! Finds `#[cfg]` attributes in a body.
//!
//! Conditional code that awaits is rejected, because two builds would then have different graphs for the same journal.
//! For other conditional code, the graph has a path with it and a path without it.

use super::jumps::Awaits;
use crate::errors::Errors;
use crate::messages;
use crate::syntax::mentions;
use syn::visit::{self, Visit};
use syn::{Arm, Attribute, Block, Expr, FieldValue, Meta, Pat, Stmt};

/// Returns the first `#[cfg]`, or `#[cfg_attr(..)]` that may expand to one.
pub(super) fn cfg(attributes: &[Attribute]) -> Option<&Attribute> {
    attributes.iter().find(|attribute| match &attribute.meta {
        meta if meta.path().is_ident("cfg") => true,
        Meta::List(list) => list.path.is_ident("cfg_attr") && mentions(list.tokens.clone(), "cfg"),
        _ => false,
    })
}

pub(super) fn of_statement(statement: &Stmt) -> Option<&Attribute> {
    match statement {
        Stmt::Local(local) => cfg(&local.attrs),
        Stmt::Macro(statement) => cfg(&statement.attrs),
        Stmt::Expr(expr, _) => of_expr(expr),
        Stmt::Item(_) => None,
    }
}

/// Returns the `#[cfg]` of an expression. In `a = b`, `a + b` and `a as b` it applies to the whole expression, but syn
/// attaches it to `a`.
pub(super) fn of_expr(expr: &Expr) -> Option<&Attribute> {
    let mut own = OwnAttributes { entered: false, found: None };
    own.visit_expr(expr);
    own.found.or_else(|| match expr {
        Expr::Assign(assign) => of_expr(&assign.left),
        Expr::Binary(binary) => of_expr(&binary.left),
        Expr::Cast(cast) => of_expr(&cast.expr),
        _ => None,
    })
}

/// Visits the attributes of one expression, but not of its children. A visitor avoids matching on every `Expr` variant.
struct OwnAttributes<'a> {
    entered: bool,
    found: Option<&'a Attribute>,
}

impl<'a> Visit<'a> for OwnAttributes<'a> {
    fn visit_attribute(&mut self, attribute: &'a Attribute) {
        self.found = self.found.or(cfg(std::slice::from_ref(attribute)));
    }
    fn visit_expr(&mut self, expr: &'a Expr) {
        if !std::mem::replace(&mut self.entered, true) {
            visit::visit_expr(self, expr);
        }
    }
    fn visit_arm(&mut self, _: &'a Arm) {}
    fn visit_block(&mut self, _: &'a Block) {}
    fn visit_field_value(&mut self, _: &'a FieldValue) {}
    fn visit_pat(&mut self, _: &'a Pat) {}
}

pub(super) fn reject_awaits(body: &Block, errors: &mut Errors) {
    Conditions(errors).visit_block(body);
}

struct Conditions<'a>(&'a mut Errors);

impl Conditions<'_> {
    /// Reports the condition if its code awaits. Returns whether it did, so that the caller skips nested conditions.
    fn report(&mut self, condition: Option<&Attribute>, visit: impl FnOnce(&mut Awaits)) -> bool {
        let Some(condition) = condition else { return false };
        if !Awaits::found_by(visit) {
            return false;
        }
        self.0.at(condition, messages::CONDITIONAL_STEP);
        true
    }
}

impl<'a> Visit<'a> for Conditions<'_> {
    fn visit_stmt(&mut self, statement: &'a Stmt) {
        if !self.report(of_statement(statement), |awaits| awaits.visit_stmt(statement)) {
            visit::visit_stmt(self, statement);
        }
    }
    fn visit_expr(&mut self, expr: &'a Expr) {
        if !self.report(of_expr(expr), |awaits| awaits.visit_expr(expr)) {
            visit::visit_expr(self, expr);
        }
    }
    fn visit_arm(&mut self, arm: &'a Arm) {
        if !self.report(cfg(&arm.attrs), |awaits| awaits.visit_arm(arm)) {
            visit::visit_arm(self, arm);
        }
    }
    fn visit_field_value(&mut self, field: &'a FieldValue) {
        if !self.report(cfg(&field.attrs), |awaits| awaits.visit_expr(&field.expr)) {
            visit::visit_field_value(self, field);
        }
    }
    fn visit_item(&mut self, _: &'a syn::Item) {}
}
