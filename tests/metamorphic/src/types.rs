//! Guesses the types of variables from syntax. A wrong guess makes a rewrite fail to compile, and it is then skipped.

use crate::syntax::{Compound, last_name, range, variable};
use syn::{Block, Expr, ExprCall, Lit, PathArguments, Stmt, UnOp};

/// The error of the steps in both preludes.
const STEP_ERROR: &str = "StepError<Refused>";

/// Returns the type arguments of `name<..>`, or the elements of a tuple if `name` is empty.
pub(crate) fn arguments<'a>(ty: &'a str, name: &str) -> Option<Vec<&'a str>> {
    let (open, close) = if name.is_empty() { ('(', ')') } else { ('<', '>') };
    let inner = ty.strip_prefix(name)?.strip_prefix(open)?.strip_suffix(close)?;
    let mut depth = 0;
    let is_separator = |character| {
        depth += i32::from("<([".contains(character)) - i32::from(">)]".contains(character));
        character == ',' && depth == 0
    };
    Some(inner.split(is_separator).map(str::trim).collect())
}

/// Returns the type argument at `index` of `name<..>`.
pub(crate) fn argument(ty: &str, name: &str, index: usize) -> Option<String> {
    arguments(ty, name)?.get(index).map(|argument| (*argument).to_owned())
}

/// The context in which an expression is typed.
pub(crate) struct Types<'a> {
    pub(crate) source: &'a str,
    pub(crate) handle: &'a str,
    /// The error type of the saga.
    pub(crate) error: &'a str,
    pub(crate) variable: &'a dyn Fn(&str) -> Option<String>,
}

impl Types<'_> {
    pub(crate) fn of(&self, expr: &Expr) -> Option<String> {
        match expr {
            Expr::Path(_) => (self.variable)(&variable(expr)?),
            Expr::Lit(literal) if matches!(literal.lit, Lit::Bool(_)) => Some("bool".to_owned()),
            Expr::Lit(literal) if matches!(literal.lit, Lit::Int(_)) => Some("u64".to_owned()),
            Expr::Unary(unary) if matches!(unary.op, UnOp::Deref(_)) => output(&self.of(&unary.expr)?),
            Expr::Try(tried) => argument(&self.of(&tried.expr)?, "Result", 0),
            Expr::Await(awaited) => self.awaited(&awaited.base),
            Expr::Array(array) => Some(format!("[{}; {}]", self.of(array.elems.first()?)?, array.elems.len())),
            Expr::Tuple(tuple) => {
                let elements: Option<Vec<String>> = tuple.elems.iter().map(|element| self.of(element)).collect();
                Some(format!("({})", elements?.join(", ")))
            }
            Expr::Call(call) if variable(&call.func).is_some_and(|name| name == "Ok") => {
                Some(self.result(&self.of(call.args.first()?)?))
            }
            Expr::MethodCall(call) => match call.method.to_string().as_str() {
                "is_ok" | "is_err" | "is_some" | "is_none" | "is_empty" => Some("bool".to_owned()),
                "ok" => Some(format!("Option<{}>", argument(&self.of(&call.receiver)?, "Result", 0)?)),
                "into_inner" => output(&self.of(&call.receiver)?),
                "or" | "filter" => self.of(&call.receiver),
                "unwrap_or" => argument(&self.of(&call.receiver)?, "Result", 0),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the type of the items that a loop over the expression yields.
    pub(crate) fn item(&self, items: &Expr) -> Option<String> {
        match items {
            Expr::Array(array) => self.of(array.elems.first()?),
            Expr::Range(range) => self.of(range.start.as_deref()?),
            _ => argument(&self.of(items)?, "Vec", 0),
        }
    }

    fn result(&self, output: &str) -> String {
        format!("Result<{output}, {}>", self.error)
    }

    fn awaited(&self, future: &Expr) -> Option<String> {
        match future {
            Expr::Call(call) => self.step(call),
            Expr::MethodCall(call) if call.method == "within" => {
                Some(format!("Option<{}>", self.signal(&call.receiver)?))
            }
            Expr::MethodCall(call) if call.method == "forever" => self.signal(&call.receiver),
            Expr::Macro(invocation) => {
                let blocks = Compound::parse(&invocation.mac)?.blocks;
                let outputs: Vec<String> = blocks.iter().map(|block| self.branch(block)).collect::<Option<_>>()?;
                Some(self.result(&match last_name(&invocation.mac.path).as_str() {
                    "join" => format!("({})", outputs.join(", ")),
                    "all" => format!("Vec<{}>", outputs.first()?),
                    _ => outputs.first()?.clone(),
                }))
            }
            _ => None,
        }
    }

    fn branch(&self, block: &Block) -> Option<String> {
        let Stmt::Expr(tail, None) = block.stmts.last()? else { return None };
        argument(&self.of(tail)?, "Result", 0)
    }

    fn step(&self, call: &ExprCall) -> Option<String> {
        let name = variable(&call.func)?;
        let is_built_in = ["child", "undo", "sleep", "now", "new_uuid", "since"].contains(&name.as_str());
        (!is_built_in && variable(call.args.first()?)? == self.handle)
            .then(|| format!("Result<Done<{name}>, {STEP_ERROR}>"))
    }

    /// Returns the `T` of `signal::<T>(cx)`, skipping any method calls that follow it.
    fn signal(&self, wait: &Expr) -> Option<String> {
        match wait {
            Expr::MethodCall(call) => self.signal(&call.receiver),
            Expr::Call(call) => {
                let Expr::Path(function) = &*call.func else { return None };
                let last = function.path.segments.last().filter(|last| last.ident == "signal")?;
                let PathArguments::AngleBracketed(generics) = &last.arguments else { return None };
                Some(self.source[range(generics.args.first()?)].to_owned())
            }
            _ => None,
        }
    }
}

/// Returns the output type of a `Done`. Only `reserve` is handled, because the cases use no other step's output as a
/// value.
fn output(evidence: &str) -> Option<String> {
    (evidence == "Done<reserve>").then(|| "u64".to_owned())
}
