//! Former paths and names that saga-operator and the fuzz targets still use.
#![allow(missing_docs, reason = "to be removed")]

#[cfg(feature = "schedules")]
pub mod schedules {
    pub use crate::client::schedules::{ScheduleStatus, status as view, stored};
}
pub use crate::client::{amounts, quarantine, status, step_view as view};
pub use crate::storage::{codec, encoding as seal, new_run as children, reviews as side_reviews};
