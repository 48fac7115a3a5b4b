//! Bytes that are kept exactly: what was written is what is read.
//!
//! Decides the form of inputs, outputs and errors in the journal: JSON text, so that a person can read it in the
//! database, or what the user's codec made of it. Decides that no error about a value quotes it. Knows nothing of what
//! values mean.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Serialize, de::DeserializeOwned};
use sha2::{Digest, Sha256};
use std::fmt;
use std::sync::Arc;

/// The largest payload a store must take: 1 MiB, counted as it is stored. A larger one is refused before anything is
/// stored.
pub const LARGEST_PAYLOAD: usize = 1 << 20;

/// A journaled value: JSON text as it was written, never reformatted. `Debug` shows only its size: payloads stay out of
/// logs.
///
/// Where a codec is set, it also holds what is stored in place of the text. A payload that was read from a store and
/// not yet decoded holds only that, and one that was left in a blob store holds neither.
#[derive(Clone)]
pub struct Payload {
    plain: Option<Arc<[u8]>>,
    coded: Option<Arc<[u8]>>,
}

/// A value that has no journaled form. No error quotes the value, or what stands in its place.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PayloadError {
    /// serde refused it.
    #[error("{what} cannot be journaled: {why}")]
    Encode {
        /// The type.
        what: &'static str,
        /// What serde cannot write.
        why: String,
    },
    /// The stored text is not this type.
    #[error("the journaled text is not a {what}: {why}")]
    Decode {
        /// The type.
        what: &'static str,
        /// What is wrong, and where; never what stands there.
        why: String,
    },
    /// The codec cannot encode it.
    #[error("{what} cannot be encoded: {why}")]
    Uncodable {
        /// What.
        what: &'static str,
        /// The codec's words.
        why: String,
    },
    /// What is stored cannot be decoded: a codec is missing, or another one, or another key was used.
    #[error("a stored payload cannot be decoded: {why}")]
    Undecodable {
        /// The codec's words.
        why: String,
    },
    /// More than [`LARGEST_PAYLOAD`].
    #[error(
        "{what} takes {size} bytes in the journal; the limit is {LARGEST_PAYLOAD}: store it elsewhere and journal a reference"
    )]
    TooLarge {
        /// The type.
        what: &'static str,
        /// Its size in bytes.
        size: usize,
    },
    /// More than a run keeps in memory as one value, even with a blob store.
    #[error(
        "{what} takes {size} bytes; the limit with a blob store is {limit}: write it in pieces, with `cx.write_blob()`"
    )]
    TooLargeForMemory {
        /// The type.
        what: &'static str,
        /// Its size in bytes.
        size: usize,
        /// The limit.
        limit: usize,
    },
}

/// Why a codec failed. Logs and people get its text, so it must not contain a payload.
pub type CodecError = Box<dyn std::error::Error + Send + Sync>;

/// Encrypts, compresses or signs payloads before they are stored: inputs, outputs, errors, signals and drawn values.
/// Pass the same codec to `EngineBuilder::codec` and `Client::with_codec` in every process that uses the store.
///
/// - The engine calls both functions on its own threads, between commits: they should not block.
/// - `decode` must return exactly the bytes that `encode` got. `encode` may return other bytes each time, as a cipher
///   with a random nonce does.
/// - After a change of the key, the codec must still decode old payloads. It can mark its keys with a first byte.
/// - Payloads that were stored before there was a codec are read as they are.
pub trait PayloadCodec: Send + Sync + 'static {
    /// Encodes a payload. The store gets the result.
    ///
    /// # Errors
    /// When the payload cannot be encoded. Then nothing is stored.
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError>;

    /// Decodes a payload.
    ///
    /// # Errors
    /// When the payload cannot be decoded: the key is wrong, or the bytes were changed. A run that needs the payload is
    /// quarantined.
    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError>;
}

impl Payload {
    /// Writes a value that need not be readable, like a `str`.
    #[doc(hidden)]
    pub fn written<T: Serialize + ?Sized>(value: &T) -> Result<Payload, PayloadError> {
        let mut text = Vec::with_capacity(128);
        encoded(&mut text, value)?;
        Ok(Payload::from_bytes(text))
    }

    /// The same value, with what is stored in place of its text.
    #[doc(hidden)]
    pub fn with_coded(&self, coded: Vec<u8>) -> Payload {
        Payload { plain: self.plain.clone(), coded: Some(coded.into()) }
    }

    /// The same value, with the text that what is stored stands for.
    #[doc(hidden)]
    pub fn with_plain(&self, plain: Vec<u8>) -> Payload {
        Payload { plain: Some(plain.into()), coded: self.coded.clone() }
    }

    /// What is stored in place of the text, if it is known.
    #[doc(hidden)]
    pub fn coded(&self) -> Option<&[u8]> {
        self.coded.as_deref()
    }

    /// The text, if it is known.
    #[doc(hidden)]
    pub fn plain(&self) -> Result<&[u8], PayloadError> {
        let why = match self.coded {
            Some(_) => "it was written with a codec, and none is set here",
            None => "it is in a blob store, and none is set here",
        };
        self.plain.as_deref().ok_or_else(|| PayloadError::Undecodable { why: why.to_owned() })
    }

    /// The bytes of the text; none if it is not yet decoded.
    pub fn bytes(&self) -> &[u8] {
        self.plain.as_deref().unwrap_or_default()
    }

