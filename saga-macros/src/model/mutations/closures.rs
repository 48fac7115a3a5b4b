//! Finds the blocks that cannot be copied, because their value may contain a closure.
//!
//! A copy must return the type of its original, or a `parse()` in it could not be inferred. But each closure has its own
//! type. A wrong `true` only skips a check, and a wrong `false` refuses a correct body, so doubt counts as `true`.

use crate::model::bindings;
use crate::model::branches::Branches;
use crate::model::calls::chain_root;
use crate::syntax::{Nodes, is_one_of, mentions_any, tail_expr};
use syn::{Block, Expr};

/// Methods of the standard library that call their closure at once, or exhaust their iterator.
const EAGER: &[&str] = &[
    "all",
    "and_then",
    "any",
    "collect",
    "count",
    "find",
    "fold",
    "map_err",
    "map_or",
    "max",
    "min",
    "ok_or_else",
    "or_else",
    "sum",
    "then",
    "unwrap_or_else",
];

pub(super) fn may_return_a_closure(block: &Block, handle: &str) -> bool {
    let nodes = Nodes::in_block(block);
    let mut finder = Finder { handle, holders: Vec::new() };
    for local in &nodes.locals {
        if local.init.as_ref().is_some_and(|init| finder.holds(&init.expr)) {
            finder.holders.extend(bindings::names(&local.pat));
        }
    }
    let early = nodes.exprs.iter().filter_map(|expr| match expr {
        Expr::Break(syn::ExprBreak { expr, .. }) | Expr::Return(syn::ExprReturn { expr, .. }) => expr.as_deref(),
        _ => None,
    });
    early.chain(tail_expr(block)).any(|value| finder.holds(value))
}

struct Finder<'a> {
    handle: &'a str,
    /// The variables whose types may contain a closure.
    holders: Vec<String>,
}

impl Finder<'_> {
    fn holds(&self, value: &Expr) -> bool {
        let holds = |inner: &Expr| self.holds(inner);
        let mentions_a_holder = || mentions_any(value, &Vec::from_iter(self.holders.iter().map(String::as_str)));
        match value {
            Expr::Async(_) | Expr::Closure(_) => true,
            Expr::Path(_) => mentions_a_holder(),
            Expr::Macro(call) => call.mac.tokens.to_string().contains('|') || mentions_a_holder(),
            Expr::Await(wait)
                if let Expr::Macro(call) = &*wait.base
                    && let Some(Ok(inner)) = Branches::of(&call.mac, self.handle) =>
            {
                inner.blocks().iter().any(|block| may_return_a_closure(block, self.handle))
            }
            Expr::Block(inner) => tail_expr(&inner.block).is_some_and(holds),
            Expr::If(choice) => {
                tail_expr(&choice.then_branch).is_some_and(holds)
                    || choice.else_branch.iter().any(|(_, other)| holds(other))
            }
            Expr::Match(choice) => choice.arms.iter().any(|arm| holds(&arm.body)),
            Expr::Field(syn::ExprField { base: expr, .. })
            | Expr::Group(syn::ExprGroup { expr, .. })
            | Expr::Paren(syn::ExprParen { expr, .. })
            | Expr::Try(syn::ExprTry { expr, .. }) => holds(expr),
            Expr::Array(syn::ExprArray { elems: args, .. })
            | Expr::Call(syn::ExprCall { args, .. })
            | Expr::Tuple(syn::ExprTuple { elems: args, .. }) => args.iter().any(holds),
            Expr::Struct(literal) => literal.fields.iter().any(|field| holds(&field.expr)),
            // The methods of a step's `Result` are eager too.
            Expr::MethodCall(call) if is_one_of(&call.method, EAGER) || matches!(chain_root(value), Expr::Await(_)) => {
                Nodes::in_expr(value)
                    .exprs
                    .iter()
                    .any(|inner| matches!(inner, Expr::Closure(closure) if holds(&closure.body)))
            }
            Expr::MethodCall(call) => holds(&call.receiver) || call.args.iter().any(holds),
            _ => false,
        }
    }
}
