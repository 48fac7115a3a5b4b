//! The optional features of a store. The suite skips the cases of a feature that a store does not offer.

use super::Fresh;
use super::requests::post;
use saga_model::run::RunId;
use saga_store::{InboxKind, Refused};

#[derive(Clone, Copy)]
pub(super) enum Feature {
    Operations,
    ConditionalPosts,
    Schedules,
    Registers,
    Deduplication,
    OperatorState,
}

impl Feature {
    pub(super) async fn is_offered_by(self, fresh: &Fresh) -> bool {
        let store = &fresh.store;
        match self {
            Feature::Operations => store.operations().is_some(),
            Feature::ConditionalPosts => {
                // The default method rejects every post, whereas an implementation reports that the run is missing.
                let result = store.post_if_unchanged(post(RunId::fresh(), InboxKind::Cancel), 0, 0).await;
                !matches!(result, Ok(Err(Refused::Rejected(_))))
            }
            Feature::Schedules => store.schedules().is_some(),
            Feature::Registers => store.registers().is_some(),
            Feature::Deduplication => store.deduplication().is_some(),
            Feature::OperatorState => fresh.operators.as_ref().is_some_and(|store| store.operator_state().is_some()),
        }
    }
}
