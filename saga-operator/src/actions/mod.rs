//! Everything that operators change.
//!
//! To add an action, add a variant to `OperatorAction`, and define its permission (`Right`) and its audit record. Then
//! call a new function from `dispatch`. That function runs its checks, calls `Attempt::proceed`, and then writes.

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
