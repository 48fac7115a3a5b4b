//! Follows keys through `format!` and through macros of unknown syntax.

use super::Reader;
use super::value::Value;
use crate::syntax::{MacroKind, as_path, ends_in, uses};
use proc_macro2::{TokenStream, TokenTree};
use syn::parse::discouraged::Speculative;
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Expr, ExprLit, Lit, LitStr, Macro, Token};

/// Macros that build an error.
const ERRORS: &[&str] = &["anyhow", "bail", "ensure", "eyre", "format_err"];

impl Reader {
    pub(super) fn macro_call(&mut self, mac: &Macro) -> Value {
        let is_silent = MacroKind::of(mac).discards_arguments() || ends_in(&mac.path, ERRORS);
        let is_write = ends_in(&mac.path, &["write", "writeln"]);
        let mut holders = self.variables.iter().filter(|variable| !variable.value.keys.is_empty());
        if is_silent {
            return Value::default();
        }
        let is_relevant = is_write || holders.any(|variable| uses(&mac.tokens, &variable.name));
        if !is_relevant {
            return Value::default();
        }
        let has_format_string = is_write || ends_in(&mac.path, &["format", "format_args"]);
        if has_format_string
            && let Ok(parts) = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated)
            && let parts = parts.iter().collect::<Vec<_>>()
            && let Some((target, [Expr::Lit(ExprLit { lit: Lit::Str(template), .. }), arguments @ ..])) =
                parts.split_at_checked(usize::from(is_write))
        {
            let text = self.format(template, arguments);
            // Only `write!` and `writeln!` have a target. The other macros return the text.
            let [target] = target else { return text };
            // A known length implies a `String`. Any other target may be a socket, so the text counts as sent.
            if self.value(target).len.is_none() && self.variable(target).is_some() {
                self.send(vec![text.clone()]);
            }
            self.append(target, text);
            return Value::default();
        }
        let entries = self.entries(mac.tokens.clone());
        if ends_in(&mac.path, &["dbg", "json", "vec"]) {
            return Value::any(entries).packed();
        }
        self.send(entries);
        Value::default()
    }

    /// Evaluates all expressions in tokens of unknown syntax, except the name in `name: value` and `name => value`.
    fn entries(&mut self, tokens: TokenStream) -> Vec<Value> {
        let mut entries = Vec::new();
        let read = |input: ParseStream<'_>| {
            while !input.is_empty() {
                let ahead = input.fork();
                let value = if let Ok(expr) = ahead.parse::<Expr>() {
                    input.advance_to(&ahead);
                    let value = match &expr {
                        Expr::Lit(ExprLit { lit: Lit::Str(template), .. }) => self.format(template, &[]),
                        _ => self.value(&expr),
                    };
                    if input.peek(Token![:]) || input.peek(Token![=>]) {
                        continue;
                    }
                    value
                } else if let TokenTree::Group(group) = input.parse()? {
                    Value::any(self.entries(group.stream()))
                } else {
                    continue;
                };
                entries.push(value);
            }
            Ok(())
        };
        // Entries before a syntax error still count, and the macro reports that error itself.
        let _ = read.parse2(tokens);
        entries
    }

    /// Evaluates a format string. A precision, such as `{:.32}`, truncates its argument.
    fn format(&mut self, template: &LitStr, arguments: &[&Expr]) -> Value {
        let arguments: Vec<(Option<String>, &Expr)> =
            arguments.iter().map(|argument| name_and_value(argument)).collect();
        let values: Vec<Value> = arguments.iter().map(|(_, expr)| self.value(expr)).collect();
        let position = |name: &str| {
            name.parse().ok().or_else(|| arguments.iter().position(|(named, _)| named.as_deref() == Some(name)))
        };
        // Escaped braces only count as one character each.
        let text = template.value().replace("{{", "(");
        let mut pieces = text.split('{');
        let mut texts = vec![Value::literal(pieces.next().unwrap_or_default().replace("}}", ")"))];
        let mut unnamed = 0..;
        for (placeholder, after) in pieces.filter_map(|piece| piece.split_once('}')) {
            let (name, spec) = placeholder.split_once(':').unwrap_or((placeholder, ""));
            let precision = spec.rsplit_once('.').filter(|(_, rest)| !rest.starts_with(['<', '^', '>']));
            // `None` without a precision, and `Some(None)` for a precision whose value is unknown.
            let kept = precision.map(|(_, precision)| {
                let argument = |at: Option<usize>| self.number(arguments.get(at?)?.1);
                match precision.split_once('$') {
                    Some((name, _)) => argument(position(name)).or_else(|| self.number(&syn::parse_str(name).ok()?)),
                    None if precision.starts_with('*') => argument(unnamed.next()),
                    None => precision.parse().ok(),
                }
            });
            let index = if name.is_empty() { unnamed.next() } else { position(name) };
            let value = match index {
                Some(at) => values.get(at),
                // The placeholder captures a variable, as in `{key}`.
                None => self.position(name).map(|at| &self.variables[at].value),
            };
            let mut value = value.cloned().unwrap_or_default();
            if let Some(kept) = kept {
                value = value.cut(template.span(), kept);
            }
            let is_padded = !precision.map_or(spec, |(width, _)| width).is_empty();
            texts.push(if is_padded { value.unbounded() } else { value });
            texts.push(Value::literal(after.replace("}}", ")")));
        }
        Value::concat(texts)
    }
}

/// Splits the argument `name = value` of a format string.
fn name_and_value(argument: &Expr) -> (Option<String>, &Expr) {
    match argument {
        Expr::Assign(named) if let Some(name) = as_path(&named.left) => {
            (name.get_ident().map(ToString::to_string), &named.right)
        }
        _ => (None, argument),
    }
}
