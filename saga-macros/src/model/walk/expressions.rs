//! Statements and expressions, in the order in which they are evaluated.

use super::{Reading, Walk, label_all};
use crate::messages;
use crate::model::conditional;
use crate::model::graph::{Frontier, Outcome};
use crate::model::tokens::mentions;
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
            let skipped = conditional::of_statement(statement).map(|_| before.clone());
            if self.is_bound_unawaited(statement, &statements[index + 1..]) {
                outcome = Outcome::unknown(before);
                continue;
            }
            if self.reading == Reading::Precise
                && skipped.is_none()
                && let Some((name, init)) = super::sides::named(statement)
                && let Stmt::Local(local) = statement
            {
                let value = self.expr(init, before);
                self.binds(&local.pat, init);
                let ways = self.ways(name, value);
                return self.each_way(name, ways, &statements[index + 1..]);
            }
            if self.reading == Reading::Precise
                && skipped.is_none()
                && let Stmt::Local(syn::Local { pat: pat @ Pat::Tuple(_), init: Some(init), .. }) = statement
                && init.diverge.is_none()
            {
                let value = self.expr(&init.expr, before);
                self.binds(pat, &init.expr);
                if let Some(outcome) = self.each_end(statement, &value, &statements[index + 1..]) {
                    return outcome;
                }
                outcome = Outcome::unknown(value.all());
                continue;
            }
            outcome = self.statement(statement, before);
            if let (Some(_), Stmt::Local(local)) = (&skipped, statement) {
                // The name may still mean what it did.
                self.forget(crate::model::bindings::names(&local.pat));
            }
            outcome.other.extend(skipped.into_iter().flatten());
            self.asked(statement, &statements[index + 1..]);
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
                        // It must diverge, which the compiler checks: its end leads nowhere.
                        let _ = self.expr(diverge, rest);
                        self.binds(&local.pat, &init.expr);
                        Outcome::unknown(matched)
                    }
                    None => {
                        let value = self.expr(&init.expr, from);
                        self.binds(&local.pat, &init.expr);
                        self.remember(&local.pat, &value);
                        Outcome::unknown(value.all())
                    }
                }
            }
            Stmt::Item(syn::Item::Macro(item)) => Outcome::unknown(self.macro_call(&item.mac, from)),
            Stmt::Item(_) => Outcome::unknown(from),
            Stmt::Expr(expr, None) => self.expr(expr, from),
            Stmt::Expr(expr, Some(_)) => {
                self.leaves_out |= matches!(expr, Expr::Await(_));
                Outcome::unknown(self.expr(expr, from).all())
            }
            Stmt::Macro(statement) => Outcome::unknown(self.macro_call(&statement.mac, from)),
        }
    }

    pub(super) fn expr(&mut self, expr: &Expr, from: Frontier) -> Outcome {
        let skipped = conditional::of_expr(expr).map(|_| from.clone());
        let (mark, first) = (self.values.len(), self.graph.nodes.len());
        let is_conditional = matches!(
            expr,
            Expr::If(_)
                | Expr::Match(_)
                | Expr::Loop(_)
                | Expr::While(_)
                | Expr::ForLoop(_)
                | Expr::Break(_)
                | Expr::Continue(_)
        );
        self.conditions += usize::from(is_conditional);
        let mut outcome = self.evaluated(expr, from);
        if self.follows_evidence {
            self.evaluated_to(expr, mark, first);
        }
        outcome.other.extend(skipped.into_iter().flatten());
        outcome
    }

    fn evaluated(&mut self, expr: &Expr, from: Frontier) -> Outcome {
        if let Some(outcome) = self.giving_up(expr, &from).or_else(|| self.precisely(expr, &from)) {
            return outcome;
        }
        match expr {
            Expr::Await(wait) => {
                let (outcome, holds, is_compound) = self.awaited(wait, from);
                (self.awaited, self.awaited_a_compound) = (holds, is_compound);
                outcome
            }
            Expr::Field(field) if self.is_unawaited(&field.base) => Outcome::unknown(from),
            Expr::Try(attempt) => self.question(attempt, from),
            Expr::Return(jump) => {
                let value = match &jump.expr {
                    Some(value) => self.expr(value, from),
                    None => Outcome::unknown(from),
                };
                if let Some(value) = &jump.expr {
                    self.refuse_evidence(value);
                    self.returns_evidence(&self.held(value));
                }
                self.returns(value, &jump.to_token_stream());
                Outcome::default()
            }
            Expr::Break(jump) => self.jump_out(jump, from),
            Expr::Continue(jump) => self.jump_back(jump, from),
            Expr::If(branch) => self.branch(branch, from),
            Expr::Match(choice) => self.choice(choice, from),
            Expr::Loop(cycle) => self.cycle(cycle, from),
            Expr::While(cycle) => self.while_loop(cycle, from),
            Expr::ForLoop(cycle) => self.for_loop(cycle, from),
            Expr::Block(block) => self.labelled(block, from),
            Expr::Unsafe(block) => self.block(&block.block, from),
            Expr::Paren(inner) => self.expr(&inner.expr, from),
            Expr::Group(inner) => self.expr(&inner.expr, from),
            Expr::Reference(inner) => self.expr(&inner.expr, from),
            Expr::Path(path) => match path.path.get_ident() {
                Some(name) if *name == self.handle => {
                    self.errors.at(name, messages::handle_used(&self.handle));
                    self.astray = true;
                    Outcome::unknown(from)
                }
                Some(name) => self.variable(name, from),
                None => Outcome::unknown(from),
            },
            Expr::Call(call) => self.call(call, from),
            Expr::MethodCall(call) => self.method(call, from),
            Expr::Macro(call) => Outcome::unknown(self.macro_call(&call.mac, from)),
            Expr::Closure(closure) => {
                let hidden =
                    closure.inputs.iter().flat_map(crate::model::bindings::names).any(|name| name == self.handle);
                if !hidden && mentions(closure.to_token_stream(), &self.handle) {
                    self.errors.at(closure.inputs_begin, messages::handle_in_closure(&self.handle));
                    self.astray = true;
                }
                Outcome::unknown(from)
            }
            Expr::Async(block) => {
                let tokens = block.block.to_token_stream();
                if mentions(tokens.clone(), "await") || mentions(tokens, &self.handle) {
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
                self.tells_more |= super::control::splits(&yes, &no);
                Outcome::unknown([yes, no].concat())
            }
            _ => Outcome::unknown(self.parts(expr, from)),
        }
    }

    /// Everything else: its parts in the order in which they are evaluated.
    fn parts(&mut self, expr: &Expr, from: Frontier) -> Frontier {
        let parts: Vec<&Expr> = match expr {
            Expr::Array(array) => array.elems.iter().collect(),
            Expr::Assign(assign) => vec![&*assign.right, &*assign.left],
            Expr::Binary(binary) => vec![&*binary.left, &*binary.right],
            Expr::Cast(cast) => vec![&*cast.expr],
            Expr::Field(field) => vec![&*field.base],
            Expr::Index(index) => vec![&*index.expr, &*index.index],
            Expr::Let(condition) => vec![&*condition.expr],
            Expr::Range(range) => range.start.iter().chain(&range.end).map(|part| &**part).collect(),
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
        parts.into_iter().fold(from, |from, part| {
            let value = self.expr(part, from);
            self.tells_more |= value.says() && matches!(expr, Expr::Tuple(_));
            value.all()
        })
    }
}
