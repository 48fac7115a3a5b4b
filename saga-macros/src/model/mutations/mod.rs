//! Lets rustc find the calls with which a racing branch or an `undo_on_error!` block changes an outer variable.
//!
//! Syntax does not show whether a method takes `&mut self`. So the block gets a copy of itself that never runs, in
//! which each outer receiver is replaced with a stand-in. rustc infers another type for a stand-in that is borrowed
//! mutably, and that type selects the warning.
//!
//! A *probe* is such a piece of code that never runs, and exists only to make rustc warn.

mod cells;
mod closures;

use super::branches::{Branches, is_block, is_first};
use super::calls::{answers_with_a_result, result_variant, step_called};
use crate::syntax::{
    FlowEffect, MacroKind, as_ident, ends_in, flow_effect, mentions, mentions_any, tail_expr, typed_inputs,
};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::punctuated::Punctuated;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Ident, Macro, Pat, Path, Token, parse_quote};

/// Adds the probes to a body, and returns whether there are any.
pub(super) fn add_probes(body: &mut Block, context: super::walk::Context<'_>, handle: &Ident) -> bool {
    // 0.1.3 reported these changes under the name of a rustc lint, and its programs may allow them by that name.
    let file = crate::source::around(&context.signature.ident);
    if file.is_some_and(|file| file.text.contains("allow(unfulfilled_lint_expectations")) {
        return false;
    }
    let krate = context.krate;
    let ends_the_run = !context.is_part;
    let mut prober = Prober {
        krate,
        handle,
        variables: Vec::new(),
        ends_the_run,
        cells: Vec::new(),
        steps: 0,
        copy: None,
        changed: false,
    };
    for input in typed_inputs(context.signature).skip(1) {
        prober.bind(&input.pat, &input.ty, Value::Other);
    }
    prober.visit_block_mut(body);
    prober.changed
}

struct Prober<'a> {
    krate: &'a Path,
    handle: &'a Ident,
    /// The variables in scope, innermost last.
    variables: Vec<Variable>,
    /// Whether a `?` at the current position ends the run.
    ends_the_run: bool,
    /// The places that may be changed through a shared reference, each with its position in `variables`.
    cells: Vec<(usize, Expr)>,
    /// The number of step calls that have been visited.
    steps: usize,
    /// Set while the copy of a block is visited.
    copy: Option<BlockCopy>,
    changed: bool,
}

#[derive(Default)]
struct BlockCopy {
    /// The number of variables that are bound outside the block.
    outer: usize,
    receivers: Vec<Receiver>,
    /// The number of receivers after which the block can still fail or lose.
    revocable: usize,
    /// The stand-ins for the first arguments of unknown macros, which may change them as `write!` does.
    macro_targets: Vec<Expr>,
    has_called_a_step: bool,
}

struct Variable {
    name: String,
    /// Whether it may be `mut` or hold a `&mut`.
    is_mutable: bool,
    value: Value,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Value {
    /// The result of a step of the block that is being copied.
    Evidence,
    /// A closure in a `mut` variable.
    MutableClosure,
    Other,
}

struct Receiver {
    /// The name of its stand-in, with the span of the variable.
    stand_in: Ident,
    place: Expr,
    /// Whether the call may store evidence in the receiver.
    gets_evidence: bool,
}

/// Returns the variable in `variable.field.field`.
fn root(place: &Expr) -> Option<&Ident> {
    if let Expr::Field(field) = place { root(&field.base) } else { as_ident(place) }
}

fn binds_by_ref_mut(pat: &Pat) -> bool {
    mentions(pat, "ref") && mentions(pat, "mut")
}

impl Prober<'_> {
    fn bind(&mut self, pat: &Pat, source: &impl ToTokens, value: Value) {
        let mutable =
            self.variables.iter().filter(|variable| variable.is_mutable).map(|variable| variable.name.as_str());
        let may_alias = mentions_any(source, &mutable.chain(["mut"]).collect::<Vec<_>>());
        let is_mutable = may_alias || mentions(pat, "mut");
        self.variables.extend(super::bindings::names(pat).into_iter().map(|name| Variable { name, is_mutable, value }));
    }

