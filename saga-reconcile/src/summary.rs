//! The counts and totals of a reconciliation.

use crate::finding::{Kind, PassedOverAs};
use crate::statement::Layout;
use serde::Serialize;
use std::collections::BTreeMap;

/// The sums of one currency, in its smallest unit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Total {
    /// The sum of all compared lines, net of refunds.
    pub statement: i128,
    /// The value that `statement` should have, according to the journals.
    pub journals: i128,
    /// `statement` minus `journals`.
    pub difference: i128,
    /// The sum of the effects in doubt, which `journals` excludes.
    pub in_doubt: i128,
}

/// The counts and totals of a reconciliation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Summary {
    /// The name of the step whose effects were compared.
    pub step: String,
    /// The tenant whose effects were compared, or `None` for all tenants.
    pub tenant: Option<String>,
    /// The layout of the first file or sheet.
    pub layout: Layout,
    /// The layouts of the other files and sheets.
    pub more_layouts: Vec<Layout>,
    /// The number of lines that were compared.
    pub lines: u64,
    /// The number of lines that were excluded from the comparison. The header and empty lines are not counted.
    pub lines_passed_over: u64,
    /// The number of keys in the statement that agree with their journals.
    pub agreeing: u64,
    /// The number of findings of each kind.
    pub counts: BTreeMap<Kind, u64>,
    /// The sums, by currency. Empty if the statement has no amounts.
    pub totals: BTreeMap<String, Total>,
    /// The sums of the lines that were passed over, by reason and currency. Credits to the account are positive.
    pub passed_over_totals: BTreeMap<PassedOverAs, BTreeMap<String, i128>>,
    /// The number of agreeing effects that this statement books, although they were sent before its first day. To check
    /// that the previous statement does not book them too, reconcile both statements together.
    pub sent_earlier: u64,
    /// The number of effects in the period that were skipped because they are not in the statement's currency.
    pub in_other_currencies: u64,
    /// The number of matched effects without an amount in their journal, for which only the keys were compared.
    pub without_amount: u64,
    /// The number of runs in the period whose journals cannot be read.
    pub unreadable_runs: u64,
}

impl Summary {
    /// Returns the number of findings.
    pub fn differences(&self) -> u64 {
        self.counts.values().sum()
    }

    /// Returns the number of findings that [`open_reviews`](crate::Reconciliation::open_reviews) opens a review for.
    pub fn disputable(&self) -> u64 {
        self.counts.iter().filter(|(kind, _)| kind.discrepancy().is_some()).map(|(_, count)| count).sum()
    }

    /// Returns whether everything was compared and nothing differs.
    pub fn agrees(&self) -> bool {
        self.differences() == 0 && self.unreadable_runs == 0
    }
}
