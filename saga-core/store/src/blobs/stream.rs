//! Streaming reads and writes of blobs.
//!
//! A blob consists of its pieces and a list of their digests, one per line, which is stored as one more piece. The
//! digest of that list identifies the blob. Each piece is verified before a reader sees any of it.

use super::ownership::{self, Records};
use super::{BlobError, BlobStore, Blobs, PIECE};
use saga_model::exchange::cut;
use saga_model::payload::{CodecError, PayloadCodec, hex};
use saga_model::run::RunId;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;
use std::sync::{Arc, OnceLock};
use tokio::sync::OnceCell;

/// A reference to data in the blob store. It is small, so it can be an input or an output. The data is kept until the
/// run that wrote it is purged. That run is not purged while an open run uses the blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blob {
    run: RunId,
    sha256: String,
    size: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    coded: bool,
}

impl Blob {
    /// Returns the size in bytes, before encoding.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the runs that wrote the blobs within a value. `json` must be compact, with the fields of each blob in
    /// declaration order.
    #[doc(hidden)]
    pub fn owners_in(json: &[u8]) -> impl Iterator<Item = RunId> {
        const AFTER_OWNER: &str = "\",\"sha256\":\"";
        let text = std::str::from_utf8(json).unwrap_or_default();
        // Few values have a blob, and `contains` is much faster than the search for positions.
        let matches = if text.contains(AFTER_OWNER) { Some(text.match_indices(AFTER_OWNER)) } else { None };
        matches.into_iter().flatten().filter_map(|(at, _)| {
            let (before, owner) = text[..at].rsplit_once('"')?;
            if before.ends_with("\"run\":") { owner.parse().ok() } else { None }
        })
    }
}

/// One run's handle to the blob store.
pub struct BlobAccess {
    blobs: Blobs,
    codec: Option<Arc<dyn PayloadCodec>>,
    /// The run that owns the blobs written through this handle.
    run: RunId,
    /// Set in a transactional step, whose lock or connection could block a second write to the same store.
    in_transaction: bool,
    marked: OnceCell<()>,
    failure: OnceLock<BlobError>,
    /// Set only by the simulator.
    outage: OnceLock<BlobError>,
}

impl fmt::Debug for BlobAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BlobAccess").field("run", &self.run).finish_non_exhaustive()
    }
}

impl BlobAccess {
    /// Creates the access for one run, which owns everything written through it.
    pub fn new(blobs: Blobs, codec: Option<Arc<dyn PayloadCodec>>, run: RunId) -> BlobAccess {
        BlobAccess {
            blobs,
            codec,
            run,
            in_transaction: false,
            marked: OnceCell::new(),
            failure: OnceLock::new(),
            outage: OnceLock::new(),
        }
    }

    /// Makes every further read and write fail.
    #[cfg(feature = "simulate")]
    pub fn simulate_outage(&self) {
        self.outage.get_or_init(|| BlobError::Unavailable("simulated".to_owned()));
    }

    fn store(&self) -> Result<&dyn BlobStore, BlobError> {
        match self.outage.get() {
            Some(error) => Err(error.clone()),
            None => Ok(&*self.blobs.store),
        }
    }

    /// Sets whether the caller is a transactional step, which must not write to its store on another connection.
    pub fn in_transaction(self, in_transaction: bool) -> BlobAccess {
        BlobAccess { in_transaction, ..self }
    }

    /// Returns the first failure of the blob store itself. The step may have converted it into an error of its own.
    pub fn failure(&self) -> Option<&BlobError> {
        self.failure.get()
    }

    fn observe(&self, error: &BlobError) {
        if error.is_store_failure() {
            self.failure.get_or_init(|| error.clone());
        }
    }

    async fn put(&self, piece: Vec<u8>) -> Result<String, BlobError> {
        let digest = hex(&Sha256::digest(&piece));
        let put = async {
            let store = self.store()?;
            if let Some(runs) = &self.blobs.runs {
                let records = runs.registers().map(Records);
                self.marked.get_or_try_init(|| ownership::mark(store, records, self.run, self.in_transaction)).await?;
            }
            Ok(store.put(self.run, &digest, piece).await?)
        };
        put.await.inspect_err(|error| self.observe(error))?;
        Ok(digest)
    }

    /// Reads a piece of a blob, or its list of pieces.
    async fn read(&self, blob: &Blob, digest: &str) -> Result<Vec<u8>, BlobError> {
        let read = async {
            match self.get(blob.run, digest).await {
                Err(BlobError::Missing(name)) if self.is_misplaced(blob).await? => Err(BlobError::Misplaced(name)),
                read => read,
            }
        };
        read.await.inspect_err(|error| self.observe(error))
    }

