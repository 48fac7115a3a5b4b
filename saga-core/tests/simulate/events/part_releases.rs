//! Deploys of a part's next release, under a child and under a later turn. No saga changes its version.

use super::*;
use saga_core::simulate::explore;
use saga_core::time::hours;
use saga_core::{SagaType, continue_as_new, part, since, sleep};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Rating(u8);

macro_rules! release {
    ($name:ident, $($part:tt)*) => {
        mod $name {
            use super::*;

            $($part)*

            /// Returns the release of the worker that executes it.
            #[step(read_only, idempotent)]
            pub async fn sign(_cx: &StepCx) -> Result<String, PlainFailure> {
                Ok(stringify!($name).to_owned())
            }

            #[saga(version = 1, owner = "shop", parts(secure))]
            pub async fn screening(cx: &mut Saga) -> Result<(), PlainFailure> {
                sleep(cx, hours(1)).await;
                secure(cx).await
            }

            #[saga(version = 1, owner = "shop", parts(secure))]
            pub async fn survey(cx: &mut Saga) -> Result<u8, PlainFailure> {
                let Rating(stars) = signal::<Rating>(cx).forever().await;
                secure(cx).await?;
                Ok(stars)
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn follow_up(cx: &mut Saga) -> Result<u8, PlainFailure> {
                let _ = sign(cx).await?;
                sleep(cx, hours(1)).await;
                Ok(child(cx, survey()).await?)
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
                sleep(cx, hours(1)).await;
                child(cx, screening()).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop", parts(secure))]
            pub async fn renewal(cx: &mut Saga) -> Result<(), PlainFailure> {
                sleep(cx, hours(1)).await;
                secure(cx).await?;
                continue_as_new(cx, renewal()).await
            }
        }
    };
}

release! {
    old,
    #[part]
    pub async fn secure(cx: &mut Saga) -> Result<(), PlainFailure> {
        let _ = sign(cx).await?;
        Ok(())
    }
}

release! {
    new,
    #[part(version = 2)]
    pub async fn secure(cx: &mut Saga) -> Result<(), PlainFailure> {
        if since(cx, 2).await {
            notify(cx).await?;
        }
        let _ = sign(cx).await?;
        Ok(())
    }
}

/// The release that started the run, the one that finished its part, and whether it made the added call.
fn history(end: &End) -> Option<(&'static str, String, bool)> {
    let old = [old::screening::DEFINITION, old::survey::DEFINITION, old::renewal::DEFINITION];
    let output = |name| end.run.steps().filter(|(_, step)| step.step == name).find_map(|(_, step)| step.output());
    let started = if old.iter().any(|old| old.fingerprint() == end.run.fingerprint) { "old" } else { "new" };
    Some((started, output("sign")?.read().ok()?, output("notify").is_some()))
}

#[track_caller]
fn assert_second_run_keeps_its_release<S: RunsOn<World>>(deploy: Explore<S, World>) {
    let (summary, histories) = observe(deploy.faults(0), |end| history(end.children.first()?));
    assert_simulated(&summary, &["deploy", "overlap", "rollback"]);
    let expected = [("old", "old", false), ("old", "new", false), ("new", "new", true)];
    assert_eq!(histories, expected.map(|(started, finished, added)| (started, finished.to_owned(), added)).into());
}

#[test]
fn a_child_keeps_the_release_that_started_it() {
    let checkout = explore(new::checkout).environment(World::clone).with_children();
    assert_second_run_keeps_its_release(checkout.deploy_from(old::checkout).old_child::<old::screening>());
}

#[test]
fn a_later_turn_keeps_the_release_that_started_it() {
    assert_second_run_keeps_its_release(explore(new::renewal).environment(World::clone).deploy_from(old::renewal));
}

#[test]
fn old_workers_need_the_old_parent_and_its_child() {
    let checkout = || explore(new::checkout).child::<new::screening>().faults(0).events(0);
    for incomplete in [checkout().old_child::<old::screening>(), checkout().deploy_from(old::checkout)] {
        let found = incomplete.run().unwrap_err();
        assert!(found.fault.contains("`.deploy_from(..)` and `.old_child::<..>()`"), "{found}");
    }
}

/// A deploy before the child starts and a deploy during its wait lead to journals with the same calls. Both children
/// must still get each signal.
#[test]
fn the_search_tells_the_children_of_two_releases_apart() {
    let follow_up = explore(new::follow_up).environment(World::clone).child::<new::survey>().faults(0).events(0);
    let rated = follow_up.signal_of::<new::survey, _>(Rating(1)).signal_of::<new::survey, _>(Rating(2));
    let (_, children) = observe(rated.deploy_from(old::follow_up).old_child::<old::survey>(), |end| {
        let ((_, parent, _), (started, finished, _)) = (history(end)?, history(end.children.first()?)?);
        let stars: u8 = end.run.steps().last()?.1.output()?.read().ok()?;
        (parent == "old" && finished == "new").then_some((started, stars))
    });
    assert_eq!(children, [("old", 1), ("old", 2), ("new", 1), ("new", 2)].into());
}
