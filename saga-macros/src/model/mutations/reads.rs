//! Determines whether the rest of a body can see a change that an undone block has made.

use super::root;
use crate::model::branches::Branches;
use crate::model::graph::{Graph, Kind, Returned};
use crate::syntax::{MacroKind, mentions, uses};
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident, Macro};

/// Returns whether the run may continue after an `undo_on_error!` block has failed.
pub(super) fn survives_a_failed_block(graph: &Graph) -> bool {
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

/// Returns the variables whose value may reach more than a log.
pub(super) fn read_variables(body: &Block, handle: &str) -> TokenStream {
    let mut reads = Reads { handle, tokens: TokenStream::new() };
    reads.visit_block(body);
    reads.tokens
}

/// Counts the variable in a result of [`read_variables`], also in format strings.
pub(super) fn count(reads: &TokenStream, variable: &Ident) -> usize {
    let in_tree = |tree| match tree {
        TokenTree::Group(group) => count(&group.stream(), variable),
        other => usize::from(uses(&other, &variable.to_string())),
    };
    reads.clone().into_iter().map(in_tree).sum()
}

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
