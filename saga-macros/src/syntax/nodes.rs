//! Collects the nodes of a syntax tree, for searches that need neither scopes nor the nesting of nodes.

use syn::visit::{self, Visit};
use syn::{Block, Expr, File, Item, ItemMod, Macro, Pat, PatIdent, Type};

/// The nodes of a tree in pre-order, including the root. Closures and items are searched, but macro arguments are not.
#[derive(Default)]
pub(crate) struct Nodes<'a> {
    pub(crate) exprs: Vec<&'a Expr>,
    pub(crate) bindings: Vec<&'a PatIdent>,
    pub(crate) locals: Vec<&'a syn::Local>,
    pub(crate) types: Vec<&'a Type>,
    pub(crate) macros: Vec<&'a Macro>,
    pub(crate) modules: Vec<&'a ItemMod>,
}

impl<'a> Nodes<'a> {
    pub(crate) fn in_file(file: &'a File) -> Self {
        Self::collect(|nodes| nodes.visit_file(file))
    }

    pub(crate) fn in_block(block: &'a Block) -> Self {
        Self::collect(|nodes| nodes.visit_block(block))
    }

    pub(crate) fn in_expr(expr: &'a Expr) -> Self {
        Self::collect(|nodes| nodes.visit_expr(expr))
    }

    pub(crate) fn in_pat(pat: &'a Pat) -> Self {
        Self::collect(|nodes| nodes.visit_pat(pat))
    }

    pub(crate) fn in_type(ty: &'a Type) -> Self {
        Self::collect(|nodes| nodes.visit_type(ty))
    }

    fn collect(visit: impl FnOnce(&mut Self)) -> Self {
        let mut nodes = Self::default();
        visit(&mut nodes);
        nodes
    }
}

/// Returns the items of a file, and those of each module inside it.
pub(crate) fn modules_in(file: &File) -> impl Iterator<Item = &Vec<Item>> {
    let nested = Nodes::in_file(file).modules.into_iter().flat_map(|module| &module.content).map(|(_, items)| items);
    std::iter::once(&file.items).chain(nested)
}

impl<'a> Visit<'a> for Nodes<'a> {
    fn visit_expr(&mut self, expr: &'a Expr) {
        self.exprs.push(expr);
        visit::visit_expr(self, expr);
    }
    fn visit_pat_ident(&mut self, pat: &'a PatIdent) {
        self.bindings.push(pat);
        visit::visit_pat_ident(self, pat);
    }
    fn visit_local(&mut self, local: &'a syn::Local) {
        self.locals.push(local);
        visit::visit_local(self, local);
    }
    fn visit_type(&mut self, ty: &'a Type) {
        self.types.push(ty);
        visit::visit_type(self, ty);
    }
    fn visit_item_mod(&mut self, module: &'a ItemMod) {
        self.modules.push(module);
        visit::visit_item_mod(self, module);
    }
    fn visit_macro(&mut self, mac: &'a Macro) {
        self.macros.push(mac);
    }
}
