//! Watches what a type asks for while it is read: the kind of each value, the names of its fields and variants.
//!
//! Knows how serde_json answers each of these questions, and no shape. Beside what serde itself and its derives read,
//! it gives a type no values that somebody made up: such a type may not expect them.

use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Expected, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};
use std::any::type_name;
use std::cell::RefCell;
use std::fmt;

/// A way from a value to one within it.
#[derive(Debug, Clone)]
pub(super) enum Inner {
    /// To the value of the field, or of an entry, with this name.
    Field(&'static str),
    /// To the item behind these.
    Item(Vec<String>),
    /// To the content of the variant with this name.
    Variant(&'static str),
}

/// What a type asks for at one place.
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
    /// A variant without content.
    Nothing,
}

/// Who wrote the code that takes the value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Author {
    Serde,
    Derive,
    Somebody,
}

/// What was seen.
#[derive(Debug, Clone)]
pub(super) struct Asked {
    pub(super) kind: Kind,
    pub(super) author: Author,
    /// The code that takes the value.
    pub(super) visitor: &'static str,
    /// What it says it expects.
    pub(super) expects: String,
    /// The type that it makes.
    pub(super) makes: &'static str,
    /// Whether that is the type of the field, so that no other code turns it into that.
    pub(super) direct: bool,
    /// Whether `null` is taken as well; then whether that is `direct`.
    pub(super) maybe: Option<bool>,
}

#[derive(Debug, Clone)]
pub(super) enum Answer {
    /// The type does not lead there.
    Lost,
    Asked(Asked),
    /// Whether a text was read there; else serde's words.
    Tried(Result<(), String>),
}

/// Goes to a place in a `T`, and says what it asks for there; or, with a text, whether it reads that. Nothing leaves
/// the place: code around it gets an error.
pub(super) fn watch<T: DeserializeOwned>(path: &[Inner], text: Option<&str>) -> Answer {
    let answer = RefCell::new(Answer::Lost);
    let text = text.map(str::as_bytes);
    drop(T::deserialize(Watcher { path, text, field: Some(unboxed(type_name::<T>())), maybe: None, answer: &answer }));
    answer.into_inner()
}

/// A box is read like what is in it.
fn unboxed(name: &'static str) -> &'static str {
    name.strip_prefix("alloc::boxed::Box<").and_then(|inner| inner.strip_suffix('>')).map_or(name, unboxed)
}

type Json<'de> = serde_json::Deserializer<serde_json::de::SliceRead<'de>>;

struct Watcher<'de> {
    path: &'de [Inner],
    text: Option<&'de [u8]>,
    /// The type of the field, as far as it is known; none where other code already stands between them.
    field: Option<&'static str>,
    maybe: Option<bool>,
    answer: &'de RefCell<Answer>,
}

/// The end of the way.
#[derive(Debug)]
struct Stop;

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("only its shape was looked at")
    }
}

impl std::error::Error for Stop {}

impl de::Error for Stop {
    fn custom<T: fmt::Display>(_: T) -> Stop {
        Stop
    }
}

impl<'de> Watcher<'de> {
    fn is_direct(&self, makes: &str) -> bool {
        self.field.is_some_and(|field| field.is_empty() || field == makes)
    }

    fn within(self, path: &'de [Inner], field: &'static str) -> Watcher<'de> {
        Watcher { path, field: Some(unboxed(field)), maybe: None, ..self }
    }

    /// The place is reached.
    fn here<V: Visitor<'de>>(
        self,
        kind: Kind,
        visitor: V,
        read: impl FnOnce(&mut Json<'de>, V) -> Result<V::Value, serde_json::Error>,
    ) -> Result<V::Value, Stop> {
        if !self.path.is_empty() {
            return Err(Stop);
        }
        let answer = match self.text {
            None => self.asked(kind, type_name::<V>(), type_name::<V::Value>(), &visitor),
            Some(text) => {
                let mut json = serde_json::Deserializer::from_slice(text);
                Answer::Tried(read(&mut json, visitor).map(drop).map_err(|error| error.to_string()))
            }
        };
        self.answer.replace(answer);
        Err(Stop)
    }

    fn asked(&self, kind: Kind, visitor: &'static str, makes: &'static str, expects: &dyn Expected) -> Answer {
        let author = match visitor {
            name if name.starts_with("serde::") || name.starts_with("serde_core::") => Author::Serde,
            name if name.contains("::__Visitor") => Author::Derive,
            _ => Author::Somebody,
        };
        let (direct, maybe, expects) = (self.is_direct(makes), self.maybe, expects.to_string());
        Answer::Asked(Asked { kind, author, visitor, expects, makes, direct, maybe })
    }
}

