//! Checks that every request is answered: each path after `request::<M>(cx)` must use the reply before it exits. The
//! borrow checker rejects a second use.
//!
//! Moving a reply into another value or passing it to a part counts as a use. Tracking resumes when a pattern or a
//! parameter binds the reply again.

use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, branch_blocks, called, is_request, starts_a_turn};
use crate::syntax::{Nodes, as_ident, as_path, is_named, mentions, typed_inputs};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprCall, Ident, Macro, Pat, PatIdent, Signature, Stmt, Type};

pub(super) fn check(handle: &Ident, signature: &Signature, body: &Block, errors: &mut Errors) {
    let mut requests = Requests { handle, errors };
    for input in typed_inputs(signature).filter(|input| is_reply(&input.ty)) {
        requests.check_binding(&input.pat, |paths| paths.statements(&body.stmts));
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
    /// Checks the reply that a pattern binds. `is_used` walks the scope of the binding.
    fn check_binding(&mut self, pat: &Pat, is_used: impl FnOnce(&mut Paths<'_>) -> bool) {
        match pat {
            Pat::TupleStruct(some) if some.elems.len() == 1 => self.check_binding(&some.elems[0], is_used),
            Pat::Tuple(both) if both.elems.len() == 2 => self.check_binding(&both.elems[1], is_used),
            Pat::Type(typed) => self.check_binding(&typed.pat, is_used),
            Pat::Guard(guarded) => self.check_binding(&guarded.pat, is_used),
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

    /// Checks the replies that the condition of an `if let` or a `while let` binds for the block `then`.
    fn check_condition(&mut self, condition: &Expr, then: &Block) {
        match condition {
            Expr::Let(binding) if gives_a_request(&binding.expr) => {
                self.check_binding(&binding.pat, |paths| paths.statements(&then.stmts));
            }
            Expr::Let(binding) => self.check_unpacked(&binding.pat, &then.stmts),
            _ => {}
        }
    }

    /// Checks each variable of a pattern that is later passed to `answer_request`. An example is a reply that `first!`
    /// returns inside an enum.
    fn check_unpacked(&mut self, pat: &Pat, scope: &[Stmt]) {
        for &name in &Nodes::in_pat(pat).bindings {
            let mut later = Names::default();
            scope.iter().for_each(|statement| later.visit_stmt(statement));
            if later.answered.contains(&name.ident) {
                self.check_binding(&Pat::Ident(name.clone()), |paths| paths.statements(scope));
            }
        }
    }
}

/// Collects the names that patterns bind, and the outer names that are passed to `answer_request`.
#[derive(Default)]
struct Names {
    bound: Vec<Ident>,
    answered: Vec<Ident>,
}

impl Visit<'_> for Names {
    fn visit_pat_ident(&mut self, pat: &PatIdent) {
        self.bound.push(pat.ident.clone());
        visit::visit_pat_ident(self, pat);
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        if is_named(&call.func, &["answer_request"]) {
            let is_outer = |name: &&Ident| !self.bound.contains(name);
            self.answered.extend(call.args.get(1).and_then(as_ident).filter(is_outer).cloned());
        }
        visit::visit_expr_call(self, call);
    }
}

impl Visit<'_> for Requests<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (index, statement) in block.stmts.iter().enumerate() {
            match statement {
                Stmt::Local(local) if local.init.as_ref().is_some_and(|init| gives_a_request(&init.expr)) => {
                    self.check_binding(&local.pat, |paths| paths.statements(&block.stmts[index + 1..]));
                }
                Stmt::Local(local) if local.init.is_some() => {
                    self.check_unpacked(&local.pat, &block.stmts[index + 1..])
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
            Expr::If(choice) => self.check_condition(&choice.cond, &choice.then_branch),
            Expr::While(loop_expr) => self.check_condition(&loop_expr.cond, &loop_expr.body),
            Expr::Match(choice) if gives_a_request(&choice.expr) => {
                // After an arm that matches every request, `_` stands for `None`.
                for (index, arm) in choice.arms.iter().enumerate() {
                    let is_taken = choice.arms[..index].iter().any(|earlier| crate::model::cover(&earlier.pat).all_ok);
                    if !is_taken {
                        self.check_binding(&arm.pat, |paths| paths.expr(&arm.body));
                    }
                }
            }
            Expr::Match(choice) => {
                for arm in &choice.arms {
                    self.check_unpacked(&arm.pat, &[Stmt::Expr((*arm.body).clone(), None)]);
                }
            }
            _ => {}
        }
        visit::visit_expr(self, expr);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }
}

/// Returns whether an expression is a wait for a request, optionally followed by `.ok_or(..)` and `?`.
pub(super) fn gives_a_request(expr: &Expr) -> bool {
    match expr {
        Expr::Try(try_expr) => gives_a_request(&try_expr.expr),
        Expr::MethodCall(call) => {
            (call.method == "ok_or" || call.method == "ok_or_else") && gives_a_request(&call.receiver)
        }
        Expr::Await(wait) => {
            let mut base = &*wait.base;
            while let Expr::MethodCall(limit) = base {
                base = &limit.receiver;
            }
            let Expr::Call(call) = base else { return false };
            let function = as_path(&call.func).and_then(|path| path.segments.last());
            function.is_some_and(|last| is_request(&last.ident, &last.arguments))
        }
        _ => false,
    }
}

fn starts_the_next_turn(wait: &syn::ExprAwait) -> bool {
    called(wait).is_some_and(|(path, call)| path.segments.len() == 1 && starts_a_turn(call))
}

/// Follows one reply through its scope.
struct Paths<'a> {
    handle: &'a Ident,
    reply: &'a Ident,
    /// The number of enclosing loops inside the reply's scope.
    loops: usize,
    /// Whether a subexpression of the current expression has used the reply.
    used: bool,
    errors: &'a mut Errors,
}

impl Paths<'_> {
    /// Returns whether every path through the statements uses the reply.
    fn statements(&mut self, statements: &[Stmt]) -> bool {
        statements.iter().any(|statement| match statement {
            Stmt::Local(local) => {
                let Some(init) = &local.init else { return false };
                if self.expr(&init.expr) {
                    return true;
                }
                // The `else` of a `let .. else` diverges, so it is walked only to report its exits.
                if let Some((_, otherwise)) = &init.diverge {
                    self.expr(otherwise);
                }
                false
            }
            Stmt::Expr(expr, _) => self.expr(expr),
            Stmt::Macro(call) => self.is_used_in_macro(&call.mac),
            Stmt::Item(_) => false,
        })
    }

    /// Returns whether every path through the expression uses the reply. A path that exits without it is reported, and
    /// then counts as a use.
    fn expr(&mut self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.is_ident(self.reply),
            Expr::Reference(borrowed) if matches!(&*borrowed.expr, Expr::Path(_)) => false,
            Expr::Block(block) if block.label.is_none() => self.statements(&block.block.stmts),
            Expr::If(choice) => self.expr(&choice.cond) || self.both_branches(choice),
            Expr::Match(choice) => self.expr(&choice.expr) || self.all_arms(choice),
            Expr::Loop(syn::ExprLoop { body, .. }) | Expr::Block(syn::ExprBlock { block: body, .. }) => {
                self.walk_loop(body);
                mentions(body, &self.reply.to_string())
            }
            Expr::While(syn::ExprWhile { body, .. }) | Expr::ForLoop(syn::ExprForLoop { body, .. }) => {
                self.walk_loop(body);
                false
            }
            Expr::Break(_) | Expr::Continue(_) if self.loops > 0 => true,
            Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) => self.subexpressions(expr) || self.report_exit(expr),
            Expr::Try(try_expr) => self.expr(&try_expr.expr) || self.report_exit(try_expr.question_token),
            Expr::Await(wait) if starts_the_next_turn(wait) => self.report_exit(expr),
            Expr::Macro(call) => self.is_used_in_macro(&call.mac),
            Expr::Closure(_) => mentions(expr, &self.reply.to_string()),
            _ => self.subexpressions(expr),
        }
    }

    /// Returns whether both branches use the reply. Always walks both, so that the exits of both are reported.
    fn both_branches(&mut self, choice: &syn::ExprIf) -> bool {
        let is_used_in_then = self.statements(&choice.then_branch.stmts);
        let is_used_in_else = choice.else_branch.as_ref().is_some_and(|(_, otherwise)| self.expr(otherwise));
        is_used_in_then && is_used_in_else
    }

    /// Returns whether every arm uses the reply. Always walks all arms, so that the exits of all are reported.
    fn all_arms(&mut self, choice: &syn::ExprMatch) -> bool {
        let mut is_used_in_all = true;
        for arm in &choice.arms {
            is_used_in_all &= self.expr(&arm.body);
        }
        is_used_in_all
    }

    fn walk_loop(&mut self, body: &Block) {
        self.loops += 1;
        self.statements(&body.stmts);
        self.loops -= 1;
    }

    /// Returns whether an operand of the expression uses the reply.
    fn subexpressions(&mut self, expr: &Expr) -> bool {
        let outer = std::mem::take(&mut self.used);
        visit::visit_expr(self, expr);
        std::mem::replace(&mut self.used, outer)
    }

    /// Reports an exit that leaves the request unanswered. Returns `true`, so that the path gets no second error.
    fn report_exit(&mut self, at: impl ToTokens) -> bool {
        self.errors.at(at, messages::left_unanswered(self.reply));
        true
    }

    fn is_used_in_macro(&mut self, mac: &Macro) -> bool {
        let panics = ["panic", "unreachable", "todo", "unimplemented"].iter().any(|name| mac.path.is_ident(name));
        let Some(Ok(branches)) = Branches::of(mac, &self.handle.to_string()) else {
            return panics || mentions(mac.tokens.clone(), &self.reply.to_string());
        };
        branches.blocks().iter().any(|block| {
            let mut names = Names::default();
            names.visit_block(block);
            let is_shadowed = names.bound.contains(self.reply) && !names.answered.contains(self.reply);
            if is_shadowed || !mentions(block, &self.reply.to_string()) {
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
