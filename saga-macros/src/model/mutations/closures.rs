//! Keeps the copy of a block compatible with the type of the original.
//!
//! The copy must return the same type, or a `collect()` in it could not be inferred. But each closure has its own type,
//! so values that contain one are left out.

use crate::model::bindings;
use crate::model::calls::result_variant;
use crate::syntax::{as_ident, is_one_of, tail_expr};
use syn::{Block, Expr, parse_quote};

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
    let holds = |inner| may_hold_a_closure(inner, holders);
    match value {
        Expr::Async(_) | Expr::Closure(_) => true,
        Expr::Block(inner) => tail_expr(&inner.block).is_some_and(holds),
        Expr::Call(syn::ExprCall { args, .. }) | Expr::Tuple(syn::ExprTuple { elems: args, .. }) => {
            args.iter().any(holds)
        }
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

/// Drops the closures from the value of a copy, because the copy of a closure has another type than the original.
pub(super) fn drop_closures(block: &mut Block, holders: &mut Vec<String>, is_returned: bool) {
    let count = block.stmts.len();
    for (index, statement) in block.stmts.iter_mut().enumerate() {
        match statement {
            syn::Stmt::Local(syn::Local { pat, init: Some(init), .. }) if may_hold_a_closure(&init.expr, holders) => {
                holders.extend(bindings::names(pat));
            }
            syn::Stmt::Expr(value, end) => {
                drop_closures_in(value, holders, is_returned && end.is_none() && index + 1 == count)
            }
            _ => {}
        }
    }
}

fn drop_closures_in(value: &mut Expr, holders: &mut Vec<String>, is_returned: bool) {
    match value {
        Expr::Block(inner) => drop_closures(&mut inner.block, holders, is_returned),
        Expr::Call(call) if result_variant(&call.func).is_some() => {
            call.args.iter_mut().for_each(|inner| drop_closures_in(inner, holders, is_returned))
        }
        Expr::If(choice) => {
            drop_closures(&mut choice.then_branch, holders, is_returned);
            choice.else_branch.iter_mut().for_each(|(_, inner)| drop_closures_in(inner, holders, is_returned));
        }
        Expr::Match(choice) => {
            choice.arms.iter_mut().for_each(|arm| drop_closures_in(&mut arm.body, holders, is_returned))
        }
        Expr::Tuple(tuple) => tuple.elems.iter_mut().for_each(|inner| drop_closures_in(inner, holders, is_returned)),
        Expr::Return(syn::ExprReturn { expr: Some(inner), .. }) => drop_closures_in(inner, holders, true),
        _ if is_returned && may_hold_a_closure(value, holders) => {
            *value = parse_quote!(match #value { _ => loop {} });
        }
        _ => {}
    }
}
