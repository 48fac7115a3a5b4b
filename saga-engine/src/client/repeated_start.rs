//! Checks whether a start request with a taken key is a duplicate of the request that created the existing run.
//!
//! It is a duplicate if the saga and input match. The version is ignored, as a deploy may come between the requests.

use super::Client;
use super::error::ClientError;
use super::untyped_handle::{Origin, UntypedHandle};
use crate::storage::codec::{self, LoadError};
use crate::storage::encoding::Encoding;
use saga_model::contract::duration::LONGEST;
use saga_model::definition::Definition;
use saga_model::journal::{Delay, Entry};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::{Refused, RunRow, StoredEntry};

/// The compared fields of a start request, besides its saga and key.
pub(crate) struct StartRequest {
    pub(crate) inputs: Payload,
    pub(crate) delay: Option<Delay>,
}

impl StartRequest {
    /// Fails unless this request duplicates the one that created `run`. `entries` are the run's first two entries.
    ///
    /// The inputs are compared here, because with a codec the store keeps no digest of them. A digest would let anyone
    /// confirm a guess of the input.
    pub(crate) fn check(
        &self,
        key: &str,
        run: RunId,
        origin: Origin,
        entries: &[StoredEntry],
        encoding: &Encoding,
    ) -> Result<(), ClientError> {
        let taken = |other| Err(Refused::KeyTaken { key: key.to_owned(), run, other }.into());
        if codec::first_input_digest(run, entries, encoding)? != self.inputs.digest() {
            return taken("input");
        }
        if origin != Origin::Cancelled {
            return Ok(());
        }
        let second =
            entries.get(1).map(|stored| codec::decode(stored, encoding)).transpose().map_err(LoadError::from)?;
        let is_same_time = match (second, self.delay) {
            // A later turn of an endless saga has no start time to compare: only the first turn records one.
            (Some(Entry::TurnBegan { .. }), _) => true,
            (Some(Entry::StartDelayed { delay: Delay::After(theirs) }), Some(Delay::After(ours))) => {
                theirs.as_micros() == ours.min(LONGEST).as_micros()
            }
            (Some(Entry::StartDelayed { delay }), ours) => Some(delay) == ours,
            (_, ours) => ours.is_none(),
        };
        // A new start time means that the caller cancelled the run to reschedule it. Fail, or the caller would wait for
        // a run that never starts.
        if !is_same_time {
            return taken("start time");
        }
        warn!(%run, key, "the key of this start belongs to a cancelled run, so nothing starts: use a new key");
        Ok(())
    }
}

impl Client {
    /// Handles a request that created no run. If the request is a duplicate, returns a handle to the existing run.
    pub(crate) async fn existing(
        &self,
        saga: &'static Definition,
        result: Result<Box<RunRow>, Refused>,
        request: &StartRequest,
    ) -> Result<UntypedHandle, ClientError> {
        let row = match result {
            Ok(row) if !self.encoding().has_codec() && !row.is_cancelled() => return self.handle(saga, *row).await,
            Ok(row) => *row,
            // With a codec, equal inputs have different stored digests if the run was created before the codec was set.
            Err(Refused::KeyTaken { run, other, .. })
                if other == "version" || other == "input" && self.encoding().has_codec() =>
            {
                self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?
            }
            Err(refused) => return Err(refused.into()),
        };
        let entries = self.encoding.read_journal(&*self.store, row.run, 0, 2).await?;
        request.check(&row.key, row.run, Origin::of(&row), &entries, &self.encoding)?;
        self.handle(saga, row).await
    }
}
