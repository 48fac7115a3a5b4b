//! Released methods that have been renamed or replaced.

use crate::{
    Answer, BatchAction, HistoryEntry, Operator, OperatorClient, Principal, Progress, ReviewView, RewindPreview, Right,
};
use saga_engine::ClientError;
use saga_model::definition::StoredDefinition;
use saga_model::run::{CallNumber, RunId};
use saga_store::{BatchRow, DefinitionRow, Page, Quarantined, ReviewFilter};
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Defines hidden async methods that forward to their new names.
macro_rules! renamed {
    ($($old:ident => $new:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        #[doc = concat!("The former name of [`Self::", stringify!($new), "`].")]
        #[doc(hidden)]
        pub async fn $old(&self, $($argument: $type),*) -> Result<$output, ClientError> {
            self.$new($($argument),*).await
        }
    )*};
}

impl OperatorClient {
    renamed! {
        blueprint => definition(row: &DefinitionRow) -> Option<Arc<StoredDefinition>>;
    }
}

impl Operator {
    renamed! {
        questions => reviews(filter: ReviewFilter, page: Page) -> Vec<ReviewView>;
        questions_after => reviews_after(filter: ReviewFilter, run: RunId, review: u32, limit: u32) -> Vec<ReviewView>;
        awaiting_agreement => reviews_awaiting_approval(filter: ReviewFilter, limit: u32) -> Vec<ReviewView>;
        set_aside => quarantined(page: Page) -> Vec<Quarantined>;
        set_aside_after => quarantined_after(run: &str, limit: u32) -> Vec<Quarantined>;
        steps_to_go_back_to => rewind_targets(run: RunId) -> Vec<(CallNumber, String)>;
        way_back => preview_rewind(run: RunId, to: CallNumber) -> RewindPreview;
        go_back => rewind(seen: &RewindPreview, why: &str) -> Answer;
        withdraw_way_back => withdraw_rewind(run: RunId, to: CallNumber, why: &str) -> Answer;
        hinders_resuming => resume_refusal(run: RunId) -> Option<String>;
        freeze => create_batch(items: Vec<(RunId, Option<u32>)>, action: &BatchAction, why: &str) -> Result<Uuid, Answer>;
        work_off => run_batch(batch: Uuid, pause: Duration, progress: impl FnMut(Progress) + Send) -> BatchRow;
    }

    /// Like [`Operator::rewinds_awaiting_approval`], without a filter and without the runs.
    #[doc(hidden)]
    pub async fn ways_back_awaiting_agreement(&self) -> Result<Vec<RewindPreview>, ClientError> {
        let found = self.rewinds_awaiting_approval(&ReviewFilter::default()).await?;
        Ok(found.into_iter().map(|(_, preview)| preview).collect())
    }

    /// The former name of [`Operator::client`].
    #[doc(hidden)]
    pub fn desk(&self) -> &OperatorClient {
        self.client()
    }

    /// The former name of [`Operator::principal`].
    #[doc(hidden)]
    pub fn who(&self) -> &Principal {
        self.principal()
    }
}

impl HistoryEntry {
    /// Returns the review whose decision a worker could not carry out, if the entry is about that.
    #[doc(hidden)]
    pub fn refused_review(&self) -> Option<u32> {
        if self.kind != "decision_refused" {
            return None;
        }
        // This type cannot get a field for the number, so it is parsed from the description.
        let text = self.words.strip_prefix("what ")?;
        let (_, rest) = text.split_once(saga_model::journal::describe::DECIDED_ABOUT)?;
        rest.split_once(' ')?.0.parse().ok()
    }
}

impl Right {
    /// Describes the permission in the wording of version 0.1.0.
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        match self {
            Right::Look => "see runs, questions and definitions",
            Right::Arrange => "write notes, assign and escalate questions",
            Right::Act => "retry and verify steps, cancel runs, start them anew with another input",
            Right::Decide => "compensate, and mark steps as applied, not applied or undone by hand",
            Right::Audit => "read the record of what everybody did",
            Right::Approve => "agree to what another person proposed",
            Right::Abandon => "abandon runs",
            Right::Pause => "pause and resume sagas",
            Right::Purge => "remove runs that ended long ago",
            Right::Adopt => "adopt runs that began elsewhere",
        }
    }
}
