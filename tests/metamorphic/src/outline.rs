//! Resolves the variables and jumps of a saga's body. Positions are byte offsets into the source.

use crate::syntax::{Compound, last_name, range, variable};
use crate::types::{Types, argument, arguments};
use proc_macro2::{TokenStream, TokenTree};
use std::ops::Range;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, FnArg, ItemFn, Label, Lifetime, Macro, Pat, ReturnType, Stmt, UnOp};

/// Macros that neither jump nor move their arguments. Any other macro may hide a jump.
const PLAIN_MACROS: &[&str] = &["println", "eprintln", "format", "matches", "assert", "assert_eq", "vec"];

/// Methods that take `&self`.
const READERS: &[&str] = &["is_ok", "is_err", "is_some", "is_none", "is_empty", "len", "iter", "as_ref", "clone"];

pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) ty: Option<String>,
    pub(crate) is_mutable: bool,
    pub(crate) declared: usize,
    pub(crate) uses: Vec<(Range<usize>, Access)>,
}

/// How an expression uses a variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// `&x`. The range includes the `&`.
    Borrow,
    /// `*x`.
    Deref,
    /// A use that is spelled the same for a value and a reference, such as `x.is_ok()`.
    Read,
    /// An assignment, `&mut x`, or a method that may take `&mut self`.
    Write,
    Move,
}

pub(crate) struct Statement {
    pub(crate) range: Range<usize>,
    /// Whether it is the value of its block.
    pub(crate) is_value: bool,
}

/// Code that limits which regions can move into a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Constraint {
    /// `break` or `continue`: the region must contain the target, which starts here.
    Jump(usize),
    /// A `return` that may be `Ok`: the region must contain the branch that starts here, or else end the saga.
    Return(Option<usize>),
    /// Code that must stay in the saga.
    Pinned,
}

#[derive(Default)]
pub(crate) struct Outline {
    pub(crate) handle: String,
    /// The saga's return type, and the error type in it.
    pub(crate) returns: String,
    pub(crate) error: String,
    pub(crate) variables: Vec<Variable>,
    /// The statements of each block. The body itself is the first.
    pub(crate) blocks: Vec<Vec<Statement>>,
    pub(crate) constraints: Vec<(usize, Constraint)>,
    /// The positions of all `.await`s.
    pub(crate) awaits: Vec<usize>,
    /// The position and the callee of each call.
    pub(crate) calls: Vec<(usize, String)>,
}

impl Outline {
    /// Returns `None` if the function has no handle, or does not return a `Result`.
    pub(crate) fn of(source: &str, saga: &ItemFn) -> Option<Outline> {
        let ReturnType::Type(_, returns) = &saga.sig.output else { return None };
        let returns = source[range(returns)].to_owned();
        let mut inputs = saga.sig.inputs.iter().filter_map(|input| match input {
            FnArg::Typed(typed) => Some(typed),
            FnArg::Receiver(_) => None,
        });
        let handle = source[range(&inputs.next()?.pat)].to_owned();
        let outline = Outline { handle, error: argument(&returns, "Result", 1)?, returns, ..Outline::default() };
        let mut walker =
            Walker { source, saga: &saga.sig.ident, outline, scope: Vec::new(), targets: Vec::new(), branch: None };
        for input in inputs {
            walker.bind(&input.pat, Some(source[range(&input.ty)].to_owned()));
        }
        walker.visit_block(&saga.block);
        Some(walker.outline)
    }
}

/// A loop or a labelled block.
struct Target {
    start: usize,
    label: Option<Lifetime>,
    is_loop: bool,
}

struct Walker<'a> {
    source: &'a str,
    saga: &'a syn::Ident,
    outline: Outline,
    /// Indices into `outline.variables`, innermost last.
    scope: Vec<usize>,
    targets: Vec<Target>,
    /// The start of the innermost branch or closure, which a `return` leaves.
    branch: Option<usize>,
}

