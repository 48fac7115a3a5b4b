//! What each class promises, held against the ledger.

use crate::ledger::{Count, Ledger};
use crate::sagas::{CLASSES, Plan, begin};
use saga_core::store::{Page, ReviewRow, StoreError};
use saga_core::{Client, ClientError, RunId};

/// A run, and what it was to do.
#[derive(Debug)]
pub struct Started {
    /// Its ID.
    pub run: RunId,
    /// Its class.
    pub class: &'static str,
    step: &'static str,
    /// Whether its body refuses after its steps.
    pub refuse: bool,
}

impl Started {
    /// Starts the run with this number, or finds it. The lot chooses its class, and has one in three refuse.
    ///
    /// # Errors
    /// Those of the client.
    pub async fn by_lot(client: &Client, number: u64, lot: u64) -> Result<Started, ClientError> {
        // Nobody signals here; what waits is tested at its boundaries.
        let classes: Vec<(&str, &str)> = CLASSES.iter().copied().filter(|(class, _)| *class != "waiting").collect();
        let (class, step) = classes[lot as usize % classes.len()];
        let refuse = class != "sleeping" && (lot / classes.len() as u64).is_multiple_of(3);
        let run = begin(client, class, Plan { item: format!("item {number}"), refuse }).await?;
        Ok(Started { run, class, step, refuse })
    }

    /// What is wrong with it when it stands still, if anything.
    ///
    /// # Errors
    /// Those of the ledger.
    pub fn judge(&self, end: &str, ledger: &Ledger) -> rusqlite::Result<Option<String>> {
        let run = self.run.to_string();
        let under_test = ledger.count(&run, self.step)?;
        for step in ["charge", "post", "ticket", "archive", "print", "deliver"] {
            let Count { made, sent, .. } = ledger.count(&run, step)?;
            if made > 1 || sent > 1 {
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
        let found = (under_test.made, under_test.standing);
        Ok(match end {
            end if end == expected && found == effects => {
                let left = u64::from(!self.refuse);
                (slot.made > 1 || slot.made == 1 && slot.standing != left)
                    .then(|| format!("ended with its slot at {slot:?}"))
            }
            "review/unknown_outcome/clerks" if self.class == "reviewed" => None,
            end => Some(format!("{end} with {found:?}, expected {expected} with {effects:?}")),
        })
    }

    /// The same of its child.
    ///
    /// # Errors
    /// Those of the ledger.
    pub fn judge_child(&self, child: RunId, end: &str, ledger: &Ledger) -> rusqlite::Result<Option<String>> {
        let Count { made, sent, standing, .. } = ledger.count(&child.to_string(), "charge")?;
        let expected = if self.refuse { ("cancelled", 0) } else { ("completed", 1) };
        Ok(((end, standing) != expected || made > 1 || sent > 1).then(|| format!("{end} {made}/{standing}")))
    }
}

/// How a run stands when nothing more happens by itself: `completed`, or `review/REASON/OWNER`; `None` while it moves.
///
/// # Errors
/// Those of the store.
pub async fn end(client: &Client, run: RunId) -> Result<Option<String>, StoreError> {
    let Some(row) = client.store().run(run).await? else { return Ok(Some("missing".to_owned())) };
    if row.state.is_terminal() {
        return Ok(Some(row.state.name().to_owned()));
    }
    if row.state.name() != "review" && row.quarantined.is_none() {
        return Ok(None);
    }
    Ok(review(client, run).await?.map(|review| format!("review/{}/{}", review.reason.name(), review.owner)))
}

/// The open review of a run.
///
/// # Errors
/// Those of the store.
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
