//! Every request is answered: on each path behind `request::<M>(cx)`, the body passes its reply on before it leaves. Rust refuses a second use.
//!
//! A reply that goes into another value or a part counts as passed on. It is followed again from where a pattern or a parameter gives it a name.

use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, called, is_request, mentions, starts_a_run};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprCall, FnArg, Ident, Macro, Pat, PatIdent, Signature, Stmt, Type};

pub(super) fn check(handle: &Ident, signature: &Signature, body: &Block, errors: &mut Errors) {
    let mut requests = Requests { handle, errors };
    for input in &signature.inputs {
        match input {
            FnArg::Typed(input) if is_reply(&input.ty) => {
                requests.bound(&input.pat, |paths| paths.statements(&body.stmts));
            }
            _ => {}
        }
    }
    requests.visit_block(body);
}

pub(super) fn is_reply(ty: &Type) -> bool {
    let Type::Path(path) = ty else { return false };
    path.path.segments.last().is_some_and(|last| last.ident == "Reply" && !last.arguments.is_none())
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
                let mut paths =
                    Paths { handle: self.handle, reply: &reply.ident, loops: 0, used: false, errors: self.errors };
                if !is_used(&mut paths) {
                    self.errors.at(&reply.ident, messages::not_answered(&reply.ident));
                }
            }
            _ => {}
        }
    }

    fn condition(&mut self, condition: &Expr, then: &Block) {
        match condition {
            Expr::Let(form) if gives_a_request(&form.expr) => {
                self.bound(&form.pat, |paths| paths.statements(&then.stmts));
            }
            Expr::Let(form) => self.taken_out(&form.pat, &then.stmts),
            _ => {}
        }
    }

    /// Follows the names of a pattern that its scope passes to `answer_request`, such as a reply that has left `first!` in an enum.
    fn taken_out(&mut self, pat: &Pat, scope: &[Stmt]) {
        let mut names = Names::default();
        names.visit_pat(pat);
        for name in std::mem::take(&mut names.bound) {
            let mut later = Names::default();
            scope.iter().for_each(|statement| later.visit_stmt(statement));
            if later.answered.contains(&name.ident) {
                self.bound(&Pat::Ident(name), |paths| paths.statements(scope));
            }
        }
    }
}

/// The names that patterns bind, and those that are given to `answer_request` before a pattern binds them anew.
#[derive(Default)]
struct Names {
    bound: Vec<PatIdent>,
    answered: Vec<Ident>,
}

impl Visit<'_> for Names {
    fn visit_pat_ident(&mut self, pat: &PatIdent) {
        self.bound.push(pat.clone());
        visit::visit_pat_ident(self, pat);
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        if let (Expr::Path(function), Some(Expr::Path(reply))) = (&*call.func, call.args.get(1))
            && function.path.segments.last().is_some_and(|last| last.ident == "answer_request")
        {
            let is_outer = |name: &&Ident| !self.bound.iter().any(|inner| inner.ident == **name);
            self.answered.extend(reply.path.get_ident().filter(is_outer).cloned());
        }
        visit::visit_expr_call(self, call);
    }
}

impl Visit<'_> for Requests<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            match statement {
                Stmt::Local(local) if local.init.as_ref().is_some_and(|init| gives_a_request(&init.expr)) => {
                    self.bound(&local.pat, |paths| paths.statements(&block.stmts[number + 1..]));
                }
                Stmt::Local(local) if local.init.is_some() => self.taken_out(&local.pat, &block.stmts[number + 1..]),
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
            Expr::Match(choice) => {
                choice.arms.iter().for_each(|arm| self.taken_out(&arm.pat, &[Stmt::Expr((*arm.body).clone(), None)]));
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
pub(super) fn gives_a_request(expr: &Expr) -> bool {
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
    handle: &'a Ident,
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

    fn is_in(&mut self, mac: &Macro) -> bool {
        let panics = ["panic", "unreachable", "todo", "unimplemented"].iter().any(|name| mac.path.is_ident(name));
        let Some(Ok(branches)) = Branches::of(mac, &self.handle.to_string()) else {
            return panics || mentions(mac.tokens.clone(), &self.reply.to_string());
        };
        branches.blocks().iter().any(|block| {
            let mut names = Names::default();
            names.visit_block(block);
            let is_own = names.bound.iter().any(|own| own.ident == *self.reply) && !names.answered.contains(self.reply);
            if is_own || !mentions(block.to_token_stream(), &self.reply.to_string()) {
                return false;
            }
            if branches.race(mac) {
                self.errors.at(&mac.path, messages::reply_in_a_race(self.reply));
                return true;
            }
            self.statements(&block.stmts)
        })
    }
}

impl Visit<'_> for Paths<'_> {
    fn visit_expr(&mut self, part: &Expr) {
        self.used = self.used || self.expr(part);
    }
}
