//! The table of the engine's error codes. The names are stored, so they never change.
//!
//! A code is `reserved` if a rule acts on it, and otherwise `shared`. There are two exceptions: a step may use
//! `in_progress` on purpose, and the rule for `not_settled` also compares the message.
//!
//! A code has advice if the reason of its review does not say enough. The review shows it, and the book's tables
//! are generated from it.

use super::Advice;

macro_rules! codes {
    ($($code:ident = $name:literal, $use:ident, $problem:literal $(, ask: $ask:expr, look_up: $look_up:expr, decide: $decide:expr)?;)*) => {
        /// An error code of the engine.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Code {
            $(#[doc = concat!("`", $name, "`: the run or its step ", $problem, ".")] $code,)*
        }

        impl Code {
            /// All codes.
            pub const ALL: &[Code] = &[$(Code::$code),*];

            /// Returns the code with this stored name.
            pub fn named(name: &str) -> Option<Code> {
                match name {
                    $($name => Some(Code::$code),)*
                    _ => None,
                }
            }

            /// Returns the stored name.
            pub const fn name(self) -> &'static str {
                match self { $(Code::$code => $name,)* }
            }

            /// Returns whether a rule acts on this code, so that an application's code must not be taken for it.
            pub const fn is_reserved(self) -> bool {
                match self { $(Code::$code => codes!(@$use),)* }
            }

            /// Returns the meaning, as a phrase that follows "the run" or the name of a step.
            pub const fn problem(self) -> &'static str {
                match self { $(Code::$code => $problem,)* }
            }

            /// Returns what to do about a review with this code.
            pub const fn advice(self) -> Option<Advice> {
                match self { $(Code::$code => codes!(@advice $($ask, $look_up, $decide)?),)* }
            }
        }
    };
    (@reserved) => { true };
    (@shared) => { false };
    (@advice) => { None };
    (@advice $ask:expr, $look_up:expr, $decide:expr) => {
        Some(Advice { question: $ask, look_up: $look_up, decide: $decide })
    };
}

/// The advice of two reviews after a restore. Under `Defaults::V1`, one answers the other, so both
/// ask for the same comparison.
const COMPARISON: Advice = Advice {
    question: "Do the services' records agree with this run?",
    look_up: "all effects of the run, and of the runs that it starts",
    decide: "`retry` only if two things hold. Every effect that was undone is also undone in the journal. And every effect is in the journal, or the run is sure to repeat it",
};

