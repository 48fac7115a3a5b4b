//! Follows the keys of a step, an undo or a check through variables, strings and macros to the calls that send them.
//!
//! A key counts as sent when it is passed to an unknown function, method or macro. Logs, errors and the return value
//! send nothing. The analysis makes one pass over the body, and does not enter other functions.

mod calls;
mod file;
mod macros;
mod value;

pub(super) use value::{Form, Key, Origin};

use crate::model::names;
use crate::source::{self, File};
use crate::syntax::{last_name, mentions_any};
use proc_macro2::{Span, TokenStream};
use std::rc::Rc;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, Ident, Lit, Member, Pat, Path, Stmt};
use value::{Cut, Shape, Value};

/// The methods of a context that return a key.
const KEYS: &[&str] = &["key", "key_in", "effect_key", "effect_key_in", "undo_key", "undo_key_in"];

/// The maximum length of a long key without the step name: a UUID, a 32-bit call number, two colons and `:undo`.
const LONG_KEY_WITHOUT_NAME: usize = 36 + 10 + 2 + 5;

/// The keys that a function sends or hashes.
#[derive(Default)]
pub(in crate::check) struct Sent {
    pub(super) keys: Vec<Key>,
    /// The first place that hashes a whole key.
    pub(super) hashed: Option<Span>,
}

impl Sent {
    /// Analyses the body of `step`, or of its undo or check. A body that mentions no key is not parsed.
    pub(in crate::check) fn by(body: &TokenStream, context: &Ident, step: &Ident) -> Sent {
        if !mentions_any(body.clone(), KEYS) {
            return Sent::default();
        }
        let Ok(body) = syn::parse2::<Block>(body.clone()) else { return Sent::default() };
        let long_key = LONG_KEY_WITHOUT_NAME + step.to_string().len();
        let mut reader = Reader { file: source::around(step), long_key, ..Reader::default() };
        let keys = vec![Key::new(Origin::Context, Form::Unknown, None)];
        reader.declare(context.to_string(), Value { keys, is_context: true, ..Value::default() });
        reader.block(&body);
        reader.sent
    }

    /// Returns the keys that are sent untruncated.
    pub(super) fn whole(&self) -> impl Iterator<Item = &Key> {
        self.keys.iter().filter(|key| key.cut.is_none())
    }
}

#[derive(Clone)]
enum Constant {
    Number(usize),
    Path(Path),
}

struct Variable {
    name: String,
    value: Value,
    constant: Option<Constant>,
}

/// How the innermost loop treats a `key.pop()` or a `key.remove(..)` in its body.
#[derive(Clone, Copy, Default)]
enum Shortening {
    /// There is no loop, or it is not of a kind that shortens a string.
    #[default]
    No,
    /// The loop may shorten the string. `kept` is the final length, if it is known.
    Repeated { kept: Option<usize> },
}

/// Evaluates a body to abstract values, and collects the keys that it sends.
#[derive(Default)]
struct Reader {
    file: Option<Rc<File>>,
    /// The maximum length of a long key of this step.
    long_key: usize,
    /// The variables in scope, the innermost last.
    variables: Vec<Variable>,
    shortening: Shortening,
    /// The number of variables declared before the innermost loop. Later ones are reinitialized in each iteration.
    outside_the_loop: usize,
    /// The source of IDs for the parts of split keys.
    counter: usize,
    sent: Sent,
}

