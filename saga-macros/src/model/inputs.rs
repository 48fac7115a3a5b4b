//! Hashes the inputs of each call, so that the flow analysis can tell which calls get the same values.
//!
//! A hash is a linear combination of the body's parameters. The caller of a part can therefore substitute the hashes of
//! its own arguments; see `saga_core::__private::notes::Inputs`.

use super::bindings::names;
use super::branches::Branches;
use super::calls::{WAITS, called, is_conversion, is_handle, plain, started_saga};
use super::graph::Graph;
use super::hashes::{CallInputs, FIRST_PARAMETER, Inputs, LOCALS, Terms};
use crate::syntax::{ends_in, mentions, mentions_any, place_of, uses};
use quote::ToTokens;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, FnArg, Macro, Pat, Signature, Stmt};

/// Returns the inputs of the calls that may duplicate another, keyed by source location.
pub(super) fn hash_calls(
    signature: &Signature,
    body: &Block,
    handle: &str,
    graph: &Graph,
    is_part: bool,
) -> HashMap<String, CallInputs> {
    let sites = || graph.sites().map(|(_, site)| site);
    let callees: Vec<_> = sites().filter(|site| site.generics.is_none()).map(|site| (site.path, site.child)).collect();
    let crosses_parts = is_part || sites().any(|site| site.is_part);
    let repeats_a_callee = callees.iter().enumerate().any(|(index, callee)| callees[..index].contains(callee));
    let has_a_child = sites().any(|site| site.child.is_some());
    if !crosses_parts && !has_a_child && !repeats_a_callee && graph.loop_ends.is_empty() && graph.forks.is_empty() {
        return HashMap::new();
    }
    let parts: Vec<_> = graph.parts().into_iter().map(|path| &graph.paths[path]).collect();
    let mut finder = Finder {
        function: &signature.ident,
        handle,
        parts,
        variables: Vec::new(),
        versions: 0,
        loops: Vec::new(),
        calls: Vec::new(),
    };
    for (position, parameter) in signature.inputs.iter().skip(1).enumerate() {
        if let FnArg::Typed(parameter) = parameter {
            finder.bind(&parameter.pat);
            if let (Pat::Ident(_), Some(variable)) = (&*parameter.pat, finder.variables.last_mut())
                && FIRST_PARAMETER + position < variable.terms.len()
            {
                variable.terms = term(FIRST_PARAMETER + position, 1);
            }
        }
    }
    finder.visit_block(body);
    let calls = finder.calls;
    // A declarative macro can give several calls the same location.
    let is_unique = |call: &&Call| calls.iter().filter(|other| other.place == call.place).count() == 1;
    let terms = |call: &Call| call.found.inputs.first().map(|inputs| inputs.terms);
    let may_repeat = |call: &&Call| {
        let is_duplicate =
            |other: &Call| other.place != call.place && other.callee == call.callee && terms(other) == terms(call);
        let is_invariant = call.found.inputs.iter().any(|inputs| inputs.is_invariant);
        let shares = |other: &Call| match (call.is_a_saga, other.is_a_saga) {
            (false, true) => call.found.is_passed_to(&other.found),
            (true, false) => other.found.is_passed_to(&call.found),
            _ => false,
        };
        crosses_parts
            || calls.iter().any(shares)
            || call.found.is_per_item && call.found.is_unused && is_invariant
            || calls.iter().any(is_duplicate)
    };
    calls.iter().filter(is_unique).filter(may_repeat).map(|call| (call.place.clone(), call.found.clone())).collect()
}

struct Call {
    place: String,
    callee: syn::Path,
    is_a_saga: bool,
    found: CallInputs,
}

struct Variable {
    name: String,
    terms: Terms,
    is_mutable: bool,
    /// The number of loops that enclose its binding.
    depth: usize,
}

