//! A step that resumes from its checkpoint may take many invocations. An attempt that can never end reaches a person.

use super::{BUDGET, client, follow_reports, invoke};
use crate::logs::Log;
use crate::outages::bank::*;
use saga_core::blobs::{BlobStore, Blobs};
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::StoreFuture;
use saga_core::time::{hours, millis, minutes, seconds};
use saga_core::{BuildError, Defaults, Engine, EngineBuilder, PlainFailure, Saga, StepCx, UndoCx, saga, step};
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Job {
    batches: u32,
    batch_seconds: u32,
    /// If set, the run is refused after the import.
    undo_seconds: Option<u32>,
}

#[step(
    compensable(undo = remove_rows, retry(max_attempts = 1)),
    idempotent(key),
    retry(max_attempts = 2),
    timeout = "2h",
    checkpoint = u32
)]
async fn import(cx: &StepCx<Bank>, job: Job) -> Result<(), PlainFailure> {
    copy_batches(cx, job).await
}

async fn copy_batches(cx: &StepCx<Bank>, job: Job) -> Result<(), PlainFailure> {
    for batch in cx.checkpoint::<u32>()?.unwrap_or(0)..job.batches {
        sleep(seconds(job.batch_seconds)).await;
        cx.env().call("batch", &format!("{}:{batch}", cx.key())).await?;
        cx.report_progress(format!("{} of {} batches", batch + 1, job.batches));
        cx.save_checkpoint(&(batch + 1)).await?;
    }
    Ok(())
}

async fn remove_rows(cx: &UndoCx<Bank>, job: Job, _: Option<&()>) -> Result<(), PlainFailure> {
    sleep(seconds(job.undo_seconds.unwrap_or(0))).await;
    cx.env().call("remove", cx.effect_key()).await
}

#[saga(version = 1, owner = "shop")]
async fn migration(cx: &mut Saga, job: Job) -> Result<(), PlainFailure> {
    import(cx, job).await?;
    if job.undo_seconds.is_some() {
        return Err(PlainFailure::refused("the totals differ"));
    }
    Ok(())
}

fn builder(site: &Site) -> EngineBuilder<Bank> {
    site.builder().defaults(Defaults::V1).saga::<migration>()
}

