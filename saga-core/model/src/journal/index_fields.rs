//! The indexes of a run's calls.

use crate::run::{CallNumber, Timestamp};
use crate::sorted::Sorted;

/// The calls of a run, grouped by what a decision needs to know. `index.rs` maintains it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Index {
    pub(super) open: Sorted<CallNumber>,
    /// Applied steps that an unwind may still have to handle, in order of completion.
    pub(super) applied: Sorted<(u64, CallNumber)>,
    /// Steps with an attempt that has no recorded end.
    pub(super) running: Sorted<CallNumber>,
    /// See `Run::idle_steps`.
    pub(super) idle: Sorted<CallNumber>,
    /// The open children that only a report can move on, in one non-empty set per saga. None is withdrawn.
    pub(super) awaited: Vec<Sorted<CallNumber>>,
    /// The unsettled children that were recalled and have not ended.
    pub(super) recalled: Sorted<CallNumber>,
    /// Irreversible steps with a confirmed or possible effect.
    pub(super) pivots: Sorted<CallNumber>,
    pub(super) waits: Sorted<CallNumber>,
    /// The calls that wait for undos outside an unwind: calls of `undo`, and the calls that withdraw other calls.
    pub(super) undos: Sorted<CallNumber>,
    /// The calls that were withdrawn: see `Run::has_lost`.
    pub(super) lost: Sorted<CallNumber>,
    /// See `Run::settled_calls`.
    pub(super) settled: Vec<CallNumber>,
    /// The sequence number and time of each call, of each result in `settled`, and of the start of the unwind. A recovery
    /// trusts only those before its period.
    pub(super) call_times: Vec<(u64, Timestamp)>,
    pub(super) result_times: Vec<(u64, Timestamp)>,
    pub(super) unwind_time: Option<(u64, Timestamp)>,
    pub(super) hold_time: Option<(u64, Timestamp)>,
    /// Whether a call has started while another one was open.
    pub(super) has_branched: bool,
    /// The highest number in `Run::inbox_taken`.
    pub(super) last_taken: u64,
    /// The sum of `CallState::size`.
    pub(super) size: usize,
}
