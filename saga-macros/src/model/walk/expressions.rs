//! Walks statements and expressions in evaluation order.

use super::{Reading, Walk, label_all};
use crate::messages;
use crate::model::conditional;
use crate::model::graph::{Frontier, Outcome};
use crate::syntax::mentions;
use quote::ToTokens;
use syn::{Block, Expr, Pat, Stmt};

impl Walk<'_> {
    pub(super) fn block(&mut self, block: &Block, from: Frontier) -> Outcome {
        self.scoped(|walk| {
            walk.forget(crate::model::bindings::declared(block));
            walk.statements(&block.stmts, from)
        })
    }

    pub(super) fn statements(&mut self, statements: &[Stmt], from: Frontier) -> Outcome {
        let mut outcome = Outcome::unknown(from);
        for (index, statement) in statements.iter().enumerate() {
            let before = std::mem::take(&mut outcome).all();
            // A statement with `#[cfg]` may be compiled out, so these exits also bypass it.
            let skipped = conditional::of_statement(statement).map(|_| before.clone());
            let rest = &statements[index + 1..];
            if self.report_bound_unawaited(statement, rest) {
                outcome = Outcome::unknown(before);
                continue;
            }
            self.forget_changed_lists(statement);
            // After a `let`, the precise reading may walk the rest of the block once for each side of the value.
            let may_split = self.reading == Reading::Precise && skipped.is_none();
            if may_split && let (Some((name, init)), Stmt::Local(local)) = (super::sides::named(statement), statement) {
                let value = self.expr(init, before);
                self.bind(&local.pat, init);
                return self.walk_each_side(name, value, rest);
            }
            if may_split
                && let Stmt::Local(syn::Local { pat: pat @ Pat::Tuple(parts), init: Some(init), .. }) = statement
                && init.diverge.is_none()
            {
                let value = self.expr(&init.expr, before);
                self.bind(pat, &init.expr);
                if let Some(outcome) = self.walk_each_join_result(parts, &value, rest) {
                    return outcome;
                }
                outcome = Outcome::unknown(value.all());
                continue;
            }
            outcome = self.statement(statement, before);
            if skipped.is_some()
                && let Stmt::Local(local) = statement
            {
                // If the statement is compiled out, the name keeps its earlier meaning.
                self.forget(crate::model::bindings::names(&local.pat));
            }
            outcome.other.extend(skipped.into_iter().flatten());
            self.record_emptiness_check(statement);
            if !rest.is_empty()
                && let Some(name) = self.assigned_by(statement)
            {
                let value = self.variable(&name, outcome.all());
                return self.walk_each_side(&name, value, rest);
            }
        }
        outcome
    }

    fn statement(&mut self, statement: &Stmt, from: Frontier) -> Outcome {
        match statement {
            Stmt::Local(local) => {
                let Some(init) = &local.init else {
                    self.forget(crate::model::bindings::names(&local.pat));
                    return Outcome::unknown(from);
                };
                match &init.diverge {
                    Some((_, diverge)) => {
                        let (matched, mut rest) = self.matched(&init.expr, &local.pat, from);
                        label_all(&mut rest, "else");
                        // The compiler ensures that the `else` block diverges, so its outcome is dropped.
                        let _ = self.expr(diverge, rest);
                        self.bind(&local.pat, &init.expr);
                        Outcome::unknown(matched)
                    }
                    None => {
                        let value = self.expr(&init.expr, from);
                        self.bind(&local.pat, &init.expr);
                        self.remember(&local.pat, &value);
                        Outcome::unknown(value.all())
                    }
                }
            }
            Stmt::Item(syn::Item::Macro(item)) => Outcome::unknown(self.macro_call(&item.mac, from)),
            Stmt::Item(_) => Outcome::unknown(from),
            Stmt::Expr(expr, None) => self.expr(expr, from),
            Stmt::Expr(expr, Some(_)) => {
                self.needs_desugaring |= matches!(expr, Expr::Await(_));
                Outcome::unknown(self.expr(expr, from).all())
            }
            Stmt::Macro(statement) => Outcome::unknown(self.macro_call(&statement.mac, from)),
        }
    }

    pub(super) fn expr(&mut self, expr: &Expr, from: Frontier) -> Outcome {
        let skipped = conditional::of_expr(expr).map(|_| from.clone());
        let first_value = self.values.len();
        let first = self.graph.nodes.len();
        let is_loop = matches!(expr, Expr::Loop(_) | Expr::While(_) | Expr::ForLoop(_));
        if is_loop || matches!(expr, Expr::If(_) | Expr::Match(_) | Expr::Break(_) | Expr::Continue(_)) {
            self.conditions += 1;
        }
        let mut outcome = self.expr_by_kind(expr, from);
        if self.tracks_evidence {
            self.record_evidence(expr, first_value, first);
        }
        outcome.other.extend(skipped.into_iter().flatten());
        outcome
    }

    pub(super) fn optional_expr(&mut self, expr: Option<&Expr>, from: Frontier) -> Outcome {
        match expr {
            Some(expr) => self.expr(expr, from),
            None => Outcome::unknown(from),
        }
    }

    fn expr_by_kind(&mut self, expr: &Expr, from: Frontier) -> Outcome {
        if let Some(outcome) = self.precise_expr(expr, &from) {
            return outcome;
        }
        match expr {
            Expr::Await(wait) => {
                let (outcome, holds, is_compound) = self.awaited(wait, from);
                self.awaited = holds;
                self.awaited_a_compound = is_compound;
                outcome
            }
            Expr::Field(field) if self.report_unawaited(&field.base) => Outcome::unknown(from),
            Expr::Try(try_expr) => self.try_operator(try_expr, from),
            Expr::Return(jump) => {
                let value = self.optional_expr(jump.expr.as_deref(), from);
                if let Some(value) = &jump.expr {
                    self.reject_returned_evidence(value);
                    self.record_returned_evidence(&self.held(value));
                }
                self.returns(value, &jump.to_token_stream());
                Outcome::default()
            }
            Expr::Break(jump) => self.jump_out(jump, from),
            Expr::Continue(jump) => self.jump_back(jump, from),
            Expr::If(if_expr) => self.if_expr(if_expr, from),
            Expr::Match(match_expr) => self.match_expr(match_expr, from),
            Expr::Loop(loop_expr) => self.loop_expr(loop_expr, from),
            Expr::While(loop_expr) => self.while_loop(loop_expr, from),
            Expr::ForLoop(loop_expr) => self.for_loop(loop_expr, from),
            Expr::Block(block) => self.labelled(block, from),
            Expr::Unsafe(block) => self.block(&block.block, from),
            Expr::Paren(inner) => self.expr(&inner.expr, from),
            Expr::Group(inner) => self.expr(&inner.expr, from),
            Expr::Reference(inner) => self.expr(&inner.expr, from),
            Expr::Path(path) => match path.path.get_ident() {
                Some(name) if *name == self.handle => {
                    self.errors.at(name, messages::handle_used(self.handle));
                    self.handle_misused = true;
                    Outcome::unknown(from)
                }
                Some(name) => self.variable(name, from),
                None => Outcome::unknown(from),
            },
            Expr::Call(call) => self.call(call, from),
            Expr::MethodCall(call) => self.method(call, from),
            Expr::Macro(call) => Outcome::unknown(self.macro_call(&call.mac, from)),
            Expr::Closure(closure) => {
                let is_shadowed =
                    closure.inputs.iter().flat_map(crate::model::bindings::names).any(|name| name == self.handle);
                if !is_shadowed && mentions(closure, self.handle) {
                    self.errors.at(closure.inputs_begin, messages::handle_in_closure(self.handle));
                    self.handle_misused = true;
                }
                Outcome::unknown(from)
            }
            Expr::Async(block) => {
                let tokens = block.block.to_token_stream();
                if mentions(tokens.clone(), "await") || mentions(tokens, self.handle) {
                    self.errors.at(block.async_token, messages::ASYNC_BLOCK);
                }
                Outcome::unknown(from)
            }
            Expr::Yield(_) | Expr::TryBlock(_) | Expr::Verbatim(_) => {
                self.errors.at(expr, messages::UNREADABLE);
                Outcome::unknown(from)
            }
            Expr::Binary(binary) if matches!(binary.op, syn::BinOp::And(_) | syn::BinOp::Or(_)) => {
                let (yes, no) = self.condition(expr, from);
                self.needs_precise |= super::control::splits(&yes, &no);
                Outcome::unknown([yes, no].concat())
            }
            _ => Outcome::unknown(self.operands(expr, from)),
        }
    }

    /// Walks the operands of any other expression in evaluation order.
    fn operands(&mut self, expr: &Expr, from: Frontier) -> Frontier {
        let operands: Vec<&Expr> = match expr {
            Expr::Array(array) => array.elems.iter().collect(),
            Expr::Assign(assign) => vec![&*assign.right, &*assign.left],
            Expr::Binary(binary) => vec![&*binary.left, &*binary.right],
            Expr::Cast(cast) => vec![&*cast.expr],
            Expr::Field(field) => vec![&*field.base],
            Expr::Index(index) => vec![&*index.expr, &*index.index],
            Expr::Let(condition) => vec![&*condition.expr],
            Expr::Range(range) => range.start.iter().chain(&range.end).map(|operand| &**operand).collect(),
            Expr::RawAddr(address) => vec![&*address.expr],
            Expr::Repeat(repeat) => vec![&*repeat.expr],
            Expr::Struct(literal) => {
                let fields = literal.fields.iter().fold(from, |from, field| {
                    let skipped = conditional::cfg(&field.attrs).map(|_| from.clone());
                    let mut after = self.expr(&field.expr, from).all();
                    after.extend(skipped.into_iter().flatten());
                    after
                });
                return literal.rest.iter().fold(fields, |from, rest| self.expr(rest, from).all());
            }
            Expr::Tuple(tuple) => tuple.elems.iter().collect(),
            Expr::Unary(unary) => vec![&*unary.expr],
            _ => Vec::new(),
        };
        operands.into_iter().fold(from, |from, operand| {
            let value = self.expr(operand, from);
            self.needs_precise |= value.has_known_side() && matches!(expr, Expr::Tuple(_));
            value.all()
        })
    }
}
