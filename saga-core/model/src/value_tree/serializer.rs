//! Serializes a value into a tree that has the structure of its JSON.

use super::tree::{Key, ValueTree};
use serde::ser::{self, Error as _, Serialize};
use serde_json::{Error, Result};
use std::any::type_name;
use std::collections::BTreeMap;

impl ValueTree {
    /// Serializes a value, if it can be serialized.
    pub(crate) fn of<T: Serialize + ?Sized>(value: &T) -> Option<ValueTree> {
        value.serialize(TreeSerializer::Value).ok()
    }

    /// Like [`ValueTree::of`], but takes each collection whose type serde hides for a hash table. Otherwise equal
    /// values could be different keys.
    pub(crate) fn of_key<T: Serialize + ?Sized>(value: &T) -> Option<ValueTree> {
        value.serialize(TreeSerializer::Key).ok()
    }
}

/// Returns whether the type is a hash table, or an iterator over one.
///
/// Serde's data model has no sets, but a collection passes itself to `collect_seq`. Type names are not stable: after a
/// missed match, a set is compared like a list, which can report a false difference but never hides one.
fn is_hash_table(type_name: &str) -> bool {
    let collection = type_name.split('<').find(|path| !path.starts_with("core::iter::")).unwrap_or_default();
    ["::HashSet", "::HashMap"].iter().any(|name| collection.ends_with(name))
        || collection.trim_start_matches('&').starts_with("std::collections::hash::")
}

/// Returns whether the type is serde's buffer, or a list of them. Serde buffers the fields of a tuple or struct variant
/// that is flattened or inside a tagged enum.
fn is_buffered(type_name: &str) -> bool {
    let item = type_name.strip_prefix("&alloc::vec::Vec<").unwrap_or(type_name);
    item.starts_with("serde::") && item.trim_end_matches('>').ends_with("::Content")
}

fn in_variant(variant: Option<&str>, value: ValueTree) -> ValueTree {
    match variant {
        Some(variant) => ValueTree::Object(BTreeMap::from([(variant.to_owned(), (Key::Data, value))])),
        None => value,
    }
}

/// Returns the text of a scalar without quotes, as JSON has it in a key.
fn unquoted(tree: ValueTree) -> Result<String> {
    match tree {
        ValueTree::Scalar(json) => Ok(serde_json::from_str(&json).unwrap_or(json)),
        _ => Err(Error::custom("key must be a string")),
    }
}

/// The mode of serialization: `Value` for `ValueTree::of`, and `Key` for `ValueTree::of_key`.
#[derive(Clone, Copy, Default, PartialEq)]
enum TreeSerializer {
    #[default]
    Value,
    Key,
    /// Serializes a buffered variant of a key. If it is a list, that has the variant's fields, whose order matters.
    VariantOfKey,
}

impl TreeSerializer {
    /// Returns the serializer for the parts of a value.
    fn inner(self) -> TreeSerializer {
        if self == TreeSerializer::Value { self } else { TreeSerializer::Key }
    }

    fn items(self) -> Items {
        Items { serializer: self.inner(), ..Items::default() }
    }

    fn members(self) -> Members {
        Members { serializer: self.inner(), ..Members::default() }
    }
}

macro_rules! scalars {
    ($($method:ident $Type:ty),*) => {$(
        fn $method(self, value: $Type) -> Result<ValueTree> {
            serde_json::to_string(&value).map(ValueTree::Scalar)
        }
    )*};
}

impl ser::Serializer for TreeSerializer {
    type Ok = ValueTree;
    type Error = Error;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Members;
    type SerializeStruct = Members;
    type SerializeStructVariant = Members;

