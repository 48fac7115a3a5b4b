//! Finds the parameters of a saga that can reach nothing but the inputs of steps, and lists those inputs.
//!
//! Operators may see such a parameter if none of those inputs is redacted. The analysis removes each use that it
//! understands from a copy of the body. A parameter that is still mentioned afterwards is not listed, and stays hidden.

use super::outline;
use crate::model::{SagaModel, step_called};
use crate::syntax::{uses, words};
use proc_macro2::TokenStream;
use quote::quote;
use std::collections::BTreeSet;
use syn::visit_mut::{self, VisitMut};
use syn::{BinOp, Expr, ExprAwait, ExprForLoop, ExprIf, ExprWhile, Ident, Local, Pat, Path, parse_quote};

/// Generates `SagaType::INPUT_USES`, unless it would be empty.
pub(super) fn constant(saga: &SagaModel) -> Option<TokenStream> {
    // A later turn gets its inputs from the body, where they may have come from a redacted value.
    if saga.inputs.is_empty() || saga.graph.is_endless() {
        return None;
    }
    let mut body = saga.body.clone()?;
    let steps = outline::steps(&saga.graph).into_iter().map(|path| &saga.graph.paths[path]).collect();
    let mut flows = Flows { handle: saga.handle.as_ref()?, steps, arguments: Vec::new(), copies: Vec::new() };
    flows.visit_block_mut(&mut body);
    let after_undo = saga.settings.start("after_undo").map(|next| &next.call);
    let rest = quote!(#body #after_undo);
    let listed = saga.inputs.iter().filter_map(|input| {
        let holders = flows.holders(&input.name);
        // A format string names `r#type` as `type`.
        if holders.iter().any(|name| uses(&rest, name) || uses(&rest, &format!("r#{name}"))) {
            return None;
        }
        let reached = flows.arguments.iter().filter(|(names, _)| !names.is_disjoint(&holders));
        let reached = reached.map(|(_, (step, position))| quote!((#step, #position)));
        let name = &input.journal_name;
        Some(quote!((#name, &[#(#reached),*])))
    });
    let listed: Vec<TokenStream> = listed.collect();
    if listed.is_empty() {
        return None;
    }
    let ty = quote!(&'static [(&'static str, &'static [(usize, usize)])]);
    Some(quote!(const INPUT_USES: #ty = &[#(#listed),*];))
}

type Names = BTreeSet<String>;

struct Flows<'a> {
    handle: &'a Ident,
    steps: Vec<&'a Path>,
    /// The variables in each argument of a step, with the index of the step and the position of the argument.
    arguments: Vec<(Names, (usize, usize))>,
    /// The variables that each `let` or `for` reads, and those that it binds.
    copies: Vec<(Names, Names)>,
}

impl Flows<'_> {
    /// Returns the variables that may hold the parameter, or a part of it.
    fn holders(&self, parameter: &Ident) -> Names {
        let mut holders = names(parameter);
        while let Some((_, bound)) =
            self.copies.iter().find(|(read, bound)| !read.is_disjoint(&holders) && !bound.is_subset(&holders))
        {
            holders.extend(bound.iter().cloned());
        }
        holders
    }

    fn bind(&mut self, pattern: &mut Pat, value: &mut Expr) {
        if is_pure(value) {
            self.copies.push((names(&*value), names(&*pattern)));
            (*pattern, *value) = (parse_quote!(_), parse_quote!(()));
        }
    }
}

impl VisitMut for Flows<'_> {
    fn visit_expr_await_mut(&mut self, wait: &mut ExprAwait) {
        let called = step_called(wait, self.handle).map(|(path, _)| path);
        let step = self.steps.iter().position(|step| Some(*step) == called);
        if let (Some(step), Expr::Call(call)) = (step, &mut *wait.base) {
            for (position, argument) in call.args.iter_mut().skip(1).enumerate().filter(|(_, value)| is_pure(value)) {
                self.arguments.push((names(&*argument), (step, position)));
                *argument = parse_quote!(());
            }
        }
        visit_mut::visit_expr_await_mut(self, wait);
    }

    fn visit_local_mut(&mut self, local: &mut Local) {
        if let Some(init) = &mut local.init {
            self.bind(&mut local.pat, &mut init.expr);
        }
        visit_mut::visit_local_mut(self, local);
    }

    fn visit_expr_for_loop_mut(&mut self, for_loop: &mut ExprForLoop) {
        self.bind(&mut for_loop.pat, &mut for_loop.expr);
        visit_mut::visit_expr_for_loop_mut(self, for_loop);
    }

    fn visit_expr_if_mut(&mut self, branch: &mut ExprIf) {
        erase_comparisons(&mut branch.cond);
        visit_mut::visit_expr_if_mut(self, branch);
    }

    fn visit_expr_while_mut(&mut self, repeat: &mut ExprWhile) {
        erase_comparisons(&mut repeat.cond);
        visit_mut::visit_expr_while_mut(self, repeat);
    }
}

/// Removes the comparisons with a literal from a condition. Anywhere else, their result is a value that could be
/// secret.
fn erase_comparisons(condition: &mut Expr) {
    match condition {
        Expr::Paren(inner) => erase_comparisons(&mut inner.expr),
        Expr::Unary(not) => erase_comparisons(&mut not.expr),
        Expr::Binary(both) if matches!(both.op, BinOp::And(_) | BinOp::Or(_)) => {
            erase_comparisons(&mut both.left);
            erase_comparisons(&mut both.right);
        }
        // A comparison with a variable is not harmless: if the two are equal, one reveals the other.
        Expr::Binary(test) if matches!(*test.right, Expr::Lit(_)) && is_pure(&test.left) => {
            *condition = parse_quote!(())
        }
        _ => {}
    }
}

fn names(tokens: impl quote::ToTokens) -> Names {
    let words = words(tokens).into_iter().filter(|word| !matches!(word.as_str(), "_" | "mut" | "ref"));
    words.map(|word| word.trim_start_matches("r#").to_owned()).collect()
}

/// Returns whether the expression can pass its variables only to its own value.
fn is_pure(expr: &Expr) -> bool {
    match expr {
        Expr::Path(_) | Expr::Lit(_) => true,
        Expr::Field(field) => is_pure(&field.base),
        Expr::Paren(inner) => is_pure(&inner.expr),
        Expr::Group(inner) => is_pure(&inner.expr),
        Expr::Cast(cast) => is_pure(&cast.expr),
        Expr::Unary(unary) => is_pure(&unary.expr),
        Expr::Reference(borrowed) => borrowed.mutability.is_none() && is_pure(&borrowed.expr),
        Expr::MethodCall(call) => call.args.is_empty() && is_pure(&call.receiver),
        Expr::Binary(sum) => {
            matches!(sum.op, BinOp::Add(_) | BinOp::Sub(_) | BinOp::Mul(_) | BinOp::Div(_) | BinOp::Rem(_))
                && is_pure(&sum.left)
                && is_pure(&sum.right)
        }
        _ => false,
    }
}
