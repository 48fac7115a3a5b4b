//! One notice per cause, and one when it ends.

use super::bank::*;
use saga_core::journal::Decision;
use saga_core::time::{hours, minutes, seconds};
use saga_core::{
    Engine, Incident, IncidentCause, IncidentNotifier, Notice, Notifier, NotifyError, PlainFailure, Saga, Signal, saga,
    signal,
};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::time::sleep;

#[derive(Clone, Default)]
pub struct Pager(Arc<Mutex<Inbox>>);

#[derive(Default)]
pub struct Inbox {
    is_down: bool,
    notices: usize,
    pub incidents: Vec<Incident>,
}

impl Notifier for Pager {
    async fn notify(&self, _notice: &Notice) -> Result<(), NotifyError> {
        self.inbox().notices += 1;
        Ok(())
    }
}

impl IncidentNotifier for Pager {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        if self.inbox().is_down {
            return Err("the pager is down".into());
        }
        self.inbox().incidents.push(incident.clone());
        Ok(())
    }
}

impl Pager {
    pub fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.0.lock().unwrap()
    }

    /// Returns the number and the count of each notice, and whether it reports the end.
    pub fn seen(&self) -> Vec<(u32, u64, bool)> {
        self.inbox().incidents.iter().map(|notice| (notice.number, notice.runs, notice.ended.is_some())).collect()
    }

    async fn worker(&self, site: &Site) -> Engine<Bank> {
        let builder = site.builder().saga::<article>();
        builder.notify_by_cause(self.clone(), Some("https://shop.example/admin/")).start().await.unwrap()
    }
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
struct Approved;

#[saga(version = 1, owner = "shop")]
async fn article(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Approved>(cx).forever().await;
    Ok(())
}

/// Starts runs that end in a review, and waits for their notice.
async fn fail_billings(site: &Site, engine: &Engine<Bank>, count: usize) {
    site.go_down();
    for _ in 0..count {
        engine.start(billing()).await.unwrap();
    }
    sleep(minutes(1)).await;
}

#[tokio::test(start_paused = true)]
async fn reviews_of_one_cause_get_one_notice_from_two_workers() {
    let (site, pager) = (Site::new(), Pager::default());
    let workers = [pager.worker(&site).await, pager.worker(&site).await];
    fail_billings(&site, &workers[0], 200).await;
    sleep(hours(2)).await;
    assert_eq!(pager.seen(), [(1, 200, false)]);
    let link = "https://shop.example/admin/reviews?owner=fees+%26+dues&saga=billing&reason=forward_exhausted&step=fee";
    assert_eq!(pager.inbox().incidents[0].link.as_deref(), Some(link));
    site.recover();
    site.retry_all().await;
    sleep(minutes(2)).await;
    assert_eq!((pager.seen(), site.registers("incident").await), (vec![(1, 200, false), (2, 200, true)], 0));

    fail_billings(&site, &workers[1], 1).await;
    let Inbox { incidents, notices, .. } = &*pager.inbox();
    assert!(incidents[0].id == incidents[1].id && incidents[1].id != incidents[2].id && *notices == 0);
}

#[tokio::test(start_paused = true)]
async fn open_incident_does_not_hide_later_reviews() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    fail_billings(&site, &engine, 1).await;
    fail_billings(&site, &engine, 2).await;
    assert_eq!(pager.seen(), [(1, 1, false)]);
    sleep(hours(3)).await;
    fail_billings(&site, &engine, 1).await;
    assert_eq!(pager.seen(), [(1, 1, false), (2, 3, false), (3, 4, false)]);
}

#[tokio::test(start_paused = true)]
async fn review_that_follows_a_decision_is_reported_at_once() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    fail_billings(&site, &engine, 2).await;
    site.retry_all().await;
    sleep(minutes(2)).await;
    // The backoffs have jitter, so the notice may be sent before the second run has its new review.
    let seen = pager.seen();
    assert!(matches!(seen[..], [(1, 2, false), (2, 1 | 2, false)]), "{seen:?}");
}

#[tokio::test(start_paused = true)]
async fn escalation_reaches_the_new_owner_and_answers_are_not_grouped() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    fail_billings(&site, &engine, 2).await;
    let review = site.reviews().await.remove(0);
    engine.decide(review.run, review.review, Decision::Escalate { owner: "cfo".to_owned() }, "anna", "").await.unwrap();
    engine.start(article()).await.unwrap();
    engine.start(article()).await.unwrap();
    sleep(minutes(1)).await;
    let Inbox { incidents, notices, .. } = &*pager.inbox();
    assert_eq!(
        Vec::from_iter(incidents.iter().map(|notice| (&*notice.owner, notice.runs))),
        [("fees & dues", 2), ("cfo", 1)]
    );
    assert_eq!(*notices, 2);
}

#[tokio::test(start_paused = true)]
async fn undelivered_incident_survives_its_worker_and_a_deploy_that_stops_grouping() {
    for (groups, expected) in [(true, (vec![(1, 3, false)], 0)), (false, (vec![], 3))] {
        let (site, pager) = (Site::new(), Pager::default());
        pager.inbox().is_down = true;
        fail_billings(&site, &pager.worker(&site).await, 3).await;
        pager.inbox().is_down = false;
        let _next = if groups {
            pager.worker(&site).await
        } else {
            site.builder().notify(pager.clone()).start().await.unwrap()
        };
        sleep(minutes(10)).await;
        assert_eq!((pager.seen(), pager.inbox().notices), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn breaker_that_flaps_is_one_incident() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    for orders in [30, 40] {
        site.go_down();
        for _ in 0..orders {
            engine.start(order()).await.unwrap();
        }
        sleep(minutes(5)).await;
        site.recover();
        sleep(seconds(40)).await;
        assert_eq!(site.registers("breaker").await, 0);
    }
    sleep(minutes(2)).await;
    // A probe can be out of the queue at the first count.
    assert!(matches!(pager.seen()[..], [(1, 29..=30, false), (2, 40, true)]), "{:?}", pager.seen());
    let first = &pager.inbox().incidents[0];
    assert!(matches!(&first.cause, IncidentCause::Breaker { name, .. } if name == "bank") && first.owner == "shop");
}

#[tokio::test(start_paused = true)]
async fn maintenance_is_an_incident_only_if_the_service_stays_down() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    site.maintain(Some(minutes(10))).await;
    sleep(seconds(6)).await;
    site.go_down();
    engine.start(order()).await.unwrap();
    sleep(minutes(10)).await;
    assert_eq!(pager.seen(), []);
    sleep(minutes(2)).await;
    assert_eq!(pager.seen(), [(1, 1, false)]);
}

#[tokio::test(start_paused = true)]
async fn invalid_console_url_is_refused() {
    for url in ["shop.example", "https://", "https://shop.example/?a=b", "https://shop.example/a b"] {
        let error = Site::new().builder().notify_by_cause(Pager::default(), Some(url)).start().await.unwrap_err();
        assert!(error.to_string().contains("the console's URL"), "{url}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn idle_breaker_does_not_hide_the_next_outage_and_can_be_closed() {
    let (site, pager) = (Site::new(), Pager::default());
    let engine = pager.worker(&site).await;
    site.go_down();
    for orders in [1, 9] {
        for _ in 0..orders {
            engine.start(urgent()).await.unwrap();
        }
        sleep(minutes(70)).await;
    }
    site.maintain(None).await;
    sleep(minutes(2)).await;
    assert!(matches!(pager.seen()[..], [(1, 1, false), (2, 8..=9, false), .., (_, 9, true)]), "{:?}", pager.seen());
}
