//! What can stand in the journal. Decides one word for it, so that the compiler has one message where it is missing.

use crate::payload::{Payload, PayloadError};
use crate::shape::JsonShape;
use serde::{Serialize, de::DeserializeOwned};

/// Something that can be written to the journal and read back: it has serde's `Serialize` and `Deserialize`, and owns
/// what it holds. Implemented for every such type; there is nothing to do by hand.
///
/// It has no supertraits on purpose: with them the compiler would report each of serde's traits by itself, in its own
/// words.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be journaled",
    label = "this is kept in the journal and read back from it",
    note = "if it is your own type, add `#[derive(serde::Serialize, serde::Deserialize)]` to it (`cargo add serde --features derive`); otherwise convert it to one that has these"
)]
pub trait Journaled: Sized {
    /// Writes it.
    ///
    /// # Errors
    /// When serde refuses it.
    fn journal(&self) -> Result<Payload, PayloadError>;

    /// Writes several, as one value.
    ///
    /// # Errors
    /// When serde refuses one.
    fn journal_items(items: &[Self]) -> Result<Payload, PayloadError>;

    /// Reads it.
    ///
    /// # Errors
    /// When the bytes are something else.
    fn recall(bytes: &[u8]) -> Result<Self, PayloadError>;

    /// Reads several.
    ///
    /// # Errors
    /// When the bytes are something else.
    fn recall_items(bytes: &[u8]) -> Result<Vec<Self>, PayloadError>;

    /// The shape of its JSON, for people who type one.
    #[doc(hidden)]
    fn shape() -> JsonShape {
        JsonShape::Any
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

    fn shape() -> JsonShape {
        JsonShape::of::<T>()
    }
}

/// Whether the type itself proves that each of its values is read back. If a compiler names one of these otherwise, its
/// values are read back too.
fn always_reads_back<T>() -> bool {
    matches!(std::any::type_name::<T>(), "()" | "bool" | "u32" | "u64" | "i32" | "i64" | "alloc::string::String")
}

impl Payload {
    /// Writes a value.
    ///
    /// # Errors
    /// When serde refuses the value. Its size is checked when it is about to be stored.
    pub fn of<T: Journaled>(value: &T) -> Result<Payload, PayloadError> {
        value.journal()
    }

    /// Writes a value and reads it back: what would be lost only after a crash (a NaN is written as `null`) is refused
    /// now.
    ///
    /// # Errors
    /// As [`Payload::of`] and [`Payload::read`].
    #[doc(hidden)]
    pub fn round_tripped<T: Journaled>(value: &T) -> Result<Payload, PayloadError> {
        let payload = Payload::of(value)?;
        if !always_reads_back::<T>() && std::mem::discriminant(&payload.read::<T>()?) != std::mem::discriminant(value) {
            let why =
                "it is read back as another variant: its JSON has to tell them apart, as it does without `untagged`"
                    .to_owned();
            return Err(PayloadError::Decode { what: std::any::type_name::<T>(), why });
        }
        Ok(payload)
    }

    /// Reads a value.
    ///
    /// # Errors
    /// When the text is not a `T`, or not yet decoded.
    pub fn read<T: Journaled>(&self) -> Result<T, PayloadError> {
        T::recall(self.plain()?)
    }
}
