//! Under `Defaults::V1`, a notifier that takes only notices gets one for each cause.

use super::bank::*;
use super::keeps_failing::{builder, withdrawn};
use saga_core::journal::{Decision, Reason};
use saga_core::time::{hours, minutes};
use saga_core::{Engine, Notice, Notifier, NotifyError, PlainFailure, Resolution, RunId};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::time::sleep;

/// A pager as the documentation describes it: it deduplicates notices, and keeps each alert open until it is resolved.
#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Alerts>>);

#[derive(Default)]
struct Alerts {
    is_down: bool,
    raised: Vec<Notice>,
    open: BTreeSet<(RunId, u32)>,
}

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        let mut alerts = self.alerts();
        if alerts.is_down {
            return Err("the pager is down".into());
        }
        if !alerts.raised.iter().any(|known| (known.run, known.review) == (notice.run, notice.review)) {
            alerts.raised.push(notice.clone());
            alerts.open.insert((notice.run, notice.review));
        }
        Ok(())
    }

    fn resolves(&self) -> bool {
        true
    }

    async fn resolve(&self, resolution: &Resolution) -> Result<(), NotifyError> {
        self.alerts().open.remove(&(resolution.run, resolution.review));
        Ok(())
    }
}

impl Pager {
    fn alerts(&self) -> MutexGuard<'_, Alerts> {
        self.0.lock().unwrap()
    }

    /// Returns the number of alerts that were raised, and of those that are still open.
    fn counts(&self) -> (usize, usize) {
        let alerts = self.alerts();
        (alerts.raised.len(), alerts.open.len())
    }

    async fn worker(&self, site: &Site) -> Engine<Bank> {
        builder(site).notify(self.clone()).start().await.unwrap()
    }
}

/// Starts runs that end in a review at once.
async fn refuse_billings(site: &Site, engine: &Engine<Bank>, count: usize) {
    site.books().fault = Some(("fee", PlainFailure::refused("closed")));
    for _ in 0..count {
        engine.start(billing()).await.unwrap();
    }
    sleep(minutes(1)).await;
}

#[tokio::test(start_paused = true)]
async fn reviews_of_one_cause_have_one_open_alert_until_all_are_settled() {
    let (site, pager) = (Site::new(), Pager::default());
    let workers = [pager.worker(&site).await, pager.worker(&site).await];
    refuse_billings(&site, &workers[0], 40).await;
    sleep(hours(2)).await;
    assert_eq!((pager.counts(), site.reviews().await.len()), ((1, 1), 40));

    // The owner settles only the review that the notice names.
    site.recover();
    let first = pager.alerts().raised[0].clone();
    assert_eq!(first.reason, Reason::ForwardExhausted);
    workers[0].decide(first.run, first.review, Decision::Retry, "anna", "").await.unwrap();
    sleep(minutes(3)).await;
    assert_eq!(pager.counts(), (2, 1));

    site.retry_all().await;
    sleep(minutes(3)).await;
    assert_eq!((pager.counts(), site.registers("incident").await, site.registers("alert").await), ((2, 0), 0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_review_that_stays_open_does_not_hide_later_ones() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    refuse_billings(&site, &engine, 1).await;
    refuse_billings(&site, &engine, 5).await;
    assert_eq!(pager.counts(), (1, 1));
    sleep(hours(3)).await;
    assert_eq!(pager.counts(), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_failing_step_and_then_its_undo_each_raise_an_alert_that_another_worker_resolves() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    site.go_down();
    pager.alerts().is_down = true;
    let run = engine.start(withdrawn()).await.unwrap().id();
    sleep(minutes(8)).await;
    pager.alerts().is_down = false;
    sleep(minutes(20)).await;
    assert_eq!(pager.counts(), (1, 1));
    let Notice { run: named, reason, step, owner, actions, .. } = pager.alerts().raised[0].clone();
    assert_eq!((named, reason, step.as_deref(), &*owner), (run, Reason::KeepsFailing, Some("hold"), "warehouse"));
    assert!(actions.is_empty());

    drop(engine);
    let _next = pager.worker(&site).await;
    site.books().fault = Some(("release", PlainFailure::transient("down")));
    sleep(minutes(20)).await;
    assert_eq!(pager.counts(), (2, 1));
    site.recover();
    sleep(minutes(10)).await;
    assert_eq!((pager.counts(), site.registers("incident").await), ((2, 0), 0));
}

#[tokio::test(start_paused = true)]
async fn an_open_breaker_raises_one_alert() {
    for orders in [1, 30] {
        let (site, pager) = (Site::new(), Pager::default());
        let engine = pager.worker(&site).await;
        site.go_down();
        for _ in 0..orders {
            engine.start(order()).await.unwrap();
        }
        sleep(minutes(5)).await;
        assert_eq!(pager.counts(), (1, 1));
        let Notice { saga, reason, .. } = pager.alerts().raised[0].clone();
        assert_eq!((&*saga, reason), ("order", Reason::KeepsFailing));
        site.recover();
        sleep(minutes(10)).await;
        assert_eq!(pager.counts(), (1, 0));
    }
}
