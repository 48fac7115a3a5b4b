//! Former paths and names that saga-operator and the fuzz targets still use.
#![allow(missing_docs, reason = "to be removed")]

#[cfg(feature = "schedules")]
pub mod schedules {
    pub use crate::client::schedules::{ScheduleStatus, status as view, stored};
}
pub use crate::client::{amounts, quarantine, status, step_view as view};
pub use crate::storage::{codec, new_run as children, reviews as side_reviews};
pub mod seal {
    pub use crate::storage::encoding::Encoding as Seal;
    use saga_model::payload::{Payload, PayloadError};

    impl Seal {
        pub fn seal(&self, what: &'static str, payload: &mut Payload) -> Result<(), PayloadError> {
            self.encode(what, payload)
        }

        pub fn open(&self, payload: &mut Payload) -> Result<(), PayloadError> {
            self.decode(payload)
        }

        pub fn size(payload: &Payload) -> usize {
            Seal::stored_size(payload)
        }
    }
}
