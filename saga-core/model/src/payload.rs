//! Payloads: the serialized inputs, outputs and errors in a journal, preserved byte for byte.
//!
//! A payload is stored as JSON text, so that it is readable in the database, or as the output of the user's codec.
//! Errors from this module never quote a value.

use crate::canonical::canonical;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::de::value::SeqAccessDeserializer;
use serde::{Serialize, de::DeserializeOwned};
use sha2::{Digest, Sha256};
use std::fmt;
use std::sync::Arc;

/// The maximum size of a payload as it is stored: 1 MiB. A larger one is rejected before anything is stored.
pub const LARGEST_PAYLOAD: usize = 1 << 20;

/// A journaled value: JSON text exactly as it was serialized. `Debug` shows only the size, to keep it out of logs.
///
/// With a codec, a payload also holds the encoded bytes, which are stored instead of the JSON. A payload that was
/// loaded but not yet decoded has only the encoded bytes. One that is still in the blob store, or in pieces, has
/// neither form.
///
/// Inputs, outputs, errors, signals, answers, published state, and the results of `now` and `new_uuid` are payloads.
///
/// # Values that several steps receive
///
/// A large value is stored once per run. Suppose that a step receives a document unchanged from the run's input, an
/// output, a signal or an earlier step's inputs. The step's journal entry then refers to the earlier entry. The value
/// can have another parameter name, or be a field or an item of a parameter. A child has its own journal, and its own
/// copy. "Limits and defaults" in the book says which values count as large.
///
/// Steps and undos still get the whole inputs, and the size limit applies to the whole. Operators see the whole inputs
/// too, but with a placeholder for a value whose earlier entry is in a blob store.
///
/// SQL queries, exports and `Store::journal` return the stored form, `{"pieces": <payload>}`. That payload has a `list`
/// of pieces, and the `sha256` of their concatenation. Each piece is a literal text, or a byte range
/// `{"entry", "start", "length"}` in the JSON of an earlier payload.
#[derive(Clone)]
pub struct Payload {
    plain: Option<Arc<[u8]>>,
    coded: Option<Arc<[u8]>>,
}

/// An error from serializing, encoding or reading a payload. It never quotes the value or its encoded form.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PayloadError {
    /// Serialization failed.
    #[error("{what} cannot be journaled: {why}")]
    Encode {
        /// The name of the type.
        what: &'static str,
        /// The reason that serialization failed.
        why: String,
    },
    /// The stored JSON cannot be deserialized as this type.
    #[error("the journaled text is not a {what}: {why}")]
    Decode {
        /// The name of the type.
        what: &'static str,
        /// The problem and its position, without the offending value.
        why: String,
    },
    /// The codec failed to encode the payload.
    #[error("{what} cannot be encoded: {why}")]
    Uncodable {
        /// A description of the payload.
        what: &'static str,
        /// The codec's error message.
        why: String,
    },
    /// The stored bytes cannot be decoded: no codec is set, or they were written with a different codec or key.
    #[error("a stored payload cannot be decoded: {why}")]
    Undecodable {
        /// The codec's error message.
        why: String,
    },
    /// The payload is larger than [`LARGEST_PAYLOAD`].
    #[error(
        "{what} takes {size} bytes in the journal; the limit is {LARGEST_PAYLOAD}: store it elsewhere and journal a reference"
    )]
    TooLarge {
        /// The name of the type.
        what: &'static str,
        /// The size in bytes.
        size: usize,
    },
    /// The payload is too large to hold in memory as one value, even with a blob store.
    #[error(
        "{what} takes {size} bytes; the limit with a blob store is {limit}: write it in pieces, with `cx.write_blob()`"
    )]
    TooLargeForMemory {
        /// The name of the type.
        what: &'static str,
        /// The size in bytes.
        size: usize,
        /// The maximum size in bytes.
        limit: usize,
    },
}

/// The error of a codec. Its message is logged and shown to operators, so it must not contain a payload.
pub type CodecError = Box<dyn std::error::Error + Send + Sync>;

