//! The domain types: submissions, slots and publications.

use serde::{Deserialize, Serialize};

/// The maximum length of a submission's ID.
const MAX_ID_BYTES: usize = 200;

/// A text that an author wants to publish.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Submission {
    /// The ID, which all revisions share.
    pub id: String,
    /// The revision number. Each revision needs its own approval.
    pub revision: u32,
    /// The title. It must not be blank.
    pub title: String,
    /// The text to publish. It may be empty.
    pub body: String,
}

/// A publishing slot, held for one revision of a submission until it is published or released.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Slot {
    /// The slot number, starting at 1.
    pub number: u32,
    /// The ID of the reservation that holds the slot.
    pub reservation: String,
}

/// A published submission.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publication {
    /// The gateway's ID for the publication.
    pub id: String,
    /// The publication's path on the gateway. It omits the host, so that it stays valid if the port changes.
    pub url: String,
    /// The ID of the submission.
    pub submission: String,
    /// The revision that was published.
    pub revision: u32,
}

impl Submission {
    /// Validates the submission.
    ///
    /// # Errors
    /// Returns a message that states the problem and what was expected.
    pub fn check(&self) -> Result<(), String> {
        if self.id.trim().is_empty() {
            return Err("`submission.id` is empty: expected a text that identifies the submission".to_owned());
        }
        if self.id.len() > MAX_ID_BYTES {
            return Err(format!(
                "`submission.id` has {} bytes: expected at most {MAX_ID_BYTES}; put the text itself into `submission.body`",
                self.id.len()
            ));
        }
        if self.title.trim().is_empty() {
            return Err("`submission.title` is empty: expected the title to publish".to_owned());
        }
        Ok(())
    }
}
