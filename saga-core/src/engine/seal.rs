//! The codec of the user's: what is stored in place of a payload's text.
//!
//! Decides that every payload passes here on its way to the store and back, and that its size counts as it is stored. Knows
//! nothing of what payloads mean.

use crate::exchange::cut;
use crate::payload::{LARGEST_PAYLOAD, Payload, PayloadError};
use std::fmt;
use std::sync::Arc;

/// Why a codec failed. Logs and people get its text, so it must not contain a payload.
pub type CodecError = Box<dyn std::error::Error + Send + Sync>;

/// Encrypts, compresses or signs payloads before they are stored: inputs, outputs, errors, signals and drawn values. Pass the same codec to
/// [`EngineBuilder::codec`](crate::EngineBuilder::codec) and [`Client::with_codec`](crate::Client::with_codec) in every process that uses the
/// store.
///
/// - The engine calls both functions on its own threads, between commits: they should not block.
/// - `decode` must return exactly the bytes that `encode` got. `encode` may return other bytes each time, as a cipher with a random nonce does.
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
    /// When the payload cannot be decoded: the key is wrong, or the bytes were changed. A run that needs the payload is quarantined.
    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError>;
}

/// Seals payloads for the store and opens those that come from it.
#[derive(Clone, Default)]
pub(crate) struct Seal {
    codec: Option<Arc<dyn PayloadCodec>>,
    /// Whether a payload that cannot be opened stays closed and is no error: for whoever only looks.
    lenient: bool,
}

impl fmt::Debug for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.codec.is_some() { "Seal(codec)" } else { "Seal(plain)" })
    }
}

impl Seal {
    pub(crate) fn with(codec: impl PayloadCodec) -> Seal {
        Seal { codec: Some(Arc::new(codec)), lenient: false }
    }

    pub(crate) fn has_codec(&self) -> bool {
        self.codec.is_some()
    }

    /// The same for reading what can be read.
    pub(crate) fn lenient(self) -> Seal {
        Seal { lenient: true, ..self }
    }

    /// Adds what is stored to a payload, and checks its size.
    pub(crate) fn seal(&self, what: &'static str, payload: &mut Payload) -> Result<(), PayloadError> {
        if let Some(codec) = &self.codec
            && payload.coded().is_none()
        {
            let refused = |error: CodecError| PayloadError::Uncodable { what, why: cut(&error.to_string()) };
            *payload = payload.with_coded(codec.encode(payload.plain()?).map_err(refused)?);
        }
        match Seal::size(payload) {
            size if size > LARGEST_PAYLOAD => Err(PayloadError::TooLarge { what, size }),
            _ => Ok(()),
        }
    }

    /// How large a sealed payload is in the store.
    pub(crate) fn size(payload: &Payload) -> usize {
        payload.coded().map_or(payload.bytes().len(), <[u8]>::len)
    }

    /// Adds its text to a payload that comes from the store.
    pub(crate) fn open(&self, payload: &mut Payload) -> Result<(), PayloadError> {
        if let (Some(codec), Some(coded)) = (&self.codec, payload.coded()) {
            match codec.decode(coded) {
                Ok(plain) => *payload = payload.with_plain(plain),
                Err(_) if self.lenient => return Ok(()),
                Err(error) => return Err(PayloadError::Undecodable { why: cut(&error.to_string()) }),
            }
        }
        if self.lenient {
            return Ok(());
        }
        payload.plain().map(drop)
    }
}