/// Encrypts, compresses or signs payloads before they are stored: inputs, outputs, errors, signals and generated
/// values. Pass the same codec to `EngineBuilder::codec` and `Client::with_codec` in every process that uses the store.
///
/// - The engine calls both functions on its own threads, between commits: they should not block.
/// - `decode` must return exactly the bytes that `encode` got. `encode` may return different bytes each time, as a
///   cipher with a random nonce does.
/// - After a key rotation, the codec must still decode old payloads. It can identify the key by a leading byte.
/// - Payloads that were stored before a codec was set are read unchanged. An encoded payload is stored as
///   `{"coded": "<Base64>"}`.
///
/// # Without the right codec
///
/// A wrong encryption key or damaged data quarantines the run until the key is restored. Operators see the codec's
/// error, and nothing is overwritten. A client with the wrong key or no codec gets [`PayloadError::Undecodable`].
///
/// Operators without the codec see only that a value is encoded. If the workers have a codec, or the run is encoded,
/// such operators cannot send signals, enter values, report outputs or start runs, because their input would be stored
/// in plain text. Pass the codec to `OperatorClient::with_codec`, or build the command with it, as the crate `saga-cli`
/// describes.
///
/// # Run keys
///
/// Run keys work with a codec. A repeated start costs one extra read, to decode the stored input and compare it. The
/// store keeps no digest of an encoded input, because an attacker could test guesses against it.
pub trait PayloadCodec: Send + Sync + 'static {
    /// Encodes a payload for storage.
    ///
    /// # Errors
    /// Returns an error if the payload cannot be encoded. Nothing is stored in that case.
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError>;

    /// Decodes a payload.
    ///
    /// # Errors
    /// Returns an error if the payload cannot be decoded, because the key is wrong or the bytes were modified. A run
    /// that needs the payload is quarantined.
    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError>;
}

impl Payload {
    /// Serializes a value whose type need not be deserializable, such as a `str`.
    #[doc(hidden)]
    pub fn written<T: Serialize + ?Sized>(value: &T) -> Result<Payload, PayloadError> {
        let mut text = Vec::with_capacity(128);
        encoded(&mut text, value)?;
        Ok(Payload::from_bytes(text))
    }

    /// Returns a copy with these encoded bytes.
    #[doc(hidden)]
    pub fn with_coded(&self, coded: Vec<u8>) -> Payload {
        Payload { plain: self.plain.clone(), coded: Some(coded.into()) }
    }

    /// Returns a copy with this decoded JSON.
    #[doc(hidden)]
    pub fn with_plain(&self, plain: Vec<u8>) -> Payload {
        Payload { plain: Some(plain.into()), coded: self.coded.clone() }
    }

    /// Returns the encoded bytes, if the payload has them.
    #[doc(hidden)]
    pub fn coded(&self) -> Option<&[u8]> {
        self.coded.as_deref()
    }

    /// Returns the JSON. Fails if the payload has not been decoded, or not been loaded from the blob store.
    #[doc(hidden)]
    pub fn plain(&self) -> Result<&[u8], PayloadError> {
        let reason = match self.coded {
            Some(_) => "it was written with a codec, and none is set here",
            None => "it is in a blob store, but no blob store is configured",
        };
        self.plain.as_deref().ok_or_else(|| PayloadError::Undecodable { why: reason.to_owned() })
    }

    /// Returns the JSON as bytes, or an empty slice if the payload has not been decoded.
    pub fn bytes(&self) -> &[u8] {
        self.plain.as_deref().unwrap_or_default()
    }

    /// Creates a payload from JSON text.
    pub fn from_bytes(bytes: impl Into<Arc<[u8]>>) -> Payload {
        Payload { plain: Some(bytes.into()), coded: None }
    }

    /// Returns the JSON for display. Invalid UTF-8 is replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(self.bytes()).into_owned()
    }

    /// Returns a digest that does not depend on the order of object keys. Numbers compare by their digits: `10` and
    /// `10.0` differ.
    pub fn digest(&self) -> String {
        let canonical = canonical(self.bytes());
        let bytes = canonical.as_deref().unwrap_or(self.bytes());
        hex(&Sha256::digest(bytes))
    }

    /// Returns whether both payloads have the same bytes, or the same JSON apart from key order and whitespace.
    pub fn same_value(&self, other: &Payload) -> bool {
        self == other || canonical(self.bytes()).is_some_and(|own| Some(own) == canonical(other.bytes()))
    }
}

/// Appends the JSON of `value` to `text`.
pub fn encoded<T: Serialize + ?Sized>(text: &mut Vec<u8>, value: &T) -> Result<(), PayloadError> {
    let unwritable = |error| PayloadError::Encode { what: std::any::type_name::<T>(), why: unwritable(&error) };
    serde_json::to_writer(text, value).map_err(unwritable)
}

/// Deserializes a value from JSON.
pub fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, PayloadError> {
    let unreadable = |error| PayloadError::Decode { what: std::any::type_name::<T>(), why: unreadable(&error) };
    serde_json::from_slice(bytes).map_err(unreadable)
}

