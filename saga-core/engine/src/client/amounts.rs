//! Totals of the amounts (of money, for example) that steps declare for their effects. They are computed from the
//! journals each time, so they are never stale.

use crate::encoding::Encoding;
use crate::storage::codec;
use saga_model::decide::State;
use saga_model::journal::{Amount, End, Run, StepStatus};
use saga_store::{RunPages, RunQuery, Store, StoreError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// Sums in one currency, in its smallest unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Sums {
    /// Confirmed effects of open runs, unless they were undone or a later step consumed their evidence.
    pub held: u64,
    /// Effects of open runs whose outcome is unknown.
    pub in_doubt: u64,
    /// Confirmed or possible effects of abandoned runs.
    pub left_behind: u64,
}

/// The total amount of the effects of a set of runs, by currency.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Amounts(BTreeMap<String, Sums>);

impl Amounts {
    /// Returns the sums of each currency that occurs.
    pub fn by_currency(&self) -> impl Iterator<Item = (&str, Sums)> {
        self.0.iter().map(|(currency, sums)| (currency.as_str(), *sums))
    }

    /// Returns whether nothing is held, in doubt or left behind.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[doc(hidden)]
    pub fn add(&mut self, run: &Run) {
        for (call, step) in run.steps().filter(|(_, step)| step.may_have_an_effect()) {
            let Some(Amount { units, currency, .. }) = run.amount(call) else { continue };
            let select_sum: fn(&mut Sums) -> &mut u64 = match (run.ended(), &step.status) {
                (Some(End::Abandoned { .. }), _) => |sums| &mut sums.left_behind,
                (None, StepStatus::Done { .. }) => |sums| &mut sums.held,
                (None, _) if step.doubt.is_some() => |sums| &mut sums.in_doubt,
                _ => continue,
            };
            let sum = select_sum(self.0.entry(currency.clone()).or_default());
            *sum = sum.saturating_add(*units);
        }
    }
}

/// Formats as `12.50 EUR held, 3.00 EUR in doubt`, or as an empty string if there are no amounts.
impl fmt::Display for Amounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        for (currency, sums) in self.by_currency() {
            for (units, label) in [(sums.held, "held"), (sums.in_doubt, "in doubt"), (sums.left_behind, "left behind")]
            {
                if units > 0 {
                    parts.push(format!("{} {label}", Amount::new(units, currency)));
                }
            }
        }
        f.write_str(&parts.join(", "))
    }
}

/// Sums the amounts of the runs that match `query`. Reads the journal of each open or abandoned run.
pub async fn total(store: &dyn Store, encoding: &Encoding, mut query: RunQuery) -> Result<Amounts, StoreError> {
    let mut total = Amounts::default();
    let all = State::ALL.into_iter();
    let wanted = all.filter(|state| query.filter.states.is_empty() || query.filter.states.contains(state));
    // Two queries, so that each can use its index.
    let (abandoned, open): (Vec<State>, Vec<State>) =
        wanted.filter(|state| can_have_amounts(*state)).partition(|state| state.is_terminal());
    for states in [open, abandoned].into_iter().filter(|states| !states.is_empty()) {
        query.filter.states = states;
        let mut walk = RunPages::new(query.clone());
        while let rows = walk.next(store).await?
            && !rows.is_empty()
        {
            for batch in rows.chunks(codec::LOAD_BATCH) {
                let runs = codec::load_many(store, encoding, batch).await?;
                for run in runs.iter().flatten() {
                    total.add(run);
                }
            }
        }
    }
    Ok(total)
}

/// Returns whether a run in this state can hold an amount, have one in doubt, or have left one behind.
pub fn can_have_amounts(state: State) -> bool {
    !state.is_terminal() || state == State::Abandoned
}