impl Reader {
    fn value(&mut self, expr: &Expr) -> Value {
        match expr {
            Expr::Lit(literal) => match &literal.lit {
                Lit::Str(text) => Value::literal(text.value()),
                Lit::Char(character) => Value::literal(character.value().to_string()),
                _ => Value::default(),
            },
            Expr::Path(_) => self.variable(expr).map(|at| self.variables[at].value.clone()).unwrap_or_default(),
            Expr::Await(inner) => self.value(&inner.base),
            Expr::Cast(inner) => self.value(&inner.expr),
            Expr::Group(inner) => self.value(&inner.expr),
            Expr::Paren(inner) => self.value(&inner.expr),
            Expr::Reference(inner) => self.value(&inner.expr),
            Expr::Try(inner) => self.value(&inner.expr),
            Expr::Unary(inner) => self.value(&inner.expr),
            Expr::Call(call) => self.call(call),
            Expr::MethodCall(call) => self.method_call(call),
            Expr::Macro(call) => self.macro_call(&call.mac),
            Expr::Array(array) => Value::any(self.arguments(&array.elems)).packed(),
            Expr::Tuple(tuple) => Value::any(self.arguments(&tuple.elems)).packed(),
            Expr::Struct(literal) => {
                let mut fields: Vec<Value> = literal.rest.iter().map(|rest| self.value(rest)).collect();
                for field in &literal.fields {
                    fields.push(self.value(&field.expr));
                }
                Value::any(fields).packed()
            }
            Expr::Field(field) => match (self.value(&field.base), &field.member) {
                (base, _) if base.is_context => Value::default(),
                (base, Member::Unnamed(index)) => self.part(base, index.span),
                (base, Member::Named(_)) => base.packed(),
            },
            Expr::Index(index) => {
                let base = self.value(&index.expr);
                self.value(&index.index);
                match &*index.index {
                    range if base.keys.is_empty() || is_full_range(range) => Value { literal: None, ..base },
                    Expr::Lit(_) if base.has(Shape::Parts) => self.part(base, index.span()),
                    range => base.cut(index.span(), self.kept_by(range)),
                }
            }
            Expr::Binary(binary) => self.binary(binary),
            Expr::Assign(assign) => {
                // The assignment may be conditional, so the variable may also keep its old value.
                let value = self.value(&assign.right);
                self.store(&assign.left, value, |old, new| Value::either([old, new]));
                Value::default()
            }
            Expr::Let(condition) => {
                self.assign(&condition.pat, &condition.expr);
                Value::default()
            }
            Expr::Async(inner) => self.block(&inner.block),
            Expr::Block(inner) => self.block(&inner.block),
            Expr::Unsafe(inner) => self.block(&inner.block),
            Expr::Closure(closure) => self.closure(closure, &Value::default()),
            Expr::If(branch) => {
                let then = self.scoped(|reader| {
                    reader.value(&branch.cond);
                    reader.block(&branch.then_branch)
                });
                Value::either([then].into_iter().chain(branch.else_branch.iter().map(|(_, other)| self.value(other))))
            }
            Expr::Match(choice) => {
                let value = self.value(&choice.expr);
                Value::either(choice.arms.iter().map(|arm| {
                    self.scoped(|reader| {
                        reader.bind(&arm.pat, value.clone());
                        reader.visit_pat(&arm.pat);
                        reader.value(&arm.body)
                    })
                }))
            }
            Expr::ForLoop(loop_expr) => self.scoped(|reader| reader.for_loop(loop_expr)),
            Expr::While(loop_expr) => self.scoped(|reader| reader.while_loop(loop_expr)),
            Expr::Loop(loop_expr) => self.repeat(&loop_expr.body, Shortening::Repeated { kept: None }),
            _ => {
                visit::visit_expr(self, expr);
                Value::default()
            }
        }
    }

    fn binary(&mut self, binary: &syn::ExprBinary) -> Value {
        let left = self.value(&binary.left);
        let right = self.value(&binary.right);
        match binary.op {
            BinOp::Add(_) => return Value::concat(vec![left, right]),
            BinOp::AddAssign(_) => self.append(&binary.left, right),
            // Comparing counts as sending, because a check may look for the key in a reply:
            // `payment.reference == cx.effect_key()`.
            BinOp::Eq(_) | BinOp::Ne(_) if left.literal.is_none() && right.literal.is_none() => {
                self.send(vec![left, right]);
            }
            _ => {}
        }
        Value::default()
    }

    fn block(&mut self, block: &Block) -> Value {
        self.scoped(|reader| {
            let mut last = Value::default();
            for statement in &block.stmts {
                last = Value::default();
                match statement {
                    Stmt::Local(local) => match &local.init {
                        Some(init) => {
                            init.diverge.iter().for_each(|(_, other)| reader.visit_expr(other));
                            reader.assign(&local.pat, &init.expr);
                        }
                        None => reader.bind(&local.pat, Value::default()),
                    },
                    Stmt::Expr(expr, None) => last = reader.value(expr),
                    Stmt::Expr(expr, Some(_)) => reader.visit_expr(expr),
                    Stmt::Macro(call) => last = reader.macro_call(&call.mac),
                    Stmt::Item(_) => {}
                }
            }
            last
        })
    }

    fn for_loop(&mut self, loop_expr: &syn::ExprForLoop) -> Value {
        let items = self.value(&loop_expr.expr);
        self.bind(&loop_expr.pat, items.unbounded());
        let shortening = match *loop_expr.expr {
            Expr::Range(_) => Shortening::Repeated { kept: None },
            _ => Shortening::No,
        };
        self.repeat(&loop_expr.body, shortening)
    }

