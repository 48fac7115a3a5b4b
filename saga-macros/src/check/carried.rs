//! Replies that a body drops after it has put them into a tuple, a variable or an enum. `replies` follows those that have
//! a name.
//!
//! Only warns.

use super::answered::ends_in;
use super::replies::{gives_a_request, is_reply};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, is_first};
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, FnArg, Ident, Macro, Member, Pat, Signature, Stmt};

/// Where a value has a reply. `Ok` and `Some` are left out.
#[derive(Debug, Clone)]
enum Carrier {
    Reply,
    Tuple(Vec<Option<Carrier>>),
    /// One of these variants of an enum.
    Variants(Vec<String>),
}

/// Returns whether a reply is dropped.
pub(super) fn check(handle: &Ident, signature: &Signature, body: &Block, errors: &mut Errors) -> bool {
    let mut finder = Finder { handle, variables: HashMap::new(), fields: HashMap::new(), errors, has_warned: false };
    for input in &signature.inputs {
        if let FnArg::Typed(input) = input {
            finder.bind(&input.pat, is_reply(&input.ty).then_some(Carrier::Reply));
        }
    }
    finder.block(body);
    finder.has_warned
}

struct Finder<'a> {
    handle: &'a Ident,
    variables: HashMap<String, Carrier>,
    /// By the name of a variant: its fields that have been given a reply.
    fields: HashMap<String, Vec<(Member, Carrier)>>,
    errors: &'a mut Errors,
    has_warned: bool,
}

fn either(one: Option<Carrier>, other: Option<Carrier>) -> Option<Carrier> {
    match (one, other) {
        (Some(Carrier::Variants(one)), Some(Carrier::Variants(other))) => {
            Some(Carrier::Variants([one, other].concat()))
        }
        (one, other) => one.or(other),
    }
}

fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default()
}

