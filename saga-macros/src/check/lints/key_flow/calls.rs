//! What the functions and methods of std and of well-known crates do with the keys that they receive.

use super::value::{Shape, Value};
use super::{KEYS, Reader, Shortening, is_full_range};
use crate::syntax::{as_path, last_ident, mentions, mentions_any};
use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Expr, ExprCall, ExprMethodCall, LitChar};

/// Methods that return the whole key, and do not make it longer.
const PRESERVING: &[&str] = &[
    "as_bytes",
    "as_deref",
    "as_ref",
    "as_slice",
    "as_str",
    "by_ref",
    "bytes",
    "char_indices",
    "chars",
    "clone",
    "cloned",
    "collect",
    "copied",
    "enumerate",
    "filter",
    "into",
    "into_boxed_str",
    "into_bytes",
    "into_iter",
    "into_owned",
    "iter",
    "ok",
    "parse",
    "peekable",
    "retain",
    "strip_prefix",
    "strip_suffix",
    "to_ascii_lowercase",
    "to_ascii_uppercase",
    "to_lowercase",
    "to_owned",
    "to_string",
    "to_uppercase",
    "to_vec",
    "trim",
    "trim_end",
    "trim_end_matches",
    "trim_matches",
    "trim_start",
    "trim_start_matches",
    "try_into",
    "unwrap",
    "unwrap_or_default",
];

/// Methods that pass their receiver through, and use their arguments only for an error or a log.
const REPORTING: &[&str] =
    &["context", "expect", "inspect_err", "instrument", "map_err", "ok_or", "ok_or_else", "with_context"];

/// Methods that inspect their receiver, and return no part of it.
const INSPECTING: &[&str] = &[
    "all",
    "any",
    "contains",
    "count",
    "ends_with",
    "find",
    "is_ascii",
    "is_char_boundary",
    "is_empty",
    "is_none",
    "is_some",
    "len",
    "position",
    "rfind",
    "starts_with",
    "sum",
];

/// Methods whose last argument is the separator.
const SPLITTING: &[&str] =
    &["rsplit", "rsplit_once", "rsplitn", "split", "split_inclusive", "split_once", "split_terminator", "splitn"];

/// Functions whose value is their argument.
const CONVERTING: &[&str] =
    &["Borrowed", "Ok", "Owned", "Some", "from", "from_iter", "from_str", "from_utf8", "from_utf8_lossy", "try_from"];

/// Names in the path of a hash function or of a hasher's constructor.
const HASHES: &[&str] = &[
    "DefaultHasher",
    "Md5",
    "Sha1",
    "Sha224",
    "Sha256",
    "Sha384",
    "Sha3_256",
    "Sha512",
    "blake3",
    "crc32fast",
    "md5",
    "new_v3",
    "new_v5",
    "sha1",
    "sha256",
];

impl Reader {
    pub(super) fn call(&mut self, call: &ExprCall) -> Value {
        let closure = self.value(&call.func);
        let mut arguments = self.arguments(&call.args);
        let Some(function) = as_path(&call.func).and_then(last_ident) else {
            self.send(arguments);
            return closure;
        };
        if mentions_any(&call.func, HASHES) {
            self.hash(arguments, || call.span());
            return Value { is_hasher: true, ..Value::default() };
        }
        match function.to_string().as_str() {
            "new" | "with_capacity" if mentions(&call.func, "String") => Value::literal(String::new()),
            "Err" | "drop" => Value::default(),
            name if CONVERTING.contains(&name) && arguments.len() == 1 => arguments.remove(0),
            name if name == "new" || name.starts_with(char::is_uppercase) => Value::any(arguments).packed(),
            _ => {
                self.send(arguments);
                closure
            }
        }
    }

