//! Checks that the ledger matches what each class of step guarantees.

use crate::ledger::{Count, Ledger};
use crate::sagas::{CLASSES, Plan, start_run};
use saga_core::store::{Page, ReviewRow, StoreError};
use saga_core::{Client, ClientError, RunId};

/// A started run and its plan.
#[derive(Debug)]
pub struct StartedRun {
    /// The run's ID.
    pub run: RunId,
    /// The name of its saga in [`CLASSES`].
    pub class: &'static str,
    step: &'static str,
    /// Whether its body refuses after its steps.
    pub refuse: bool,
}

impl StartedRun {
    /// Starts the run with this number, or finds it if it exists. `choice` selects the class, and makes one run in
    /// three refuse.
    ///
    /// # Errors
    /// Returns an error if the client fails.
    pub async fn start(client: &Client, number: u64, choice: u64) -> Result<StartedRun, ClientError> {
        // No signals are sent here. The boundary tests cover the `waiting` class.
        let classes: Vec<(&str, &str)> = CLASSES.iter().copied().filter(|(class, _)| *class != "waiting").collect();
        let (class, step) = classes[choice as usize % classes.len()];
        let refuse = class != "sleeping" && (choice / classes.len() as u64).is_multiple_of(3);
        let run = start_run(client, class, Plan { item: format!("item {number}"), refuse }).await?;
        Ok(StartedRun { run, class, step, refuse })
    }

    /// Checks the settled run against the ledger, and returns the first violation.
    ///
    /// # Errors
    /// Returns an error if the ledger fails.
    pub fn check(&self, outcome: &str, ledger: &Ledger) -> rusqlite::Result<Option<String>> {
        let run = self.run.to_string();
        let under_test = ledger.count(&run, self.step)?;
        for step in ["charge", "post", "ticket", "archive", "print", "deliver"] {
            let Count { applied, sent, .. } = ledger.count(&run, step)?;
            if applied > 1 || sent > 1 {
                return Ok(Some(format!("`{step}` is not idempotent and was sent {sent} times")));
            }
        }
        let slot = ledger.count(&run, "reserve")?;
        let expected = if self.refuse { "refused" } else { "completed" };
        let pivot = matches!(self.class, "pivot_keyed" | "pivot_verified" | "delivered");
        let effects = match (self.class, self.refuse) {
            ("reading", _) => (0, 0),
            ("kept", _) | (_, false) => (1, 1),
            _ if pivot => (0, 0),
            (_, true) => (1, 0),
        };
        let found = (under_test.applied, under_test.remaining);
        Ok(match outcome {
            outcome if outcome == expected && found == effects => {
                let expected_slots = u64::from(!self.refuse);
                (slot.applied > 1 || slot.applied == 1 && slot.remaining != expected_slots)
                    .then(|| format!("unexpected ledger counts for the `reserve` step: {slot:?}"))
            }
            "review/unknown_outcome/clerks" if self.class == "reviewed" => None,
            outcome => Some(format!("{outcome} with {found:?}, expected {expected} with {effects:?}")),
        })
    }

    /// Checks the run's child against the ledger, and returns the violation, if any.
    ///
    /// # Errors
    /// Returns an error if the ledger fails.
    pub fn check_child(&self, child: RunId, outcome: &str, ledger: &Ledger) -> rusqlite::Result<Option<String>> {
        let Count { applied, sent, remaining, .. } = ledger.count(&child.to_string(), "charge")?;
        let expected = if self.refuse { ("cancelled", 0) } else { ("completed", 1) };
        Ok(((outcome, remaining) != expected || applied > 1 || sent > 1)
            .then(|| format!("{outcome} {applied}/{remaining}")))
    }
}

/// Returns the outcome of a run that has settled, such as `completed` or `review/REASON/OWNER`. Returns `None` while
/// the run is still making progress.
///
/// # Errors
/// Returns an error if the store fails.
pub async fn outcome(client: &Client, run: RunId) -> Result<Option<String>, StoreError> {
    let Some(row) = client.store().run(run).await? else { return Ok(Some("missing".to_owned())) };
    if row.state.is_terminal() {
        return Ok(Some(row.state.name().to_owned()));
    }
    if row.state.name() != "review" && row.quarantined.is_none() {
        return Ok(None);
    }
    Ok(review(client, run).await?.map(|review| format!("review/{}/{}", review.reason.name(), review.owner)))
}

/// Returns the open review of a run.
///
/// # Errors
/// Returns an error if the store fails.
pub async fn review(client: &Client, run: RunId) -> Result<Option<ReviewRow>, StoreError> {
    let mut page = Page::first(200);
    loop {
        let reviews = client.store().reviews(true, page).await?;
        let full = reviews.len() == 200;
        let found = reviews.into_iter().find(|review| review.run == run);
        if found.is_some() || !full {
            return Ok(found);
        }
        page.skip += 200;
    }
}
