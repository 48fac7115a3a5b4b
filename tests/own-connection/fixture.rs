//! A step that writes to a ledger, and a database in which tests make single attempts of it.

use super::adapter::{self, Database, Transaction};
use saga_cluster::Cluster;
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::contract::Class;
use saga_core::decide::Outcome;
use saga_core::journal::Phase;
use saga_core::{CallNumber, CheckResult, Payload, PlainFailure, RunId, Saga, StepCx, UndoCx, saga, step};
use saga_engine::authoring::step_table::bind_step;
use saga_engine::authoring::test_hooks::{TestAttempt, attempt_input};
use serde::{Deserialize, Serialize};
use sqlx::{AssertSqlSafe, Executor, PgPool};
use std::sync::Arc;
use std::time::Duration;

pub(super) type AnyError = Box<dyn std::error::Error + Send + Sync>;

/// The action of a step after its write.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Then {
    Return,
    Run(String),
    Classify(String),
    Ignore(String),
    FailUndo(String),
    Publish,
    PublishAndFail,
    Hang,
}

/// Adds a new ID to the ledger, and returns it. No test can pass by waiting for the timeout.
#[step(transactional(own_connection), compensable(undo = release), timeout = "1h")]
pub(super) async fn reserve(cx: &StepCx<Database>, tx: &mut Transaction, then: &Then) -> Result<String, AnyError> {
    let id = uuid::Uuid::new_v4().to_string();
    adapter::execute(tx, format!("INSERT INTO ledger VALUES ('{}', '+{id}')", cx.run())).await?;
    act(tx, then).await?;
    Ok(id)
}

async fn act(tx: &mut Transaction, then: &Then) -> Result<(), AnyError> {
    match then {
        Then::Return | Then::FailUndo(_) => {}
        Then::Run(sql) => adapter::execute(tx, sql.clone()).await?,
        Then::Classify(sql) => adapter::execute(tx, sql.clone()).await.map_err(Database::classify)?,
        Then::Ignore(sql) => drop(adapter::execute(tx, sql.clone()).await),
        Then::Publish => _ = tx.publish("stock", "a\0key", [0, 255]).await?,
        Then::PublishAndFail => {
            tx.publish("stock", "a\0key", "lost").await?;
            return Err(PlainFailure::refused("sold out").into());
        }
        Then::Hang => {
            adapter::execute(tx, "SELECT 'hanging'".to_owned()).await?;
            std::future::pending().await
        }
    }
    Ok(())
}

async fn release(cx: &UndoCx<Database>, tx: &mut Transaction, then: &Then, id: &str) -> Result<(), AnyError> {
    adapter::execute(tx, format!("INSERT INTO ledger VALUES ('{}', '-{id}')", cx.run())).await?;
    if let Then::FailUndo(sql) = then {
        adapter::execute(tx, sql.clone()).await?;
    }
    Ok(())
}

#[step(read_only, idempotent)]
async fn approve(_cx: &StepCx, is_approved: bool) -> Result<(), PlainFailure> {
    if is_approved { Ok(()) } else { Err(PlainFailure::refused("declined")) }
}

#[saga(version = 1, owner = "shop")]
pub(super) async fn order(cx: &mut Saga, then: Then, is_approved: bool) -> Result<String, PlainFailure> {
    let id = reserve(cx, &then).await?;
    approve(cx, is_approved).await?;
    Ok(id.to_string())
}

/// An application's database.
pub(super) struct App {
    pub(super) database: Database,
    /// A separate pool, for looking at the database.
    pub(super) admin: PgPool,
    pub(super) cluster: Cluster,
}

impl App {
    pub(super) async fn start() -> App {
        App::with(&[], 4).await
    }

    pub(super) async fn with(settings: &[&str], pool_size: u32) -> App {
        let cluster = Cluster::with(settings).unwrap();
        let admin = PgPool::connect(&cluster.url()).await.unwrap();
        let app = App { database: adapter::connect(&cluster.url(), pool_size), admin, cluster };
        app.sql("CREATE TABLE ledger (run uuid, entry text, number serial)").await;
        app.sql(saga_connection::MIGRATION).await;
        app
    }