    pub(super) fn method_call(&mut self, call: &ExprMethodCall) -> Value {
        let method = call.method.to_string();
        let method = method.as_str();
        let first = call.args.first();
        if let (Expr::Array(array), "join" | "concat") = (&*call.receiver, method) {
            let separator = first.map_or_else(|| Value::literal(String::new()), |separator| self.value(separator));
            let texts = array.elems.iter().flat_map(|text| [separator.clone(), self.value(text)]);
            return Value::concat(texts.skip(1).collect());
        }
        let receiver = self.value(&call.receiver);
        if receiver.is_context && KEYS.contains(&method) {
            return self.key(method, first);
        }
        // Any other method of the context, such as `cx.env()`, returns no key. Only a clone is still the context.
        let receiver = if receiver.is_context && method != "clone" { Value::default() } else { receiver };
        if let "and_then" | "filter_map" | "flat_map" | "map" | "map_or" | "map_or_else" = method {
            return self.mapped(receiver, call);
        }
        let arguments = self.arguments(&call.args);
        let can_be_shortened = receiver.has(Shape::Text) || receiver.has(Shape::Parts);
        if can_be_shortened && let Some(value) = self.shortened(&receiver, call, &arguments) {
            return value;
        }
        self.other_method(method, call, receiver, arguments)
    }

    /// Evaluates a method that does not create, map or shorten a key. An unknown method sends its keys.
    fn other_method(&mut self, method: &str, call: &ExprMethodCall, receiver: Value, arguments: Vec<Value>) -> Value {
        match method {
            _ if receiver.is_hasher => {
                self.hash(arguments, || call.span());
                return Value { is_hasher: method == "chain_update", ..Value::default() };
            }
            "hash" if !receiver.keys.is_empty() => self.hash(vec![receiver], || call.method.span()),
            "push_str" => self.append(&call.receiver, Value::concat(arguments)),
            "insert_str" => {
                self.store(&call.receiver, Value::any(arguments), |old, new| Value::any([old, new]).unbounded())
            }
            "push" | "extend" | "extend_from_slice" if self.variable(&call.receiver).is_some() => {
                // A known length implies a `String`. Any other collection may be an outbox, so the item counts as sent.
                let item = Value::concat(arguments);
                if receiver.len.is_some() {
                    self.append(&call.receiver, item);
                } else {
                    self.send(vec![item.clone()]);
                    self.append(&call.receiver, item.packed());
                }
            }
            "join" | "concat" if !receiver.keys.is_empty() => {
                let text = Value::any([receiver].into_iter().chain(arguments)).unbounded();
                return text.reshaped(Shape::Parts, Shape::Text).reshaped(Shape::Packed, Shape::Text);
            }
            "replace" | "replacen" if !receiver.keys.is_empty() || receiver.literal.is_some() => {
                // A replacement of at most one byte, as in `key.replace(':', "-")`, is taken to keep the length limit.
                let grows = arguments.get(1).and_then(|new| new.len).is_none_or(|len| len > 1);
                return if grows {
                    Value::any([receiver].into_iter().chain(arguments.into_iter().skip(1))).unbounded()
                } else {
                    receiver
                };
            }
            "or" | "or_else" | "unwrap_or" | "unwrap_or_else" => {
                return Value::either([receiver].into_iter().chain(arguments));
            }
            "chain" | "rev" => return Value::any([receiver].into_iter().chain(arguments)).unbounded(),
            _ if REPORTING.contains(&method) => return receiver,
            _ if PRESERVING.contains(&method) && arguments.iter().all(|argument| argument.keys.is_empty()) => {
                return receiver;
            }
            _ => {
                let mut arguments = arguments;
                if !INSPECTING.contains(&method) {
                    arguments.insert(0, receiver);
                }
                self.send(arguments);
            }
        }
        Value::default()
    }

