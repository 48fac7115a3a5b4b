//! On which sides the results in a tuple may be, `Ok` or `Err`, arm by arm: what `_` leaves without a name.

use crate::model::fit;
use syn::Pat;

/// More of them are not followed.
const MOST_PARTS: usize = 4;

/// All ways in which the parts of a tuple may have ended, `Some(true)` for `Ok`.
#[derive(Debug, Clone)]
pub(super) struct Sides(Vec<Vec<Option<bool>>>);

impl Sides {
    /// Of a tuple with so many parts.
    pub(super) fn of(parts: usize) -> Sides {
        let parts = if parts > MOST_PARTS { 0 } else { parts };
        let way = |way: usize| (0..parts).map(|part| Some(way >> part & 1 == 0)).collect();
        Sides((0..1 << parts).map(way).collect())
    }

    /// Those that match a pattern. What always matches is none of the later ones.
    pub(super) fn take(&mut self, pat: &Pat) -> Sides {
        let matched = Sides(self.0.iter().filter(|way| fit(pat, way).may).cloned().collect());
        self.0.retain(|way| !fit(pat, way).must);
        matched
    }

    /// Whether this part may be `Ok` while another one is `Err`.
    pub(super) fn may_be_ok_alone(&self, part: usize) -> bool {
        self.0.iter().any(|way| way.get(part) == Some(&Some(true)) && way.contains(&Some(false)))
    }

    pub(super) fn may_be_ok(&self, part: usize) -> bool {
        self.0.iter().any(|way| way.get(part) == Some(&Some(true)))
    }
}