codes! {
    // Idempotency keys.
    KeyReused = "key_reused", reserved, "tried to send two different writes under one key, and sent only the first",
        ask: "Which of this step's writes exist at the service?",
        look_up: "which of its writes exist. A check that finds the first does not show that the effect is complete",
        decide: "give the later writes an `item`, and `retry`. Or finish the work by hand, and mark the step";
    KeyMismatch = "key_mismatch", reserved, "names its effect by another key, form or header than the service has seen",
        ask: "Does the service have this step's effect under the key that was first sent?",
        look_up: "the effect, under the key that the first attempt sent",
        decide: "restore the code that sent that key, and `retry`. Or mark the step";
    KeyForgotten = "key_forgotten", reserved, "has a key that the service may have forgotten",
        ask: "Does the service have this step's effect now?",
        look_up: "whether the effect exists, or for an undo, whether it still stands",
        decide: "mark the step. `retry` an undo only if the effect stands";

    // Attempts.
    BlobStoreFailed = "blob_store_failed", reserved, "could not use the blob store",
        ask: "Can the workers use the blob store again?",
        look_up: "the blob store's health and the worker's settings",
        decide: "repair the blob store, and `retry` or `verify`";
    UnrecordableOutput = "unrecordable_output", reserved, "has returned an output that cannot be journaled",
        ask: "Which result should the journal record for this step?",
        look_up: "the effect, which exists unless the step is transactional",
        decide: "mark the step as applied, with an output that can be journaled. If it is transactional, fix its \
                 output and `retry`";
    TransactionEnded = "transaction_ended", shared, "has ended its own transaction",
        ask: "Which of this step's writes remain in the database?",
        look_up: "which of its writes remain",
        decide: "revert those by hand, and mark the step as not applied or as undone";
    NoBarrierRow = "no_barrier_row", shared, "is in the journal, but not in the application's database",
        ask: "Do the workers use the database in which this step ran?",
        look_up: "whether that database is another one or was restored, and whether the effect exists",
        decide: "`retry` with the right database. Or undo the effect by hand, and mark it as undone";
    TypeChanged = "type_changed", reserved, "would get other values after a deploy than its earlier attempt had",
        ask: "Would the deployed code send the same request as before?",
        look_up: "whether the field in the message affects the request, and whether the effect exists",
        decide: "`retry` or `verify` if that field does not affect the request, or if you have deployed the earlier code again. Otherwise mark the step";
    BreakerOpen = "breaker_open", reserved, "has waited at its circuit breaker for `max_wait`",
        ask: "Can this run wait until the service is back?",
        look_up: "whether the service is back",
        decide: "`retry` or `verify` to wait again. Under `Defaults::V1`, the review also closes by itself when the \
                 service is back. Or assign the review, do the work by hand, and mark the step";

    // Undos.
    UndoTooLate = "undo_too_late", shared, "can no longer be undone, because its `expires_after` has passed",
        ask: "Does the service still accept the undo?",
        look_up: "the state of the effect. A late undo can find nothing, and report success",
        decide: "undo it by hand, and mark it as undone. `retry` only if the service still accepts the undo";
    Irreversible = "irreversible", shared, "has no undo, but its run is unwinding",
        ask: "Can this step's effect be reversed by hand?",
        look_up: "whether the effect can be reversed by hand",
        decide: "reverse it, and mark it as undone. Otherwise `abandon`";
    ChildAbandoned = "child_abandoned", shared, "has a child that a person has abandoned",
        ask: "Which effects has the abandoned child left?",
        look_up: "the effects that the child has left",
        decide: "correct those by hand, and mark the call";

    // The body and its declarations.
    BodyStuck = "body_stuck", reserved, "has a body that panics, or uses the evidence of an undone step",
        ask: "Is a fix for the saga deployed?",
        look_up: "the bug that the message describes",
        decide: "deploy a fix, and `retry`. Before the pivot, `compensate` undoes the run";
    RequirementUnmet = "requirement_unmet", reserved, "calls a step without the effect that it `requires`",
        ask: "Is a fix for the saga deployed?",
        look_up: "why the body has skipped or undone that effect. The step was not sent",
        decide: "deploy a fix, and `retry`. Before the pivot, `compensate` undoes the run";
    NoUndo = "no_undo", reserved, "calls `undo` for a step that has none",
        ask: "Is a fix for the saga deployed?",
        look_up: "the bug in the body",
        decide: "deploy a fix, and `retry`. Before the pivot, `compensate` undoes the run";
    UndoAfterPivot = "undo_after_pivot", reserved, "calls `undo` after its pivot",
        ask: "Is a fix for the saga deployed?",
        look_up: "the bug in the body. The undo was not sent",
        decide: "deploy a fix, and `retry`. Or correct the run's effects by hand, and `abandon` it";
    ErrAfterPivot = "err_after_pivot", reserved, "returns an error after its pivot",
        ask: "Can a fixed saga finish this run?",
        look_up: "the error, and the steps that are still to do",
        decide: "deploy a fix, and `retry`. Or correct the run's effects by hand, and `abandon` it";
    EffectLeftOver = "effect_left_over", reserved, "would complete with an effect that must not remain",
        ask: "May this step's effect remain?",
        look_up: "whether anything relies on that effect",
        decide: "`compensate` undoes only this effect. Marking it as applied keeps it";
    OnceConflict = "once_conflict", reserved, "was not sent, because another call holds its `once` claim",
        ask: "Is this call a duplicate of the one that holds the claim?",
        look_up: "the holder's run, which the message names",
        decide: "`retry` sends it only if the holder has no effect. Mark a duplicate as not applied, if that is offered. A body that expects duplicates can handle them with `or_duplicate`";
    KeyHeld = "key_held", reserved, "has waited too long for its `exclusive` key",
        ask: "Will the run that holds the key end by itself?",
        look_up: "the holder, which the message names",
        decide: "let the holder end. The run then continues, but needs `retry` if the review is assigned. In a deadlock, `compensate` one waiting run";
    JournalLimit = "journal_limit", reserved, "has reached the limit of its journal",
        ask: "Is this run in an endless loop?",
        look_up: "whether the body is in an endless loop",
        decide: "if not, `retry`, which raises the limit";

    // Discrepancies. Their reviews do not stop the run.
    OnlyThere = "only_there", reserved, "has an effect at the service that is undone or absent in the journal",
        ask: "Has the extra effect been undone at the service?",
        look_up: "the effect at the service",
        decide: "undo it there, and mark the review as corrected";
    OnlyHere = "only_here", reserved, "has a confirmed effect that the service lacks",
        ask: "Has the missing effect been made up for?",
        look_up: "the effect at the service, and what has followed from it",
        decide: "create the effect, or undo what has followed, and mark the review as corrected";
    AmountDiffers = "amount_differs", reserved, "has another amount at the service, or duplicate effects",
        ask: "Has the difference been refunded or collected?",
        look_up: "all of the service's records for the step",
        decide: "refund or collect the difference, and mark the review as corrected";
    UnknownCall = "unknown_call", shared, "has not made a call whose effect the service has reported",
        ask: "Has the store lost the commit that made this call?",
        look_up: "whether the store has lost commits. The review's reference is the effect's key",
        decide: "if so, start a recovery. Undo the effect if the run ends without it";
    UnreadableSignal = "unreadable_signal", reserved, "has got a signal that its body cannot read",
        ask: "Has the run got a signal that it can read instead?",
        look_up: "what the sender, which the message names, has sent",
        decide: "send a valid signal, or deploy code that reads this one";
    OnceKeyChanged = "once_key_changed", reserved, "computes another `once` key than earlier runs did",
        ask: "Has any effect been repeated since the deploy?",
        look_up: "duplicate effects since the deploy",
        decide: "restore the key's name and value, undo the duplicates, and mark the review as corrected";

    // After a restore.
    RestoredStep = "restored_step", reserved, "may have been sent in the lost period",
        ask: "Did this step take effect before the restore?",
        look_up: "its effect. The step can be neither repeated nor checked",
        decide: "mark the step. After `mark-not-applied`, it is sent";
    RestoredStop = "restored_stop", reserved, "may have continued in the lost period",
        ask: "Did this run get further before the restore than its journal shows?",
        look_up: "whether it went further then. A timeout, its deadline or a cancel would now stop it",
        decide: "send the lost signal again, which closes the review unless the run is cancelled or paused. If the run \
                 went no further, `retry` lets it stop";
    RestoredPath = "restored_path", reserved, "may have taken another path in the lost period",
        ask: COMPARISON.question, look_up: COMPARISON.look_up, decide: COMPARISON.decide;
    RestoredUndo = "restored_undo", reserved, "may have been undone in the lost period",
        ask: COMPARISON.question, look_up: COMPARISON.look_up, decide: COMPARISON.decide;
    RestoredMissing = "restored_missing", reserved, "was probably undone in the lost period",
        ask: "Was this run undone before the restore?",
        look_up: "the effect that its check no longer finds",
        decide: "`compensate` if it is offered, or `retry` to continue without the effect";
    RestoredUndoKey = "restored_undo_key", reserved, "may repeat an undo of the lost period",
        ask: "Does this step's effect still exist at the service?",
        look_up: "the effect. The undo's key has expired or is used up",
        decide: "`retry` if the effect stands, otherwise `mark-undone`";
    RestoredTwice = "restored_twice", reserved, "may have repeated a request of the lost period",
        ask: "Does any of this run's effects exist twice?",
        look_up: "a second effect of the steps or undos that it sent before it knew of the loss",
        decide: "correct a second effect by hand, and `retry`";
    RestoredOnce = "restored_once", reserved, "may repeat a once-only step of the lost period",
        ask: "Does the service already have an effect for this run's `once` key?",
        look_up: "an effect of another run with the same `once` key",
        decide: "`retry` if the service has no such effect, otherwise `compensate` if it is offered";

    // Failures that the step's contract and retry policy deal with.
    Panicked = "panicked", reserved, "has panicked";
    TimedOut = "timed_out", shared, "has not answered within its timeout";
    HeartbeatMissed = "heartbeat_missed", shared, "has reported no progress within its heartbeat";
    HookTimedOut = "hook_timed_out", shared, "was not sent, because a hook has used up its timeout";
    WorkerLost = "worker_lost", shared, "has lost its worker during an attempt";
    Interrupted = "interrupted", shared, "was interrupted by a worker that stopped";
    NotSent = "not_sent", shared, "was not sent, because its run or its branch has stopped";
    InProgress = "in_progress", shared, "has a request that the service is still working on";
    Pending = "pending", shared, "has a check that finds its request still in progress";
    SearchMayLag = "search_may_lag", shared, "was not found by a search whose index can lag";
    CheckpointSaved = "checkpoint_saved", shared, "has saved a checkpoint, so a part of its effect may exist";
    Maintenance = "maintenance", reserved, "waits at a circuit breaker that an operator has opened";
    NotSettled = "not_settled", shared, "has an undo that release 0.1.3 sent while its request could still arrive";
    Unreadable = "unreadable", shared, "has a recorded value that this code cannot deserialize";
    Missing = "missing", shared, "has no such check or undo, or lacks the output that it needs";

    // Transactional steps.
    NoTransaction = "no_transaction", shared, "could not begin its transaction";
    Conflict = "conflict", shared, "has lost a conflict with another transaction";
    Rejected = "rejected", shared, "has a transaction that the database rejected at its commit";
    DatabaseFailed = "database_failed", shared, "could not use the application's database";
    IgnoredError = "ignored_error", shared, "has ignored an error that aborted its transaction";
    LeaseLost = "lease_lost", shared, "was not run, because another worker has taken over its run";
    AlreadyUndone = "already_undone", shared, "was not run, because its undo has already committed";

    // The cause of an unwind, which the review of a failed undo shows as the original failure.
    Refused = "refused", shared, "unwinds because its body has returned an error";
    Cancelled = "cancelled", shared, "unwinds because it was cancelled";
    Deadline = "deadline", shared, "unwinds because its deadline has passed";
    Decided = "decided", shared, "unwinds because a person has decided so";
}
