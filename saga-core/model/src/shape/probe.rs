//! A deserializer that records what a type requests: the kind of each value, and the names of fields and variants.
//!
//! The deserializer mirrors how serde_json handles each request. It passes sample values only to serde's own and
//! derived `Deserialize` implementations, because custom code may not expect them.

use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Expected, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};
use std::any::type_name;
use std::cell::RefCell;
use std::fmt;

/// One step of the path from the root of a value to the place that is probed.
#[derive(Debug, Clone)]
pub(super) enum Segment {
    /// The value of the field or map entry with this name.
    Field(&'static str),
    /// The identity of the field with this name. A field and its aliases have the same one.
    Identity(&'static str),
    /// A key of a map.
    Key,
    /// The value of the map entry with this sample key.
    Value(String),
    /// The element that follows these sample elements.
    Item(Vec<String>),
    /// The content of the variant with this name.
    Variant(&'static str),
}

/// The kind of value that a type requests.
#[derive(Debug, Clone)]
pub(super) enum Kind {
    Any,
    Bool,
    Integer(i64, u64),
    Number,
    Text,
    Null,
    List,
    Tuple(usize),
    Map,
    Struct(&'static [&'static str]),
    Enum(&'static [&'static str]),
    /// A unit variant.
    Nothing,
}

/// The origin of a visitor's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Serde,
    Derive,
    Custom,
}

/// A recorded call of a `deserialize_*` method.
#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) kind: Kind,
    pub(super) origin: Origin,
    /// The type name of the visitor.
    pub(super) visitor: &'static str,
    /// The visitor's `expecting` message.
    pub(super) expects: String,
    /// The name of the type that the visitor produces.
    pub(super) output_type: &'static str,
    /// The name of the field's type, without `Box` and `Option`. Empty if it is unknown.
    pub(super) declared_type: &'static str,
    /// Whether `output_type` is the field's own type, so that no conversion runs afterwards.
    pub(super) direct: bool,
    /// `Some` if the value is wrapped in an `Option`. The flag is whether that `Option` is the field's own type.
    pub(super) maybe: Option<bool>,
}

impl Request {
    pub(super) fn is_internally_tagged(&self) -> bool {
        self.origin == Origin::Serde
            && self.visitor.split('<').next().is_some_and(|name| name.ends_with("::TaggedContentVisitor"))
    }
}

#[derive(Debug, Clone)]
pub(super) enum Outcome {
    /// The path does not exist in the type.
    Unreachable,
    Request(Request),
    /// The answer to [`Segment::Identity`].
    Identity(String),
    /// The result of deserializing a JSON text at the path, with serde's message on failure.
    Tried(Result<(), String>),
}

/// Follows a path into `T`, and returns what the type requests there. Given `text`, returns whether the type accepts
/// that JSON instead. The probe then discards the value and returns an error, so no `From` or `TryFrom` runs on it.
pub(super) fn probe<T: DeserializeOwned>(path: &[Segment], text: Option<&str>) -> Outcome {
    let outcome = RefCell::new(Outcome::Unreachable);
    let text = text.map(str::as_bytes);
    let declared_type = unboxed(type_name::<T>());
    drop(T::deserialize(Prober {
        path,
        text,
        declared_type,
        field: Some(declared_type),
        maybe: None,
        outcome: &outcome,
    }));
    outcome.into_inner()
}

/// Strips `Box<..>` from a type name, because a box deserializes like its content.
fn unboxed(name: &'static str) -> &'static str {
    name.strip_prefix("alloc::boxed::Box<").and_then(|inner| inner.strip_suffix('>')).map_or(name, unboxed)
}

type Json<'de> = serde_json::Deserializer<serde_json::de::SliceRead<'de>>;

struct Prober<'de> {
    path: &'de [Segment],
    text: Option<&'de [u8]>,
    declared_type: &'static str,
    /// The type name of the field. Empty if it is unknown, and `None` if the value passes through a conversion first.
    field: Option<&'static str>,
    maybe: Option<bool>,
    outcome: &'de RefCell<Outcome>,
}

/// The error that aborts deserialization when the probe is finished.
#[derive(Debug, thiserror::Error)]
#[error("the probe has finished")]
struct Stop;

impl de::Error for Stop {
    fn custom<T: fmt::Display>(_: T) -> Stop {
        Stop
    }
}

