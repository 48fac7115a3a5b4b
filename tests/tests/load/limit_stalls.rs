//! A queue at a limit that stands still is one incident. A queue that moves is none.

use super::service::{Service, Site, pass};
use saga_core::store::{Page, Store};
use saga_core::time::hours;
use saga_core::{
    Defaults, EngineBuilder, Incident, IncidentNotifier, Limit, Notice, Notifier, NotifyError, PlainFailure, Saga,
    StepCx, saga, step,
};
use std::sync::{Arc, Mutex};

const PRESS: Limit = Limit::named("press").max_concurrent(1);
const DESK: Limit = Limit::named("desk").max_concurrent(1);
const QUOTA: Limit = Limit::named("quota").rate(1, hours(2));

#[step(no_undo, idempotent, limit = PRESS, timeout = "5h")]
pub async fn print(cx: &StepCx<Service>, minutes: u64) -> Result<(), PlainFailure> {
    cx.env().call("print", minutes * 60_000).await
}

#[step(no_undo, idempotent, limit = DESK, limit_key = desk, timeout = "5h")]
pub async fn advise(cx: &StepCx<Service>, desk: usize, minutes: u64) -> Result<(), PlainFailure> {
    cx.env().call(&desk.to_string(), minutes * 60_000).await
}

#[step(no_undo, idempotent, limit = QUOTA)]
pub async fn export(cx: &StepCx<Service>) -> Result<(), PlainFailure> {
    cx.env().call("export", 0).await
}

#[saga(version = 1, owner = "printers")]
pub async fn printing(cx: &mut Saga, minutes: u64) -> Result<(), PlainFailure> {
    print(cx, minutes).await?;
    Ok(())
}

#[saga(version = 1, owner = "advisers")]
pub async fn advice(cx: &mut Saga, desk: usize, minutes: u64) -> Result<(), PlainFailure> {
    advise(cx, desk, minutes).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn exporting(cx: &mut Saga) -> Result<(), PlainFailure> {
    export(cx).await?;
    Ok(())
}

#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Vec<String>>>);

impl Pager {
    fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.lock().unwrap().push(format!("{}: {}", notice.owner, notice.saga));
        Ok(())
    }
}

impl IncidentNotifier for Pager {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        let Incident { owner, cause, runs, ended, .. } = incident;
        let state = if ended.is_some() { "ended" } else { "open" };
        self.0.lock().unwrap().push(format!("{owner}: {cause:?}, {runs} runs, {state}"));
        Ok(())
    }
}

fn worker(site: &Site) -> EngineBuilder<Service> {
    site.worker().defaults(Defaults::V1).saga::<printing>().saga::<advice>().saga::<exporting>()
}

#[tokio::test(start_paused = true)]
async fn queue_behind_a_hung_attempt_is_one_incident_that_ends_by_itself() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = worker(&site).notify_by_cause(pager.clone(), None).start().await.unwrap();
    engine.start(printing(130)).await.unwrap();
    pass(1).await;
    site.start(12, |_| printing(0)).await;
    pass(59 * 60).await;
    assert_eq!(pager.take(), [""; 0]);
    pass(70 * 60).await;
    assert_eq!(pager.take(), [r#"printers: Limit { name: "press" }, 12 runs, open"#]);
    pass(4 * 60).await;
    assert_eq!(pager.take(), [r#"printers: Limit { name: "press" }, 12 runs, ended"#]);
    assert_eq!(site.service.total(), 13);
    assert_eq!(site.store.reviews(false, Page::first(1)).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn keys_that_stand_still_are_one_notice_for_a_plain_notifier() {
    let (site, pager) = (Site::new(), Pager::default());
    let _engine = worker(&site).notify(pager.clone()).start().await.unwrap();
    site.start(6, |number| advice(number % 3, 200)).await;
    pass(65 * 60).await;
    assert_eq!(pager.take(), ["advisers: advice"]);
}

#[tokio::test(start_paused = true)]
async fn slow_queues_that_move_tell_nobody() {
    let (site, pager) = (Site::new(), Pager::default());
    let _engine = worker(&site).notify_by_cause(pager.clone(), None).start().await.unwrap();
    site.start(6, |_| printing(50)).await;
    site.start(3, |_| exporting()).await;
    pass(125 * 60).await;
    assert_eq!((site.service.count("print"), site.service.count("export")), (3, 2));
    assert_eq!(pager.take(), [""; 0]);
}