    scalars! {
        serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128,
        serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128,
        serialize_f32 f32, serialize_f64 f64, serialize_bool bool, serialize_char char, serialize_str &str
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<ValueTree> {
        self.collect_seq(bytes)
    }

    fn serialize_none(self) -> Result<ValueTree> {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<ValueTree> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<ValueTree> {
        Ok(ValueTree::Scalar("null".to_owned()))
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<ValueTree> {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<ValueTree> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<ValueTree> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<ValueTree> {
        Ok(in_variant(Some(variant), value.serialize(self)?))
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, collection: I) -> Result<ValueTree> {
        let mut items = Vec::new();
        for item in collection {
            items.push(item.serialize(self.inner())?);
        }
        let is_set = is_hash_table(type_name::<I>()) || (self == TreeSerializer::Key && is_buffered(type_name::<I>()));
        Ok(if is_set { ValueTree::set(items) } else { ValueTree::List(items) })
    }

    fn collect_map<K: Serialize, V: Serialize, I: IntoIterator<Item = (K, V)>>(self, map: I) -> Result<ValueTree> {
        let mut members = Members { is_hashed: is_hash_table(type_name::<I>()), ..self.members() };
        map.into_iter().try_for_each(|(key, value)| ser::SerializeMap::serialize_entry(&mut members, &key, &value))?;
        ser::SerializeMap::end(members)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items> {
        Ok(self.items())
    }

    fn serialize_tuple(self, _: usize) -> Result<Items> {
        Ok(self.items())
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items> {
        Ok(self.items())
    }

    fn serialize_tuple_variant(self, _: &'static str, _: u32, variant: &'static str, _: usize) -> Result<Items> {
        Ok(Items { variant: Some(variant), ..self.items() })
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Members> {
        // A struct with `flatten` is a map of unknown length, into which serde merges a flattened map.
        Ok(Members { is_hashed: self != TreeSerializer::Value && length.is_none(), ..self.members() })
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Members> {
        Ok(Members { is_raw: name.starts_with("$serde_json::"), ..self.members() })
    }

    fn serialize_struct_variant(self, _: &'static str, _: u32, variant: &'static str, _: usize) -> Result<Members> {
        Ok(Members { variant: Some(variant), ..self.members() })
    }
}

#[derive(Default)]
struct Items {
    serializer: TreeSerializer,
    variant: Option<&'static str>,
    items: Vec<ValueTree>,
}

macro_rules! sequences {
    ($($Trait:ident $method:ident),*) => {$(
        impl ser::$Trait for Items {
            type Ok = ValueTree;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<()> {
                self.items.push(item.serialize(self.serializer)?);
                Ok(())
            }

            fn end(self) -> Result<ValueTree> {
                Ok(in_variant(self.variant, ValueTree::List(self.items)))
            }
        }
    )*};
}

sequences! {
    SerializeSeq serialize_element, SerializeTuple serialize_element,
    SerializeTupleStruct serialize_field, SerializeTupleVariant serialize_field
}

#[derive(Default)]
struct Members {
    serializer: TreeSerializer,
    variant: Option<&'static str>,
    /// Whether the only member holds JSON text, which is how a `RawValue` and an exact number serialize themselves.
    is_raw: bool,
    is_hashed: bool,
    members: BTreeMap<String, (Key, ValueTree)>,
    next: Option<(String, Key)>,
}

impl Members {
    fn add(&mut self, value: Result<ValueTree>) -> Result<()> {
        let (name, key) = self.next.take().ok_or_else(|| Error::custom("a value has no key"))?;
        self.members.insert(name, (key, value?));
        Ok(())
    }
}

impl ser::SerializeMap for Members {
    type Ok = ValueTree;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, name: &T) -> Result<()> {
        // A struct with a flattened field is serialized as a map. No real map can have unsized keys.
        let is_flattened = type_name::<T>() == "str";
        // The entries of a map in a tagged enum follow its tag.
        self.is_hashed |= self.serializer == TreeSerializer::Key && (is_flattened || is_buffered(type_name::<T>()));
        let data = if self.is_hashed { Key::Hashed } else { Key::Data };
        let key = if is_flattened { Key::Flattened } else { data };
        self.next = Some((unquoted(name.serialize(self.serializer)?)?, key));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        let is_variant = self.serializer == TreeSerializer::Key
            && matches!(self.next, Some((_, Key::Flattened)))
            && is_buffered(type_name::<T>());
        self.add(value.serialize(if is_variant { TreeSerializer::VariantOfKey } else { self.serializer }))
    }

    fn end(mut self) -> Result<ValueTree> {
        if self.is_raw
            && let Some((_, (_, json))) = self.members.pop_first()
        {
            return Ok(ValueTree::untyped(unquoted(json)?.as_bytes()));
        }
        Ok(in_variant(self.variant, ValueTree::Object(self.members)))
    }
}

macro_rules! structs {
    ($($Trait:ident),*) => {$(
        impl ser::$Trait for Members {
            type Ok = ValueTree;
            type Error = Error;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<()> {
                self.next = Some((name.to_owned(), Key::Field));
                self.add(value.serialize(self.serializer))
            }

            fn end(self) -> Result<ValueTree> {
                ser::SerializeMap::end(self)
            }
        }
    )*};
}

structs!(SerializeStruct, SerializeStructVariant);
