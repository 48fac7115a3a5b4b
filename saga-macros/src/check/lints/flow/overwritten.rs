//! Finds calls in a loop whose value just overwrites the value from an earlier iteration. The flow analysis then
//! decides whether the earlier effect still exists.

use crate::model::{all_names, branch_blocks, child_called, names, step_called};
use crate::syntax::{mentions, place_of};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAssign, ExprAwait, Ident, Macro, Pat, Path, Stmt};

/// A call whose value goes into a variable that its loop never reads.
pub(super) struct Overwrite {
    /// The source position of the callee.
    pub(super) place: String,
    pub(super) variable: String,
    /// Whether the same callee initialized the variable. If not, it holds the match that a search loop found.
    pub(super) replaces: bool,
    /// Whether the loop waits for a signal or a request.
    pub(super) waits: bool,
}

pub(super) fn find(handle: &Ident, body: &Block) -> Vec<Overwrite> {
    let mut finder = Finder { handle, body, sources: Vec::new(), loops: Vec::new(), found: Vec::new() };
    finder.visit_block(body);
    finder.found
}

struct Finder<'a> {
    handle: &'a Ident,
    body: &'a Block,
    /// The variables in scope, each with the callee that produced its value. The last binding of a name counts.
    sources: Vec<(String, Option<Path>)>,
    /// The source text and the bound names of each enclosing loop, except loops that the current block exits.
    loops: Vec<(String, Vec<String>)>,
    found: Vec<Overwrite>,
}

/// Reduces tokens to their words and `=` signs, each surrounded by spaces.
fn text(tokens: &impl ToTokens) -> String {
    let text = tokens.to_token_stream().to_string();
    let words = text.split(|character: char| !character.is_alphanumeric() && !"_=".contains(character));
    words.filter(|word| !word.is_empty()).fold(String::from(" "), |text, word| text + word + " ")
}

impl Finder<'_> {
    /// Returns the callee whose value this expression contains.
    fn source(&self, expr: &Expr) -> Option<Path> {
        struct Calls<'a>(&'a Ident, Option<Path>);
        impl Visit<'_> for Calls<'_> {
            fn visit_expr_await(&mut self, wait: &ExprAwait) {
                let callee = child_called(wait).map(|(saga, _)| saga);
                self.1 = callee.or_else(|| step_called(wait, self.0).map(|(step, _)| step)).cloned();
            }
        }
        let mut calls = Calls(self.handle, None);
        calls.visit_expr(expr);
        calls.1.or_else(|| self.sources.iter().rfind(|(name, _)| mentions(expr, name))?.1.clone())
    }

    fn bind(&mut self, pat: &Pat, source: Option<Path>) {
        self.sources.extend(names(pat).into_iter().map(|name| (name, source.clone())));
    }

    fn assigned(&mut self, assign: &ExprAssign) {
        let (variable, Some(callee)) = (text(&assign.left), self.source(&assign.right)) else { return };
        let Some(root) = variable.split_whitespace().next() else { return };
        let is_never_read = |(tokens, bound): &(String, Vec<String>)| {
            !bound.iter().any(|name| name == root)
                && tokens.matches(&variable).count() == tokens.matches(&format!("{variable}= ")).count()
        };
        let first = self.sources.iter().rfind(|(name, _)| name == root).and_then(|(_, source)| source.as_ref());
        let replaces = first == Some(&callee);
        let is_a_search = text(self.body).contains(&format!("{variable}ok_or"));
        if self.loops.iter().any(is_never_read) && (replaces || is_a_search) {
            let variable = assign.left.to_token_stream().to_string().replace(' ', "");
            let waits =
                self.loops.iter().any(|(tokens, _)| tokens.contains(" signal ") || tokens.contains(" request "));
            self.found.push(Overwrite { place: place_of(&callee.to_token_stream()), variable, replaces, waits });
        }
    }

    fn walk_loop(&mut self, whole: &Expr, body: &Block) {
        self.loops.push((text(whole), all_names(body)));
        visit::visit_expr(self, whole);
        self.loops.pop();
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        let (loops, known) = (self.loops.clone(), self.sources.len());
        match block.stmts.last() {
            Some(Stmt::Expr(Expr::Break(jump), _)) if jump.label.is_none() => drop(self.loops.pop()),
            Some(Stmt::Expr(Expr::Break(_) | Expr::Return(_), _)) => self.loops.clear(),
            _ => {}
        }
        visit::visit_block(self, block);
        self.loops = loops;
        self.sources.truncate(known);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        visit::visit_local(self, local);
        self.bind(&local.pat, local.init.as_ref().and_then(|init| self.source(&init.expr)));
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::Loop(loop_expr) => self.walk_loop(expr, &loop_expr.body),
            Expr::While(loop_expr) => self.walk_loop(expr, &loop_expr.body),
            Expr::ForLoop(loop_expr) => self.walk_loop(expr, &loop_expr.body),
            Expr::Assign(assign) => self.assigned(assign),
            Expr::Let(binding) => self.bind(&binding.pat, self.source(&binding.expr)),
            Expr::Match(choice) => {
                for arm in &choice.arms {
                    self.bind(&arm.pat, self.source(&choice.expr));
                    self.visit_expr(&arm.body);
                }
            }
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