    fn while_loop(&mut self, loop_expr: &syn::ExprWhile) -> Value {
        self.value(&loop_expr.cond);
        let Expr::Binary(test) = &*loop_expr.cond else { return self.repeat(&loop_expr.body, Shortening::No) };
        // `while key.len() > 35 { key.pop(); }` shortens the string to the number in its condition.
        let kept = match test.op {
            BinOp::Gt(_) => self.number(&test.right),
            BinOp::Lt(_) => self.number(&test.left),
            _ => None,
        };
        self.repeat(&loop_expr.body, Shortening::Repeated { kept })
    }

    /// Evaluates the body of a loop once.
    fn repeat(&mut self, body: &Block, shortening: Shortening) -> Value {
        let outer_shortening = std::mem::replace(&mut self.shortening, shortening);
        let outer_variables = std::mem::replace(&mut self.outside_the_loop, self.variables.len());
        self.block(body);
        self.shortening = outer_shortening;
        self.outside_the_loop = outer_variables;
        Value::default()
    }

    fn closure(&mut self, closure: &syn::ExprClosure, argument: &Value) -> Value {
        self.scoped(|reader| {
            closure.inputs.iter().for_each(|input| reader.bind(input, argument.clone()));
            reader.value(&closure.body)
        })
    }

    fn scoped(&mut self, read: impl FnOnce(&mut Reader) -> Value) -> Value {
        let outer = self.variables.len();
        let value = read(self);
        self.variables.truncate(outer);
        value
    }

    /// Evaluates `let pattern = expr`.
    fn assign(&mut self, pattern: &Pat, expr: &Expr) {
        let pairs: Vec<(&Pat, &Expr)> = match (pattern, expr) {
            (Pat::Type(typed), _) => return self.assign(&typed.pat, expr),
            (Pat::Tuple(names), Expr::Tuple(values)) if names.elems.len() == values.elems.len() => {
                names.elems.iter().zip(&values.elems).collect()
            }
            _ => vec![(pattern, expr)],
        };
        let values: Vec<_> = pairs.iter().map(|(_, expr)| (self.value(expr), self.constant(expr))).collect();
        for ((pattern, _), (value, constant)) in pairs.into_iter().zip(values) {
            self.bind(pattern, value);
            if let (Pat::Ident(name), Some(variable)) = (pattern, self.variables.last_mut()) {
                let is_plain_binding = name.mutability.is_none() && name.subpat.is_none();
                variable.constant = if is_plain_binding { constant } else { None };
            }
        }
    }

    fn bind(&mut self, pattern: &Pat, value: Value) {
        match pattern {
            Pat::TupleStruct(variant) if variant.path.is_ident("Err") => {
                variant.elems.iter().for_each(|inner| self.bind(inner, Value::default()));
            }
            Pat::TupleStruct(variant) => variant.elems.iter().for_each(|inner| self.bind(inner, value.clone())),
            Pat::Tuple(_) | Pat::Slice(_) if value.has(Shape::Parts) => {
                for name in names(pattern) {
                    let part = self.part(value.clone(), pattern.span());
                    self.declare(name, part);
                }
            }
            _ => names(pattern).into_iter().for_each(|name| self.declare(name, value.clone())),
        }
    }

    fn declare(&mut self, name: String, value: Value) {
        self.variables.push(Variable { value: value.capped(), name, constant: None });
    }

    /// Returns the index in `variables` of the variable that an expression names.
    fn variable(&self, expr: &Expr) -> Option<usize> {
        match expr {
            Expr::Path(path) => self.position(&path.path.get_ident()?.to_string()),
            Expr::Reference(inner) => self.variable(&inner.expr),
            _ => None,
        }
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.variables.iter().rposition(|variable| variable.name == name)
    }

    /// Combines `value` with the content of the variable `place`. If `place` is not a variable, it may be a field of a
    /// request, so `value` counts as sent.
    fn store(&mut self, place: &Expr, value: Value, combine: impl FnOnce(Value, Value) -> Value) {
        match self.variable(place) {
            Some(at) => {
                let variable = &mut self.variables[at];
                variable.value = combine(std::mem::take(&mut variable.value), value).capped();
            }
            None if matches!(place, Expr::Infer(_)) => {}
            None => self.send(vec![value]),
        }
    }

