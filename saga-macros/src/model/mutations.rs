//! Lets rustc find the calls with which a racing branch or an `undo_on_error!` block changes an outer variable.
//!
//! Syntax does not show whether a method takes `&mut self`. So the block gets a copy of itself that never runs, in
//! which each outer receiver is replaced with a `mut` stand-in under `#[expect(unused_mut)]`. If the call changes its
//! receiver, the expectation is unfulfilled, and rustc prints our message as the reason.

use super::branches::{Branches, is_block, is_first};
use super::calls::{answers_with_a_result, is_handle, result_variant};
use super::graph::{Graph, Kind, Returned};
use crate::messages;
use crate::syntax::{
    FlowEffect, MacroKind, as_ident, ends_in, flow_effect, is_one_of, mentions, mentions_any, tail_expr, typed_inputs,
    uses,
};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Ident, Macro, Pat, Path, Token, parse_quote};

/// Adds the copies to a body, and returns whether there are any.
pub(super) fn add_probes(body: &mut Block, context: super::walk::Context<'_>, handle: &Ident, graph: &Graph) -> bool {
    let mut reads = Reads { handle: context.handle, tokens: TokenStream::new() };
    reads.visit_block(body);
    let (reads, survives_blocks) = (reads.tokens, context.is_part || survives_a_failed_block(graph));
    let (krate, ends_the_run) = (context.krate, !context.is_part);
    let mut prober = Prober {
        krate,
        handle,
        variables: Vec::new(),
        ends_the_run,
        reads,
        survives_blocks,
        copy: None,
        changed: false,
    };
    for input in typed_inputs(context.signature).skip(1) {
        prober.bind(&input.pat, &input.ty);
        // The caller may read through a reference.
        prober.reads.extend(context.is_part.then(|| input.pat.to_token_stream()));
    }
    prober.visit_block_mut(body);
    prober.changed
}

fn survives_a_failed_block(graph: &Graph) -> bool {
    let mut pending = Vec::from_iter(graph.nodes.iter().filter(|node| matches!(node.kind, Kind::BlockFailed)));
    let mut seen = std::collections::HashSet::new();
    while let Some(node) = pending.pop() {
        if !matches!(node.kind, Kind::BlockFailed | Kind::Branch(_) | Kind::Return(Returned::Err)) {
            return true;
        }
        pending.extend(node.next.iter().filter(|edge| seen.insert(edge.to)).map(|edge| &graph.nodes[edge.to]));
    }
    false
}

/// Collects the variables whose value may reach more than a log.
struct Reads<'a> {
    handle: &'a str,
    tokens: TokenStream,
}

impl Visit<'_> for Reads<'_> {
    fn visit_stmt(&mut self, statement: &syn::Stmt) {
        match statement {
            syn::Stmt::Expr(Expr::MethodCall(call), Some(_))
                if root(&call.receiver).is_some() && !mentions(&call.args, "mut") =>
            {
                call.args.iter().for_each(|argument| self.visit_expr(argument));
            }
            _ => visit::visit_stmt(self, statement),
        }
    }

    fn visit_expr_path(&mut self, path: &syn::ExprPath) {
        path.to_tokens(&mut self.tokens);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        if let Some(Ok(branches)) = Branches::of(mac, self.handle) {
            branches.blocks().iter().for_each(|block| self.visit_block(block));
            if let Branches::All { items, .. } = &branches {
                self.visit_expr(items);
            }
        } else if !matches!(MacroKind::of(mac), MacroKind::Log | MacroKind::Print) {
            mac.tokens.to_tokens(&mut self.tokens);
        }
    }
}

/// Released versions refuse these methods even if the change is never read.
const WRITERS: &[&str] = &["extend", "get_or_insert", "insert", "push", "push_back", "push_front", "replace"];

struct Prober<'a> {
    krate: &'a Path,
    handle: &'a Ident,
    /// The variables in scope, innermost last, each with whether it may be `mut` or hold a `&mut`.
    variables: Vec<(String, bool)>,
    /// Whether a `?` at the current position ends the run.
    ends_the_run: bool,
    /// The tokens that [`Reads`] has found.
    reads: TokenStream,
    /// Whether the run may continue after an `undo_on_error!` block has failed.
    survives_blocks: bool,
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
    /// The variables on which one of the [`WRITERS`] is called.
    written: Vec<Ident>,
    has_called_a_step: bool,
    is_in_step_arguments: bool,
}

struct Receiver {
    variable: Ident,
    place: Expr,
    /// Whether the call gets a value after a step, and so may record that step. Other changes, such as taking the next
    /// candidate from a list, are often correct, and only get a warning.
    may_record_a_step: bool,
}

fn stand_in(number: usize, at: Span) -> Ident {
    // rustc does not report `unused_mut` for a name that starts with an underscore.
    format_ident!("saga_stand_in_{number}", span = at)
}

