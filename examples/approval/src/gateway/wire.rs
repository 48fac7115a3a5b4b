//! The JSON types of the gateway's requests, replies and ledger.

use crate::model::{Publication, Slot, Submission};
use serde::{Deserialize, Serialize};

/// The header with the idempotency key of a mutating request.
pub const KEY_HEADER: &str = "idempotency-key";

/// The error code of the gateway's own 503, which means that nothing was applied. Any other 503 proves nothing.
pub const DOWN: &str = "down";

/// An operation of the gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Hold a slot.
    Reserve,
    /// Publish, which consumes the held slot.
    Publish,
    /// Free a held slot. If the reserve request has not arrived yet, make the gateway refuse it.
    Release,
    /// Look up a publication by its idempotency key.
    Find,
}

impl Operation {
    /// Returns the name that the ledger and the JSON use.
    pub fn name(self) -> &'static str {
        match self {
            Operation::Reserve => "reserve",
            Operation::Publish => "publish",
            Operation::Release => "release",
            Operation::Find => "find",
        }
    }
}

/// A mutating request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// `POST /reserve`.
    Reserve(Reserve),
    /// `POST /publish`.
    Publish(Publish),
    /// `POST /release`.
    Release(Release),
}

/// The body of `POST /reserve`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reserve {
    /// The submission to reserve a slot for.
    pub submission: Submission,
}

/// The body of `POST /publish`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    /// The held slot that is consumed.
    pub slot: Slot,
    /// The submission to publish.
    pub submission: Submission,
}

/// The body of `POST /release`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    /// The idempotency key of the reserve request to undo. That request may never have arrived.
    pub reserve_key: String,
    /// The submission that the reserve was for.
    pub submission: Submission,
}

/// The reply to a release. After it, the slot is certainly not held.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Released {
    /// Whether this request freed a slot. `false` if none was held.
    pub released: bool,
}

/// The body of an error reply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// A machine-readable error code.
    pub code: String,
    /// A description of the problem and of what was expected.
    pub message: String,
    /// The ledger row that records the error, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

/// The reply to a lookup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum Lookup {
    /// The submission was published.
    Applied {
        /// The result of the original request.
        publication: Publication,
    },
    /// A request with this key is being processed.
    Pending,
    /// Nothing is published under this key, and the gateway is not processing it. A request may still be in transit.
    NotFound,
}

/// A snapshot of the gateway's ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// The number of slots that can be held at once.
    pub slots: u32,
    /// All reservations, in every state.
    pub reservations: Vec<Reservation>,
    /// All publications, oldest first.
    pub publications: Vec<Published>,
    /// All requests that reached the ledger, in order.
    pub effects: Vec<Effect>,
}

/// A row of `reservations`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// The reservation's ID, such as `reservation-1`.
    pub id: String,
    /// The idempotency key of the reserve request.
    pub key: String,
    /// The ID of the submission.
    pub submission: String,
    /// The revision of the submission.
    pub revision: u32,
    /// The slot number, or `None` in the state [`ReservationState::Barred`].
    pub slot: Option<u32>,
    /// The current state.
    pub state: ReservationState,
    /// The time of the last change, in UTC.
    pub at: String,
}

/// The state of a reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReservationState {
    /// The slot is held.
    Held,
    /// A publication has consumed the slot.
    Consumed,
    /// The slot was released.
    Released,
    /// The release arrived first, so a reserve request with this key is always refused.
    Barred,
}

/// A row of `publications`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Published {
    /// The idempotency key of the publish request.
    pub key: String,
    /// The ID of the reservation that it consumed.
    pub reservation: String,
    /// The reply that the caller received.
    pub publication: Publication,
    /// The published title.
    pub title: String,
    /// The published text.
    pub body: String,
    /// The time of publication, in UTC.
    pub at: String,
}

/// A row of `effects`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Effect {
    /// The sequence number in the ledger.
    pub number: i64,
    /// The idempotency key of the request.
    pub key: String,
    /// The requested operation.
    pub kind: Operation,
    /// The ID of the submission.
    pub submission: String,
    /// The revision of the submission.
    pub revision: u32,
    /// The result of the request.
    pub outcome: Outcome,
    /// The error code, if the request was refused.
    pub code: Option<String>,
    /// The time of the request, in UTC.
    pub at: String,
}

/// The result of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The request took effect.
    Applied,
    /// The key was known, so the stored reply was returned and nothing changed.
    Duplicate,
    /// The request was refused, and nothing changed.
    Refused,
    /// A release that found nothing to release.
    Absent,
}

impl Outcome {
    /// Returns the name that the ledger uses.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Applied => "applied",
            Outcome::Duplicate => "duplicate",
            Outcome::Refused => "refused",
            Outcome::Absent => "absent",
        }
    }
}

impl Change {
    /// Returns the requested operation.
    pub fn operation(&self) -> Operation {
        match self {
            Change::Reserve(_) => Operation::Reserve,
            Change::Publish(_) => Operation::Publish,
            Change::Release(_) => Operation::Release,
        }
    }

    /// Returns the submission that the request is about.
    pub fn submission(&self) -> &Submission {
        match self {
            Change::Reserve(reserve) => &reserve.submission,
            Change::Publish(publish) => &publish.submission,
            Change::Release(release) => &release.submission,
        }
    }

    /// Returns the body as canonical JSON, so that requests can be compared regardless of their formatting.
    ///
    /// # Errors
    /// Does not fail in practice, because every field can be serialized.
    pub fn body(&self) -> Result<String, serde_json::Error> {
        match self {
            Change::Reserve(reserve) => serde_json::to_string(reserve),
            Change::Publish(publish) => serde_json::to_string(publish),
            Change::Release(release) => serde_json::to_string(release),
        }
    }
}