    fn bind_to(&mut self, pat: &Pat, source: &Expr) {
        let is_mutable_closure = matches!(source, Expr::Closure(_)) && mentions(pat, "mut");
        self.bind(pat, source, if is_mutable_closure { Value::MutableClosure } else { self.value_of(source) });
    }

    fn position(&self, name: &Ident) -> Option<usize> {
        self.variables.iter().rposition(|variable| *name == variable.name)
    }

    fn value_of(&self, expr: &Expr) -> Value {
        if let Expr::Try(attempt) = expr
            && matches!(&*attempt.expr, Expr::Await(wait) if step_called(wait, self.handle).is_some())
            && self.copy.is_some()
        {
            return Value::Evidence;
        }
        let position = as_ident(expr).and_then(|name| self.position(name));
        position.map_or(Value::Other, |index| self.variables[index].value)
    }

    fn has_evidence(&self, arguments: &Punctuated<Expr, Token![,]>) -> bool {
        arguments.iter().any(|argument| self.value_of(argument) == Value::Evidence)
    }

    fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outside = self.variables.len();
        visit(self);
        self.variables.truncate(outside);
    }

    fn mark_revocable(&mut self) {
        if let Some(copy) = &mut self.copy {
            copy.revocable = copy.receivers.len();
        }
    }

    fn replace(&mut self, receiver: &mut Expr, gets_evidence: bool) {
        let variable = root(receiver).cloned();
        let binding = variable.as_ref().and_then(|variable| self.position(variable));
        let Some(copy) = &mut self.copy else { return };
        if let Some(variable) = variable {
            if binding.is_some_and(|index| index < copy.outer && self.variables[index].is_mutable) {
                let krate = self.krate;
                let stand_in = format_ident!("__stand_in_{}", copy.receivers.len(), span = variable.span());
                // A method may move its receiver, which a stand-in does not allow. rustc does not check the moves of
                // unreachable code.
                let unreachable = parse_quote!((*{ #krate::__private::generated::never(); #stand_in }));
                let place = std::mem::replace(receiver, unreachable);
                copy.receivers.push(Receiver { stand_in, place, gets_evidence });
            }
        } else if let Expr::Field(syn::ExprField { base: expr, .. })
        | Expr::Group(syn::ExprGroup { expr, .. })
        | Expr::Index(syn::ExprIndex { expr, .. })
        | Expr::Paren(syn::ExprParen { expr, .. })
        | Expr::Unary(syn::ExprUnary { expr, .. }) = receiver
        {
            self.replace(expr, gets_evidence);
        }
    }

    /// Returns the statement that holds the copy of a block, or `None` if there is nothing to check.
    fn probe(&mut self, block: &Block, outer: usize, is_race: bool) -> Option<syn::Stmt> {
        // A copy of a type would be a different type.
        if mentions_any(block, &["enum", "impl", "struct"])
            || closures::may_return_a_closure(block, &self.handle.to_string())
        {
            return None;
        }
        let mut block = block.clone();
        self.copy = Some(BlockCopy { outer, ..BlockCopy::default() });
        self.visit_block_mut(&mut block);
        let stores_evidence = |copy: &BlockCopy| copy.receivers.iter().any(|receiver| receiver.gets_evidence);
        let race_stores_evidence = is_race && self.copy.as_ref().is_some_and(stores_evidence);
        let ends_with_ok =
            matches!(tail_expr(&block), Some(Expr::Call(end)) if result_variant(&end.func) == Some(true));
        if race_stores_evidence || !ends_with_ok {
            self.mark_revocable();
        }
        let copy = self.copy.take().filter(|copy| copy.has_called_a_step && copy.revocable > 0)?;
        let krate = self.krate;
        let handle = self.handle;
        let macro_targets = &copy.macro_targets;
        let support = quote!(#krate::__private::generated);
        let places = copy.receivers.iter().map(|receiver| &receiver.place);
        let names = copy.receivers.iter().map(|receiver| &receiver.stand_in);
        let verdicts = copy.receivers.iter().enumerate().map(|(number, Receiver { stand_in, .. })| {
            if number < copy.revocable {
                quote_spanned!(stand_in.span()=> #stand_in.written().outlives_branch)
            } else {
                quote!(#stand_in.written())
            }
        });
        // The `return` gives the copy the type of the block.
        Some(parse_quote! {
            #[allow(unused, clippy::all)]
            if false {
                use #support::IsChanged as _;
                #support::never();
                #(let #names = #support::stand_in(&#places);)*
                #(let _ = &mut #macro_targets;)*
                let __copy = #krate::undo_on_error!(#handle, #block);
                #(let _ = #verdicts;)*
                return #support::output_of(__copy);
            }
        })
    }

    fn invocation(&mut self, mac: &mut Macro, is_propagated: bool) {
        let Some(Ok(mut branches)) = Branches::of(mac, &self.handle.to_string()) else { return self.other_macro(mac) };
        let is_race = branches.race(mac);
        // The losers of `first!` are undone even if it returns `Ok`.
        let is_propagated = is_propagated && !is_first(mac);
        let outer = self.variables.len();
        // Inside a branch, `?` leaves only the branch, so `ends_the_run` is false until it is restored below.
        let ends_the_run = std::mem::take(&mut self.ends_the_run);
        let may_be_undone = self.copy.is_none() && (is_race || is_block(mac));
        // If the macro's error ends the run, no later code can read a changed variable.
        let is_checked = may_be_undone && !(is_propagated && ends_the_run);
        let checks_cells = may_be_undone && (is_checked || is_race);
        if let Branches::All { item, items, .. } = &branches {
            self.bind_to(item, items);
        }
        for block in branches.blocks_mut() {
            let probe = if is_checked { self.probe(block, outer, is_race) } else { None };
            let mut probes = Vec::from_iter(probe);
            let earlier_cells = self.cells.len();
            let earlier_steps = self.steps;
            self.visit_block_mut(block);
            let calls_a_step = self.steps > earlier_steps;
            if checks_cells && calls_a_step {
                let written = self.cells.drain(earlier_cells..).filter(|(position, _)| *position < outer);
                probes.extend(written.map(|(_, place)| cells::probe(self.krate, &place)));
            }
            self.changed |= !probes.is_empty();
            block.stmts.splice(..0, probes);
        }
        self.variables.truncate(outer);
        self.ends_the_run = ends_the_run;
        if self.changed || self.copy.is_some() {
            branches.write_into(mac);
        }
    }

    fn other_macro(&mut self, mac: &mut Macro) {
        if self.copy.is_some()
            && ends_in(&mac.path, &["assert", "format", "vec", "write", "writeln"])
            && let Ok(mut arguments) = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated)
        {
            arguments.iter_mut().for_each(|argument| self.visit_expr_mut(argument));
            if ends_in(&mac.path, &["write", "writeln"])
                && let Some(target) = arguments.first_mut()
            {
                self.replace(target, false);
            }
            mac.tokens = arguments.into_token_stream();
        }
        if self.copy.is_some()
            && MacroKind::of(mac) == MacroKind::Unknown
            && let Ok(arguments) = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated)
            && let Some(first) = arguments.first().filter(|first| root(first).is_some())
        {
            let mut target = first.clone();
            self.replace(&mut target, false);
            let is_replaced = target != *first;
            if is_replaced && let Some(copy) = &mut self.copy {
                copy.macro_targets.push(target);
            }
        }
        if flow_effect(mac) != FlowEffect::Nothing {
            self.mark_revocable();
        }
    }
}

impl VisitMut for Prober<'_> {
    fn visit_block_mut(&mut self, block: &mut Block) {
        self.scoped(|prober| visit_mut::visit_block_mut(prober, block));
    }

    fn visit_local_mut(&mut self, local: &mut syn::Local) {
        visit_mut::visit_local_mut(self, local);
        match &local.init {
            Some(init) => self.bind_to(&local.pat, &init.expr),
            None => self.bind(&local.pat, &local.pat, Value::Other),
        }
    }

    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        if let Expr::Try(attempt) = expr
            && let Expr::Await(wait) = &mut *attempt.expr
            && let Expr::Macro(call) = &mut *wait.base
        {
            self.invocation(&mut call.mac, true);
            return self.mark_revocable();
        }
        match expr {
            // A `move` closure has its own variables.
            Expr::Closure(syn::ExprClosure { capture: Some(_), .. }) | Expr::Async(_) | Expr::Const(_) => {}
            Expr::Closure(closure) => self.scoped(|prober| {
                closure.inputs.iter().for_each(|input| prober.bind(input, input, Value::Other));
                prober.visit_expr_mut(&mut closure.body);
            }),
            Expr::ForLoop(each) => self.scoped(|prober| {
                prober.visit_expr_mut(&mut each.expr);
                prober.bind_to(&each.pat, &each.expr);
                prober.visit_block_mut(&mut each.body);
            }),
            Expr::Match(choice) => {
                self.visit_expr_mut(&mut choice.expr);
                if choice.arms.iter().any(|arm| binds_by_ref_mut(&arm.pat)) {
                    self.replace(&mut choice.expr, false);
                }
                for arm in &mut choice.arms {
                    self.scoped(|prober| {
                        prober.bind_to(&arm.pat, &choice.expr);
                        prober.visit_arm_mut(arm);
                    });
                }
            }
            Expr::If(choice) => {
                self.scoped(|prober| {
                    prober.visit_expr_mut(&mut choice.cond);
                    prober.visit_block_mut(&mut choice.then_branch);
                });
                if let Some((_, otherwise)) = &mut choice.else_branch {
                    self.visit_expr_mut(otherwise);
                }
            }
            Expr::While(each) => self.scoped(|prober| prober.visit_expr_while_mut(each)),
            _ => visit_mut::visit_expr_mut(self, expr),
        }
        // The operands have been evaluated by now.
        match expr {
            Expr::Let(condition) => {
                if binds_by_ref_mut(&condition.pat) {
                    self.replace(&mut condition.expr, false);
                }
                self.bind_to(&condition.pat, &condition.expr);
            }
            // The walk reports these itself, unless the block also binds their variable's name.
            Expr::Assign(assign) => self.replace(&mut assign.left, self.value_of(&assign.right) == Value::Evidence),
            Expr::Reference(borrowed) if borrowed.mutability.is_some() => self.replace(&mut borrowed.expr, false),
            Expr::MethodCall(call) if self.copy.is_none() => {
                let position = cells::written_by(call).and_then(|variable| self.position(variable));
                self.cells.extend(position.map(|position| (position, (*call.receiver).clone())));
            }
            Expr::MethodCall(call) => self.replace(&mut call.receiver, self.has_evidence(&call.args)),
            Expr::Call(call) => {
                let is_mutable_closure = self.value_of(&call.func) == Value::MutableClosure;
                self.replace(&mut call.func, self.has_evidence(&call.args));
                // rustc decides how a call borrows a local closure only after it has selected the warnings.
                if is_mutable_closure && matches!(*call.func, Expr::Paren(_)) {
                    let stand_in = &call.func;
                    *call.func = parse_quote!((&mut #stand_in));
                }
            }
            Expr::Await(wait) => {
                let is_step = answers_with_a_result(wait, self.handle).is_some();
                self.steps += usize::from(is_step);
                if let Some(copy) = &mut self.copy {
                    copy.has_called_a_step |= is_step;
                }
                self.mark_revocable();
            }
            Expr::ForLoop(syn::ExprForLoop { body, .. }) | Expr::Loop(syn::ExprLoop { body, .. })
                if !super::jumps::in_block(body, 1) => {}
            Expr::ForLoop(_) | Expr::Loop(_) | Expr::Return(_) | Expr::Try(_) | Expr::While(_) => self.mark_revocable(),
            _ => {}
        }
    }

    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        self.invocation(mac, false);
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}
