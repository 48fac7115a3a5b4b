//! Lints for what a statement discards: the `Result` of a call, a value that can mean "no", and evidence that a later
//! `undo` would need. `let _ =` says that this is intended.

use super::callees::Callees;
use super::waits::signal_wait;
use crate::check::is;
use crate::errors::Errors;
use crate::messages;
use crate::model::{answers_with_a_result, branch_blocks, called, is_first, step_called};
use crate::syntax::{Nodes, as_ident, ends_in, is_capitalized, is_named, last_ident, tail_expr, uses};
use quote::quote;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, Ident, Macro, Pat, Stmt, UnOp};

pub(super) fn check(callees: Callees<'_>, handle: &Ident, body: &Block, errors: &mut Errors) {
    Finder { callees, handle, errors }.visit_block(body);
}

struct Finder<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    errors: &'a mut Errors,
}

/// A call or a race whose value is part of the value of an expression.
struct Source {
    wait: ExprAwait,
    /// Whether its error has been propagated.
    is_tried: bool,
}

impl Finder<'_> {
    /// Returns the calls whose values the expression passes on without inspecting them.
    fn sources(&self, expr: &Expr, is_tried: bool) -> Vec<Source> {
        match expr {
            Expr::Await(wait) if let Expr::Macro(fork) = &*wait.base => {
                let blocks = branch_blocks(&fork.mac, self.handle);
                if is_first(&fork.mac) && is_tried && blocks.iter().any(names_its_outcome) {
                    vec![Source { wait: wait.clone(), is_tried }]
                } else {
                    blocks.iter().flat_map(|block| self.of_block(block, true)).collect()
                }
            }
            Expr::Await(wait) => vec![Source { wait: wait.clone(), is_tried }],
            Expr::Try(inner) => self.sources(&inner.expr, true),
            Expr::Paren(inner) => self.sources(&inner.expr, is_tried),
            Expr::Group(inner) => self.sources(&inner.expr, is_tried),
            Expr::Unary(inner) if matches!(inner.op, UnOp::Deref(_)) => self.sources(&inner.expr, is_tried),
            Expr::MethodCall(call) if call.method == "into_inner" || call.method == "map_err" => {
                self.sources(&call.receiver, is_tried)
            }
            Expr::Call(call) if is_named(&call.func, &["Ok", "Some"]) => {
                call.args.iter().flat_map(|value| self.sources(value, false)).collect()
            }
            Expr::Tuple(tuple) => tuple.elems.iter().flat_map(|value| self.sources(value, false)).collect(),
            Expr::Block(inner) => self.of_block(&inner.block, is_tried),
            Expr::Match(choice) => choice.arms.iter().flat_map(|arm| self.sources(&arm.body, is_tried)).collect(),
            Expr::If(choice) => {
                let otherwise = choice.else_branch.iter().flat_map(|(_, otherwise)| self.sources(otherwise, is_tried));
                self.of_block(&choice.then_branch, is_tried).into_iter().chain(otherwise).collect()
            }
            _ => Vec::new(),
        }
    }

    fn of_block(&self, block: &Block, is_tried: bool) -> Vec<Source> {
        let Some(tail) = tail_expr(block) else { return Vec::new() };
        match returned_initializer(block, tail) {
            Some(value) => self.sources(value, false),
            None => self.sources(tail, is_tried),
        }
    }

    /// Warns if the discarded value can mean "no": that of a race, of a wait, or of a call that only reads.
    fn check_value(&mut self, Source { wait, is_tried }: &Source) {
        if let Expr::Macro(race) = &*wait.base {
            self.errors.warn(race.mac.path.span(), messages::RACE_UNUSED);
        } else if let Some((limit, signal)) = signal_wait(wait) {
            if limit.method == "forever" {
                let can_mean_no = is(self.callees.krate, signal, &quote!(SIGNAL_CAN_MEAN_NO));
                self.errors.warn_if(limit.method.span(), &can_mean_no, messages::SIGNAL_UNUSED);
            } else {
                self.errors.warn(limit.method.span(), messages::WAIT_UNUSED);
            }
        } else if *is_tried
            && let Some((callee, _)) = step_called(wait, self.handle)
            && let Some(reads_an_answer) = self.callees.reads_an_answer(callee)
        {
            self.errors.warn_of_flow(callee.span(), &reads_an_answer, &messages::value_unused(callee));
        }
    }

    /// Warns about a discarded `Result`. `is_a_statement` is true if the call is the whole statement.
    fn check_result(&mut self, wait: &ExprAwait, is_a_statement: bool) {
        let Some(name) = answers_with_a_result(wait, self.handle) else { return };
        let Some((callee, _)) = step_called(wait, self.handle) else {
            return self.errors.warn(name.span(), messages::refusal_dropped(name));
        };
        let can_fail = self.callees.can_fail(callee);
        self.errors.warn_if(name.span(), &can_fail, messages::refusal_dropped(name));
        if is_a_statement && !self.callees.is_part(callee) {
            self.errors.warn_if(name.span(), &self.callees.is_retriable_step(callee), messages::RETRIABLE_DROPPED);
        }
    }

    /// Warns if the `later` statements undo evidence that this call borrows. The call's own evidence is discarded, so
    /// it cannot have been undone first.
    fn check_dependency(&mut self, wait: &ExprAwait, later: &[Stmt]) {
        let Some((step, call)) = step_called(wait, self.handle) else { return };
        if self.callees.is_part(step) {
            return;
        }
        for argument in &call.args {
            if let Expr::Reference(borrowed) = argument
                && let Some(undone) = as_ident(&borrowed.expr).and_then(|name| undo_of(name, later))
            {
                let warning = messages::depends_on_undone(step, undone, self.handle);
                let krate = self.callees.krate;
                let has_an_undo = quote!(<#step as #krate::Step>::CONTRACT.is_compensable());
                self.errors.warn_if(
                    undone.span(),
                    &has_an_undo,
                    warning.with_place("the evidence is borrowed", argument.span()),
                );
            }
        }
    }
}

