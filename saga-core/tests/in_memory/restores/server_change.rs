//! Runs on a store whose server has changed, without a recovery.

use super::site::{Outcome, Site, payout, work};
use crate::Go;
use saga_core::decide::State;
use saga_core::store::Store;
use saga_core::{CheckResult, Defaults, EngineBuilder, Saga, StepCx, saga, step};
use serde_json::json;

/// Records a change of server, as the first worker on the new one does.
async fn change_server(site: &Site) {
    let server = json!({ "identity": "standby", "change": { "from": "primary", "at": site.now() } });
    let registers = site.store.registers().unwrap();
    assert!(registers.swap_register("operator-state server latest", None, Some(server.to_string())).await.unwrap());
}

fn builder(site: &Site) -> EngineBuilder<Site> {
    site.builder().defaults(Defaults::V1).saga::<payout>().saga::<tip>()
}

/// Its service can find a payment, but never rules one out.
#[step(no_undo, not_idempotent, verifiable(check = search))]
pub async fn pay(cx: &StepCx<Site>) -> Outcome {
    cx.env().books().wires.push(cx.key().to_owned());
    Ok(())
}

async fn search(cx: &StepCx<Site>) -> Outcome<CheckResult<()>> {
    cx.env().books().checks_of_bookings += 1;
    Ok(CheckResult::CannotTell)
}

#[saga(version = 1, owner = "finance")]
pub async fn tip(cx: &mut Saga) -> Outcome {
    pay(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_sends_its_step_once_whether_or_not_commits_were_lost() {
    for is_lost in [true, false] {
        let site = Site::new();
        let run = site.client().start(payout()).await.unwrap();
        run.send(Go).await.unwrap();
        if is_lost {
            site.reset_after(work(builder(&site))).await;
        }
        change_server(&site).await;
        work(builder(&site)).await;
        assert_eq!(run.status().await.unwrap().state, State::Completed);
        assert_eq!(site.books().wires.len(), 1, "{is_lost}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_that_cannot_tell_holds_no_run_and_a_new_run_has_no_check() {
    let site = Site::new();
    site.client().start(tip()).await.unwrap();
    change_server(&site).await;
    work(builder(&site)).await;
    site.client().start(tip()).await.unwrap();
    work(builder(&site)).await;
    assert_eq!(site.review_codes().await, [""; 0]);
    let books = site.books();
    assert_eq!((books.wires.len(), books.checks_of_bookings), (2, 1));
}