struct Finder<'a> {
    function: &'a syn::Ident,
    handle: &'a str,
    parts: Vec<&'a syn::Path>,
    /// The variables in scope, innermost last.
    variables: Vec<Variable>,
    versions: u32,
    /// For each enclosing loop, whether it iterates over items and skips none.
    loops: Vec<bool>,
    calls: Vec<Call>,
}

fn term(index: usize, value: u32) -> Terms {
    std::array::from_fn(|other| if other == index { value } else { 0 })
}

fn hash(value: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as u32
}

/// Strips borrows, dereferences and conversions.
fn unconverted(expr: &Expr) -> &Expr {
    match plain(expr) {
        Expr::Reference(inner) => unconverted(&inner.expr),
        Expr::Unary(inner) if matches!(inner.op, syn::UnOp::Deref(_)) => unconverted(&inner.expr),
        Expr::MethodCall(call) if is_conversion(call) => unconverted(&call.receiver),
        expr => expr,
    }
}

/// Combines values in order. `shape` is the hash of the expression that contains them.
fn combine(shape: u32, values: impl IntoIterator<Item = Inputs>) -> Inputs {
    let mut all = Inputs { terms: term(0, shape), is_invariant: true };
    for (position, value) in values.into_iter().enumerate() {
        let weight = hash((shape, position)) | 1;
        all.terms = std::array::from_fn(|index| all.terms[index].wrapping_add(value.terms[index].wrapping_mul(weight)));
        all.is_invariant &= value.is_invariant;
    }
    all
}