/// Returns the variable in `variable.field.field`.
fn root(place: &Expr) -> Option<&Ident> {
    if let Expr::Field(field) = place { root(&field.base) } else { as_ident(place) }
}

fn binds_by_ref_mut(pat: &Pat) -> bool {
    mentions(pat, "ref") && mentions(pat, "mut")
}

/// Methods whose result type contains the types of their receiver and arguments.
const ADAPTERS: &str = "chain cloned copied enumerate filter filter_map flat_map flatten inspect map map_while \
    peekable rev scan skip skip_while step_by take take_while zip";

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
        Expr::MethodCall(call) if ADAPTERS.split(' ').any(|name| call.method == name) => {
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
fn drop_closures(block: &mut Block, holders: &mut Vec<String>, is_returned: bool) {
    let count = block.stmts.len();
    for (index, statement) in block.stmts.iter_mut().enumerate() {
        match statement {
            syn::Stmt::Local(syn::Local { pat, init: Some(init), .. }) if may_hold_a_closure(&init.expr, holders) => {
                holders.extend(super::bindings::names(pat));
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

impl Prober<'_> {
    fn bind(&mut self, pat: &Pat, source: &impl ToTokens) {
        let mutable = self.variables.iter().filter(|(_, is_mutable)| *is_mutable).map(|(name, _)| name.as_str());
        let may_alias = mentions_any(source, &mutable.chain(["mut"]).collect::<Vec<_>>());
        let is_mutable = may_alias || mentions(pat, "mut");
        // The change of an alias can be read under another name.
        self.reads.extend(may_alias.then(|| pat.to_token_stream()));
        self.variables.extend(super::bindings::names(pat).into_iter().map(|name| (name, is_mutable)));
    }

    fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outside = self.variables.len();
        visit(self);
        self.variables.truncate(outside);
    }

    fn mark_revocable(&mut self) {
        self.copy.iter_mut().for_each(|copy| copy.revocable = copy.receivers.len());
    }

    fn replace(&mut self, receiver: &mut Expr, has_arguments: bool) {
        let Some(copy) = &mut self.copy else { return };
        if let Some(variable) = root(receiver).cloned() {
            let binding = self.variables.iter().rposition(|(name, _)| variable == name);
            if binding.is_some_and(|index| index < copy.outer && self.variables[index].1) {
                let name = stand_in(copy.receivers.len(), variable.span());
                let place = std::mem::replace(receiver, parse_quote!((*#name)));
                let may_record_a_step = has_arguments && copy.has_called_a_step && !copy.is_in_step_arguments;
                copy.receivers.push(Receiver { variable, place, may_record_a_step });
            }
        } else if let Expr::Field(syn::ExprField { base: expr, .. })
        | Expr::Group(syn::ExprGroup { expr, .. })
        | Expr::Index(syn::ExprIndex { expr, .. })
        | Expr::Paren(syn::ExprParen { expr, .. })
        | Expr::Unary(syn::ExprUnary { expr, .. }) = receiver
        {
            self.replace(expr, has_arguments);
        }
    }

    /// Returns the statement that holds the copy of a block, or `None` if there is nothing to check.
    fn probe(&mut self, block: &Block, outer: usize, is_race: bool, is_propagated: bool) -> Option<syn::Stmt> {
        // A copy of a type would be a different type.
        if mentions_any(block, &["enum", "impl", "struct"]) {
            return None;
        }
        let mut block = block.clone();
        self.copy = Some(BlockCopy { outer, ..BlockCopy::default() });
        self.visit_block_mut(&mut block);
        let writes_in_a_race = is_race && self.copy.as_ref().is_some_and(|copy| !copy.written.is_empty());
        if writes_in_a_race
            || !matches!(tail_expr(&block), Some(Expr::Call(end)) if result_variant(&end.func) == Some(true))
        {
            self.mark_revocable();
        }
        let copy = self.copy.take().filter(|copy| copy.has_called_a_step && copy.revocable > 0)?;
        let (krate, handle, macro_targets) = (self.krate, self.handle, &copy.macro_targets);
        let support = quote!(#krate::__private::generated);
        let declare = |(number, Receiver { variable, place, may_record_a_step }): (usize, &Receiver)| {
            let (at, reason) = (variable.span(), messages::changed_by_a_call(variable, is_race));
            let name = stand_in(number, at);
            let may_be_read = (is_race || self.survives_blocks) && uses(&self.reads, &variable.to_string());
            let deny = (*may_record_a_step && !is_propagated && (may_be_read || copy.written.contains(variable)))
                .then(|| quote_spanned!(at=> #[deny(unfulfilled_lint_expectations)]));
            let level = match number < copy.revocable {
                true => quote_spanned!(at=> #deny #[expect(unused_mut, reason = #reason)]),
                false => quote!(#[allow(unused_mut)]),
            };
            quote_spanned!(at=> #level let mut #name = #support::probe(&#place).stand_in();)
        };
        let stand_ins: TokenStream = copy.receivers.iter().enumerate().map(declare).collect();
        drop_closures(&mut block, &mut Vec::new(), true);
        // The unreachable `return` gives the copy the type of the block, but is not borrow checked.
        Some(parse_quote! {
            #[allow(unreachable_code, unused_imports, unused_variables, clippy::all)]
            if false {
                use #support::ProbeOfValue as _;
                #stand_ins
                #(let _ = &mut #macro_targets;)*
                let __copy = #krate::undo_on_error!(#handle, #block);
                #support::never();
                return #support::output_of(__copy);
            }
        })
    }

    fn invocation(&mut self, mac: &mut Macro, is_propagated: bool) {
        let Some(Ok(mut branches)) = Branches::of(mac, &self.handle.to_string()) else { return self.other_macro(mac) };
        // The losers of `first!` are undone even if it returns `Ok`.
        let (is_race, is_propagated) = (branches.race(mac), is_propagated && !is_first(mac));
        let (outer, ends_the_run) = (self.variables.len(), std::mem::take(&mut self.ends_the_run));
        let is_checked = self.copy.is_none() && (is_race || is_block(mac)) && !(is_propagated && ends_the_run);
        if let Branches::All { item, items, .. } = &branches {
            self.bind(item, items);
        }
        for block in branches.blocks_mut() {
            let probe = is_checked.then(|| self.probe(block, outer, is_race, is_propagated)).flatten();
            self.visit_block_mut(block);
            self.changed |= probe.is_some();
            block.stmts.splice(..0, probe);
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
            if let Some(target) = arguments.first_mut().filter(|_| ends_in(&mac.path, &["write", "writeln"])) {
                self.replace(target, true);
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
            self.copy.iter_mut().filter(|_| target != *first).for_each(|copy| copy.macro_targets.push(target.clone()));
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
        self.bind(&local.pat, &local.init.as_ref().map(|init| &init.expr));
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
                closure.inputs.iter().for_each(|input| prober.bind(input, input));
                prober.visit_expr_mut(&mut closure.body);
            }),
            Expr::ForLoop(each) => self.scoped(|prober| {
                prober.visit_expr_mut(&mut each.expr);
                prober.bind(&each.pat, &each.expr);
                prober.visit_block_mut(&mut each.body);
            }),
            Expr::Match(choice) => {
                self.visit_expr_mut(&mut choice.expr);
                if choice.arms.iter().any(|arm| binds_by_ref_mut(&arm.pat)) {
                    self.replace(&mut choice.expr, true);
                }
                for arm in &mut choice.arms {
                    self.scoped(|prober| {
                        prober.bind(&arm.pat, &choice.expr);
                        prober.visit_arm_mut(arm);
                    });
                }
            }
            Expr::If(choice) => {
                self.scoped(|prober| {
                    prober.visit_expr_mut(&mut choice.cond);
                    prober.visit_block_mut(&mut choice.then_branch);
                });
                choice.else_branch.iter_mut().for_each(|(_, otherwise)| self.visit_expr_mut(otherwise));
            }
            Expr::While(each) => self.scoped(|prober| prober.visit_expr_while_mut(each)),
            Expr::Call(call) if is_handle(call.args.first(), &self.handle.to_string()) => {
                self.copy.iter_mut().for_each(|copy| copy.is_in_step_arguments = true);
                self.visit_expr_call_mut(call);
                self.copy.iter_mut().for_each(|copy| copy.is_in_step_arguments = false);
            }
            _ => visit_mut::visit_expr_mut(self, expr),
        }
        // The operands have been evaluated by now.
        match expr {
            Expr::Let(condition) => {
                if binds_by_ref_mut(&condition.pat) {
                    self.replace(&mut condition.expr, true);
                }
                self.bind(&condition.pat, &condition.expr);
            }
            // The walk reports these itself, unless the block also binds their variable's name.
            Expr::Assign(assign) => self.replace(&mut assign.left, true),
            Expr::Reference(borrowed) if borrowed.mutability.is_some() => self.replace(&mut borrowed.expr, true),
            Expr::MethodCall(call) => {
                let written = super::walk::variable(&call.receiver).filter(|_| is_one_of(&call.method, WRITERS));
                self.copy.iter_mut().for_each(|copy| copy.written.extend(written.clone()));
                self.replace(&mut call.receiver, !call.args.is_empty());
            }
            Expr::Call(call) => self.replace(&mut call.func, !call.args.is_empty()),
            Expr::Await(wait) => {
                let is_step = answers_with_a_result(wait, self.handle).is_some();
                self.copy.iter_mut().for_each(|copy| copy.has_called_a_step |= is_step);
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
