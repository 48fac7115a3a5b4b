//! Tracks the alerts that a notifier may have raised. Each alert has a register until it is resolved. A *trigger* is a
//! notifier call that raises an alert, and a *resolution* is one that closes it.
//!
//! The registers are independent of the runs, so it does not matter who ends a review, or whether its run is removed.
//! The register is written before and after each trigger, and removed only if it has not changed since the resolution
//! started. The last call about an alert is therefore always a resolution.
//!
//! A *register* is a named value in the store that is updated by compare-and-swap.

use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::families::ALERT;
use saga_store::registers::{Register, Stored};
use saga_store::{Notice, RegisterStore, Store, StoreError, rules};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// How long a trigger may take to have its effect, because pagers process their events asynchronously.
const TRIGGER_DELAY: Duration = Duration::from_secs(60);

/// Reports that the review of a [`Notice`] has ended, or that its calls have stopped failing. All fields except
/// `attempt` have the values of that notice.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Resolution {
    /// The run that the review belongs to.
    pub run: RunId,
    /// The number of the review in the run.
    pub review: u32,
    /// When the review was opened.
    pub opened: Timestamp,
    /// The owner who was notified.
    pub owner: String,
    /// The number of the reminder: 0 for the first notice.
    pub reminder: u32,
    /// The number of this attempt to resolve the alert: 1 for the first.
    pub attempt: u32,
}

impl Resolution {
    /// Returns the resolution of a notice.
    pub fn of(notice: &Notice) -> Resolution {
        let Notice { run, review, opened, reminder, .. } = *notice;
        Resolution { run, review, opened, owner: notice.owner.clone(), reminder, attempt: 1 }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct State {
    run: RunId,
    review: u32,
    opened: Timestamp,
    owner: String,
    reminder: u32,
    /// Until this time, a trigger or a resolution may be in flight.
    not_before: Timestamp,
    /// A resolution that starts before this time is sent again at this time, as a slow trigger may reopen the alert.
    repeat_at: Timestamp,
    /// The number of attempts to resolve the alert.
    attempts: u32,
    /// Incremented by each trigger, so that the register's value changes.
    revision: u64,
}

#[derive(Debug)]
pub(crate) struct Alert {
    name: String,
    text: String,
    state: State,
}

fn failed(error: impl std::fmt::Display) -> StoreError {
    StoreError::Unavailable(format!("an alert cannot be recorded: {error}"))
}

fn registers(store: &dyn Store) -> Result<&dyn RegisterStore, StoreError> {
    store.registers().ok_or_else(|| failed("the store has no registers"))
}

/// Records that this notice may have raised an alert, which must not be resolved during `hold`.
pub(crate) async fn record(store: &dyn Store, notice: &Notice, hold: Duration) -> Result<(), StoreError> {
    let Resolution { run, review, opened, owner, reminder, .. } = Resolution::of(notice);
    let identity = Payload::written(&(run, review, opened, &owner, reminder)).map_err(failed)?;
    let register = ALERT.register::<State>(registers(store)?, identity.digest());
    let not_before = store.now().await?.plus(hold);
    let repeat_at = not_before.plus(TRIGGER_DELAY);
    let mut state = State { run, review, opened, owner, reminder, not_before, repeat_at, attempts: 0, revision: 0 };
    // Retry the compare-and-swap a few times, because another worker may be writing the same alert.
    for _ in 0..8 {
        let Stored { text, value: earlier } = register.read().await?;
        if let Some(earlier) = earlier {
            state.repeat_at = repeat_at.max(earlier.repeat_at);
            state.revision = earlier.revision.wrapping_add(1);
        }
        if register.swap(text, Some(&state)).await? {
            return Ok(());
        }
    }
    Err(failed("other workers keep changing it"))
}

/// Reads one page of alerts, and returns those to resolve now. Moves `cursor` to the next page, or back to the start.
///
/// The flag tells the caller to keep polling even if the worker is idle. It is set if a later call may find alerts to
/// resolve although no further review ends.
pub(crate) async fn due(store: &dyn Store, cursor: &mut Option<String>) -> Result<(Vec<Alert>, bool), StoreError> {
    // A call that starts in the middle has not seen the earlier pages, which may have due alerts.
    let mut has_more = cursor.is_some();
    let page = ALERT.page(registers(store)?, cursor.as_deref()).await?;
    *cursor = page.next;
    if page.entries.is_empty() {
        return Ok((Vec::new(), has_more));
    }
    let now = store.now().await?;
    let mut alerts = Vec::new();
    for (name, text) in page.entries {
        match serde_json::from_str::<State>(&text) {
            Ok(state) if state.not_before <= now => alerts.push(Alert { name, text, state }),
            // This alert must not be resolved yet, but may become due just because time passes.
            Ok(_) => has_more = true,
            Err(error) => warn!(name, %error, "cannot read the register of an alert: it is not resolved"),
        }
    }
    let review_of = |alert: &Alert| (alert.state.run, alert.state.review, alert.state.opened);
    let ended = BTreeSet::from_iter(store.ended_reviews(alerts.iter().map(review_of).collect()).await?);
    alerts.retain(|alert| ended.contains(&review_of(alert)));
    // Later pages are still unread. An alert that is returned now may come up again, as when its resolution fails.
    has_more |= cursor.is_some() || !alerts.is_empty();
    Ok((alerts, has_more))
}

impl Alert {
    /// Resolves the alert with `send`, unless another worker got there first. `send` returns whether it succeeded.
    /// After a failure, the alert is due again after `wait`, which doubles with each attempt.
    pub(crate) async fn resolve<F: Future<Output = bool>>(
        mut self,
        store: &dyn Store,
        wait: Duration,
        send: impl FnOnce(Resolution) -> F,
    ) -> Result<(), StoreError> {
        let started = store.now().await?;
        let attempt = self.state.attempts.saturating_add(1);
        self.state.not_before = rules::notify_again(started, wait, attempt);
        self.state.attempts = attempt;
        let State { run, review, opened, owner, reminder, repeat_at, .. } = self.state.clone();
        let is_reserved = self.save(store).await?;
        if !is_reserved {
            return Ok(());
        }
        let is_sent = send(Resolution { run, review, opened, owner, reminder, attempt }).await;
        if !is_sent {
            return Ok(());
        }
        // If a trigger was sent meanwhile, the swap in either branch fails, and the alert is resolved again later.
        if started < repeat_at {
            self.state.not_before = repeat_at;
            self.state.attempts = 0;
            self.save(store).await?;
        } else {
            self.register(store)?.delete(self.text).await?;
        }
        Ok(())
    }

    /// Returns false if the register has changed since it was read.
    async fn save(&mut self, store: &dyn Store) -> Result<bool, StoreError> {
        let register = self.register(store)?;
        let text = register.encode(&self.state)?;
        let expected = std::mem::replace(&mut self.text, text.clone());
        register.swap_text(Some(expected), Some(text)).await
    }

    fn register<'a>(&self, store: &'a dyn Store) -> Result<Register<'a, State>, StoreError> {
        Ok(ALERT.named(registers(store)?, self.name.clone()))
    }
}