    /// A payload of this text.
    pub fn from_bytes(bytes: impl Into<Arc<[u8]>>) -> Payload {
        Payload { plain: Some(bytes.into()), coded: None }
    }

    /// The text, for a person; bytes that are not UTF-8 are replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(self.bytes()).into_owned()
    }

    /// A digest that is the same for the same value written with its keys in another order. Numbers compare by their
    /// digits: `10` and `10.0` differ.
    pub fn digest(&self) -> String {
        let canonical = crate::canonical::canonical(self.bytes());
        let bytes = canonical.as_deref().unwrap_or(self.bytes());
        hex(&Sha256::digest(bytes))
    }

    /// Whether both are the same value: the same bytes, or the same JSON with keys in another order.
    pub fn same_value(&self, other: &Payload) -> bool {
        if self == other {
            return true;
        }
        match (crate::canonical::canonical(self.bytes()), crate::canonical::canonical(other.bytes())) {
            (Some(left), Some(right)) => left == right,
            _ => false,
        }
    }
}

/// Writes the JSON text of a value behind what is there.
pub fn encoded<T: Serialize + ?Sized>(text: &mut Vec<u8>, value: &T) -> Result<(), PayloadError> {
    let unwritable = |error| PayloadError::Encode { what: std::any::type_name::<T>(), why: unwritable(&error) };
    serde_json::to_writer(text, value).map_err(unwritable)
}

/// Reads a value from its JSON text.
pub fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, PayloadError> {
    let unreadable = |error| PayloadError::Decode { what: std::any::type_name::<T>(), why: unreadable(&error) };
    serde_json::from_slice(bytes).map_err(unreadable)
}

/// What is wrong with a text, and where. serde's own words quote what stands there, and these reach logs, lists and
/// people.
pub fn unreadable(error: &serde_json::Error) -> String {
    use serde_json::error::Category;
    let what = match error.classify() {
        Category::Data => {
            if let Some(field) = named(error, "missing field `") {
                return format!(
                    "it has no field `{field}`: write it, without `skip_serializing` and under the name by which it is read; if it may be missing, \
                     `#[serde(default)]`"
                );
            }
            if let Some(field) = named(error, "duplicate field `") {
                return format!(
                    "it has the field `{field}` twice: rename one, as both stand on one level after `#[serde(flatten)]`"
                );
            }
            if error.to_string().starts_with(NO_SCHEDULE) {
                return NO_SCHEDULE.to_owned();
            }
            "something else stands"
        }
        Category::Eof => "it ends too early,",
        Category::Syntax | Category::Io => "it is no JSON",
    };
    format!("{what} at line {} column {}", error.line(), error.column())
}

/// Says nothing about the value, so it is passed on as it is.
pub(crate) const NO_SCHEDULE: &str =
    "a time is a text such as `2026-04-01T00:00:00+02:00`, and only a schedule replaces `ScheduledTime::EACH`";

/// The name of a field of which serde says this: it is the type's, and no part of the value.
fn named(error: &serde_json::Error, what: &str) -> Option<String> {
    let words = error.to_string();
    words.strip_prefix(what)?.split_once('`').map(|(field, _)| field.to_owned())
}

/// What serde cannot write. Only its own words are passed on: those of a type's `Serialize` may quote the value.
pub fn unwritable(error: &serde_json::Error) -> String {
    const KNOWN: [&str; 2] = ["key must be a string", "float key must be finite (got NaN or +/-inf)"];
    let words = error.to_string();
    if KNOWN.contains(&words.as_str()) { words } else { "its type refuses to be written as JSON".to_owned() }
}

/// Equal in text; where one of them is not decoded, in what is stored.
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

/// The key under which coded bytes stand, in an object: a plain payload is a string or an array.
const CODED: &str = "coded";

/// The key under which a blob stands in place of a large payload.
pub const LARGE: &str = "large";

impl Serialize for Payload {
    /// As a JSON string of its text: an entry that holds payloads stays readable and exact. Coded, as an object with
    /// Base64.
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
                f.write_str("a payload: a text, an array of bytes, or what a codec made of it")
            }
            fn visit_str<E>(self, text: &str) -> Result<Payload, E> {
                Ok(Payload::from_bytes(text.as_bytes()))
            }
            fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut sequence: A) -> Result<Payload, A::Error> {
                let mut bytes = Vec::new();
                while let Some(byte) = sequence.next_element::<u8>()? {
                    bytes.push(byte);
                }
                Ok(Payload::from_bytes(bytes))
            }
            fn visit_map<A: serde::de::MapAccess<'de>>(self, mut map: A) -> Result<Payload, A::Error> {
                let wrong = || serde::de::Error::custom("this is no coded payload");
                let Some(key) = map.next_key::<String>()? else { return Err(wrong()) };
                if key == LARGE {
                    map.next_value::<serde::de::IgnoredAny>()?;
                    return Ok(Payload { plain: None, coded: None });
                }
                let text: String = map.next_value()?;
                let coded = BASE64.decode(text).ok().filter(|_| key == CODED).ok_or_else(wrong)?;
                Ok(Payload { plain: None, coded: Some(coded.into()) })
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

/// In hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    let mut text = vec![0; 2 * bytes.len()];
    for (digits, byte) in text.chunks_exact_mut(2).zip(bytes) {
        digits.copy_from_slice(&[byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[usize::from(digit)]));
    }
    String::from_utf8(text).unwrap_or_default()
}