macro_rules! kinds {
    ($($method:ident($($argument:ident: $of:ty),*) $kind:expr;)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $of,)* visitor: V) -> Result<V::Value, Stop> {
            self.here($kind, visitor, |json, visitor| json.$method($($argument,)* visitor))
        }
    )*};
}

impl<'de> Deserializer<'de> for Watcher<'de> {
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
            return self.here(Kind::Any, visitor, |json, visitor| json.deserialize_option(visitor));
        }
        let makes = type_name::<V::Value>();
        let direct = self.is_direct(makes);
        let some = makes.strip_prefix("core::option::Option<").and_then(|inner| inner.strip_suffix('>'));
        let field = some.filter(|_| direct).map(unboxed);
        visitor.visit_some(Watcher { field, maybe: self.maybe.or(Some(direct)), ..self })
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Stop> {
        // serde_json reads some types of its own under such names.
        if name.starts_with('$') || (self.path.is_empty() && self.text.is_some()) {
            return self.here(Kind::Any, visitor, |json, visitor| json.deserialize_newtype_struct(name, visitor));
        }
        let field = self.is_direct(type_name::<V::Value>()).then_some("");
        visitor.visit_newtype_struct(Watcher { field, ..self })
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Stop> {
        match self.path {
            [Inner::Item(before), path @ ..] => {
                visitor.visit_seq(Items { before: before.iter(), last: Some(self.within(path, "")) })
            }
            _ => self.here(Kind::List, visitor, |json, visitor| json.deserialize_seq(visitor)),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Stop> {
        match self.path {
            [Inner::Item(_), ..] => self.deserialize_seq(visitor),
            _ => self.here(Kind::Tuple(length), visitor, |json, visitor| json.deserialize_tuple(length, visitor)),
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
            [Inner::Field(name), path @ ..] => {
                visitor.visit_map(Entry { name: Some(name), value: Some(self.within(path, "")) })
            }
            _ => self.here(Kind::Map, visitor, |json, visitor| json.deserialize_map(visitor)),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        match self.path {
            [Inner::Field(_), ..] => self.deserialize_map(visitor),
            _ => {
                self.here(Kind::Struct(fields), visitor, |json, visitor| json.deserialize_struct(name, fields, visitor))
            }
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        match self.path {
            [Inner::Variant(name), path @ ..] => visitor.visit_enum(Content { name, value: self.within(path, "") }),
            _ => {
                self.here(Kind::Enum(variants), visitor, |json, visitor| json.deserialize_enum(name, variants, visitor))
            }
        }
    }
}

struct Items<'de> {
    before: std::slice::Iter<'de, String>,
    last: Option<Watcher<'de>>,
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Stop;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Stop> {
        if let Some(text) = self.before.next() {
            let mut json = serde_json::Deserializer::from_slice(text.as_bytes());
            return seed.deserialize(&mut json).map(Some).map_err(|_| Stop);
        }
        let Some(last) = self.last.take() else { return Ok(None) };
        let path = last.path;
        seed.deserialize(last.within(path, type_name::<S::Value>())).map(Some)
    }
}

struct Entry<'de> {
    name: Option<&'static str>,
    value: Option<Watcher<'de>>,
}

impl<'de> MapAccess<'de> for Entry<'de> {
    type Error = Stop;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Stop> {
        self.name.take().map(|name| seed.deserialize(StrDeserializer::new(name))).transpose()
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Stop> {
        let value = self.value.take().ok_or(Stop)?;
        let path = value.path;
        seed.deserialize(value.within(path, type_name::<S::Value>()))
    }
}

struct Content<'de> {
    name: &'static str,
    value: Watcher<'de>,
}

impl<'de> EnumAccess<'de> for Content<'de> {
    type Error = Stop;
    type Variant = Watcher<'de>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Watcher<'de>), Stop> {
        Ok((seed.deserialize(StrDeserializer::<Stop>::new(self.name))?, self.value))
    }
}

impl<'de> VariantAccess<'de> for Watcher<'de> {
    type Error = Stop;

    fn unit_variant(self) -> Result<(), Stop> {
        self.here(Kind::Nothing, de::IgnoredAny, |json, visitor| json.deserialize_unit(visitor)).map(drop)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Stop> {
        let path = self.path;
        seed.deserialize(self.within(path, type_name::<S::Value>()))
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Stop> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Stop> {
        self.deserialize_struct("", fields, visitor)
    }
}
