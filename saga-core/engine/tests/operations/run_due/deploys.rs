//! A deploy needs no permanent worker: invocations hand runs over, and continue those of an earlier version.

use super::{Paid, client, follow_reports, invoke};
use crate::outages::bank::*;
use saga_core::decide::State;
use saga_core::time::{hours, minutes};
use saga_core::{PlainFailure, Saga, saga, signal};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

macro_rules! release {
    ($name:ident, { $($variants:tt)* }) => {
        #[allow(dead_code, reason = "only the new release starts a run")]
        mod $name {
            use super::*;

            #[derive(Serialize, Deserialize)]
            pub enum Mode { $($variants)* }

            #[saga(version = 1, owner = "shop")]
            pub async fn delivery(cx: &mut Saga, mode: Mode) -> Result<Mode, PlainFailure> {
                fee(cx).await?;
                Ok(mode)
            }
        }
    };
}

release!(old, { Post });
release!(new, { Post, Express });

#[tokio::test(start_paused = true)]
async fn old_code_leaves_a_run_to_the_next_invocation_of_new_code() {
    let site = Site::new();
    client(&site).start(new::delivery(new::Mode::Express)).await.unwrap();
    assert!(invoke(&site, site.builder().saga::<old::delivery>()).await.next_due_in.is_some());
    assert_eq!(site.requests("fee"), 0);
    sleep(minutes(10)).await;
    assert_eq!(invoke(&site, site.builder().saga::<new::delivery>()).await.next_due_in, None);
    assert_eq!((site.count(State::Completed).await, site.effects("fee")), (1, 1));
    assert!(site.reviews().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_person_is_told_if_new_code_does_not_come_and_its_invocation_closes_the_review() {
    let site = Site::new();
    client(&site).start(new::delivery(new::Mode::Express)).await.unwrap();
    follow_reports(&site, hours(1), || site.builder().saga::<old::delivery>()).await;
    assert_eq!((site.reviews().await.len(), site.requests("fee")), (1, 0));
    follow_reports(&site, hours(1), || site.builder().saga::<new::delivery>()).await;
    assert_eq!((site.count(State::Completed).await, site.reviews().await.len()), (1, 0));
}

mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn invoice(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Paid>(cx).forever().await;
        Ok(())
    }
}

#[saga(version = 2, owner = "shop", deadline = "1h", continues = v1::invoice)]
async fn invoice(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Paid>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_deadline_of_a_later_version_reaches_the_runs_that_it_continues() {
    let site = Site::new();
    client(&site).start(v1::invoice()).await.unwrap();
    assert_eq!(invoke(&site, site.builder().saga::<v1::invoice>()).await.next_due_in, None);
    follow_reports(&site, hours(2), || site.builder().saga::<invoice>()).await;
    assert_eq!(site.count(State::Cancelled).await, 1);
}