    /// Returns whether a missing piece suggests a misconfigured blob store, such as a wrong bucket or an unmounted
    /// folder. That is assumed if the blob's run still exists and even the blob's list of pieces is missing.
    async fn is_misplaced(&self, blob: &Blob) -> Result<bool, BlobError> {
        let Some(runs) = self.blobs.runs.as_ref() else { return Ok(false) };
        if !is_digest(&blob.sha256) {
            return Ok(false);
        }
        Ok(runs.run(blob.run).await?.is_some() && self.blobs.store.get(blob.run, &blob.sha256).await?.is_none())
    }

    async fn get(&self, owner: RunId, digest: &str) -> Result<Vec<u8>, BlobError> {
        let name = || cut(&format!("{owner}/{digest}"));
        // A blob may come from untrusted input, and its digest becomes part of a path.
        if !is_digest(digest) {
            return Err(BlobError::Missing(name()));
        }
        let piece = self.store()?.get(owner, digest).await?.ok_or_else(|| BlobError::Missing(name()))?;
        if hex(&Sha256::digest(&piece)) == digest { Ok(piece) } else { Err(BlobError::Damaged(name())) }
    }
}

fn is_digest(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit())
}

fn codec_failed(error: CodecError) -> BlobError {
    BlobError::Codec(cut(&error.to_string()))
}

/// A streaming writer of a blob. It buffers at most one piece. After an error, start over with a new writer.
#[must_use = "the blob exists only after `finish`"]
pub struct BlobWriter {
    access: Arc<BlobAccess>,
    piece: Vec<u8>,
    digests: String,
    size: u64,
    /// Set while a piece is in flight. If that write fails or is cancelled, the blob would have a gap.
    is_broken: bool,
}

impl fmt::Debug for BlobWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BlobWriter").field("size", &self.size).finish_non_exhaustive()
    }
}

impl BlobWriter {
    #[doc(hidden)]
    pub fn new(access: Arc<BlobAccess>) -> BlobWriter {
        BlobWriter { access, piece: Vec::new(), digests: String::new(), size: 0, is_broken: false }
    }

    /// Appends bytes to the blob. Fails if the blob store is unreachable or the codec fails.
    pub async fn write(&mut self, mut bytes: &[u8]) -> Result<(), BlobError> {
        while !bytes.is_empty() {
            let (fits, rest) = bytes.split_at(bytes.len().min(PIECE - self.piece.len()));
            self.piece.extend_from_slice(fits);
            bytes = rest;
            if self.piece.len() == PIECE {
                self.send_piece().await?;
            }
        }
        Ok(())
    }

    /// Flushes the last piece, and returns the reference to the blob. Fails if the flush or any earlier write failed.
    pub async fn finish(mut self) -> Result<Blob, BlobError> {
        self.send_piece().await?;
        let sha256 = self.access.put(self.digests.into_bytes()).await?;
        Ok(Blob { run: self.access.run, sha256, size: self.size, coded: self.access.codec.is_some() })
    }

    async fn send_piece(&mut self) -> Result<(), BlobError> {
        if std::mem::replace(&mut self.is_broken, true) {
            return Err(BlobError::Unavailable("an earlier write of this blob did not succeed".to_owned()));
        }
        let piece = std::mem::take(&mut self.piece);
        if !piece.is_empty() {
            self.size += piece.len() as u64;
            let stored = match &self.access.codec {
                Some(codec) => codec.encode(&piece).map_err(codec_failed)?,
                None => piece,
            };
            let digest = self.access.put(stored).await?;
            self.digests.extend([digest.as_str(), "\n"]);
        }
        self.is_broken = false;
        Ok(())
    }
}

/// A streaming reader of a blob. It verifies each piece.
#[derive(Debug)]
pub struct BlobReader {
    access: Arc<BlobAccess>,
    blob: Blob,
    /// The digests of the remaining pieces, in reverse order.
    digests: Vec<String>,
}

impl BlobReader {
    #[doc(hidden)]
    pub async fn open(access: Option<Arc<BlobAccess>>, blob: &Blob) -> Result<BlobReader, BlobError> {
        let access = access.ok_or(BlobError::NotSet)?;
        let list = access.read(blob, &blob.sha256).await?;
        let digests = String::from_utf8_lossy(&list).lines().rev().map(str::to_owned).collect();
        Ok(BlobReader { access, blob: blob.clone(), digests })
    }

    /// Returns the next piece of at most [`PIECE`] bytes, or `None` at the end. After an error, the next call retries
    /// the same piece.
    ///
    /// # Errors
    /// Fails if the blob store is unreachable, the piece is missing or damaged, or the codec fails.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, BlobError> {
        let Some(digest) = self.digests.last() else { return Ok(None) };
        let stored = self.access.read(&self.blob, digest).await?;
        let piece = match (self.blob.coded, &self.access.codec) {
            (false, _) => stored,
            (true, Some(codec)) => codec.decode(&stored).map_err(codec_failed)?,
            (true, None) => {
                return Err(BlobError::Codec("it was written with a codec, and none is set here".to_owned()));
            }
        };
        self.digests.pop();
        Ok(Some(piece))
    }
}
