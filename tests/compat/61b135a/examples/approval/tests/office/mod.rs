//! An editorial office for a test: a gateway and a worker as processes, and a store.

use crate::gateway_process::{GatewayProcess, submission};
use ::approval::desk::Desk;
use ::approval::model::Publication;
use ::approval::workflow::{Refusal, approval};
use saga_faults::{wait_for, wait_until};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::process::{Child, Command};
use typed_sagas::operator::OperatorClient;
use typed_sagas::store::Page;
use typed_sagas::store::audit::AuditFilter;
use typed_sagas::{Handle, RunOutcome, SqliteStore};

pub(crate) const PATIENCE: Duration = Duration::from_secs(3_600);

pub(crate) struct Office {
    pub(crate) gateway: GatewayProcess,
    pub(crate) store: PathBuf,
    pub(crate) desk: Desk,
    pub(crate) client: OperatorClient,
}

impl Office {
    pub(crate) fn open() -> Office {
        let gateway = GatewayProcess::start(&[]);
        let store = gateway.directory.path().join("approval.db");
        let (desk, client) =
            (Desk::open(&store).unwrap(), OperatorClient::new(Arc::new(SqliteStore::open(&store).unwrap())));
        Office { gateway, store, desk, client }
    }

    /// The example's program, on this store.
    pub(crate) fn program(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_approval"));
        command.arg("--store").arg(&self.store).args(arguments).kill_on_drop(true);
        command
    }

    pub(crate) fn worker(&self) -> Child {
        self.program(&["work", "--gateway", &self.gateway.address]).spawn().unwrap()
    }

    /// Submits a text, and waits until the editors are asked.
    pub(crate) async fn asking(&self, id: &str) -> Handle<approval> {
        let run = self.desk.submit(submission(id), PATIENCE).await.unwrap();
        let reviews = async || self.desk.client().reviews(Page::first(10)).await.unwrap();
        let review = wait_for!(reviews().await.into_iter().find(|review| review.run == run.run()));
        assert_eq!(review.owner, "editors");
        run
    }

    /// Whether one audit record has all of these words.
    pub(crate) async fn has_recorded(&self, words: &[&str]) -> bool {
        let records = self.client.store().audit(AuditFilter::default(), 0, 100).await.unwrap();
        records.iter().any(|record| words.iter().all(|word| record.text.contains(word)))
    }
}

pub(crate) async fn ended(run: &Handle<approval>) -> RunOutcome<Publication, Refusal> {
    wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 60);
    run.outcome().await.unwrap()
}
