//! Deploys of a version that uses `continues`, including rollbacks and old and new workers that run at the same time.

use super::*;
use saga_core::simulate::explore;
use saga_core::sleep;
use saga_core::time::hours;

mod v1 {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Paid>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn text(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Approved>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn hold(cx: &mut Saga) -> Result<(), PlainFailure> {
        reserve(cx).await?;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn top_up(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
        quote(cx).await?;
        signal::<Paid>(cx).forever().await;
        reserve(cx).await?;
        Ok(account)
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn lease(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Paid>(cx).forever().await;
        signal::<Packed>(cx).forever().await;
        Ok(())
    }
}

mod v2 {
    use super::*;

    #[saga(version = 2, owner = "shop", continues = v1::sale)]
    pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Paid>(cx).forever().await;
        reserve(cx).await?;
        sleep(cx, hours(1)).await;
        notify(cx).await?;
        Ok(())
    }

    #[derive(Debug, Serialize, Deserialize, Signal)]
    pub struct Approved;

    #[saga(version = 2, owner = "shop", continues = v1::text)]
    pub async fn text(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Approved>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 2, owner = "shop", continues = v1::hold)]
    pub async fn hold(cx: &mut Saga) -> Result<(), PlainFailure> {
        reserve(cx).await?;
        ship(cx).await?;
        Ok(())
    }

    #[saga(version = 2, owner = "shop", exclusive(account), continues = v1::top_up)]
    pub async fn top_up(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
        quote(cx).await?;
        signal::<Paid>(cx).forever().await;
        reserve(cx).await?;
        Ok(account)
    }

    #[saga(version = 2, owner = "shop", deadline = "1d", continues = v1::lease)]
    pub async fn lease(cx: &mut Saga) -> Result<(), PlainFailure> {
        signal::<Paid>(cx).forever().await;
        signal::<Packed>(cx).forever().await;
        Ok(())
    }
}

#[test]
fn an_old_worker_does_not_complete_a_run_advanced_by_new_code() {
    let summary = explore(v2::sale).deploy_from(v1::sale).signal(Paid).faults(0).prove();
    assert_simulated(&summary, &["deploy", "overlap", "rollback"]);
    assert!(!summary.skipped.contains(&"deploys"), "{summary}");
}

#[test]
fn a_delayed_start_repeated_after_a_deploy_finds_its_run() {
    let delayed = explore(v2::sale).deploy_from(v1::sale).after(hours(1));
    assert_simulated(&delayed.signal(Paid).faults(0).prove(), &["deploy"]);
}

#[test]
fn an_open_review_closes_when_its_wait_ends_after_a_deploy_removes_ask() {
    assert_simulated(&explore(v2::text).deploy_from(v1::text).signal(v2::Approved).faults(0).prove(), &["deploy"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, v1::hold()).await?;
    signal::<Paid>(cx).forever().await;
    Ok(())
}

#[test]
fn a_child_cannot_gain_a_pivot_under_its_old_parent() {
    let checkout = explore(checkout).child::<v2::hold>().old_child::<v1::hold>().signal(Paid);
    let found = checkout.faults(0).run().unwrap_err();
    assert!(found.fault.contains("cannot start: `hold` v2 would run the children of `checkout`"), "{found}");
}

#[saga(version = 1, owner = "shop")]
pub async fn market(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, v1::sale()).await?;
    Ok(())
}

#[test]
fn a_child_is_deployed_under_its_open_parent() {
    let market = explore(market).child::<v2::sale>().old_child::<v1::sale>().signal_of::<v2::sale, _>(Paid);
    assert_simulated(&market.faults(0).prove(), &["deploy", "overlap", "rollback"]);
}

#[test]
fn an_added_exclusive_key_applies_to_open_runs() {
    let top_up = explore(|| v2::top_up(7)).deploy_from(|| v1::top_up(7)).signal(Paid);
    assert_simulated(&top_up.faults(0).prove(), &["deploy", "compete"]);
}

#[test]
fn an_added_deadline_applies_to_open_runs() {
    let lease = explore(v2::lease).deploy_from(v1::lease).signal(Paid).signal(Packed);
    assert_simulated(&lease.events(0).faults(0).prove(), &["deploy"]);
}

#[test]
fn a_deploy_without_the_old_version_is_listed_as_skipped() {
    let summary = explore(v2::sale).signal(Paid).everything().faults(0).prove();
    assert_eq!(summary.skipped, ["deploys"]);
}

#[test]
fn the_old_version_must_be_of_the_same_saga() {
    let found = explore(v2::sale).deploy_from(v1::text).run().unwrap_err();
    assert_eq!(found.fault, "`.deploy_from(..)` expects an earlier version of `sale`, but got `text`");
}
