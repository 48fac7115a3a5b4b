//! The combinations of `Ok` and `Err` that can reach each arm of a `match` on a tuple of results.

use crate::model::fit;
use syn::Pat;

/// Larger tuples are not analysed.
const MAX_ELEMENTS: usize = 4;

/// A set of combinations. `Some(true)` stands for an element that is `Ok`.
#[derive(Debug, Clone)]
pub(super) struct Outcomes(Vec<Vec<Option<bool>>>);

impl Outcomes {
    /// Returns all combinations for a tuple with `parts` elements.
    pub(super) fn of(parts: usize) -> Outcomes {
        let parts = if parts > MAX_ELEMENTS { 0 } else { parts };
        let outcome = |outcome: usize| (0..parts).map(|part| Some(outcome >> part & 1 == 0)).collect();
        Outcomes((0..1 << parts).map(outcome).collect())
    }

    /// Returns the combinations that may match `pat`. Removes the ones that certainly match, because they reach no
    /// later arm.
    pub(super) fn take(&mut self, pat: &Pat) -> Outcomes {
        let matched = Outcomes(self.0.iter().filter(|outcome| fit(pat, outcome).may).cloned().collect());
        self.0.retain(|outcome| !fit(pat, outcome).must);
        matched
    }

    /// Returns whether this element may be `Ok` while another one is `Err`.
    pub(super) fn may_be_ok_alone(&self, part: usize) -> bool {
        self.0.iter().any(|outcome| outcome.get(part) == Some(&Some(true)) && outcome.contains(&Some(false)))
    }

    pub(super) fn may_be_ok(&self, part: usize) -> bool {
        self.0.iter().any(|outcome| outcome.get(part) == Some(&Some(true)))
    }
}