/// Returns the `value` of a block such as `{ let vote = value; Ok(vote) }`, in which the variable only passes it on.
fn returned_initializer<'a>(block: &'a Block, tail: &Expr) -> Option<&'a Expr> {
    let Expr::Call(call) = tail else { return None };
    if !is_named(&call.func, &["Ok"]) {
        return None;
    }
    let name = as_ident(call.args.first()?)?;
    let last_use = block.stmts.iter().rev().skip(1).find(|statement| uses(statement, &name.to_string()))?;
    let Stmt::Local(local) = last_use else { return None };
    match (&local.pat, &local.init) {
        (Pat::Ident(bound), Some(init)) if bound.ident == *name => Some(&init.expr),
        _ => None,
    }
}

/// Returns whether a branch can end in `Ok` with a literal or a variant, as in `Ok(false)` or `Ok(None)`. Such a value
/// tells the body which branch has won.
fn names_its_outcome(branch: &Block) -> bool {
    fn of_tail(tail: &Expr) -> bool {
        match tail {
            Expr::Call(ok) => is_named(&ok.func, &["Ok"]) && ok.args.iter().any(is_literal_or_variant),
            Expr::Block(inner) => names_its_outcome(&inner.block),
            Expr::If(choice) => {
                names_its_outcome(&choice.then_branch) || choice.else_branch.iter().any(|(_, other)| of_tail(other))
            }
            Expr::Match(choice) => choice.arms.iter().any(|arm| of_tail(&arm.body)),
            _ => false,
        }
    }
    tail_expr(branch).is_some_and(of_tail)
}

fn is_literal_or_variant(value: &Expr) -> bool {
    match value {
        Expr::Lit(_) | Expr::Struct(_) => true,
        Expr::Path(name) => last_ident(&name.path).is_some_and(is_capitalized),
        Expr::Call(call) => is_literal_or_variant(&call.func),
        Expr::MethodCall(call) => is_literal_or_variant(&call.receiver),
        Expr::Group(inner) => is_literal_or_variant(&inner.expr),
        _ => false,
    }
}

/// Finds the argument of `undo(cx, name).await`, unless the variable may have a new value by then.
fn undo_of<'a>(name: &Ident, statements: &'a [Stmt]) -> Option<&'a Ident> {
    for statement in statements {
        let mut nodes = Nodes::default();
        nodes.visit_stmt(statement);
        if nodes.bindings.iter().any(|bound| bound.ident == *name) {
            return None;
        }
        for expr in nodes.exprs {
            if matches!(expr, Expr::Assign(assign) if as_ident(&assign.left) == Some(name)) {
                return None;
            }
            if let Expr::Await(wait) = expr
                && let Some((_, undo)) = called(wait).filter(|(path, _)| ends_in(path, &["undo"]))
                && let Some(undone) = undo.args.last().and_then(as_ident).filter(|undone| *undone == name)
            {
                return Some(undone);
            }
        }
    }
    None
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (index, statement) in block.stmts.iter().enumerate() {
            if let Stmt::Expr(expr, Some(_)) = statement {
                for source in self.sources(expr, false) {
                    self.check_value(&source);
                    self.check_dependency(&source.wait, &block.stmts[index + 1..]);
                    if !source.is_tried {
                        self.check_result(&source.wait, matches!(expr, Expr::Await(_)));
                    }
                }
            }
            visit::visit_stmt(self, statement);
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
