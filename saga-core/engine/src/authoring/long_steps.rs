//! The methods with which a long step reports its progress and saves checkpoints.

use super::context::{StepCx, UndoCx};
use super::plain_failure::PlainFailure;
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use std::any::{TypeId, type_name};
use std::fmt::Display;

/// The longest text of a progress report, in bytes.
const MAX_PROGRESS_LEN: usize = 200;

/// The largest checkpoint, in bytes of JSON. Each write of the attempt's progress repeats it.
const MAX_CHECKPOINT_LEN: usize = 16 * 1_024;

impl<E> StepCx<E> {
    /// Tells operators how far the attempt has come, and restarts the step's `heartbeat`.
    ///
    /// Call it as often as you like. It does not wait, and the latest text is stored at most every 5 seconds. The text is
    /// cut to 200 bytes. Like an error's message, it is neither encoded nor redacted.
    ///
    /// On SQLite, the progress of a transactional step is not stored, because that step holds the only write lock.
    #[doc(alias = "heartbeat")]
    pub fn report_progress(&self, progress: impl Display) {
        self.as_undo().report_progress(progress);
    }

    /// Returns the last checkpoint that an attempt of this call has saved. `T` is the type in `checkpoint = T`.
    ///
    /// The step may have done more after that checkpoint.
    ///
    /// # Errors
    /// Fails if the step declares another type.
    pub fn checkpoint<T: Journaled + 'static>(&self) -> Result<Option<T>, PlainFailure> {
        self.as_undo().checkpoint()
    }

    /// Saves a checkpoint for the call's later attempts, its check and its undo. It also restarts the `heartbeat`.
    ///
    /// It returns once the checkpoint is durable, and so waits while the store is down. An attempt stores at most 20
    /// checkpoints a second, so save one for each batch of work, not for each row.
    ///
    /// From the first checkpoint on, the engine assumes that a part of the effect exists. Unless the step completes, it
    /// is handled like an unknown outcome, even if it returns a refusal or its check returns `NotApplied`.
    ///
    /// # Errors
    /// Fails with an unknown outcome if the step does not declare `checkpoint = T`, if the caller is a check or an undo,
    /// or if the value cannot be journaled or has more than 16 KiB of JSON.
    pub async fn save_checkpoint<T: Journaled + 'static>(&self, checkpoint: &T) -> Result<(), PlainFailure> {
        let cx = self.as_undo();
        cx.check_type::<T>()?;
        if !cx.requests.saves_checkpoints {
            let name = type_name::<T>();
            let rule = format!("only a step that declares `checkpoint = {name}` can save one, not its check or undo");
            return Err(PlainFailure::unknown(format!("the checkpoint is not saved: {rule}")));
        }
        let unsaved = |problem: &dyn Display| PlainFailure::unknown(format!("the checkpoint is not saved: {problem}"));
        let payload = Payload::round_tripped(checkpoint).map_err(|error| unsaved(&error))?;
        let size = payload.bytes().len();
        if size > MAX_CHECKPOINT_LEN {
            return Err(unsaved(&format!("it has {size} bytes of JSON, and the limit is {MAX_CHECKPOINT_LEN}")));
        }
        cx.attempt.reporter.save(payload).await.map_err(|error| unsaved(&error))
    }
}

impl<E> UndoCx<E> {
    /// See [`StepCx::report_progress`]. An undo has no heartbeat.
    pub fn report_progress(&self, progress: impl Display) {
        let mut text = progress.to_string().replace(char::is_control, " ");
        text.truncate(text.floor_char_boundary(MAX_PROGRESS_LEN));
        self.attempt.reporter.report_progress(text);
    }

    /// Returns the last checkpoint of the step. See [`StepCx::checkpoint`].
    ///
    /// # Errors
    /// Fails if the step declares another type.
    pub fn checkpoint<T: Journaled + 'static>(&self) -> Result<Option<T>, PlainFailure> {
        self.check_type::<T>()?;
        let checkpoint = self.attempt.reporter.checkpoint().map(|payload| payload.read()).transpose();
        checkpoint.map_err(|error| PlainFailure::unknown(format!("the checkpoint cannot be read: {error}")))
    }

    fn check_type<T: 'static>(&self) -> Result<(), PlainFailure> {
        match self.requests.checkpoint_type {
            Some(declared) if (declared.id)() != TypeId::of::<T>() => {
                let declared = (declared.name)();
                let used = type_name::<T>();
                Err(PlainFailure::unknown(format!("the step declares `checkpoint = {declared}`, but uses a `{used}`")))
            }
            _ => Ok(()),
        }
    }
}
