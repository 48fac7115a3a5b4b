//! Every request is answered: on each path behind `request::<M>(cx)`, the body passes its reply on before it leaves. Rust refuses a second use.
//!
//! A reply that goes into another value, a part or a branch counts as passed on.

use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, called, is_request, mentions, starts_a_run};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident, Macro, Pat, Stmt};

pub(super) fn check(handle: &Ident, body: &Block, errors: &mut Errors) {
    Requests { handle, errors }.visit_block(body);
}

/// Finds where replies are bound.
struct Requests<'a> {
    handle: &'a Ident,
    errors: &'a mut Errors,
}

impl Requests<'_> {
    /// Follows the reply that a pattern binds, with `is_used`.
    fn bound(&mut self, pat: &Pat, is_used: impl FnOnce(&mut Paths<'_>) -> bool) {
        match pat {
            Pat::TupleStruct(some) if some.elems.len() == 1 => self.bound(&some.elems[0], is_used),
            Pat::Tuple(both) if both.elems.len() == 2 => self.bound(&both.elems[1], is_used),
            Pat::Type(typed) => self.bound(&typed.pat, is_used),
            Pat::Guard(guarded) => self.bound(&guarded.pat, is_used),
            Pat::Wild(_) | Pat::Rest(_) => self.errors.at(pat, messages::REPLY_DROPPED),
            Pat::Ident(reply) if reply.ident != "None" => {
                let mut paths = Paths { reply: &reply.ident, loops: 0, used: false, errors: self.errors };
                if !is_used(&mut paths) {
                    self.errors.at(&reply.ident, messages::not_answered(&reply.ident));
                }
            }
            _ => {}
        }
    }

    fn condition(&mut self, condition: &Expr, then: &Block) {
        if let Expr::Let(form) = condition
            && gives_a_request(&form.expr)
        {
            self.bound(&form.pat, |paths| paths.statements(&then.stmts));
        }
    }
}

impl Visit<'_> for Requests<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            match statement {
                Stmt::Local(local) if local.init.as_ref().is_some_and(|init| gives_a_request(&init.expr)) => {
                    self.bound(&local.pat, |paths| paths.statements(&block.stmts[number + 1..]));
                }
                Stmt::Expr(dropped, Some(_)) if gives_a_request(dropped) => {
                    self.errors.at(dropped, messages::REPLY_DROPPED)
                }
                _ => {}
            }
        }
        visit::visit_block(self, block);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::If(choice) => self.condition(&choice.cond, &choice.then_branch),
            Expr::While(cycle) => self.condition(&cycle.cond, &cycle.body),
            Expr::Match(choice) if gives_a_request(&choice.expr) => {
                // Behind an arm that takes every request, `_` stands for `None`.
                for (number, arm) in choice.arms.iter().enumerate() {
                    let is_taken = choice.arms[..number].iter().any(|earlier| crate::model::cover(&earlier.pat).all_ok);
                    if !is_taken {
                        self.bound(&arm.pat, |paths| paths.expr(&arm.body));
                    }
                }
            }
            _ => {}
        }
        visit::visit_expr(self, expr);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        if let Some(Ok(branches)) = Branches::of(mac, &self.handle.to_string()) {
            branches.blocks().iter().for_each(|block| self.visit_block(block));
        }
    }
}

/// Whether an expression is a wait for a request, with at most `?` and `.ok_or(..)` behind it.
fn gives_a_request(expr: &Expr) -> bool {
    match expr {
        Expr::Try(attempt) => gives_a_request(&attempt.expr),
        Expr::MethodCall(call) => {
            (call.method == "ok_or" || call.method == "ok_or_else") && gives_a_request(&call.receiver)
        }
        Expr::Await(wait) => {
            let mut base = &*wait.base;
            while let Expr::MethodCall(limit) = base {
                base = &limit.receiver;
            }
            let Expr::Call(call) = base else { return false };
            matches!(&*call.func, Expr::Path(path) if path.path.segments.last().is_some_and(|last| is_request(&last.ident, &last.arguments)))
        }
        _ => false,
    }
}

