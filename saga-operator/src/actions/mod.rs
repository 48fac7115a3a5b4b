//! Everything that operators change.
//!
//! To add an action, add a variant to `OperatorAction` with its right and its audit record, write one function that
//! runs its checks, calls `Attempt::proceed` and then writes, and call that function from `dispatch`.

mod action;
mod adoption;
mod attempt;
mod batches;
mod discrepancies;
mod dispatch;
mod legacy;
mod pauses;
mod plan;
mod reports;
mod reviews;
mod rewind;
mod rewind_proposals;
mod runs;
mod shorthands;
mod start;
mod store;
#[cfg(test)]
mod tests;

#[cfg(feature = "text")]
pub(crate) use action::decision_name;
pub use action::{BatchAction, NewStart, OperatorAction};
pub use batches::Progress;
pub use plan::{ActionOutcome, ActionPlan, PlanDetails};
pub use reports::Report;
pub use start::Restart;