impl Walker<'_> {
    fn resolve(&self, name: &str) -> Option<usize> {
        self.scope.iter().rev().copied().find(|index| self.outline.variables[*index].name == name)
    }

    fn typed(&self, guess: impl FnOnce(&Types<'_>) -> Option<String>) -> Option<String> {
        let variable = |name: &str| self.outline.variables[self.resolve(name)?].ty.clone();
        let Outline { handle, error, .. } = &self.outline;
        guess(&Types { source: self.source, handle, error, variable: &variable })
    }

    fn scoped(&mut self, walk: impl FnOnce(&mut Self)) {
        let outer = self.scope.len();
        walk(self);
        self.scope.truncate(outer);
    }

    fn bind(&mut self, pattern: &Pat, ty: Option<String>) {
        match pattern {
            Pat::Ident(binding) if binding.ident != "None" => {
                self.scope.push(self.outline.variables.len());
                self.outline.variables.push(Variable {
                    name: binding.ident.to_string(),
                    ty: ty.filter(|_| binding.by_ref.is_none()),
                    is_mutable: binding.mutability.is_some(),
                    declared: range(binding).start,
                    uses: Vec::new(),
                });
            }
            Pat::Type(typed) => self.bind(&typed.pat, Some(self.source[range(&typed.ty)].to_owned())),
            Pat::Guard(guarded) => {
                self.bind(&guarded.pat, ty);
                self.visit_expr(&guarded.guard);
            }
            Pat::Tuple(tuple) => {
                for (index, element) in tuple.elems.iter().enumerate() {
                    let types = ty.as_deref().and_then(|ty| arguments(ty, ""));
                    let types = types.filter(|types| types.len() == tuple.elems.len());
                    self.bind(element, types.map(|types| types[index].to_owned()));
                }
            }
            Pat::TupleStruct(variant) => {
                let inner = ty.and_then(|ty| match last_name(&variant.path).as_str() {
                    "Ok" => argument(&ty, "Result", 0),
                    "Err" => argument(&ty, "Result", 1),
                    "Some" => argument(&ty, "Option", 0),
                    _ => None,
                });
                variant.elems.iter().for_each(|element| self.bind(element, inner.clone()));
            }
            Pat::Or(or) => or.cases.iter().for_each(|case| self.bind(case, ty.clone())),
            Pat::Paren(inner) => self.bind(&inner.pat, ty),
            Pat::Reference(inner) => self.bind(&inner.pat, None),
            Pat::Slice(slice) => slice.elems.iter().for_each(|element| self.bind(element, None)),
            Pat::Struct(fields) => fields.fields.iter().for_each(|field| self.bind(&field.pat, None)),
            _ => {}
        }
    }

    fn record(&mut self, name: &str, at: Range<usize>, access: Access) {
        if let Some(index) = self.resolve(name) {
            self.outline.variables[index].uses.push((at, access));
        }
    }

    /// Records the access if the operand is a variable, and walks it otherwise.
    fn access(&mut self, operand: &Expr, at: Range<usize>, access: Access) {
        match variable(operand) {
            Some(name) => self.record(&name, at, access),
            None => self.visit_expr(operand),
        }
    }

    fn constrain(&mut self, at: Range<usize>, constraint: Constraint) {
        self.outline.constraints.push((at.start, constraint));
    }

    fn target(&mut self, expr: &Expr, label: Option<&Label>, walk: impl FnOnce(&mut Self)) {
        let (label, is_loop) = (label.map(|label| label.name.clone()), !matches!(expr, Expr::Block(_)));
        self.targets.push(Target { start: range(expr).start, label, is_loop });
        self.scoped(walk);
        self.targets.pop();
    }

    fn jump(&mut self, expr: &Expr, label: Option<&Lifetime>) {
        let is_target = |target: &&Target| label.map_or(target.is_loop, |_| target.label.as_ref() == label);
        let target = self.targets.iter().rev().find(is_target);
        self.constrain(range(expr), target.map_or(Constraint::Pinned, |target| Constraint::Jump(target.start)));
    }

    fn branch(&mut self, start: usize, walk: impl FnOnce(&mut Self)) {
        let outer = self.branch.replace(start);
        self.scoped(walk);
        self.branch = outer;
    }

    /// Records the variables in the arguments of a macro, including those that a format string captures.
    fn read_tokens(&mut self, tokens: TokenStream) {
        for tree in tokens {
            let at = tree.span().byte_range();
            match tree {
                TokenTree::Ident(name) if name == "await" => self.outline.awaits.push(at.start),
                TokenTree::Ident(name) => self.record(&name.to_string(), at, Access::Read),
                TokenTree::Group(group) => self.read_tokens(group.stream()),
                TokenTree::Literal(literal) => {
                    for placeholder in literal.to_string().split('{').skip(1) {
                        self.record(placeholder.split(['}', ':']).next().unwrap_or_default(), at.clone(), Access::Read);
                    }
                }
                TokenTree::Punct(_) => {}
            }
        }
    }
}