/// Follows one reply through what stands behind its binding.
struct Paths<'a> {
    reply: &'a Ident,
    /// How many loops that began behind the binding are around this place.
    loops: usize,
    /// Whether a part of the expression that is being read has used it.
    used: bool,
    errors: &'a mut Errors,
}

impl Paths<'_> {
    fn statements(&mut self, statements: &[Stmt]) -> bool {
        statements.iter().any(|statement| match statement {
            Stmt::Local(local) => local.init.as_ref().is_some_and(|init| {
                let is_used = self.expr(&init.expr);
                if let (false, Some((_, otherwise))) = (is_used, &init.diverge) {
                    self.expr(otherwise);
                }
                is_used
            }),
            Stmt::Expr(expr, _) => self.expr(expr),
            Stmt::Macro(call) => self.is_in(&call.mac),
            Stmt::Item(_) => false,
        })
    }

    /// Whether every path through the expression uses the reply. One that leaves without it is reported, and counts as well.
    fn expr(&mut self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.is_ident(self.reply),
            Expr::Reference(borrowed) if matches!(&*borrowed.expr, Expr::Path(_)) => false,
            Expr::Block(block) if block.label.is_none() => self.statements(&block.block.stmts),
            Expr::If(choice) => {
                self.expr(&choice.cond)
                    || self.statements(&choice.then_branch.stmts)
                        & choice.else_branch.as_ref().is_some_and(|(_, otherwise)| self.expr(otherwise))
            }
            Expr::Match(choice) => {
                self.expr(&choice.expr) || choice.arms.iter().filter(|arm| !self.expr(&arm.body)).count() == 0
            }
            Expr::Loop(syn::ExprLoop { body, .. }) | Expr::Block(syn::ExprBlock { block: body, .. }) => {
                self.cycle(body);
                mentions(body.to_token_stream(), &self.reply.to_string())
            }
            Expr::While(syn::ExprWhile { body, .. }) | Expr::ForLoop(syn::ExprForLoop { body, .. }) => {
                self.cycle(body);
                false
            }
            Expr::Break(_) | Expr::Continue(_) if self.loops > 0 => true,
            Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) => self.parts(expr) || self.leaves(expr),
            Expr::Try(attempt) => self.expr(&attempt.expr) || self.leaves(attempt.question_token),
            Expr::Await(wait)
                if called(wait).is_some_and(|(name, call)| {
                    name.get_ident().is_some_and(|name| name == "again" && starts_a_run(name, call))
                }) =>
            {
                self.leaves(expr)
            }
            Expr::Macro(call) => self.is_in(&call.mac),
            Expr::Closure(_) => mentions(expr.to_token_stream(), &self.reply.to_string()),
            _ => self.parts(expr),
        }
    }

    fn cycle(&mut self, body: &Block) {
        self.loops += 1;
        self.statements(&body.stmts);
        self.loops -= 1;
    }

    fn parts(&mut self, expr: &Expr) -> bool {
        let outer = std::mem::take(&mut self.used);
        visit::visit_expr(self, expr);
        std::mem::replace(&mut self.used, outer)
    }

    fn leaves(&mut self, at: impl ToTokens) -> bool {
        self.errors.at(at, messages::left_unanswered(self.reply));
        true
    }

    fn is_in(&self, mac: &Macro) -> bool {
        let panics = ["panic", "unreachable", "todo", "unimplemented"].iter().any(|name| mac.path.is_ident(name));
        panics || mentions(mac.tokens.clone(), &self.reply.to_string())
    }
}

impl Visit<'_> for Paths<'_> {
    fn visit_expr(&mut self, part: &Expr) {
        self.used = self.used || self.expr(part);
    }
}