    /// Evaluates a method that returns or removes a part of a key. Returns `None` for other methods.
    fn shortened(&mut self, receiver: &Value, call: &ExprMethodCall, arguments: &[Value]) -> Option<Value> {
        let method = call.method.to_string();
        let at = call.method.span();
        let mut text = receiver.clone();
        let first = call.args.first();
        let is_split = receiver.has(Shape::Parts);
        // The result of the call, and the length that remains in the receiver.
        let (value, kept) = match (method.as_str(), first) {
            ("get" | "drain", Some(range)) if is_full_range(range) => return Some(text),
            ("first" | "get" | "last" | "next" | "next_back" | "nth", _) if is_split => {
                return Some(self.part(text, at));
            }
            ("get", Some(range)) => return Some(text.cut(at, self.kept_by(range))),
            ("take" | "split_at" | "split_at_checked", Some(len)) => return Some(text.cut(at, self.number(len))),
            ("first_chunk" | "last_chunk" | "skip" | "step_by", _) => return Some(text.cut(at, None)),
            ("chunks" | "chunks_exact", _) => return Some(text.reshaped(Shape::Text, Shape::Parts)),
            ("take_while" | "skip_while" | "map_while", Some(test)) => {
                let mut separators = Separators::default();
                separators.visit_expr(test);
                split(&mut text, separators.0.as_deref());
                return Some(self.part(text, at));
            }
            (name, _) if SPLITTING.contains(&name) => {
                split(&mut text, arguments.last().and_then(|separator| separator.literal.as_deref()));
                return Some(text);
            }
            ("truncate", Some(len)) => (Value::default(), self.number(len)),
            ("split_off", Some(len)) => (text.cut(at, None), self.number(len)),
            ("drain" | "replace_range", Some(Expr::Range(range))) => {
                let is_replaced = arguments.get(1).is_some_and(|new| new.len != Some(0));
                if is_replaced && range.end.is_some() {
                    return Some(Value::default());
                }
                let kept = range.start.as_ref().and_then(|start| self.number(start));
                (text.cut(at, first.and_then(|range| self.kept_by(range))), kept)
            }
            ("pop" | "remove", _) if is_split => (self.part(text, at), None),
            // Outside a loop, assume that this only removes a trailing separator.
            ("pop" | "remove", _) => {
                let Shortening::Repeated { kept } = self.shortening else { return Some(Value::default()) };
                let is_declared_in_loop = self.variable(&call.receiver).is_some_and(|at| at >= self.outside_the_loop);
                if is_declared_in_loop {
                    return Some(Value::default());
                }
                (Value::default(), kept)
            }
            _ => return None,
        };
        if self.variable(&call.receiver).is_some() {
            self.store(&call.receiver, Value::default(), |old, _| old.cut(at, kept));
        }
        Some(value)
    }

    /// Evaluates `map` and similar methods: the result of the closure if it holds a key, otherwise the receiver.
    fn mapped(&mut self, receiver: Value, call: &ExprMethodCall) -> Value {
        let values = call.args.iter().map(|argument| match argument {
            Expr::Closure(closure) => self.closure(closure, &receiver),
            _ => self.value(argument),
        });
        let mapped = Value::either(values);
        if mapped.keys.is_empty() { Value::any([receiver]) } else { mapped }
    }

    /// Records that the arguments are hashed. A hashed key counts as sent in two cases only: it is truncated, which
    /// must still be reported, or it is inside a request, whose hash is taken to be a signature.
    fn hash(&mut self, arguments: Vec<Value>, at: impl FnOnce() -> Span) {
        let mut input = Value::any(arguments);
        let count_before = input.keys.len();
        input.keys.retain(|key| key.cut.is_some() || key.shape == Shape::Packed);
        if input.keys.len() < count_before {
            self.sent.hashed.get_or_insert_with(at);
        }
        self.send(vec![input]);
    }
}

/// Splits the keys in which the separator can occur.
fn split(text: &mut Value, separator: Option<&str>) {
    let keys = text.keys.iter_mut().filter(|key| key.shape == Shape::Text && key.form.contains(separator));
    keys.for_each(|key| key.shape = Shape::Parts);
}

/// The character literals of a closure such as `|c| *c != ':'`.
#[derive(Default)]
struct Separators(Option<String>);

impl Visit<'_> for Separators {
    fn visit_lit_char(&mut self, character: &LitChar) {
        self.0.get_or_insert_default().push(character.value());
    }
}
