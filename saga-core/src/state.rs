//! The state machine of a saga as a type, which `#[saga(state = TripState)]` generates.
//!
//! ```
//! # use saga_core::{ClientError, Handle, PlainFailure, Saga, Signal, StepCx, saga, signal, step};
//! # #[derive(serde::Serialize, serde::Deserialize, Signal)]
//! # pub struct Approval;
//! # #[step(irreversible, idempotent)]
//! # pub async fn confirm(_cx: &StepCx) -> Result<u32, PlainFailure> { Ok(17) }
//! #[saga(version = 1, owner = "travel", state = TripState)]
//! pub async fn trip(cx: &mut Saga) -> Result<u32, PlainFailure> {
//!     signal::<Approval>(cx).forever().await;
//!     Ok(confirm(cx).await?.into_inner())
//! }
//!
//! async fn approve(run: &Handle<trip>) -> Result<(), ClientError> {
//!     if let TripState::WaitForApproval(waiting) = run.state().await? {
//!         waiting.send(Approval).await?;
//!     }
//!     Ok(())
//! }
//! # fn main() {}
//! ```
//!
//! # The generated items
//!
//! They have the visibility of the saga. A saga without `state` gets none of them. The attribute changes neither the
//! journal nor the saga's fingerprint.
//!
//! | item | contents |
//! | --- | --- |
//! | `enum TripState` | the result of [`Handle::state`](crate::Handle::state). It has `kind()`, `Debug` and `Serialize` |
//! | `enum TripStateKind` | the same variants without data, for [`Client::runs_in_state`](crate::Client::runs_in_state). It has `ALL`, `name()`, `Display`, `FromStr`, `Serialize` and `Deserialize` |
//! | `mod trip_state` | a type for each variant with a handle, so that a function can take an [`At<trip_state::Confirm>`](At) |
//! | `type TripStateEffects` | exists only for rustdoc, whose page for it shows the undos and the pivot |
//!
//! # The variants
//!
//! | variant | for | data |
//! | --- | --- | --- |
//! | `Starting` | a run that has not reached a step, wait or child | [`At`] |
//! | `ReserveSeat` | the step, child or part `reserve_seat` | [`At`] |
//! | `WaitForApproval` | the signal or request `Approval` | [`At`] |
//! | `Sleep` | `sleep` and `sleep_until` | [`At`] |
//! | `OtherVersion` | a call that only another version of the saga has | |
//! | `Unwinding` | a run that undoes its effects | |
//! | `InReview` | a run with a blocking review, or in quarantine | |
//! | `Completed`, `Refused`, `Cancelled`, `Abandoned` | the ends | that of [`RunOutcome`](crate::RunOutcome) |
//!
//! A variant is named after the last segment of the path in the body. If two would have the same name, as for
//! `hotel::book` and `flight::book`, import one under another name. Calls at which a run does not stay, such as `now`,
//! `undo` and `start_detached`, have no variant.
//!
//! All calls of one step share a variant, even in a loop. A part or a child has one variant for all its steps, so a
//! library can add a step without breaking your `match`.
//!
//! The console shows the same names in its diagram. The saga's own rustdoc has a table of the transitions, and links to
//! `TripStateEffects`.
//!
//! In JSON, a state is an object with its name under `state`. An end also has `output`, `error`, `reason`, or `by` and
//! `left`. To show a customer none of those, serialize its `kind()`.
//!
//! # Which variant a run is in
//!
//! The state follows from the journal. The first rule that applies decides:
//!
//! 1. A run that has ended is in the variant of its end.
//! 2. A run that needs a person to continue is `InReview`, even during an unwind. A review that only asks for a signal
//!    does not count, and neither does a child's review.
//! 3. A run that undoes all its effects is `Unwinding`.
//! 4. A child whose body has returned is `Completed`. Its parent can still undo it.
//! 5. Any other run is at its open step, wait or child. If branches have several, the one that comes first in the
//!    source counts.
//! 6. Without an open call, as in a pause, it is at the one that ended last, or else `Starting`.
//!
//! A call is matched by its name in the journal, so a run of another version has the variants that both versions share.
//! If the body and a part make the same call, the run's path tells them apart, as it does in the console's diagram. If
//! it cannot, the first variant counts.
//!
//! # What a handle offers
//!
//! - [`At::send`] and [`At::ask`] take the signals and requests of the variant, and of the branches that can run beside
//!   it. In the state of a part, `cargo build` checks them, but `cargo check` does not.
//! - [`At::cancel`] exists if no path reaches the variant after or beside an irreversible call. The variant of that call
//!   has none, and neither has a part or a child that contains one.
//!
//! [`Handle`](crate::Handle) can still send any of the saga's signals, and request a cancel, in any state.
//!
//! Suppose that a program has sent a signal with [`Handle::send`](crate::Handle::send), and no worker has read it yet.
//! [`At::cancel`] still succeeds then. [`At::send`] returns only when a worker has decided which signal is first.
//!
//! After a restore from a backup, a run may not yet be back in the state in which it had received a signal. Repeat that
//! signal with [`Handle::send`](crate::Handle::send), or repeat the request until the handle accepts it.

pub use saga_engine::client::state::{
    Accepts, AnswersAt, At, CallState, Cancellable, HasState, StateKind, UnknownState,
};
