//! Lint for a `Reply` that is dropped inside a tuple, a variable or an enum. `check::replies` handles replies that are
//! bound directly to a name.
//!
//! For example, `request::<M>(cx).forever().await.0` keeps the message and drops the reply, so the caller never gets an
//! answer. The lint computes a [`Carrier`] for each expression, and warns where a pattern or a statement discards one.

use crate::check::replies::{gives_a_request, is_reply};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, is_first};
use crate::syntax::{as_path, is_named, is_one_of, last_name, mentions, typed_inputs};
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, Ident, Macro, Member, Pat, Signature, Stmt};

/// The position of a reply within a value. `Ok` and `Some` are transparent.
#[derive(Debug, Clone)]
enum Carrier {
    Reply,
    Tuple(Vec<Option<Carrier>>),
    /// One of these variants of an enum.
    Variants(Vec<String>),
}

impl Carrier {
    /// Returns the carrier of a tuple with these elements, or `None` if no element holds a reply.
    fn of_tuple(elements: Vec<Option<Carrier>>) -> Option<Carrier> {
        if elements.iter().any(Option::is_some) { Some(Carrier::Tuple(elements)) } else { None }
    }
}

/// Runs the lint, and returns whether it has warned.
pub(super) fn check(handle: &Ident, signature: &Signature, body: &Block, errors: &mut Errors) -> bool {
    let mut finder = Finder { handle, variables: HashMap::new(), fields: HashMap::new(), errors, has_warned: false };
    for input in typed_inputs(signature) {
        let carrier = if is_reply(&input.ty) { Some(Carrier::Reply) } else { None };
        finder.bind(&input.pat, carrier);
    }
    finder.block(body);
    finder.has_warned
}

struct Finder<'a> {
    handle: &'a Ident,
    variables: HashMap<String, Carrier>,
    /// For each variant name, the fields that were constructed with a reply.
    fields: HashMap<String, Vec<(Member, Carrier)>>,
    errors: &'a mut Errors,
    has_warned: bool,
}

/// Merges the carriers of two alternative values, such as the branches of an `if`.
fn either(first: Option<Carrier>, second: Option<Carrier>) -> Option<Carrier> {
    match (first, second) {
        (Some(Carrier::Variants(first)), Some(Carrier::Variants(second))) => {
            Some(Carrier::Variants([first, second].concat()))
        }
        (first, second) => first.or(second),
    }
}

/// Returns whether `pat` is the `_` of a two-armed `match` that could be written as `if let .. else`.
fn is_else_arm(choice: &syn::ExprMatch, pat: &Pat) -> bool {
    let [first, _] = &choice.arms[..] else { return false };
    matches!(pat, Pat::Wild(_)) && !matches!(first.pat, Pat::Guard(_) | Pat::Or(_))
}

/// Returns the part of `carrier` that can still reach the arms after the one with this pattern.
fn left_after_arm(carrier: Option<Carrier>, pat: &Pat) -> Option<Carrier> {
    // The guard may fail, so the arm takes nothing for certain.
    if matches!(pat, Pat::Guard(_)) {
        return carrier;
    }
    match carrier {
        // A later `_` drops only the variants that earlier arms have not matched.
        Some(Carrier::Variants(mut variants)) => {
            variants.retain(|variant| !mentions(pat, variant));
            if variants.is_empty() { None } else { Some(Carrier::Variants(variants)) }
        }
        _ if crate::model::cover(pat).all_ok => None,
        carrier => carrier,
    }
}