impl<'de> Prober<'de> {
    fn is_direct(&self, output_type: &str) -> bool {
        // chrono reads every `DateTime` with a fixed offset, and then converts it itself.
        let is_chrono = |field: &str| field.starts_with("chrono::") && output_type.starts_with("chrono::");
        self.field.is_some_and(|field| field.is_empty() || field == output_type || is_chrono(field))
    }

    /// Moves to the rest of the path, whose type is not known yet.
    fn descend(self, path: &'de [Segment]) -> Prober<'de> {
        Prober { path, declared_type: "", field: Some(""), maybe: None, ..self }
    }

    /// Probes the value of a field, an element or a variant.
    fn probe_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Stop> {
        let declared_type = unboxed(type_name::<S::Value>());
        seed.deserialize(Prober { declared_type, field: Some(declared_type), maybe: None, ..self })
    }

    /// Records the outcome if the path ends here, and aborts deserialization.
    fn record<V: Visitor<'de>>(
        self,
        kind: Kind,
        visitor: V,
        read: impl FnOnce(&mut Json<'de>, V) -> Result<V::Value, serde_json::Error>,
    ) -> Result<V::Value, Stop> {
        if !self.path.is_empty() {
            return Err(Stop);
        }
        let outcome = match self.text {
            None => self.request(kind, type_name::<V>(), type_name::<V::Value>(), &visitor),
            Some(text) => {
                let mut json = serde_json::Deserializer::from_slice(text);
                Outcome::Tried(read(&mut json, visitor).map(drop).map_err(|error| error.to_string()))
            }
        };
        self.outcome.replace(outcome);
        Err(Stop)
    }

    fn request(&self, kind: Kind, visitor: &'static str, output_type: &'static str, expects: &dyn Expected) -> Outcome {
        let origin = match visitor {
            name if name.starts_with("serde::") || name.starts_with("serde_core::") => Origin::Serde,
            name if name.contains("::__Visitor") => Origin::Derive,
            _ => Origin::Custom,
        };
        let direct = self.is_direct(output_type);
        let maybe = self.maybe;
        let expects = expects.to_string();
        Outcome::Request(Request {
            kind,
            origin,
            visitor,
            expects,
            output_type,
            declared_type: self.declared_type,
            direct,
            maybe,
        })
    }
}

macro_rules! kinds {
    ($($method:ident($($argument:ident: $of:ty),*) $kind:expr;)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $of,)* visitor: V) -> Result<V::Value, Stop> {
            self.record($kind, visitor, |json, visitor| json.$method($($argument,)* visitor))
        }
    )*};
}

