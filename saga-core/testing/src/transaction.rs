//! The run that lets a transactional step commit in the user's store.
//!
//! A store commits a step's transaction only together with a journal append. Each attempt therefore gets a run of its
//! own, which that append ends. No worker ever finds an open run of a saga that does not exist.

use saga_engine::authoring::step::Commit;
use saga_engine::authoring::test_hooks::TestStore;
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec::encode;
use saga_model::decide::RunSummary;
use saga_model::definition::Fingerprint;
use saga_model::journal::{End, Entry, Run};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, DefinitionRow, Due, LeaseAction, NewRun, Refused, StoreError, WorkerId, Write, Written};
use std::sync::Arc;
use std::time::Duration;

/// The saga name, owner and worker name of these runs.
const NAME: &str = "unit_test";

/// The lease outlasts the attempt by this much, so that no worker claims the run first.
const LEASE_MARGIN: Duration = Duration::from_secs(60);

/// The run of one attempt of a transactional step.
pub struct TransactionRun {
    /// Creates the run when the step begins its transaction.
    pub store: Arc<TestStore>,
    end: Append,
}

impl TransactionRun {
    /// Prepares the run for an attempt with this timeout.
    pub fn new(timeout: Duration) -> Result<TransactionRun, String> {
        let id = RunId::fresh();
        let encoding = Encoding::default();
        let inputs = Payload::from_bytes(*b"{}");
        let definition = DefinitionRow { saga: NAME.to_owned(), version: 1, fingerprint: Fingerprint(0) };
        let mut started = Entry::Started {
            saga: definition.saga.clone(),
            version: definition.version,
            fingerprint: definition.fingerprint,
            tenant: String::new(),
            inputs: inputs.clone(),
            deadline: None,
            parent: None,
        };
        let mut run = Run::begin(id, &started, Timestamp(0)).map_err(|error| error.to_string())?;
        let new = NewRun {
            run: id,
            tenant: String::new(),
            key: id.to_string(),
            definition,
            owner: NAME.to_owned(),
            input_digest: inputs.digest(),
            input_size: inputs.bytes().len(),
            entries: vec![encode(&mut started, Some(&run), &encoding)?],
            head: RunSummary::of(&run),
            claim: Some((WorkerId::fresh(NAME), timeout.saturating_add(LEASE_MARGIN))),
            then: LeaseAction::Keep,
        };
        let mut ended = Entry::Ended { end: End::Completed { output: Payload::from_bytes(*b"null") } };
        run.apply(&ended, Timestamp(0)).map_err(|error| error.to_string())?;
        let end = Append {
            run: id,
            fence: 1,
            length: 1,
            entries: vec![encode(&mut ended, Some(&run), &encoding)?],
            head: RunSummary::of(&run),
            inbox_seen: None,
            inbox_taken: Vec::new(),
            reviews: Vec::new(),
            relatives: Vec::new(),
            then: LeaseAction::Release(Due::Never),
        };
        Ok(TransactionRun { store: Arc::new(TestStore::new(new)), end })
    }

    /// Ends the run, and commits the step's transaction with it if the step succeeded.
    pub async fn finish(self, commit: Option<Commit>) -> Result<(), String> {
        let Some(commit) = commit else {
            self.end_alone().await;
            return Ok(());
        };
        match self.commit(commit).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(Refused::Rejected(reason))) => Err(format!("the database rejected the commit: {reason}")),
            Ok(Err(refused)) => Err(format!("the store refused the commit: {refused:?}")),
            Err(error) => Err(format!("the commit failed: {error}")),
        }
    }

    /// Commits the step's transaction, and ends the run even if that fails.
    pub async fn commit(self, commit: Commit) -> Result<Result<Written, Refused>, StoreError> {
        let result = commit(self.end.clone()).await;
        if !matches!(result, Ok(Ok(_))) {
            self.end_alone().await;
        }
        result
    }

    async fn end_alone(self) {
        if let Some(store) = self.store.store() {
            // The test is about the step's result, so a failure of this cleanup must not replace it.
            drop(store.commit(vec![Write::Append(self.end)]).await);
        }
    }
}
