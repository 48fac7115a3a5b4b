//! Keeps the copy of a block compatible with the type of the original.
//!
//! The copy must return the same type, or a `collect()` in it could not be inferred. But each closure has its own type,
//! so values that contain one are left out.

use crate::model::bindings;
use crate::model::calls::result_variant;
use crate::syntax::{Nodes, as_ident, ends_in, is_one_of, tail_expr};
use syn::punctuated::Punctuated;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Token, parse_quote};

/// Methods whose result type contains the types of their receiver and arguments.
const ADAPTERS: &[&str] = &[
    "chain",
    "cloned",
    "copied",
    "enumerate",
    "filter",
    "filter_map",
    "flat_map",
    "flatten",
    "inspect",
    "map",
    "map_while",
    "peekable",
    "rev",
    "scan",
    "skip",
    "skip_while",
    "step_by",
    "take",
    "take_while",
    "zip",
];

/// Returns whether the value may have a closure in its type, as a lazy iterator does. `holders` are such variables.
fn may_hold_a_closure(value: &Expr, holders: &[String]) -> bool {
    let holds = |inner: &Expr| may_hold_a_closure(inner, holders);
    match value {
        Expr::Async(_) | Expr::Closure(_) => true,
        Expr::Block(inner) => tail_expr(&inner.block).is_some_and(holds),
        Expr::Paren(inner) => holds(&inner.expr),
        Expr::Loop(each) => Nodes::in_block(&each.body)
            .exprs
            .iter()
            .any(|inner| matches!(inner, Expr::Break(end) if end.expr.as_deref().is_some_and(holds))),
        Expr::Macro(list) if ends_in(&list.mac.path, &["vec"]) => list
            .mac
            .parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated)
            .is_ok_and(|items| items.iter().any(holds)),
        Expr::Array(syn::ExprArray { elems: args, .. })
        | Expr::Call(syn::ExprCall { args, .. })
        | Expr::Tuple(syn::ExprTuple { elems: args, .. }) => args.iter().any(holds),
        // In `option.map(|id| id.into())`, the copy needs the type of the original.
        Expr::MethodCall(call) if call.args.iter().any(ends_in_a_conversion) => false,
        Expr::MethodCall(call) if is_one_of(&call.method, ADAPTERS) => {
            holds(&call.receiver) || call.args.iter().any(holds)
        }
        Expr::MethodCall(call) => call.args.iter().any(|argument| matches!(argument, Expr::Closure(_))),
        Expr::Struct(literal) => literal.fields.iter().any(|field| holds(&field.expr)),
        _ => as_ident(value).is_some_and(|name| holders.contains(&name.to_string())),
    }
}

fn ends_in_a_conversion(argument: &Expr) -> bool {
    let Expr::Closure(closure) = argument else { return false };
    matches!(&*closure.body, Expr::MethodCall(call) if call.turbofish.is_none() && is_one_of(&call.method, &["collect", "into", "parse", "sum", "try_into"]))
}

/// Drops the closures from each value that the copy of a block may return.
pub(super) fn drop_closures(block: &mut Block) {
    let mut holders = Vec::new();
    for local in Nodes::in_block(block).locals {
        if local.init.as_ref().is_some_and(|init| may_hold_a_closure(&init.expr, &holders)) {
            holders.extend(bindings::names(&local.pat));
        }
    }
    let mut dropper = Dropper { holders, in_returned_loop: false };
    dropper.visit_block_mut(block);
    dropper.drop_from_tail(block);
}

struct Dropper {
    holders: Vec<String>,
    in_returned_loop: bool,
}

impl Dropper {
    fn drop_from_tail(&mut self, block: &mut Block) {
        if let Some(syn::Stmt::Expr(tail, None)) = block.stmts.last_mut() {
            self.drop_from(tail);
        }
    }

    fn drop_from(&mut self, value: &mut Expr) {
        match value {
            Expr::Block(inner) if inner.label.is_none() => self.drop_from_tail(&mut inner.block),
            Expr::Block(syn::ExprBlock { block: body, .. }) | Expr::Loop(syn::ExprLoop { body, .. }) => {
                let outside = std::mem::replace(&mut self.in_returned_loop, true);
                self.visit_block_mut(body);
                self.in_returned_loop = outside;
                self.drop_from_tail(body);
            }
            Expr::Call(call) if result_variant(&call.func).is_some() => {
                call.args.iter_mut().for_each(|inner| self.drop_from(inner));
            }
            Expr::If(choice) => {
                self.drop_from_tail(&mut choice.then_branch);
                choice.else_branch.iter_mut().for_each(|(_, inner)| self.drop_from(inner));
            }
            Expr::Match(choice) => choice.arms.iter_mut().for_each(|arm| self.drop_from(&mut arm.body)),
            Expr::Tuple(tuple) => tuple.elems.iter_mut().for_each(|inner| self.drop_from(inner)),
            _ if may_hold_a_closure(value, &self.holders) => *value = parse_quote!(match (#value,) { _ => loop {} }),
            _ => {}
        }
    }
}

impl VisitMut for Dropper {
    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        match expr {
            Expr::Async(_) | Expr::Closure(_) => {}
            Expr::Return(syn::ExprReturn { expr: Some(value), .. }) => self.drop_from(value),
            Expr::Break(syn::ExprBreak { expr: Some(value), .. }) if self.in_returned_loop => self.drop_from(value),
            _ => visit_mut::visit_expr_mut(self, expr),
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}