impl Finder<'_> {
    fn warn_if_reply(&mut self, at: &impl Spanned, carrier: Option<&Carrier>) {
        if carrier.is_some() {
            self.errors.warn(at.span(), messages::REPLY_DISCARDED);
            self.has_warned = true;
        }
    }

    fn block(&mut self, block: &Block) -> Option<Carrier> {
        let mut value = None;
        for statement in &block.stmts {
            value = None;
            match statement {
                Stmt::Local(local) if let Some(init) = &local.init => {
                    let carrier = self.value(&init.expr);
                    if let Some((_, otherwise)) = &init.diverge {
                        self.value(otherwise);
                    }
                    self.bind(&local.pat, carrier);
                }
                Stmt::Expr(tail, None) => value = self.value(tail),
                Stmt::Expr(dropped, Some(_)) => {
                    let carrier = self.value(dropped);
                    self.warn_if_reply(dropped, carrier.as_ref());
                }
                _ => {}
            }
        }
        value
    }

    /// Checks an expression, and returns where its value holds a reply, if it holds one.
    fn value(&mut self, expr: &Expr) -> Option<Carrier> {
        match expr {
            // A wait for a request returns `(message, reply)`.
            Expr::Await(_) if gives_a_request(expr) => Some(Carrier::Tuple(vec![None, Some(Carrier::Reply)])),
            Expr::Await(wait) if let Expr::Macro(call) = &*wait.base => self.branches(&call.mac),
            Expr::Try(try_expr) => self.value(&try_expr.expr),
            Expr::Paren(inner) => self.value(&inner.expr),
            Expr::Block(block) => self.block(&block.block),
            Expr::Path(path) => self.variables.get(&path.path.get_ident()?.to_string()).cloned(),
            Expr::MethodCall(call)
                if is_one_of(&call.method, &["ok_or", "ok_or_else", "map_err", "unwrap", "expect"]) =>
            {
                self.value(&call.receiver)
            }
            Expr::Tuple(tuple) => Carrier::of_tuple(tuple.elems.iter().map(|element| self.value(element)).collect()),
            // Moving a field out of a variable does not drop the other fields, but moving it out of a temporary does.
            Expr::Field(field) if !matches!(*field.base, Expr::Path(_) | Expr::Field(_)) => {
                let (Carrier::Tuple(mut parts), Member::Unnamed(index)) = (self.value(&field.base)?, &field.member)
                else {
                    return None;
                };
                let taken = parts.get_mut(index.index as usize).and_then(Option::take);
                self.warn_if_reply(&field.member, parts.iter().flatten().next());
                taken
            }
            Expr::Call(call) => {
                let arguments: Vec<_> = call.args.iter().map(|argument| self.value(argument)).collect();
                if is_named(&call.func, &["drop"]) {
                    self.warn_if_reply(&call.func, arguments.iter().flatten().next());
                }
                self.constructed(as_path(&call.func)?, (0..).map(Member::from).zip(arguments).collect())
            }
            Expr::Struct(literal) => {
                let fields =
                    literal.fields.iter().map(|field| (field.member.clone(), self.value(&field.expr))).collect();
                self.constructed(&literal.path, fields)
            }
            Expr::Assign(assign) if matches!(*assign.left, Expr::Infer(_)) => {
                let carrier = self.value(&assign.right);
                self.warn_if_reply(&assign.left, carrier.as_ref());
                None
            }
            Expr::Let(binding) => {
                let carrier = self.value(&binding.expr);
                self.bind(&binding.pat, carrier);
                None
            }
            Expr::If(choice) => {
                self.value(&choice.cond);
                let then = self.block(&choice.then_branch);
                either(then, choice.else_branch.as_ref().and_then(|(_, otherwise)| self.value(otherwise)))
            }
            Expr::Match(choice) => self.match_arms(choice),
            _ => {
                visit::visit_expr(self, expr);
                None
            }
        }
    }

    /// Returns the carrier of the value that the constructor `path` builds, and records which fields hold a reply.
    fn constructed(&mut self, path: &syn::Path, fields: Vec<(Member, Option<Carrier>)>) -> Option<Carrier> {
        let name = last_name(path);
        let mut carriers: Vec<_> =
            fields.into_iter().filter_map(|(member, carrier)| Some((member, carrier?))).collect();
        match name.as_str() {
            "Ok" | "Some" => carriers.pop().map(|(_, carrier)| carrier),
            _ if carriers.is_empty() || !name.starts_with(char::is_uppercase) => None,
            _ => {
                self.fields.insert(name.clone(), carriers);
                Some(Carrier::Variants(vec![name]))
            }
        }
    }

    fn branches(&mut self, mac: &Macro) -> Option<Carrier> {
        let branches = Branches::of(mac, &self.handle.to_string())?.ok()?;
        let mut values: Vec<_> = branches.blocks().iter().map(|block| self.block(block)).collect();
        match branches {
            _ if is_first(mac) => values.into_iter().fold(None, either),
            Branches::Join(_) if values.len() == 1 => values.pop().flatten(),
            Branches::Join(_) => Carrier::of_tuple(values),
            Branches::All { .. } => None,
        }
    }

    fn match_arms(&mut self, choice: &syn::ExprMatch) -> Option<Carrier> {
        let mut unmatched = self.value(&choice.expr);
        let mut value = None;
        for arm in &choice.arms {
            // The `else` of an `if let` gets no warning, so the equivalent `_` arm gets none either.
            let carrier = if is_else_arm(choice, &arm.pat) { None } else { unmatched.clone() };
            self.bind(&arm.pat, carrier);
            unmatched = left_after_arm(unmatched, &arm.pat);
            value = either(value, self.value(&arm.body));
        }
        value
    }

    /// Matches a value against a pattern. Records the variables that receive a reply, and warns if one is discarded.
    fn bind(&mut self, pat: &Pat, carrier: Option<Carrier>) {
        match pat {
            Pat::Wild(_) => self.warn_if_reply(pat, carrier.as_ref()),
            Pat::Ident(name) if name.ident == "None" => {}
            Pat::Ident(name) if name.ident.to_string().starts_with('_') => self.warn_if_reply(pat, carrier.as_ref()),
            Pat::Ident(name) => {
                self.variables.remove(&name.ident.to_string());
                self.variables.extend(carrier.map(|carrier| (name.ident.to_string(), carrier)));
            }
            Pat::Type(typed) => self.bind(&typed.pat, carrier),
            Pat::Guard(guarded) => self.bind(&guarded.pat, carrier),
            Pat::Or(either) => either.cases.iter().for_each(|case| self.bind(case, carrier.clone())),
            Pat::Tuple(tuple) => {
                let parts = if let Some(Carrier::Tuple(parts)) = carrier { parts } else { Vec::new() };
                self.bind_each(tuple.elems.iter(), |index| parts.get(index).cloned().flatten());
            }
            Pat::TupleStruct(variant) => match last_name(&variant.path).as_str() {
                "Ok" | "Some" => variant.elems.iter().for_each(|inner| self.bind(inner, carrier.clone())),
                name => {
                    let fields = self.fields_of(name, carrier.as_ref());
                    let field = |index| fields.iter().find(|(member, _)| *member == Member::from(index));
                    self.bind_each(variant.elems.iter(), |index| field(index).map(|(_, carrier)| carrier.clone()));
                }
            },
            Pat::Struct(variant) => {
                for (member, carrier) in self.fields_of(&last_name(&variant.path), carrier.as_ref()) {
                    match variant.fields.iter().find(|field| field.member == member) {
                        Some(field) => self.bind(&field.pat, Some(carrier)),
                        None => self.warn_if_reply(&variant.rest, Some(&carrier)),
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns the fields of `variant` that hold a reply. The list is empty unless the matched value is known to be
    /// moved, because a pattern on a reference drops nothing.
    fn fields_of(&self, variant: &str, carrier: Option<&Carrier>) -> Vec<(Member, Carrier)> {
        carrier.and(self.fields.get(variant)).cloned().unwrap_or_default()
    }

    /// Binds the elements of a tuple pattern. `carrier` returns the carrier of the element at an index.
    fn bind_each<'p>(
        &mut self,
        pats: impl ExactSizeIterator<Item = &'p Pat>,
        carrier: impl Fn(usize) -> Option<Carrier>,
    ) {
        const MAX_FIELDS: usize = 12;
        let count = pats.len();
        for (index, pat) in pats.enumerate() {
            match pat {
                Pat::Rest(_) if index + 1 == count => {
                    self.warn_if_reply(pat, (index..MAX_FIELDS).find_map(&carrier).as_ref())
                }
                Pat::Rest(_) => return,
                _ => self.bind(pat, carrier(index)),
            }
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_expr(&mut self, expr: &Expr) {
        self.value(expr);
    }

    fn visit_block(&mut self, block: &Block) {
        self.block(block);
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