    fn append(&mut self, place: &Expr, value: Value) {
        self.store(place, value, |old, new| Value::concat(vec![old, new]));
    }

    /// Selects one part of a split key.
    fn part(&mut self, mut value: Value, at: Span) -> Value {
        self.counter += 1;
        let cut = Cut { at, part: Some(self.counter) };
        for key in value.keys.iter_mut().filter(|key| key.shape == Shape::Parts) {
            key.cut.get_or_insert(cut);
        }
        Value::any([value]).reshaped(Shape::Parts, Shape::Text)
    }

    /// Records the keys in the arguments of one call as sent.
    fn send(&mut self, arguments: Vec<Value>) {
        self.sent.keys.extend(Value::any(arguments).keys);
    }

    fn arguments<'a>(&mut self, list: impl IntoIterator<Item = &'a Expr>) -> Vec<Value> {
        let mut values: Vec<Value> = list.into_iter().map(|expr| self.value(expr)).collect();
        value::rejoin(&mut values);
        values
    }

    fn constant(&self, expr: &Expr) -> Option<Constant> {
        match expr {
            Expr::Lit(syn::ExprLit { lit: Lit::Int(number), .. }) => number.base10_parse().ok().map(Constant::Number),
            Expr::Path(path) => match self.variable(expr) {
                Some(at) => self.variables[at].constant.clone(),
                None => {
                    let is_item = path.path.segments.last()?.ident.to_string().starts_with(char::is_uppercase);
                    if is_item && path.qself.is_none() { Some(Constant::Path(path.path.clone())) } else { None }
                }
            },
            Expr::Group(inner) => self.constant(&inner.expr),
            Expr::Paren(inner) => self.constant(&inner.expr),
            _ => None,
        }
    }

    /// Like [`Reader::constant`], but replaces the constants of the file by their values.
    fn resolved(&self, expr: &Expr) -> Option<Constant> {
        let definition = |constant: &Constant| match constant {
            Constant::Path(path) => self.constant(&file::constant(self.file.as_ref()?, path.get_ident()?)?),
            Constant::Number(_) => None,
        };
        // Limit the depth, in case the constants form a cycle.
        std::iter::successors(self.constant(expr), definition).take(8).last()
    }

    /// Evaluates a constant number, or the limit in `key.len().min(35)`.
    fn number(&self, expr: &Expr) -> Option<usize> {
        match expr {
            Expr::MethodCall(call) if call.method == "min" => {
                call.args.iter().chain([&*call.receiver]).filter_map(|operand| self.number(operand)).min()
            }
            _ => match self.resolved(expr)? {
                Constant::Number(number) => Some(number),
                Constant::Path(_) => None,
            },
        }
    }

    /// Returns the length of a range that starts at 0.
    fn kept_by(&self, range: &Expr) -> Option<usize> {
        let Expr::Range(range) = range else { return None };
        let is_from_start = range.start.as_ref().is_none_or(|start| self.number(start) == Some(0));
        if !is_from_start {
            return None;
        }
        let end = self.number(range.end.as_ref()?)?;
        let is_inclusive = matches!(range.limits, syn::RangeLimits::Closed(_));
        end.checked_add(usize::from(is_inclusive))
    }

    /// Evaluates a call of one of [`KEYS`].
    fn key(&self, method: &str, form: Option<&Expr>) -> Value {
        let form = form.map_or(Form::Long, |form| self.form(form));
        let len = Some(match form {
            Form::Short => 32,
            Form::Uuid => 36,
            _ => self.long_key,
        });
        let origin = if method.starts_with("effect") { Origin::Effect } else { Origin::Own };
        Value { keys: vec![Key::new(origin, form, len)], len, ..Value::default() }
    }

    fn form(&self, expr: &Expr) -> Form {
        let Some(Constant::Path(path)) = self.resolved(expr) else { return Form::Unknown };
        match (last_name(&path).as_str(), self.constant(expr)) {
            ("Long", _) => Form::Long,
            ("Short", _) => Form::Short,
            ("Uuid", _) => Form::Uuid,
            // Use the path that the user wrote, because the resolved path may not be in scope.
            (_, Some(Constant::Path(written))) => Form::Constant(written),
            _ => Form::Unknown,
        }
    }
}

impl Visit<'_> for Reader {
    fn visit_expr(&mut self, expr: &Expr) {
        self.value(expr);
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

fn is_full_range(index: &Expr) -> bool {
    matches!(index, Expr::Range(range) if range.start.is_none() && range.end.is_none())
}
