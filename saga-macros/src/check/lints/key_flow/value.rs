//! Abstract values: the keys that an expression contains, and how they were transformed.
//!
//! A key is an idempotency key. Its *form* is the format in which the step asked for it, as in
//! `cx.key_in(KeyForm::Short)`. A key is *cut* if only a piece of it remains, and *whole* otherwise.

use proc_macro2::Span;
use syn::Path;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::check) enum Origin {
    /// `key` or `undo_key`.
    Own,
    /// `effect_key`.
    Effect,
    /// The context itself. A callee that receives it may use any key in any form.
    Context,
}

/// The `KeyForm` of a key.
#[derive(Clone, PartialEq)]
pub(in crate::check) enum Form {
    Long,
    Short,
    Uuid,
    /// A constant whose value cannot be found in the file.
    Constant(Path),
    Unknown,
}

impl Form {
    /// Returns whether a separator can occur in a key of this form. An unknown separator may be any punctuation.
    pub(super) fn contains(&self, separator: Option<&str>) -> bool {
        let punctuation: &[char] = match self {
            Form::Short => &[],
            Form::Uuid => &['-'],
            _ => &[':', '-', '_'],
        };
        separator.map_or(!punctuation.is_empty(), |separator| separator.contains(punctuation))
    }
}

#[derive(Clone, Copy)]
pub(in crate::check) struct Cut {
    pub(in crate::check) at: Span,
    /// If the key was split at separators, a unique number for the selected part. `None` for other truncations.
    pub(in crate::check) part: Option<usize>,
}

/// The way in which a value holds a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// As a string, or as its characters or bytes.
    Text,
    /// As all the parts that a split returns.
    Parts,
    /// In a struct or a collection, where indexing does not truncate it.
    Packed,
}

/// A key inside a value.
#[derive(Clone)]
pub(in crate::check) struct Key {
    pub(in crate::check) origin: Origin,
    pub(in crate::check) form: Form,
    pub(in crate::check) cut: Option<Cut>,
    /// Whether the key is part of a text with spaces.
    is_in_prose: bool,
    pub(super) shape: Shape,
    /// An upper bound for the offset at which the key ends in the string.
    pub(super) end: Option<usize>,
}

impl Key {
    pub(super) fn new(origin: Origin, form: Form, end: Option<usize>) -> Key {
        let shape = if origin == Origin::Context { Shape::Packed } else { Shape::Text };
        Key { origin, form, cut: None, is_in_prose: false, shape, end }
    }

    /// Returns whether the key is inside a sentence or a structure, where it may only describe the request.
    pub(in crate::check) fn may_describe(&self) -> bool {
        self.is_in_prose || self.shape == Shape::Packed
    }
}

#[derive(Clone, Default)]
pub(super) struct Value {
    pub(super) keys: Vec<Key>,
    /// The maximum length of the string.
    pub(super) len: Option<usize>,
    /// The string, if it is a literal.
    pub(super) literal: Option<String>,
    pub(super) is_context: bool,
    pub(super) is_hasher: bool,
}

impl Value {
    pub(super) fn literal(text: String) -> Value {
        Value { len: Some(text.len()), literal: Some(text), ..Value::default() }
    }

    /// Returns a value that contains the keys of all `values`.
    /// All other fields are reset. `Value::any([value])` thus keeps the keys of one value, and forgets its length, its
    /// literal text, and that it is a context or a hasher.
    pub(super) fn any(values: impl IntoIterator<Item = Value>) -> Value {
        Value { keys: values.into_iter().flat_map(|value| value.keys).collect(), ..Value::default() }
    }

    /// Merges alternative values. A key that is truncated in any of them counts as truncated.
    pub(super) fn either(values: impl IntoIterator<Item = Value>) -> Value {
        let mut value = Value::any(values);
        if value.keys.iter().any(|key| key.shape == Shape::Text && key.cut.is_some()) {
            value.keys.retain(|key| key.shape == Shape::Packed || key.cut.is_some());
        }
        value
    }

    /// Concatenates strings.
    pub(super) fn concat(mut values: Vec<Value>) -> Value {
        rejoin(&mut values);
        let literals: String = values.iter().filter_map(|value| value.literal.as_deref()).collect();
        // Spaces suggest a sentence such as `Order {key}`, unless quotes or `=` suggest JSON or a query.
        let is_prose = literals.contains(' ') && !literals.contains(['"', '=']);
        let mut text = Value { len: Some(0), ..Value::default() };
        for mut value in values {
            for key in &mut value.keys {
                key.is_in_prose |= is_prose;
                key.end = sum(text.len, key.end);
            }
            text.keys.append(&mut value.keys);
            text.len = sum(text.len, value.len);
        }
        // A string with a whole key is unique, even if it also contains a part of the key.
        if text.keys.iter().any(|key| key.shape == Shape::Text && key.cut.is_none()) {
            text.keys.retain(|key| key.cut.is_none());
        }
        text.reshaped(Shape::Parts, Shape::Text)
    }

    pub(super) fn has(&self, shape: Shape) -> bool {
        self.keys.iter().any(|key| key.shape == shape)
    }

    pub(super) fn reshaped(mut self, from: Shape, to: Shape) -> Value {
        self.keys.iter_mut().filter(|key| key.shape == from).for_each(|key| key.shape = to);
        self
    }

    /// Returns the value of a struct or a collection that contains this value. Only the keys carry over.
    pub(super) fn packed(self) -> Value {
        Value::any([self]).reshaped(Shape::Text, Shape::Packed).reshaped(Shape::Parts, Shape::Packed)
    }

    /// Forgets the length of the string and the offsets of its keys.
    pub(super) fn unbounded(mut self) -> Value {
        self.keys.iter_mut().for_each(|key| key.end = None);
        Value::any([self])
    }

    /// Truncates the string. `kept` is the remaining length, if the start of the string is kept.
    pub(super) fn cut(mut self, at: Span, kept: Option<usize>) -> Value {
        for key in &mut self.keys {
            // A key that ends within the kept prefix stays whole, as a short key does in `&key[..32]`.
            let fits = key.shape == Shape::Text && key.end.zip(kept).is_some_and(|(end, kept)| end <= kept);
            if key.shape != Shape::Packed && !fits {
                key.cut.get_or_insert(Cut { at, part: None });
            }
        }
        // Keep only the keys, and the smaller of the known length limits.
        Value { len: self.len.into_iter().chain(kept).min(), ..Value::any([self]) }
    }

    /// Caps the number of keys, which would otherwise double with each `text = text + &text`.
    pub(super) fn capped(mut self) -> Value {
        self.keys.truncate(64);
        self
    }
}

/// Treats different parts of a key that are used together as the whole key.
pub(super) fn rejoin(values: &mut [Value]) {
    let part = |key: &Key| key.cut.and_then(|cut| cut.part);
    let parts: Vec<usize> = values.iter().filter_map(|value| value.keys.iter().find_map(part)).collect();
    if parts.windows(2).any(|pair| pair[0] != pair[1]) {
        let keys = values.iter_mut().flat_map(|value| &mut value.keys);
        keys.filter(|key| part(key).is_some()).for_each(|key| key.cut = None);
    }
}

fn sum(left: Option<usize>, right: Option<usize>) -> Option<usize> {
    left?.checked_add(right?)
}
