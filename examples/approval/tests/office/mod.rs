//! A test fixture with a store, a gateway process and a worker process.

use crate::gateway_process::{GatewayProcess, submission};
use ::approval::app::App;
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

pub(crate) const DECISION_TIMEOUT: Duration = Duration::from_secs(3_600);

pub(crate) struct Office {
    pub(crate) gateway: GatewayProcess,
    pub(crate) store: PathBuf,
    pub(crate) app: App,
    pub(crate) client: OperatorClient,
}

impl Office {
    pub(crate) fn open() -> Office {
        let gateway = GatewayProcess::start(&[]);
        let store = gateway.directory.path().join("approval.db");
        let (app, client) =
            (App::open(&store).unwrap(), OperatorClient::new(Arc::new(SqliteStore::open(&store).unwrap())));
        Office { gateway, store, app, client }
    }

    /// Returns a command that runs the example's binary on this store.
    pub(crate) fn program(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_approval"));
        command.arg("--store").arg(&self.store).args(arguments).kill_on_drop(true);
        command
    }

    pub(crate) fn worker(&self) -> Child {
        self.program(&["work", "--gateway", &self.gateway.address]).spawn().unwrap()
    }

    /// Submits a text, and waits until its review for the editors is open.
    pub(crate) async fn submit_and_wait(&self, id: &str) -> Handle<approval> {
        let run = self.app.submit(submission(id), DECISION_TIMEOUT).await.unwrap();
        let reviews = async || self.app.client().reviews(Page::first(10)).await.unwrap();
        let review = wait_for!(reviews().await.into_iter().find(|review| review.run == run.id()));
        assert_eq!(review.owner, "editors");
        run
    }

    /// Returns whether a single audit record contains all of these fragments.
    pub(crate) async fn has_audit_record(&self, fragments: &[&str]) -> bool {
        let records = self.client.store().audit(AuditFilter::default(), 0, 100).await.unwrap();
        records.iter().any(|record| fragments.iter().all(|fragment| record.text.contains(fragment)))
    }
}

pub(crate) async fn wait_for_outcome(run: &Handle<approval>) -> RunOutcome<Publication, Refusal> {
    wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 60);
    run.outcome().await.unwrap()
}
