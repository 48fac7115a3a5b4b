//! The unconsumed reports of a run's children.
//!
//! A parent of 10,000 children can have as many reports in its inbox. They are kept apart from the other items and
//! sorted by call, so that a decision need not scan them.

use crate::decide::inputs::command::{Command, Item};
use crate::journal::ChildReport;
use crate::recovery::LostPeriod;
use crate::run::{CallNumber, Timestamp};
use std::collections::BTreeMap;

/// The unconsumed reports of a run's children, by call and inbox number, with their arrival times.
#[derive(Debug, Clone, Default)]
pub struct ChildReports(BTreeMap<(CallNumber, u64), Received>);

#[derive(Debug, Clone)]
struct Received {
    report: ChildReport,
    /// `None` for a report that [`ChildReports::among`] has copied.
    arrived: Option<Timestamp>,
}

impl ChildReports {
    /// Copies the reports among `items`, without arrival times.
    pub fn among(items: &[Item]) -> ChildReports {
        let mut reports = ChildReports::default();
        for item in items {
            if let Command::ChildReported { call, report } = &item.command {
                reports.0.insert((*call, item.number), Received { report: report.clone(), arrived: None });
            }
        }
        reports
    }

    /// Returns the number of reports.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Adds the report that arrived as inbox item `number`.
    pub fn insert(&mut self, call: CallNumber, number: u64, report: ChildReport, at: Timestamp) {
        self.0.insert((call, number), Received { report, arrived: Some(at) });
    }

    /// Removes a report that was consumed.
    pub fn remove(&mut self, call: CallNumber, number: u64) {
        self.0.remove(&(call, number));
    }

    /// Removes the reports whose inbox number `keep` rejects.
    pub fn retain(&mut self, keep: impl Fn(u64) -> bool) {
        self.0.retain(|(_, number), _| keep(*number));
    }

    /// Returns the call of each report, in call order.
    pub(crate) fn calls(&self) -> impl Iterator<Item = CallNumber> {
        self.0.keys().map(|(call, _)| *call)
    }

    /// Returns the reports that arrived strictly within this period, each with its call.
    pub(crate) fn within(&self, lost: LostPeriod) -> impl Iterator<Item = (CallNumber, &ChildReport)> {
        let is_within = move |received: &Received| received.arrived.is_some_and(|arrived| lost.surrounds(arrived));
        let reports = self.0.iter().filter(move |(_, received)| is_within(received));
        reports.map(|((call, _), received)| (*call, &received.report))
    }

    /// Returns the reports of one child with their inbox numbers, oldest first.
    pub(crate) fn of(&self, call: CallNumber) -> impl Iterator<Item = (u64, &ChildReport)> {
        self.0.range((call, 0)..=(call, u64::MAX)).map(|((_, number), received)| (*number, &received.report))
    }
}