impl Finder<'_> {
    /// Returns the terms of a new value, distinct from all others.
    fn fresh(&mut self) -> Terms {
        self.versions += 1;
        let mut terms = term(0, hash((self.function, self.versions)));
        terms[LOCALS] = 1;
        terms
    }

    fn bind(&mut self, pat: &Pat) {
        let is_mutable = mentions(pat, "mut");
        for name in names(pat) {
            let terms = self.fresh();
            self.variables.push(Variable { name, terms, is_mutable, depth: self.loops.len() });
        }
    }

    fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = self.variables.len();
        visit(self);
        self.variables.truncate(outer);
    }

    fn iteration(&mut self, is_per_item: bool, visit: impl FnOnce(&mut Self)) {
        self.loops.push(is_per_item);
        self.scoped(visit);
        self.loops.pop();
    }

    /// Visits a loop over items. The loop does not count as per-item if a jump may skip items. Nor does it if it
    /// iterates over a range or ignores its item, because such a loop repeats a call on purpose.
    fn for_each(&mut self, item: &Pat, items: &Expr, body: &Block) {
        self.visit_expr(items);
        let has_a_jump = mentions_any(body, &["break", "continue", "return"]);
        let is_counting = matches!(plain(items), Expr::Range(_)) || !names(item).iter().any(|name| uses(body, name));
        self.iteration(!has_a_jump && !is_counting, |finder| {
            finder.bind(item);
            finder.visit_block(body);
        });
    }

    /// Assigns a fresh value to each mutable variable that the tokens use.
    fn invalidate(&mut self, tokens: &impl ToTokens) {
        for index in 0..self.variables.len() {
            if self.variables[index].is_mutable && uses(tokens, &self.variables[index].name) {
                self.variables[index].terms = self.fresh();
            }
        }
    }

    fn variable(&self, variable: &Variable) -> Inputs {
        let is_invariant = match self.loops.last() {
            Some(_) => !variable.is_mutable && variable.depth < self.loops.len(),
            None => variable.terms[LOCALS] == 0,
        };
        Inputs { terms: variable.terms, is_invariant }
    }

    fn value(&self, expr: &Expr) -> Inputs {
        let expr = unconverted(expr);
        if let Expr::Path(path) = expr
            && let Some(known) = self.variables.iter().rfind(|known| path.path.is_ident(&known.name))
        {
            return self.variable(known);
        }
        let visible = |known: &&Variable| {
            self.variables.iter().rfind(|last| last.name == known.name).is_some_and(|last| std::ptr::eq(last, *known))
        };
        let mut used: Vec<&Variable> =
            self.variables.iter().filter(|variable| uses(expr, &variable.name)).filter(visible).collect();
        used.sort_by_key(|variable| &variable.name);
        // The same name may refer to different constants in different functions.
        let scope = (used.is_empty() && !matches!(expr, Expr::Lit(_))).then_some(self.function);
        let shape = hash((scope, expr.to_token_stream().to_string()));
        combine(shape, used.into_iter().map(|variable| self.variable(variable)))
    }

    /// Records the call of a step, a child or a part. Returns `false` for anything else.
    fn call(&mut self, wait: &ExprAwait, is_unused: bool) -> bool {
        let Some((path, call)) = called(wait).filter(|(_, call)| is_handle(call.args.first(), self.handle)) else {
            return false;
        };
        let is = |names: &[&str]| ends_in(path, names);
        let (callee, arguments): (_, Vec<&Expr>) = match (started_saga(call), call.args.get(1).map(plain)) {
            (Some(saga), Some(Expr::Call(start))) if is(&["child", "start_detached"]) => {
                (saga, start.args.iter().collect())
            }
            _ => (path, call.args.iter().skip(1).collect()),
        };
        if is(WAITS) || is(&["undo", "again"]) || mentions_any(&call.args, &["await", "mut"]) {
            return false;
        }
        let values: Vec<Inputs> = arguments.iter().map(|argument| self.value(argument)).collect();
        let terms = values.iter().map(|value| value.terms).collect();
        let mut inputs = if self.parts.contains(&callee) { values } else { vec![combine(0, values)] };
        let is_per_item = self.loops.last() == Some(&true);
        inputs.iter_mut().for_each(|inputs| inputs.is_invariant &= is_per_item || self.loops.is_empty());
        let found = CallInputs { inputs, arguments: terms, is_unused, is_per_item };
        let place = place_of(&callee.to_token_stream());
        self.calls.push(Call { place, callee: callee.clone(), is_a_saga: callee != path, found });
        // A method such as `pop` may change an argument.
        let has_a_method = |argument: &&Expr| unconverted(argument).to_token_stream().to_string().contains('(');
        arguments.into_iter().filter(has_a_method).for_each(|argument| self.invalidate(argument));
        true
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        self.scoped(|finder| visit::visit_block(finder, block));
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Local(local) => {
                local.init.iter().for_each(|init| self.visit_local_init(init));
                self.bind(&local.pat);
            }
            Stmt::Expr(Expr::Try(try_expr), Some(_)) if matches!(&*try_expr.expr, Expr::Await(wait) if self.call(wait, true)) =>
                {}
            Stmt::Expr(Expr::Await(wait), Some(_))
                if called(wait).is_some_and(|(path, _)| mentions(path, "start_detached")) && self.call(wait, true) => {}
            Stmt::Item(_) => {}
            _ => visit::visit_stmt(self, statement),
        }
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        self.scoped(|finder| {
            finder.bind(&arm.pat);
            visit::visit_arm(finder, arm);
        });
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::Await(wait) if self.call(wait, false) => {}
            Expr::Let(let_expr) => {
                self.visit_expr(&let_expr.expr);
                self.bind(&let_expr.pat);
            }
            Expr::If(_) => self.scoped(|finder| visit::visit_expr(finder, expr)),
            Expr::Loop(_) | Expr::While(_) => self.iteration(false, |finder| visit::visit_expr(finder, expr)),
            Expr::ForLoop(for_loop) => self.for_each(&for_loop.pat, &for_loop.expr, &for_loop.body),
            Expr::Path(_) | Expr::Closure(_) => self.invalidate(expr),
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        match Branches::of(mac, self.handle) {
            Some(Ok(Branches::Join(blocks))) => blocks.iter().for_each(|block| self.visit_block(block)),
            Some(Ok(Branches::All { item, items, branch, .. })) => self.for_each(&item, &items, &branch),
            _ => self.invalidate(&mac.tokens),
        }
    }
}
