//! Finds the names that a body binds, and rejects bindings that could shadow a step.
//!
//! The generated definition resolves step names outside the body. If the body bound a function to a step's name, the
//! step would be checked, but the function would run.

use super::branches::Branches;
use super::calls::{is_handle, plain, started_saga};
use super::inline_errors::InlineErrors;
use crate::errors::Errors;
use crate::messages;
use crate::syntax::{Nodes, as_ident, bound_by, is_capitalized, is_named, mentions, typed_inputs};
use std::collections::{HashMap, HashSet};
use syn::visit::{self, Visit};
use syn::{
    Arm, Block, ExprCall, ExprClosure, ExprForLoop, ExprIf, ExprLet, ExprWhile, Ident, Item, Local, Macro, Pat,
    PatIdent, UseName, UsePath, UseRename, UseTree,
};

/// Returns the names that macros in the body may rebind.
pub(super) fn bound_by_macros(body: &Block) -> Vec<String> {
    Nodes::in_block(body).macros.into_iter().flat_map(bound_by).collect()
}

/// Like [`bound_by_macros`], but looks inside the blocks of branching macros, which the `walk` module can analyze.
pub(super) fn bound_by_opaque_macros(body: &Block, handle: &str) -> Vec<String> {
    let bound_by_macro = |mac| {
        let Some(Ok(branches)) = Branches::of(mac, handle) else { return bound_by(mac) };
        let mut bound = if let Branches::All { item, .. } = &branches { names(item) } else { Vec::new() };
        bound.extend(branches.blocks().iter().flat_map(|block| bound_by_opaque_macros(block, handle)));
        bound
    };
    Nodes::in_block(body).macros.into_iter().flat_map(bound_by_macro).collect()
}

/// Returns the names that are bound more than once, or passed to a macro that may rebind them.
///
/// Shadowing by plain `let` statements within one block is not included, because the walk can track it.
pub(super) fn bound_twice(body: &Block) -> Vec<String> {
    #[derive(Default)]
    struct Finder {
        /// For each name, the block whose plain `let` binds it, or `None` if it is bound in another way.
        bound: HashMap<String, Option<usize>>,
        twice: Vec<String>,
        blocks: usize,
        current_block: Option<usize>,
    }
    impl Finder {
        fn bind(&mut self, name: &Ident, block: Option<usize>) {
            let name = name.to_string();
            match self.bound.insert(name.clone(), block) {
                Some(before) if block.is_none() || before != block => self.twice.push(name),
                _ => {}
            }
        }
    }
    impl Visit<'_> for Finder {
        fn visit_block(&mut self, block: &Block) {
            self.blocks += 1;
            let outer = self.current_block.replace(self.blocks);
            visit::visit_block(self, block);
            self.current_block = outer;
        }
        fn visit_local(&mut self, local: &Local) {
            match &local.pat {
                Pat::Ident(pat) if pat.subpat.is_none() => self.bind(&pat.ident, self.current_block),
                pat => self.visit_pat(pat),
            }
            if let Some(init) = &local.init {
                self.visit_local_init(init);
            }
        }
        fn visit_pat_ident(&mut self, pat: &PatIdent) {
            self.bind(&pat.ident, None);
            visit::visit_pat_ident(self, pat);
        }
        fn visit_macro(&mut self, mac: &Macro) {
            self.twice.extend(bound_by(mac));
        }
    }
    let mut finder = Finder::default();
    finder.visit_block(body);
    finder.twice
}

pub(crate) fn names(pat: &Pat) -> Vec<String> {
    Nodes::in_pat(pat).bindings.iter().map(|binding| binding.ident.to_string()).collect()
}

/// Returns the names of all variables that a body binds.
pub(crate) fn all_names(body: &Block) -> Vec<String> {
    Nodes::in_block(body).bindings.iter().map(|binding| binding.ident.to_string()).collect()
}

/// Returns whether the pattern visibly binds a `&mut`. `is_known` tells that of another variable.
pub(super) fn binds_a_mutable_reference(pat: &Pat, value: &syn::Expr, is_known: impl Fn(&Ident) -> bool) -> bool {
    matches!(pat, Pat::Type(typed) if mentions(&typed.ty, "mut"))
        || matches!(value, syn::Expr::Reference(borrowed) if borrowed.mutability.is_some())
        || as_ident(value).is_some_and(is_known)
}

/// Returns the identifiers that follow a `mut`.
pub(super) fn mutable_names(idents: &[String]) -> Vec<String> {
    idents.windows(2).filter(|pair| pair[0] == "mut").map(|pair| pair[1].clone()).collect()
}

