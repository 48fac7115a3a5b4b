//! The application does not change. It has open runs when a new release of a library changes a part that it calls.

use super::library::{self, first, inserts_a_step, replaces_a_step};
use crate::fixtures::FakeRemote;
use crate::harness::{Failed, Go, Harness, assert_done, charge, let_workers_run, outcome, ship};
use saga_core::operator::Role;
use saga_core::simulate::explore;
use saga_core::store::{RunFilter, Store};
use saga_core::testing::body;
use saga_core::time::{millis, minutes, seconds};
use saga_core::{
    Awaits, CallNumber, Client, Handle, RunOutcome, RunsOn, Saga, SagaType, Start, part, replay, saga, signal, since,
};
use std::sync::atomic::{AtomicUsize, Ordering};

/// Leaves a run of this code waiting inside the part.
pub(super) async fn open<S: RunsOn<FakeRemote>>(harness: &Harness, start: Start<S>) -> Handle<S> {
    let engine = harness.worker().saga::<S>().start().await.unwrap();
    let run = engine.start(start).await.unwrap();
    let_workers_run().await;
    assert!(engine.stop(seconds(1)).await);
    run
}

pub(super) async fn finish<S: SagaType<Output = (), Error = Failed> + Awaits<Go>>(run: &Handle<S>) {
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

macro_rules! same_calls {
    ($($release:ident)*) => {$(
        #[tokio::test(start_paused = true)]
        async fn $release() {
            let harness = Harness::new();
            let (old, new) = (open(&harness, first::order()).await, open(&harness, library::$release::order()).await);
            let upgraded = harness.worker().saga::<library::$release::order>().start().await.unwrap();
            finish(&old).await;
            assert!(upgraded.stop(seconds(1)).await);
            let _rolled_back = harness.worker().saga::<first::order>().start().await.unwrap();
            finish(&new).await;
            assert_eq!(harness.remote.sent(), ["hold", "hold", "ship", "ship"]);
        }
    )*};
}

same_calls! {
    moves_the_module renames_an_undo renames_the_part changes_a_timeout
    renames_a_step renames_a_parameter validates_an_input extracts_a_part adds_a_check
}

/// The release continues old runs. After a rollback, a run that has a value in the new field waits for the release.
macro_rules! new_field {
    ($($release:ident)*) => {$(
        #[tokio::test(start_paused = true)]
        async fn $release() {
            let harness = Harness::new();
            let (old, new) = (open(&harness, first::order()).await, open(&harness, library::$release::order()).await);
            let rolled_back = harness.worker().saga::<first::order>().start().await.unwrap();
            new.send(Go).await.unwrap();
            tokio::time::sleep(minutes(2)).await;
            assert_eq!((harness.remote.count("ship"), harness.reviews(new.id()).await.len()), (0, 1));
            assert!(rolled_back.stop(seconds(1)).await);
            let _upgraded = harness.worker().saga::<library::$release::order>().start().await.unwrap();
            finish(&old).await;
            assert_eq!(outcome!(new), RunOutcome::Completed(()));
        }
    )*};
}

new_field! { adds_an_optional_field adds_a_field_with_a_default }

#[tokio::test(start_paused = true)]
async fn a_caller_may_handle_the_error_of_the_part() {
    let harness = Harness::new();
    let run = open(&harness, first::with_fallback()).await;
    let _validated = open(&harness, library::validates_an_input::with_fallback()).await;
    let _engine = harness.worker().saga::<library::extracts_a_part::with_fallback>().start().await.unwrap();
    finish(&run).await;
}

#[tokio::test(start_paused = true)]
async fn only_new_runs_make_an_appended_call() {
    let harness = Harness::new();
    let old = open(&harness, first::order()).await;
    let engine = harness.worker().saga::<library::appends_a_step::order>().start().await.unwrap();
    finish(&old).await;
    finish(&engine.start(library::appends_a_step::order()).await.unwrap()).await;
    assert_eq!(harness.remote.sent(), ["hold", "ship", "hold", "screen", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn each_run_keeps_its_version_of_the_part_over_three_releases() {
    let harness = Harness::new();
    let (one, two) = (open(&harness, first::order()).await, open(&harness, inserts_a_step::order()).await);
    let three = open(&harness, replaces_a_step::order()).await;
    let _engine = harness.worker().saga::<replaces_a_step::order>().start().await.unwrap();
    tokio::join!(finish(&one), finish(&two), finish(&three));
    assert_eq!(harness.remote.sent(), ["hold", "screen", "hold", "screen", "charge", "ship", "ship", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_rewound_run_repeats_the_calls_of_its_own_release() {
    let harness = Harness::new();
    let (one, two) = (open(&harness, first::order()).await, open(&harness, inserts_a_step::order()).await);
    let _engine = harness.worker().saga::<replaces_a_step::order>().start().await.unwrap();
    for (run, expected) in [(one.id(), &["void", "hold"][..]), (two.id(), &["void", "screen", "hold"])] {
        let before = harness.remote.sent().len();
        let preview = harness.anna().preview_rewind(run, CallNumber(0)).await.unwrap();
        assert_done(harness.anna().rewind(&preview, "the wrong card").await.unwrap());
        let_workers_run().await;
        assert_eq!(harness.remote.sent()[before..], *expected);
    }
    tokio::join!(finish(&one), finish(&two));
}

#[tokio::test(start_paused = true)]
async fn a_client_with_the_old_release_may_start_a_run_after_the_deploy() {
    let harness = Harness::new();
    assert!(harness.worker().saga::<first::order>().start().await.unwrap().stop(seconds(1)).await);
    let _engine = harness.worker().saga::<inserts_a_step::order>().start().await.unwrap();
    finish(&Client::new(harness.store.clone()).start(first::order()).await.unwrap()).await;
    assert_eq!(harness.remote.sent(), ["hold", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn an_operator_starts_the_latest_release() {
    let harness = Harness::new();
    let _runs = (open(&harness, first::order()).await, open(&harness, inserts_a_step::order()).await);
    let _engine = harness.worker().saga::<replaces_a_step::order>().start().await.unwrap();
    tokio::time::sleep(millis(50)).await;
    // An old worker that restarts is the one that was seen last.
    let _old = harness.worker().saga::<first::order>().start().await.unwrap();
    let chosen = harness.anna().definition_to_start("order", None).await.unwrap().unwrap();
    assert_eq!(chosen.fingerprint, replaces_a_step::order::DEFINITION.fingerprint());
}

#[tokio::test(start_paused = true)]
async fn after_a_rollback_the_runs_of_a_later_part_wait_and_a_person_is_told() {
    let harness = Harness::new();
    let (old, new) = (open(&harness, first::order()).await, open(&harness, inserts_a_step::order()).await);
    let rolled_back = harness.worker().saga::<first::order>().start().await.unwrap();
    finish(&old).await;
    new.send(Go).await.unwrap();
    tokio::time::sleep(minutes(5)).await;
    assert!(harness.store.run(new.id()).await.unwrap().unwrap().quarantined.is_some());
    assert_eq!(harness.reviews(new.id()).await.len(), 1);
    assert!(rolled_back.stop(seconds(1)).await);
    let _again = harness.worker().saga::<inserts_a_step::order>().start().await.unwrap();
    assert_eq!(outcome!(new), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_running_worker_continues_a_withdrawn_canary_only_if_it_makes_the_same_calls() {
    use library::adds_a_check;
    assert_ne!(first::order::DEFINITION.fingerprint(), adds_a_check::order::DEFINITION.fingerprint());
    let harness = Harness::new();
    let _stable = harness.worker().saga::<first::order>().start().await.unwrap();
    let same = open(&harness, adds_a_check::order()).await;
    let later = open(&harness, inserts_a_step::order()).await;
    same.send(Go).await.unwrap();
    later.send(Go).await.unwrap();
    tokio::time::sleep(minutes(5)).await;
    assert_eq!(harness.remote.sent(), ["hold", "screen", "hold", "ship"]);
    assert_eq!(outcome!(same), RunOutcome::Completed(()));
    assert!(harness.store.run(later.id()).await.unwrap().unwrap().quarantined.is_some());
    assert_eq!(harness.store.workers().await.unwrap()[0].definitions.len(), 2);
}

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "shop", parts(inserts_a_step::secure), continues = inserts_a_step::order)]
    pub async fn order(cx: &mut Saga) -> Result<(), Failed> {
        inserts_a_step::secure(cx, 500).await?;
        ship(cx).await?;
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn the_application_may_raise_its_version_in_the_same_deploy() {
    let harness = Harness::new();
    let old = open(&harness, first::order()).await;
    let _engine = harness.worker().saga::<v2::order>().start().await.unwrap();
    finish(&old).await;
    assert_eq!(harness.remote.sent(), ["hold", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_breaking_release_is_refused_with_the_step_and_the_part() {
    let harness = Harness::new();
    let _run = open(&harness, first::order()).await;
    let part = |release: &str| format!("in the part `{}::{release}::secure`", module_path!().replace("_releases", ""));
    let cases = [
        (harness.worker().saga::<library::forgets_the_step_name::order>(), "the step `hold` is gone".to_owned()),
        (
            harness.worker().saga::<library::forgets_the_parameter_name::order>(),
            "takes `(amount)` instead of `(cents)`".to_owned(),
        ),
        (harness.worker().saga::<library::changes_a_contract::order>(), "`hold` has another contract".to_owned()),
        (
            harness.worker().saga::<library::inverts_the_guard::order>(),
            format!("`screen` is new to open runs, {}", part("inverts_the_guard")),
        ),
        (harness.worker().saga::<library::forgets_one_guard::order>(), "`charge` is new".to_owned()),
        (harness.worker().saga::<library::repeats_a_step::order>(), "`hold` can now follow the step `hold`".to_owned()),
    ];
    let mut errors = Vec::new();
    for (worker, expected) in cases {
        errors.push((worker.start().await.unwrap_err(), expected));
    }
    for (error, expected) in errors {
        assert!(error.to_string().contains(&expected), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_store_without_a_record_of_the_old_calls_needs_one_start_of_the_old_code() {
    let harness = Harness::new();
    let run = Client::new(harness.store.clone()).start(first::order()).await.unwrap();
    let upgrade = || harness.worker().saga::<inserts_a_step::order>().start();
    assert!(upgrade().await.unwrap_err().to_string().contains("start a worker with the old body"));
    assert!(harness.worker().saga::<first::order>().start().await.unwrap().stop(seconds(1)).await);
    let _engine = upgrade().await.unwrap();
    finish(&run).await;
}

#[saga(version = 1, owner = "shop", parts(inserts_a_step::secure, library::appends_a_step::secure))]
pub async fn two_libraries(cx: &mut Saga) -> Result<(), Failed> {
    inserts_a_step::secure(cx, 1).await?;
    library::appends_a_step::secure(cx, 2).await
}

#[tokio::test]
async fn two_versioned_parts_of_one_name_are_refused() {
    let error = Harness::new().worker().saga::<two_libraries>().start().await.unwrap_err().to_string();
    assert!(error.contains("inserts_a_step::secure") && error.contains("#[part(name"), "{error}");
}

#[test]
fn the_simulator_plays_the_deploy_and_the_rollback_of_a_release() {
    let simulation = explore(inserts_a_step::order).environment(|_| FakeRemote::default()).deploy_from(first::order);
    let simulation = simulation
        .output::<first::hold>(|| library::Hold { id: 1 })
        .output::<library::screen>(|| ())
        .output::<ship>(|| 2);
    simulation.signal(Go).faults(0).events(2).prove();
}

async fn export(harness: &Harness) -> String {
    let admin = harness.person("ada", Role::Admin);
    let runs = admin.export(RunFilter::default(), "before a deploy").await.unwrap().unwrap().next(9).await.unwrap();
    runs.iter().map(|run| run.to_line().unwrap() + "\n").collect()
}

#[tokio::test(start_paused = true)]
async fn a_replay_covers_the_runs_of_earlier_releases() {
    let harness = Harness::new();
    let _runs = (open(&harness, first::order()).await, open(&harness, inserts_a_step::order()).await);
    let lines = export(&harness).await;
    assert!(replay::<replaces_a_step::order>(&lines).run().unwrap_err().to_string().contains("`.other_revisions()`"));
    assert_eq!(replay::<replaces_a_step::order>(&lines).other_revisions().run(), Ok(2));
    assert_eq!(replay::<first::order>(&lines).other_revisions().run().unwrap_err().misfits.len(), 1);
}

static REPLAYS: AtomicUsize = AtomicUsize::new(0);

fn count_replay() {
    REPLAYS.fetch_add(1, Ordering::Relaxed);
}

#[part(version = 90, parts(inserts_a_step::secure))]
async fn surcharge(cx: &mut Saga) -> Result<(), Failed> {
    let is_raised = since(cx, 40).await;
    inserts_a_step::secure(cx, if is_raised { 600 } else { 500 }).await
}

#[saga(version = 1, owner = "shop", name = "order", parts(surcharge))]
pub async fn counted(cx: &mut Saga) -> Result<(), Failed> {
    count_replay();
    surcharge(cx).await
}

#[tokio::test(start_paused = true)]
async fn a_replay_tries_each_combination_of_answers_once() {
    let harness = Harness::new();
    let _runs = (open(&harness, first::order()).await, open(&harness, replaces_a_step::order()).await);
    // The first run needs the last of the four combinations, and none explains the second.
    let error = replay::<counted>(&export(&harness).await).other_revisions().run().unwrap_err();
    assert_eq!((error.misfits.len(), REPLAYS.load(Ordering::Relaxed)), (1, 8), "{error}");
}

#[test]
fn a_body_test_takes_the_path_of_an_earlier_release() {
    let first_call = |version| {
        let test = body(replaces_a_step::order()).environment(FakeRemote::default()).signal(Go);
        test.part_started_under::<replaces_a_step::secure>(version).run().calls()[0].to_owned()
    };
    assert_eq!([first_call(1), first_call(2)], ["hold(500)", "screen()"]);
}

macro_rules! charging_above {
    ($name:ident, $limit:literal) => {
        #[saga(version = 1, owner = "shop", name = "threshold")]
        pub async fn $name(cx: &mut Saga, cents: u64) -> Result<(), Failed> {
            if cents > $limit {
                charge(cx, cents).await?;
            }
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    };
}
charging_above!(high_threshold, 900);
charging_above!(low_threshold, 100);

#[tokio::test(start_paused = true)]
async fn a_step_in_place_of_an_open_wait_quarantines_the_run() {
    let harness = Harness::new();
    let run = open(&harness, high_threshold(500)).await;
    let _engine = harness.worker().saga::<low_threshold>().start().await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    let quarantine = harness.store.run(run.id()).await.unwrap().unwrap().quarantined;
    assert!(format!("{quarantine:?}").contains("but the body asks for `charge`"), "{quarantine:?}");
}

#[tokio::test(start_paused = true)]
async fn a_guard_can_go_once_its_runs_have_ended_but_the_version_stays() {
    let harness = Harness::new();
    let run = open(&harness, inserts_a_step::order()).await;
    let refused = harness.worker().saga::<library::drops_the_version::order>().start().await.unwrap_err().to_string();
    assert!(refused.contains("version 2 of the part `secure` is gone"), "{refused}");
    let _engine = harness.worker().saga::<library::drops_the_guard::order>().start().await.unwrap();
    finish(&run).await;
}

#[saga(version = 2, owner = "shop", name = "order", parts(inserts_a_step::secure), continues = first::order)]
pub async fn with_another_part(cx: &mut Saga) -> Result<(), Failed> {
    inserts_a_step::secure(cx, 500).await?;
    ship(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_continued_run_has_version_1_of_a_part_that_its_own_version_did_not_call() {
    let harness = Harness::new();
    let run = open(&harness, first::order()).await;
    let _engine = harness.worker().saga::<with_another_part>().start().await.unwrap();
    finish(&run).await;
}