    pub(super) async fn sql(&self, sql: &str) {
        self.admin.execute(AssertSqlSafe(sql.to_owned())).await.unwrap();
    }

    pub(super) async fn count(&self, rows: &str) -> i64 {
        sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {rows}"))).fetch_one(&self.admin).await.unwrap()
    }

    pub(super) async fn ledger(&self, run: RunId) -> Vec<String> {
        let select = sqlx::query_scalar("SELECT entry FROM ledger WHERE run = $1 ORDER BY number");
        select.bind(run.0).fetch_all(&self.admin).await.unwrap()
    }

    /// Prepares a call of `reserve` in a new run.
    pub(super) fn call(&self, then: Then) -> Call {
        Call {
            database: self.database.clone(),
            run: RunId::fresh(),
            then,
            adopted_key: None,
            epoch: 1,
            time_left: Duration::from_secs(60),
        }
    }
}

/// The result of an attempt.
#[derive(Debug, PartialEq)]
pub(super) enum Ended {
    Applied(String),
    NotApplied,
    CannotTell,
    Undone,
    Failed(Class, String),
}

impl Ended {
    #[track_caller]
    pub(super) fn output(self) -> String {
        let Ended::Applied(output) = self else { panic!("{self:?}") };
        output
    }

    #[track_caller]
    pub(super) fn assert_failed(&self, class: Class, text: &str) {
        assert!(matches!(self, Ended::Failed(found, message) if *found == class && message.contains(text)), "{self:?}");
    }
}

/// Makes attempts as a worker does, in any order.
#[derive(Clone)]
pub(super) struct Call {
    pub(super) database: Database,
    pub(super) run: RunId,
    pub(super) then: Then,
    pub(super) adopted_key: Option<String>,
    pub(super) epoch: u64,
    pub(super) time_left: Duration,
}

impl Call {
    pub(super) fn then(&self, then: Then) -> Call {
        Call { then, ..self.clone() }
    }

    pub(super) async fn step(&self) -> Ended {
        self.attempt(Phase::Forward, None).await
    }

    pub(super) async fn check(&self) -> Ended {
        self.attempt(Phase::Check, None).await
    }

    pub(super) async fn undo(&self, journaled: Option<&str>) -> Ended {
        self.attempt(Phase::Undo, journaled).await
    }

    async fn attempt(&self, phase: Phase, journaled: Option<&str>) -> Ended {
        let attempt = TestAttempt {
            run: self.run,
            tenant: Arc::default(),
            run_context: Default::default(),
            call: CallNumber(0),
            effect_key: self.adopted_key.clone().unwrap_or_else(|| format!("{}:0:reserve", self.run)),
            undo_key: format!("{}:0:reserve:undo", self.run),
            attempt: 1,
            time_left: self.time_left,
            needs_described_not_found: false,
            cancellation: Default::default(),
            blobs: Blobs::new(MemoryBlobs::default()),
            reporter: Arc::default(),
        };
        let mut cx = attempt.context(phase, None);
        cx.fence.epoch = self.epoch;
        let inputs = Payload::written(&serde_json::json!({ "then": self.then })).unwrap();
        let input = attempt_input(inputs, Vec::new(), journaled.map(|output| Payload::written(output).unwrap()));
        let step = bind_step::<reserve, Database>(Arc::new(self.database.clone()));
        match step.attempt(phase, cx, input).await.unwrap().outcome {
            Outcome::Done(output) | Outcome::Found(CheckResult::Applied(output)) => {
                Ended::Applied(output.read().unwrap())
            }
            Outcome::Found(CheckResult::NotApplied) => Ended::NotApplied,
            Outcome::Found(CheckResult::CannotTell) => Ended::CannotTell,
            Outcome::Undone => Ended::Undone,
            Outcome::Failed(report, _) => Ended::Failed(report.class, report.message),
            other => panic!("{other:?}"),
        }
    }
}