/// Describes a deserialization error and its position. serde's own message quotes the value, which must not reach logs
/// or operators.
pub fn unreadable(error: &serde_json::Error) -> String {
    use serde_json::error::Category;
    let what = match error.classify() {
        Category::Data => {
            if let Some(field) = field_after(error, "missing field `") {
                return format!(
                    "it has no field `{field}`: remove `skip_serializing`, and serialize and deserialize the field \
                     under the same name; if it is new or optional, add `#[serde(default)]`"
                );
            }
            if let Some(field) = field_after(error, "duplicate field `") {
                return format!(
                    "it has the field `{field}` twice: remove an `alias` that merges two fields, or rename one that \
                     `#[serde(flatten)]` puts on the level of the other"
                );
            }
            if error.to_string().starts_with(NO_SCHEDULE) {
                return NO_SCHEDULE.to_owned();
            }
            "something else stands"
        }
        Category::Eof => "unexpected end of input",
        Category::Syntax | Category::Io => "invalid JSON",
    };
    format!("{what} at line {} column {}", error.line(), error.column())
}

/// The error for a `ScheduledTime` that is not a string. It quotes no value, so it is passed on unchanged.
pub(crate) const NO_SCHEDULE: &str =
    "expected a time such as `2026-04-01T00:00:00+02:00`; only a schedule replaces `ScheduledTime::EACH`";

/// Extracts the field name that follows `prefix` in serde's message. The name belongs to the type, not to the value.
fn field_after(error: &serde_json::Error, prefix: &str) -> Option<String> {
    let message = error.to_string();
    message.strip_prefix(prefix)?.split_once('`').map(|(field, _)| field.to_owned())
}

/// Describes a serialization error. Only serde's own messages are passed on: a custom `Serialize` may quote the value.
pub fn unwritable(error: &serde_json::Error) -> String {
    const KNOWN: [&str; 2] = ["key must be a string", "float key must be finite (got NaN or +/-inf)"];
    let message = error.to_string();
    if KNOWN.contains(&message.as_str()) { message } else { "its type cannot be serialized as JSON".to_owned() }
}

/// Compares the JSON, or the encoded bytes if either payload has not been decoded.
impl PartialEq for Payload {
    fn eq(&self, other: &Payload) -> bool {
        match (&self.plain, &other.plain) {
            (Some(left), Some(right)) => left == right,
            _ => self.coded.is_some() && self.coded == other.coded,
        }
    }
}

impl Eq for Payload {}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.plain {
            Some(plain) => write!(f, "Payload({} bytes)", plain.len()),
            None => f.write_str("Payload(coded)"),
        }
    }
}

/// The key of the encoded bytes in a serialized payload. A plain payload is a string or an array, never an object.
const CODED: &str = "coded";

/// The key of the blob reference that replaces a large payload.
pub const LARGE: &str = "large";

/// The key of the pieces that replace a step's inputs if earlier entries contain large parts of them.
pub(crate) const PIECES: &str = "pieces";

impl Serialize for Payload {
    /// Serializes the JSON as a string, so that entries stay readable and byte-exact. An encoded payload becomes an
    /// object with a Base64 string.
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some(coded) = &self.coded {
            return serializer.collect_map([(CODED, BASE64.encode(coded))]);
        }
        match std::str::from_utf8(self.plain().map_err(serde::ser::Error::custom)?) {
            Ok(text) => serializer.serialize_str(text),
            Err(_) => serializer.collect_seq(self.bytes().iter()),
        }
    }
}

impl<'de> serde::Deserialize<'de> for Payload {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Payload;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a payload: a string, an array of bytes, or the output of a codec")
            }
            fn visit_str<E>(self, text: &str) -> Result<Payload, E> {
                Ok(Payload::from_bytes(text.as_bytes()))
            }
            fn visit_seq<A: serde::de::SeqAccess<'de>>(self, bytes: A) -> Result<Payload, A::Error> {
                <Vec<u8> as serde::Deserialize>::deserialize(SeqAccessDeserializer::new(bytes)).map(Payload::from_bytes)
            }
            fn visit_map<A: serde::de::MapAccess<'de>>(self, mut map: A) -> Result<Payload, A::Error> {
                let invalid = || serde::de::Error::custom("expected an encoded payload");
                let Some(key) = map.next_key::<String>()? else { return Err(invalid()) };
                if key == LARGE || key == PIECES {
                    map.next_value::<serde::de::IgnoredAny>()?;
                    return Ok(Payload { plain: None, coded: None });
                }
                let text: String = map.next_value()?;
                if key != CODED {
                    return Err(invalid());
                }
                let Ok(coded) = BASE64.decode(text) else { return Err(invalid()) };
                Ok(Payload { plain: None, coded: Some(coded.into()) })
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

/// Formats bytes as lower-case hexadecimal.
pub fn hex(bytes: &[u8]) -> String {
    let mut text = vec![0; 2 * bytes.len()];
    for (digits, byte) in text.as_chunks_mut::<2>().0.iter_mut().zip(bytes) {
        digits.copy_from_slice(&[byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[usize::from(digit)]));
    }
    String::from_utf8(text).unwrap_or_default()
}