impl Visit<'_> for Walker<'_> {
    fn visit_block(&mut self, block: &Block) {
        let statements = block.stmts.iter().enumerate().map(|(index, statement)| Statement {
            range: range(statement),
            is_value: index + 1 == block.stmts.len() && has_value(statement),
        });
        self.outline.blocks.push(statements.collect());
        self.scoped(|walker| block.stmts.iter().for_each(|statement| walker.visit_stmt(statement)));
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Local(local) => {
                let ty = local.init.as_ref().and_then(|init| self.typed(|types| types.of(&init.expr)));
                local.init.iter().for_each(|init| self.visit_local_init(init));
                self.bind(&local.pat, ty);
            }
            // An item is in scope in its whole block, but would not be in scope in a part. Keep the statements in the
            // saga.
            Stmt::Item(_) => self.outline.blocks.iter().flatten().for_each(|statement| {
                self.outline.constraints.push((statement.range.start, Constraint::Pinned));
            }),
            _ => visit::visit_stmt(self, statement),
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        let Some(Compound { each, blocks }) = Compound::parse(mac) else {
            if !PLAIN_MACROS.contains(&last_name(&mac.path).as_str()) {
                self.constrain(range(mac), Constraint::Pinned);
            }
            return self.read_tokens(mac.tokens.clone());
        };
        self.branch(range(mac).start, |walker| {
            if let Some((item, items)) = &each {
                walker.visit_expr(items);
                walker.bind(item, walker.typed(|types| types.item(items)));
            }
            blocks.iter().for_each(|block| walker.visit_block(block));
        });
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::Path(path) => match last_name(&path.path).as_str() {
                // Only a saga has turns and a state type.
                "continue_as_new" | "publish_state" | "again" | "show_state" => {
                    self.constrain(range(expr), Constraint::Pinned)
                }
                // If a saga started itself as a child through a part, the generated constants would form a cycle, and
                // rustc would abort.
                name if self.saga == name => self.constrain(range(expr), Constraint::Pinned),
                _ => variable(expr).into_iter().for_each(|name| self.record(&name, range(expr), Access::Move)),
            },
            Expr::Reference(reference) => {
                let access = if reference.mutability.is_some() { Access::Write } else { Access::Borrow };
                self.access(&reference.expr, range(expr), access);
            }
            Expr::Unary(unary) if matches!(unary.op, UnOp::Deref(_)) => {
                self.access(&unary.expr, range(&unary.expr), Access::Deref);
            }
            Expr::MethodCall(call) => {
                let receiver = variable(&call.receiver).and_then(|name| self.resolve(&name));
                let access = match receiver {
                    _ if READERS.contains(&call.method.to_string().as_str()) => Access::Read,
                    Some(index) if self.outline.variables[index].is_mutable => Access::Write,
                    _ => Access::Move,
                };
                self.access(&call.receiver, range(&call.receiver), access);
                call.args.iter().for_each(|argument| self.visit_expr(argument));
            }
            Expr::Assign(syn::ExprAssign { left, right, .. })
            | Expr::Binary(syn::ExprBinary {
                left,
                right,
                op: BinOp::AddAssign(_) | BinOp::SubAssign(_) | BinOp::MulAssign(_) | BinOp::BitOrAssign(_),
                ..
            }) => {
                self.access(left, range(left), Access::Write);
                self.visit_expr(right);
            }
            Expr::Call(call) => {
                self.outline.calls.push((range(expr).start, self.source[range(&call.func)].to_owned()));
                visit::visit_expr(self, expr);
            }
            Expr::Await(awaited) => {
                self.outline.awaits.push(range(&awaited.await_token).start);
                self.visit_expr(&awaited.base);
            }
            Expr::Let(test) => {
                self.visit_expr(&test.expr);
                self.bind(&test.pat, self.typed(|types| types.of(&test.expr)));
            }
            Expr::If(choice) => {
                self.scoped(|walker| {
                    walker.visit_expr(&choice.cond);
                    walker.visit_block(&choice.then_branch);
                });
                choice.else_branch.iter().for_each(|(_, otherwise)| self.visit_expr(otherwise));
            }
            Expr::Match(choice) => {
                self.visit_expr(&choice.expr);
                for arm in &choice.arms {
                    self.scoped(|walker| {
                        walker.bind(&arm.pat, walker.typed(|types| types.of(&choice.expr)));
                        walker.visit_expr(&arm.body);
                    });
                }
            }
            Expr::ForLoop(each) => {
                self.visit_expr(&each.expr);
                self.target(expr, each.label.as_ref(), |walker| {
                    walker.bind(&each.pat, walker.typed(|types| types.item(&each.expr)));
                    walker.visit_block(&each.body);
                });
            }
            Expr::While(syn::ExprWhile { label, .. })
            | Expr::Loop(syn::ExprLoop { label, .. })
            | Expr::Block(syn::ExprBlock { label, .. }) => {
                self.target(expr, label.as_ref(), |walker| visit::visit_expr(walker, expr));
            }
            Expr::Break(syn::ExprBreak { label, .. }) | Expr::Continue(syn::ExprContinue { label, .. }) => {
                self.jump(expr, label.as_ref());
                visit::visit_expr(self, expr);
            }
            Expr::Return(exit) => {
                let callee =
                    if let Some(Expr::Call(call)) = exit.expr.as_deref() { variable(&call.func) } else { None };
                if callee.as_deref() != Some("Err") {
                    self.constrain(range(expr), Constraint::Return(self.branch));
                }
                visit::visit_expr(self, expr);
            }
            Expr::Closure(closure) => self.branch(range(expr).start, |walker| {
                closure.inputs.iter().for_each(|input| walker.bind(input, None));
                walker.visit_expr(&closure.body);
            }),
            _ => visit::visit_expr(self, expr),
        }
    }
}

/// Returns whether the statement may have a value other than `()` at the end of a block.
fn has_value(statement: &Stmt) -> bool {
    match statement {
        Stmt::Expr(Expr::ForLoop(_) | Expr::While(_), _) => false,
        Stmt::Expr(Expr::If(choice), None) => choice.else_branch.is_some(),
        Stmt::Expr(_, semicolon) => semicolon.is_none(),
        Stmt::Macro(invocation) => invocation.semi_token.is_none(),
        Stmt::Local(_) | Stmt::Item(_) => false,
    }
}