impl<'de> Deserializer<'de> for Prober<'de> {
    type Error = Stop;

    kinds! {
        deserialize_any() Kind::Any;
        deserialize_ignored_any() Kind::Any;
        deserialize_identifier() Kind::Any;
        deserialize_bytes() Kind::Any;
        deserialize_byte_buf() Kind::Any;
        deserialize_bool() Kind::Bool;
        deserialize_i8() Kind::Integer(i8::MIN.into(), i8::MAX as u64);
        deserialize_i16() Kind::Integer(i16::MIN.into(), i16::MAX as u64);
        deserialize_i32() Kind::Integer(i32::MIN.into(), i32::MAX as u64);
        deserialize_i64() Kind::Integer(i64::MIN, i64::MAX as u64);
        deserialize_u8() Kind::Integer(0, u8::MAX.into());
        deserialize_u16() Kind::Integer(0, u16::MAX.into());
        deserialize_u32() Kind::Integer(0, u32::MAX.into());
        deserialize_u64() Kind::Integer(0, u64::MAX);
        deserialize_i128() Kind::Number;
        deserialize_u128() Kind::Number;
        deserialize_f32() Kind::Number;
        deserialize_f64() Kind::Number;
        deserialize_char() Kind::Text;
        deserialize_str() Kind::Text;
        deserialize_string() Kind::Text;
        deserialize_unit() Kind::Null;
        deserialize_unit_struct(name: &'static str) Kind::Null;
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Stop> {
        if self.path.is_empty() && self.text.is_some() {
            return self.record(Kind::Any, visitor, |json, visitor| json.deserialize_option(visitor));
        }
        let output_type = type_name::<V::Value>();
        let direct = self.is_direct(output_type);
        let inner_type = output_type.strip_prefix("core::option::Option<").and_then(|inner| inner.strip_suffix('>'));
        let field = if direct { inner_type.map(unboxed) } else { None };
        let declared_type = match field {
            Some(inner_type) if self.declared_type == output_type => inner_type,
            _ => self.declared_type,
        };
        visitor.visit_some(Prober { declared_type, field, maybe: self.maybe.or(Some(direct)), ..self })
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Stop> {
        // serde_json uses such names for its own special types.
        let is_special = name.starts_with('$');
        let tries_text_here = self.path.is_empty() && self.text.is_some();
        if is_special || tries_text_here {
            return self.record(Kind::Any, visitor, |json, visitor| json.deserialize_newtype_struct(name, visitor));
        }
        let field = if self.is_direct(type_name::<V::Value>()) { Some("") } else { None };
        visitor.visit_newtype_struct(Prober { field, ..self })
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Stop> {
        match self.path {
            [Segment::Item(before), path @ ..] => {
                visitor.visit_seq(Items { before: before.iter(), last: Some(self.descend(path)) })
            }
            _ => self.record(Kind::List, visitor, |json, visitor| json.deserialize_seq(visitor)),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Stop> {
        match self.path {
            [Segment::Item(_), ..] => self.deserialize_seq(visitor),
            _ => self.record(Kind::Tuple(length), visitor, |json, visitor| json.deserialize_tuple(length, visitor)),
        }
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Stop> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Stop> {
        match self.path {
            [key @ (Segment::Field(_) | Segment::Identity(_) | Segment::Key | Segment::Value(_)), path @ ..] => {
                visitor.visit_map(Entry { key: Some(key), prober: Some(self.descend(path)) })
            }
            _ => self.record(Kind::Map, visitor, |json, visitor| json.deserialize_map(visitor)),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        match self.path {
            [Segment::Field(_) | Segment::Identity(_), ..] => self.deserialize_map(visitor),
            _ => self
                .record(Kind::Struct(fields), visitor, |json, visitor| json.deserialize_struct(name, fields, visitor)),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        match self.path {
            [Segment::Variant(name), path @ ..] => visitor.visit_enum(Content { name, value: self.descend(path) }),
            _ => self
                .record(Kind::Enum(variants), visitor, |json, visitor| json.deserialize_enum(name, variants, visitor)),
        }
    }
}

struct Items<'de> {
    before: std::slice::Iter<'de, String>,
    last: Option<Prober<'de>>,
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Stop;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Stop> {
        if let Some(text) = self.before.next() {
            let mut json = serde_json::Deserializer::from_slice(text.as_bytes());
            return seed.deserialize(&mut json).map(Some).map_err(|_| Stop);
        }
        self.last.take().map(|last| last.probe_seed(seed)).transpose()
    }
}

struct Entry<'de> {
    key: Option<&'de Segment>,
    prober: Option<Prober<'de>>,
}

impl<'de> MapAccess<'de> for Entry<'de> {
    type Error = Stop;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Stop> {
        match self.key.take() {
            Some(Segment::Field(name)) => seed.deserialize(StrDeserializer::new(name)).map(Some),
            Some(Segment::Identity(name)) => {
                // A derived `Deserialize` reads a name into an enum that has one variant for each field.
                let field = seed.deserialize(StrDeserializer::<Stop>::new(name))?;
                let identity = format!("{:?}", std::mem::discriminant(&field));
                self.prober.take().ok_or(Stop)?.outcome.replace(Outcome::Identity(identity));
                Err(Stop)
            }
            Some(Segment::Key) => self.prober.take().ok_or(Stop)?.probe_seed(seed).map(Some),
            Some(Segment::Value(key)) => {
                seed.deserialize(&mut serde_json::Deserializer::from_str(key)).map(Some).map_err(|_| Stop)
            }
            _ => Ok(None),
        }
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Stop> {
        self.prober.take().ok_or(Stop)?.probe_seed(seed)
    }
}

struct Content<'de> {
    name: &'static str,
    value: Prober<'de>,
}

impl<'de> EnumAccess<'de> for Content<'de> {
    type Error = Stop;
    type Variant = Prober<'de>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Prober<'de>), Stop> {
        Ok((seed.deserialize(StrDeserializer::<Stop>::new(self.name))?, self.value))
    }
}

impl<'de> VariantAccess<'de> for Prober<'de> {
    type Error = Stop;

    fn unit_variant(self) -> Result<(), Stop> {
        self.record(Kind::Nothing, de::IgnoredAny, |json, visitor| json.deserialize_unit(visitor)).map(drop)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Stop> {
        self.probe_seed(seed)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Stop> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Stop> {
        self.deserialize_struct("", fields, visitor)
    }
}