/// Returns the names of the items that a block declares or imports. They are in scope in the whole block.
pub(super) fn declared(body: &Block) -> HashSet<String> {
    #[derive(Default)]
    struct Finder(HashSet<String>);
    impl Visit<'_> for Finder {
        fn visit_item(&mut self, item: &Item) {
            let name = match item {
                Item::Fn(item) => &item.sig.ident,
                Item::Const(item) => &item.ident,
                Item::Static(item) => &item.ident,
                Item::Mod(item) => &item.ident,
                _ => return visit::visit_item(self, item),
            };
            self.0.insert(name.to_string());
        }
        fn visit_use_name(&mut self, name: &UseName) {
            self.0.insert(name.ident.to_string());
        }
        fn visit_use_rename(&mut self, name: &UseRename) {
            self.0.insert(name.rename.to_string());
        }
    }
    let mut finder = Finder::default();
    finder.visit_block(body);
    finder.0
}

/// Rejects calls of a local variable with the saga handle, and glob imports from a module. Either could make the body
/// call a different step from the one that was checked.
///
/// Glob imports from a type (a capitalized name) are allowed, because they import no functions.
pub(super) fn reject_shadowed_steps(
    body: &Block,
    signature: &syn::Signature,
    handle: &str,
    errors: &mut Errors,
    inline_errors: &mut InlineErrors,
) {
    struct Finder<'a> {
        handle: &'a str,
        errors: &'a mut Errors,
        inline_errors: &'a mut InlineErrors,
        /// The variables in scope, innermost last.
        variables: Vec<String>,
        parameters: Vec<String>,
    }
    impl Finder<'_> {
        fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
            let outside = self.variables.len();
            visit(self);
            self.variables.truncate(outside);
        }
    }
    impl Visit<'_> for Finder<'_> {
        fn visit_block(&mut self, block: &Block) {
            self.scoped(|finder| visit::visit_block(finder, block));
        }
        fn visit_arm(&mut self, arm: &Arm) {
            self.scoped(|finder| visit::visit_arm(finder, arm));
        }
        fn visit_expr_closure(&mut self, closure: &ExprClosure) {
            self.scoped(|finder| visit::visit_expr_closure(finder, closure));
        }
        // A condition's bindings are in scope only in the `then` block.
        fn visit_expr_if(&mut self, if_expr: &ExprIf) {
            self.scoped(|finder| {
                finder.visit_expr(&if_expr.cond);
                finder.visit_block(&if_expr.then_branch);
            });
            if let Some((_, else_branch)) = &if_expr.else_branch {
                self.visit_expr(else_branch);
            }
        }
        fn visit_expr_while(&mut self, loop_expr: &ExprWhile) {
            self.scoped(|finder| visit::visit_expr_while(finder, loop_expr));
        }
        fn visit_expr_for_loop(&mut self, loop_expr: &ExprForLoop) {
            self.visit_expr(&loop_expr.expr);
            self.scoped(|finder| {
                finder.visit_pat(&loop_expr.pat);
                finder.visit_block(&loop_expr.body);
            });
        }
        fn visit_expr_let(&mut self, bound: &ExprLet) {
            self.visit_expr(&bound.expr);
            self.visit_pat(&bound.pat);
        }
        fn visit_local(&mut self, local: &Local) {
            if let Some(init) = &local.init {
                self.visit_local_init(init);
            }
            self.visit_pat(&local.pat);
        }
        fn visit_pat_ident(&mut self, pat: &PatIdent) {
            self.variables.push(pat.ident.to_string());
            visit::visit_pat_ident(self, pat);
        }
        fn visit_expr_call(&mut self, call: &ExprCall) {
            let starts_a_saga = is_named(&call.func, &["child", "start_detached"]);
            let started = if starts_a_saga { started_saga(call) } else { None };
            if let Some(name) = started.map_or_else(|| as_ident(plain(&call.func)), syn::Path::get_ident)
                && is_handle(call.args.first(), self.handle)
            {
                let is_called = |bound: &String| syn::ext::IdentExt::unraw(name) == bound.trim_start_matches("r#");
                if self.variables.iter().any(is_called) {
                    self.inline_errors.instead_of(call, name, messages::hidden_by_a_variable(name));
                } else if self.parameters.iter().any(is_called) {
                    self.inline_errors.instead_of(call, name, messages::calls_a_parameter(name));
                }
            }
            visit::visit_expr_call(self, call);
        }
        fn visit_use_path(&mut self, path: &UsePath) {
            if let UseTree::Glob(all) = &*path.tree
                && !is_capitalized(&path.ident)
            {
                self.errors.at(all, messages::imports_all(&path.ident));
            }
            visit::visit_use_path(self, path);
        }
        fn visit_macro(&mut self, mac: &Macro) {
            match Branches::of(mac, self.handle) {
                Some(Ok(Branches::Join(blocks))) => blocks.iter().for_each(|block| self.visit_block(block)),
                Some(Ok(Branches::All { item, items, branch, .. })) => self.scoped(|finder| {
                    finder.visit_expr(&items);
                    finder.visit_pat(&item);
                    finder.visit_block(&branch);
                }),
                _ => {}
            }
        }
    }
    let parameters = typed_inputs(signature).flat_map(|input| names(&input.pat)).collect();
    Finder { handle, errors, inline_errors, variables: Vec::new(), parameters }.visit_block(body);
}