impl Finder<'_> {
    fn drops(&mut self, at: &impl Spanned, carrier: Option<&Carrier>) {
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
                    init.diverge.iter().for_each(|(_, otherwise)| drop(self.value(otherwise)));
                    self.bind(&local.pat, carrier);
                }
                Stmt::Expr(tail, None) => value = self.value(tail),
                Stmt::Expr(dropped, Some(_)) => {
                    let carrier = self.value(dropped);
                    self.drops(dropped, carrier.as_ref());
                }
                _ => {}
            }
        }
        value
    }

    fn value(&mut self, expr: &Expr) -> Option<Carrier> {
        match expr {
            Expr::Await(_) if gives_a_request(expr) => Some(Carrier::Tuple(vec![None, Some(Carrier::Reply)])),
            Expr::Await(wait) if let Expr::Macro(call) = &*wait.base => self.branches(&call.mac),
            Expr::Try(attempt) => self.value(&attempt.expr),
            Expr::Paren(inner) => self.value(&inner.expr),
            Expr::Block(block) => self.block(&block.block),
            Expr::Path(path) => self.variables.get(&path.path.get_ident()?.to_string()).cloned(),
            Expr::MethodCall(call)
                if ["ok_or", "ok_or_else", "map_err", "unwrap", "expect"].iter().any(|name| call.method == name) =>
            {
                self.value(&call.receiver)
            }
            Expr::Tuple(tuple) => {
                let parts: Vec<_> = tuple.elems.iter().map(|part| self.value(part)).collect();
                parts.iter().any(Option::is_some).then_some(Carrier::Tuple(parts))
            }
            // A field of a variable leaves the other fields where they are.
            Expr::Field(field) if !matches!(*field.base, Expr::Path(_) | Expr::Field(_)) => {
                let (Carrier::Tuple(mut parts), Member::Unnamed(number)) = (self.value(&field.base)?, &field.member)
                else {
                    return None;
                };
                let taken = parts.get_mut(number.index as usize).and_then(Option::take);
                self.drops(&field.member, parts.iter().flatten().next());
                taken
            }
            Expr::Call(call) => {
                let arguments: Vec<_> = call.args.iter().map(|argument| self.value(argument)).collect();
                if ends_in(&call.func, "drop") {
                    self.drops(&call.func, arguments.iter().flatten().next());
                }
                let Expr::Path(function) = &*call.func else { return None };
                self.constructed(&function.path, (0..).map(Member::from).zip(arguments).collect())
            }
            Expr::Struct(made) => {
                let fields = made.fields.iter().map(|field| (field.member.clone(), self.value(&field.expr))).collect();
                self.constructed(&made.path, fields)
            }
            Expr::Assign(assign) if matches!(*assign.left, Expr::Infer(_)) => {
                let carrier = self.value(&assign.right);
                self.drops(&assign.left, carrier.as_ref());
                None
            }
            Expr::Let(form) => {
                let carrier = self.value(&form.expr);
                self.bind(&form.pat, carrier);
                None
            }
            Expr::If(choice) => {
                self.value(&choice.cond);
                let then = self.block(&choice.then_branch);
                either(then, choice.else_branch.as_ref().and_then(|(_, otherwise)| self.value(otherwise)))
            }
            Expr::Match(choice) => self.choice(choice),
            _ => {
                visit::visit_expr(self, expr);
                None
            }
        }
    }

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
            Branches::Join(_) => values.iter().any(Option::is_some).then_some(Carrier::Tuple(values)),
            Branches::All { .. } => None,
        }
    }

    fn choice(&mut self, choice: &syn::ExprMatch) -> Option<Carrier> {
        let (mut left, mut value) = (self.value(&choice.expr), None);
        for arm in &choice.arms {
            self.bind(&arm.pat, left.clone());
            // A later `_` drops only what the arms before it have not taken.
            left = match left {
                _ if matches!(arm.pat, Pat::Guard(_)) => left,
                Some(Carrier::Variants(mut variants)) => {
                    variants
                        .retain(|variant| !crate::model::mentions(quote::ToTokens::to_token_stream(&arm.pat), variant));
                    (!variants.is_empty()).then_some(Carrier::Variants(variants))
                }
                _ if crate::model::cover(&arm.pat).all_ok => None,
                left => left,
            };
            value = either(value, self.value(&arm.body));
        }
        value
    }

    fn bind(&mut self, pat: &Pat, carrier: Option<Carrier>) {
        match pat {
            Pat::Wild(_) => self.drops(pat, carrier.as_ref()),
            Pat::Ident(name) if name.ident == "None" => {}
            Pat::Ident(name) if name.ident.to_string().starts_with('_') => self.drops(pat, carrier.as_ref()),
            Pat::Ident(name) => {
                self.variables.remove(&name.ident.to_string());
                self.variables.extend(carrier.map(|carrier| (name.ident.to_string(), carrier)));
            }
            Pat::Type(typed) => self.bind(&typed.pat, carrier),
            Pat::Guard(guarded) => self.bind(&guarded.pat, carrier),
            Pat::Or(either) => either.cases.iter().for_each(|case| self.bind(case, carrier.clone())),
            Pat::Tuple(tuple) => {
                let parts = if let Some(Carrier::Tuple(parts)) = carrier { parts } else { Vec::new() };
                self.bind_each(tuple.elems.iter(), |number| parts.get(number).cloned().flatten());
            }
            Pat::TupleStruct(variant) => match last_name(&variant.path).as_str() {
                "Ok" | "Some" => variant.elems.iter().for_each(|inner| self.bind(inner, carrier.clone())),
                name => {
                    let fields = self.fields_of(name, carrier.as_ref());
                    let field = |number| fields.iter().find(|(member, _)| *member == Member::from(number));
                    self.bind_each(variant.elems.iter(), |number| field(number).map(|(_, carrier)| carrier.clone()));
                }
            },
            Pat::Struct(variant) => {
                for (member, carrier) in self.fields_of(&last_name(&variant.path), carrier.as_ref()) {
                    match variant.fields.iter().find(|field| field.member == member) {
                        Some(field) => self.bind(&field.pat, Some(carrier)),
                        None => self.drops(&variant.rest, Some(&carrier)),
                    }
                }
            }
            _ => {}
        }
    }

    /// Nothing if the value is not known to be moved here: a pattern on a reference drops nothing.
    fn fields_of(&self, variant: &str, carrier: Option<&Carrier>) -> Vec<(Member, Carrier)> {
        carrier.and(self.fields.get(variant)).cloned().unwrap_or_default()
    }

    fn bind_each<'p>(
        &mut self,
        pats: impl ExactSizeIterator<Item = &'p Pat>,
        carrier: impl Fn(usize) -> Option<Carrier>,
    ) {
        const MOST_FIELDS: usize = 12;
        let count = pats.len();
        for (number, pat) in pats.enumerate() {
            match pat {
                Pat::Rest(_) if number + 1 == count => {
                    self.drops(pat, (number..MOST_FIELDS).find_map(&carrier).as_ref())
                }
                Pat::Rest(_) => return,
                _ => self.bind(pat, carrier(number)),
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
