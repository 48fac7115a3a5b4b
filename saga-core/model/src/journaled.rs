//! The trait for values that can be stored in a journal.

use crate::payload::{Payload, PayloadError};
use crate::shape::{JsonShape, Schemas};
use crate::value_tree::ValueTree;
use serde::{Serialize, de::DeserializeOwned};

/// A value that can be written to the journal and read back. It is implemented for every type that implements
/// `Serialize` and `DeserializeOwned`, so you never implement it yourself.
///
/// It deliberately has no supertraits. With them, the compiler would report each missing serde trait separately instead
/// of this trait's single message.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be journaled",
    label = "this is kept in the journal and read back from it",
    note = "if it is your own type, add `#[derive(serde::Serialize, serde::Deserialize)]` to it (`cargo add serde --features derive`); otherwise convert it to a type that implements both traits"
)]
pub trait Journaled: Sized {
    /// Serializes the value.
    fn journal(&self) -> Result<Payload, PayloadError>;

    /// Serializes a slice as one payload.
    fn journal_items(items: &[Self]) -> Result<Payload, PayloadError>;

    /// Deserializes a value from JSON.
    fn recall(bytes: &[u8]) -> Result<Self, PayloadError>;

    /// Deserializes values from a JSON array.
    fn recall_items(bytes: &[u8]) -> Result<Vec<Self>, PayloadError>;

    /// Returns the shape of the type's JSON, which is used to validate operator input.
    #[doc(hidden)]
    fn shape(_: &Schemas) -> JsonShape {
        JsonShape::Any
    }

    /// Serializes the value in the form in which it is compared.
    #[doc(hidden)]
    fn value_tree(&self) -> Option<ValueTree> {
        Some(ValueTree::untyped(self.journal().ok()?.bytes()))
    }
}

#[diagnostic::do_not_recommend]
impl<T: Serialize + DeserializeOwned> Journaled for T {
    fn journal(&self) -> Result<Payload, PayloadError> {
        Payload::written(self)
    }

    fn journal_items(items: &[Self]) -> Result<Payload, PayloadError> {
        Payload::written(items)
    }

    fn recall(bytes: &[u8]) -> Result<Self, PayloadError> {
        crate::payload::decoded(bytes)
    }

    fn recall_items(bytes: &[u8]) -> Result<Vec<Self>, PayloadError> {
        crate::payload::decoded(bytes)
    }

    fn shape(schemas: &Schemas) -> JsonShape {
        JsonShape::infer::<T>(schemas)
    }

    fn value_tree(&self) -> Option<ValueTree> {
        ValueTree::of(self)
    }
}

/// Returns whether every value of the type is known to round-trip. Type names are not stable, but a missed match only
/// costs an unnecessary check.
fn always_round_trips<T>() -> bool {
    matches!(std::any::type_name::<T>(), "()" | "bool" | "u32" | "u64" | "i32" | "i64" | "alloc::string::String")
}

impl Payload {
    /// Serializes a value. Its size is checked later, when the payload is stored.
    pub fn of<T: Journaled>(value: &T) -> Result<Payload, PayloadError> {
        value.journal()
    }

    /// Serializes the value of a key, so that equal sets and maps have equal JSON.
    ///
    /// Stores keep the result, so any other value must keep its plain JSON.
    #[doc(hidden)]
    pub fn of_key<T: Serialize + ?Sized>(value: &T) -> Result<Payload, PayloadError> {
        let plain = Payload::written(value)?;
        // JSON without a comma has no collection of two or more elements, so it has only one order.
        if plain.bytes().contains(&b',')
            && let Some(tree) = ValueTree::of_key(value)
            && let Some(json) = tree.ordered_json()
        {
            return Ok(Payload::from_bytes(json.into_bytes()));
        }
        Ok(plain)
    }

    /// Serializes a value, and verifies that it can be deserialized. Without this check, a lossy value, such as a NaN
    /// that is written as `null`, would cause no error until the replay after a crash.
    #[doc(hidden)]
    pub fn round_tripped<T: Journaled>(value: &T) -> Result<Payload, PayloadError> {
        let payload = Payload::of(value)?;
        if always_round_trips::<T>() {
            return Ok(payload);
        }
        let is_same_variant = std::mem::discriminant(&payload.read::<T>()?) == std::mem::discriminant(value);
        if !is_same_variant {
            let reason = "it is read back as another variant: the JSON must distinguish the variants, as it does \
                 without `untagged`";
            return Err(PayloadError::Decode { what: std::any::type_name::<T>(), why: reason.to_owned() });
        }
        Ok(payload)
    }

    /// Deserializes the value. Fails if the JSON is not a `T`, or if the payload has not been decoded.
    pub fn read<T: Journaled>(&self) -> Result<T, PayloadError> {
        T::recall(self.plain()?)
    }
}
