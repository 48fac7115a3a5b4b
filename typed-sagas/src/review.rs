//! Reviews: decisions that the engine asks a person to make, for example after an undo has failed.
//!
//! [`Client::reviews`](crate::Client::reviews) lists the open reviews. Each has a [`Reason`] and offers some
//! [`Action`]s. [`Client::decide`](crate::Client::decide) submits a [`Decision`], which a worker then carries out.
//!
//! ```
//! use typed_sagas::review::{Action, Decision, Page, Reason};
//! use typed_sagas::{Client, ClientError};
//!
//! async fn retry_failed_undos(client: &Client) -> Result<(), ClientError> {
//!     for open in client.reviews(Page::first(50)).await? {
//!         if open.reason == Reason::UndoFailed && open.actions.contains(&Action::Retry) {
//!             client.decide(open.run, open.review, Decision::Retry, "anna", "the provider is back").await?;
//!         }
//!     }
//!     Ok(())
//! }
//! ```
//!
//! A [`Notifier`] notifies the owner when a review opens. `Client::decide` and `Client::skip` check no roles or
//! approvals, and write no audit record, so build tools for people on [`operator`](crate::operator) instead.
//!
#![doc = include_str!("docs/review.md")]

#[doc(no_inline)]
pub use crate::Page;
#[doc(inline)]
pub use saga_core::journal::{Action, Decision, Reason};
#[doc(inline)]
pub use saga_core::store::ReviewRow;
#[doc(inline)]
pub use saga_core::{
    FailureReport, Incident, IncidentCause, IncidentNotifier, Notice, Notifier, NotifyError, Payload, Resolution,
};
