//! Checks whether a start request with a taken key is a duplicate of the request that created the existing run.
//!
//! It is a duplicate if the saga and input match. The version is ignored, as a deploy may come between the requests.
//! A request with `or_existing` needs only the saga to match.

use super::Client;
use super::error::ClientError;
use super::untyped_handle::{Ignored, Origin, UntypedHandle};
use crate::encoding::Encoding;
use crate::storage::codec::{self, LoadError};
use saga_model::contract::duration::LONGEST;
use saga_model::definition::Definition;
use saga_model::exchange::{Reread, ValueReader};
use saga_model::journal::{Broken, Delay, Entry, Run};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::{Refused, RunRow, StoredEntry};

/// The compared fields of a start request, besides its saga and key.
pub(crate) struct StartRequest {
    pub(crate) inputs: Payload,
    pub(crate) reader: ValueReader,
    pub(crate) delay: Option<Delay>,
    /// Whether differences are reported to the caller, instead of failing the request.
    pub(crate) or_existing: bool,
}

impl StartRequest {
    /// Fails unless this request accepts the existing `run`. `entries` are the run's first entries. If it is a
    /// later turn of an endless saga, `first_turn` is the start of the first turn, where that is available.
    ///
    /// The inputs are compared here, because with a codec the store keeps no digest of them. A digest would let anyone
    /// confirm a guess of the input.
    pub(crate) fn check(
        &self,
        key: &str,
        run: RunId,
        origin: Origin,
        entries: &[StoredEntry],
        first_turn: Option<&Run>,
        encoding: &Encoding,
    ) -> Result<Ignored, ClientError> {
        let input_differs = match beginning(run, entries, encoding) {
            Ok(existing) => !self.has_same_input(first_turn.unwrap_or(&existing)),
            // The caller accepts any input, so one that cannot be compared is no reason to fail.
            Err(LoadError::Broken(Broken::Undecodable { .. })) if self.or_existing => true,
            Err(error) => return Err(error.into()),
        };
        let start_time_differs = !self.has_same_start_time(entries, encoding)?;
        let taken = |other| Err(Refused::KeyTaken { key: key.to_owned(), run, other }.into());
        let ignored = if self.or_existing {
            Ignored { input: input_differs, start_time: start_time_differs }
        } else if input_differs {
            return taken("input");
        } else if start_time_differs && origin == Origin::Cancelled {
            // The caller cancelled the run to reschedule it. Fail, or the caller would wait for a run that never
            // starts.
            return taken("start time");
        } else {
            Ignored::default()
        };
        let Ignored { input, start_time } = ignored;
        if origin == Origin::Cancelled {
            info!(%run, key, "the key of this start belongs to a cancelled run, so nothing starts");
        } else if input || start_time {
            info!(%run, key, input, start_time, "this start differs from the existing run of its key, which is kept");
        }
        Ok(ignored)
    }

    fn has_same_input(&self, existing: &Run) -> bool {
        match existing.previous_turn {
            None => Reread::is_same(&existing.inputs, &self.inputs, |inputs| self.reader.0(inputs, &[])),
            // A later turn of an endless saga has its own input, and only a digest of the first turn's.
            Some(_) => existing.first_input_digest() == self.inputs.digest(),
        }
    }

    fn has_same_start_time(&self, entries: &[StoredEntry], encoding: &Encoding) -> Result<bool, LoadError> {
        let second = entries.get(1).map(|stored| codec::decode(stored, &encoding.clone().lenient())).transpose()?;
        Ok(match (second, self.delay) {
            // A later turn of an endless saga has no start time to compare: only the first turn records one.
            (Some(Entry::TurnBegan { .. }), _) => true,
            (Some(Entry::StartDelayed { delay: Delay::After(theirs) }), Some(Delay::After(ours))) => {
                theirs.as_micros() == ours.min(LONGEST).as_micros()
            }
            (Some(Entry::StartDelayed { delay }), ours) => Some(delay) == ours,
            (_, ours) => ours.is_none(),
        })
    }
}

/// Folds the first entries of a run.
fn beginning(run: RunId, entries: &[StoredEntry], encoding: &Encoding) -> Result<Run, LoadError> {
    Ok(codec::fold(None, run, entries, encoding)?.ok_or(Broken::NoBeginning)?)
}

impl Client {
    /// Returns the start of the first turn, if `entries` begin a later one and the first has not been purged or erased.
    async fn first_turn(&self, run: RunId, entries: &[StoredEntry]) -> Result<Option<Run>, ClientError> {
        let decode = |stored: &StoredEntry| codec::decode(stored, &self.encoding).ok();
        let Some(Entry::TurnBegan { .. }) = entries.get(1).and_then(decode) else { return Ok(None) };
        let third = self.store.journal(run, 2, 1).await?;
        let Some(Entry::FirstTurn { run: first, .. }) = third.first().and_then(decode) else { return Ok(None) };
        let entries = self.encoding.read_journal(&*self.store, first, 0, 1).await?;
        Ok(beginning(first, &entries, &self.encoding).ok())
    }

    /// Handles a request that created no run. If the request accepts the existing run, returns a handle to it.
    pub(crate) async fn existing(
        &self,
        saga: &'static Definition,
        result: Result<Box<RunRow>, Refused>,
        request: &StartRequest,
    ) -> Result<UntypedHandle, ClientError> {
        // The store has compared the digests of the inputs. That is not enough with a codec, which leaves it no digest,
        // or with `or_existing`, whose caller is told what differs.
        let store_decides = !request.or_existing && !self.encoding().has_codec();
        let has_other_digest = matches!(result, Err(Refused::KeyTaken { other: "input", .. }));
        let row = match result {
            Ok(row) if store_decides && !row.is_cancelled() => return self.handle(saga, *row).await,
            Ok(row) => *row,
            // Equal inputs have different digests after a change of their type or of the codec, or if they have a set.
            Err(Refused::KeyTaken { run, other: "version" | "input", .. }) => {
                self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?
            }
            Err(refused) => return Err(refused.into()),
        };
        let entries = self.encoding.read_journal(&*self.store, row.run, 0, 2).await?;
        let first_turn = match beginning(row.run, &entries, &self.encoding) {
            Ok(existing) if !request.has_same_input(&existing) => self.first_turn(row.run, &entries).await?,
            // This client cannot read the input, so the store's verdict stands.
            Err(_) if store_decides && has_other_digest => {
                return Err(Refused::KeyTaken { key: row.key, run: row.run, other: "input" }.into());
            }
            _ => None,
        };
        let ignored =
            request.check(&row.key, row.run, Origin::of(&row), &entries, first_turn.as_ref(), &self.encoding)?;
        Ok(UntypedHandle { ignored, ..self.handle(saga, row).await? })
    }
}
