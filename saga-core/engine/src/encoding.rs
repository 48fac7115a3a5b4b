//! Applies the user's codec. Every payload passes through here on its way to the store and back, and size limits apply
//! to its encoded form.

use saga_model::exchange::cut;
pub use saga_model::payload::{CodecError, PayloadCodec};
use saga_model::payload::{LARGEST_PAYLOAD, Payload, PayloadError};
use saga_model::run::RunId;
use saga_store::blobs::{BlobAccess, Blobs, LARGEST_VALUE};
use std::fmt;
use std::sync::Arc;

/// Encodes payloads for the store and decodes them again, with an optional codec and an optional blob store.
#[derive(Clone, Default)]
pub struct Encoding {
    codec: Option<Arc<dyn PayloadCodec>>,
    blobs: Option<Blobs>,
    /// Whether an undecodable payload stays encoded instead of causing an error. Used for display.
    lenient: bool,
}

impl fmt::Debug for Encoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.codec.is_some() { "Encoding(codec)" } else { "Encoding(plain)" })
    }
}

impl Encoding {
    pub(crate) fn with_codec(self, codec: impl PayloadCodec) -> Encoding {
        Encoding { codec: Some(Arc::new(codec)), ..self }
    }

    /// Sets the blob store that takes large payloads.
    pub fn with_blobs(self, blobs: Blobs) -> Encoding {
        Encoding { blobs: Some(blobs), ..self }
    }

    /// Returns an encoding for payloads that must be stored inline.
    pub(crate) fn without_blobs(&self) -> Encoding {
        Encoding { blobs: None, ..self.clone() }
    }

    /// Returns the blob store, if one is set.
    pub fn blobs(&self) -> Option<&Blobs> {
        self.blobs.as_ref()
    }

    pub(crate) fn blob_access(&self, run: RunId, in_transaction: bool) -> Option<Arc<BlobAccess>> {
        Some(Arc::new(BlobAccess::new(self.blobs.clone()?, self.codec.clone(), run).in_transaction(in_transaction)))
    }

    /// Returns whether the user has set a [`PayloadCodec`].
    pub fn has_codec(&self) -> bool {
        self.codec.is_some()
    }

    /// Returns an encoding that leaves undecodable payloads encoded instead of failing.
    pub fn lenient(self) -> Encoding {
        Encoding { lenient: true, ..self }
    }

    pub(crate) fn is_lenient(&self) -> bool {
        self.lenient
    }

    /// Adds the encoded form to a payload, and checks its size.
    pub fn encode(&self, what: &'static str, payload: &mut Payload) -> Result<(), PayloadError> {
        if let Some(codec) = &self.codec
            && payload.coded().is_none()
        {
            let refused = |error: CodecError| PayloadError::Uncodable { what, why: cut(&error.to_string()) };
            *payload = payload.with_coded(codec.encode(payload.plain()?).map_err(refused)?);
        }
        match Encoding::stored_size(payload) {
            size if size > LARGEST_PAYLOAD && self.blobs.is_none() => Err(PayloadError::TooLarge { what, size }),
            size if size > LARGEST_VALUE => Err(PayloadError::TooLargeForMemory { what, size, limit: LARGEST_VALUE }),
            _ => Ok(()),
        }
    }

    /// Returns the size in bytes that an encoded payload has in the store.
    pub fn stored_size(payload: &Payload) -> usize {
        payload.coded().map_or(payload.bytes().len(), <[u8]>::len)
    }

    /// Decodes bytes that the codec has encoded.
    pub(crate) fn decode_bytes(&self, coded: &[u8]) -> Result<Vec<u8>, PayloadError> {
        let undecodable = |why: &str| PayloadError::Undecodable { why: cut(why) };
        let codec =
            self.codec.as_ref().ok_or_else(|| undecodable("it was written with a codec, and none is set here"))?;
        codec.decode(coded).map_err(|error| undecodable(&error.to_string()))
    }

    /// Adds the plain form to a payload that was read from the store.
    pub fn decode(&self, payload: &mut Payload) -> Result<(), PayloadError> {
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