#[tokio::test(start_paused = true)]
async fn interruptions_use_up_no_retries_and_delay_no_run() {
    let site = Site::new();
    for _ in 0..3 {
        client(&site).start(migration(Job { batches: 40, batch_seconds: 25, undo_seconds: None })).await.unwrap();
    }
    // Each invocation completes two batches of each run.
    for invocation in 1..=20 {
        assert!(invoke(&site, builder(&site)).await.has_due_work());
        assert_eq!(site.effects("batch"), 3 * 2 * invocation);
    }
    assert_eq!(invoke(&site, builder(&site)).await.next_due_in, None);
    assert_eq!((site.count(State::Completed).await, site.requests("batch")), (3, 120));
    assert!(site.reviews().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_starts_too_late_is_repeated_for_free() {
    let site = Site::new();
    let job = Job { batches: 2, batch_seconds: 25, undo_seconds: Some(40) };
    let run = client(&site).start(migration(job)).await.unwrap();
    // Without other steps, attempts start until the end of the budget.
    let builder = || Engine::builder(site.store.clone(), Bank::default()).defaults(Defaults::V1).saga::<migration>();
    assert!(invoke(&site, builder()).await.has_due_work());
    assert_eq!(invoke(&site, builder()).await.next_due_in, None);
    assert!(run.status().await.unwrap().state.is_terminal() && site.reviews().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_fits_no_budget_opens_a_review_whose_advice_works() {
    let site = Site::new();
    client(&site).start(migration(Job { batches: 1, batch_seconds: 1, undo_seconds: Some(90) })).await.unwrap();
    follow_reports(&site, hours(1), || builder(&site)).await;
    assert_eq!(site.reviews_with_code("timed_out").await, [Reason::UndoFailed]);
    assert!(site.reviews().await[0].last.message.ends_with("raise the budget"));
    site.retry_all().await;
    builder(&site).run_due(2 * BUDGET).await.unwrap();
    assert_eq!((site.effects("remove"), site.reviews().await.len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_batch_that_fits_no_budget_runs_out_of_retries() {
    let site = Site::new();
    client(&site).start(migration(Job { batches: 1, batch_seconds: 90, undo_seconds: None })).await.unwrap();
    let report = follow_reports(&site, hours(3), || builder(&site)).await;
    assert_eq!((report.next_due_in, site.effects("batch"), site.effects("remove")), (None, 0, 1));
}

#[step(irreversible, not_idempotent, unknown = review, timeout = "2h", checkpoint = u32)]
async fn mail_everyone(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    cx.save_checkpoint(&1_u32).await
}

#[saga(version = 1, owner = "shop")]
async fn newsletter(cx: &mut Saga) -> Result<(), PlainFailure> {
    mail_everyone(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_only_a_person_may_resume_needs_its_whole_timeout() {
    let error = builder(&Site::new()).saga::<newsletter>().run_due(BUDGET).await.unwrap_err();
    assert!(matches!(error, BuildError::BudgetTooShort { step: Some("mail_everyone"), .. }), "{error}");
}

/// An import that takes ten invocations.
const LARGE: Job = Job { batches: 20, batch_seconds: 25, undo_seconds: None };

/// A blob store without pieces. Like a real one, it takes a moment to list them.
struct DistantBlobs;

impl BlobStore for DistantBlobs {
    fn put(&self, _: RunId, _: &str, _: Vec<u8>) -> StoreFuture<'_, ()> {
        unreachable!("no payload is large")
    }

    fn get(&self, _: RunId, _: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        unreachable!("no payload is large")
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async {
            sleep(millis(20)).await;
            Ok(Vec::new())
        })
    }

    fn remove(&self, _: RunId, _: Timestamp) -> StoreFuture<'_, ()> {
        unreachable!("no run has pieces")
    }
}

#[tokio::test(start_paused = true)]
async fn a_healthy_import_leaves_time_for_the_cleanup_and_logs_no_warning() {
    let ((log, _guard), site) = (Log::record(), Site::new());
    client(&site).start(migration(LARGE)).await.unwrap();
    assert!(invoke(&site, builder(&site).blobs(Blobs::new(DistantBlobs))).await.has_due_work());
    assert_eq!((log.count("interrupted the attempt"), log.count("WARN")), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn the_progress_shows_between_invocations_until_the_step_ends() {
    let site = Site::new();
    let run = client(&site).start(migration(LARGE)).await.unwrap().id();
    let progress = async || {
        let details = site.operator().run_details(run, false).await.unwrap();
        Vec::from_iter(details.progress.into_values().map(|progress| progress.text))
    };
    for expected in ["2 of 20 batches", "4 of 20 batches"] {
        invoke(&site, builder(&site)).await;
        assert_eq!(progress().await, [expected]);
    }
    follow_reports(&site, hours(1), || builder(&site)).await;
    assert!(progress().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_status_expects_another_invocation_for_a_day() {
    let site = Site::new();
    let run = client(&site).start(migration(LARGE)).await.unwrap();
    invoke(&site, builder(&site)).await;
    for (pause, expected) in
        [(hours(1), "waits for a worker; the last call of `run_due`"), (hours(25), "no worker is running")]
    {
        sleep(pause).await;
        let why = run.status().await.unwrap().why.unwrap();
        assert!(why.starts_with(expected), "{why}");
    }
}

#[step(compensable(undo = remove_rows), idempotent(key), timeout = "2m", checkpoint = u32)]
async fn import_in_parts(cx: &StepCx<Bank>, job: Job) -> Result<(), PlainFailure> {
    copy_batches(cx, job).await
}

#[saga(version = 1, owner = "shop")]
async fn nightly_import(cx: &mut Saga, job: Job) -> Result<(), PlainFailure> {
    import_in_parts(cx, job).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_timeout_just_above_the_budget_completes_an_import_and_undoes_another_soon() {
    let site = Site::new();
    let builder = || builder(&site).saga::<nightly_import>();
    client(&site).start(nightly_import(LARGE)).await.unwrap();
    let cancelled = client(&site).start(nightly_import(LARGE)).await.unwrap();
    invoke(&site, builder()).await;
    let _ = cancelled.cancel("anna", "wrong file").await.unwrap();
    follow_reports(&site, minutes(4), builder).await;
    assert_eq!((site.count(State::Cancelled).await, site.effects("remove")), (1, 1));
    follow_reports(&site, hours(1), builder).await;
    assert_eq!((site.count(State::Completed).await, site.reviews().await.len()), (1, 0));
}
