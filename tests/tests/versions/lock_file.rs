//! A lock file gives the author of a part, and the application that calls it, the verdict that the deploy would give.

use super::library::{self, first};
use super::library_releases::v2;
use crate::fixtures::FakeRemote;
use crate::harness::{Failed, Go, Harness, outcome};
use saga_core::testing::{LockFile, LockReport, lock_file};
use saga_core::time::seconds;
use saga_core::{RunOutcome, Saga, StepError, child, part, saga, since};
use std::process::Command;

pub(super) type Listing = fn(LockFile<FakeRemote>) -> LockFile<FakeRemote>;

pub(super) fn compare(old: Listing, new: Listing) -> LockReport {
    let folder = tempfile::tempdir().unwrap();
    let file = || lock_file(folder.path().join("sagas.lock"));
    old(file()).write().unwrap();
    new(file()).compare().unwrap()
}

macro_rules! verdicts {
    ($($release:ident: $is_breaking:literal, $text:literal;)*) => {$(
        #[test]
        fn $release() {
            let author = compare(LockFile::part::<first::secure>, LockFile::part::<library::$release::secure>);
            let application = compare(LockFile::saga::<first::order>, LockFile::saga::<library::$release::order>);
            for report in [author, application] {
                assert_eq!(report.is_breaking(), $is_breaking, "{report}");
                assert!(report.to_string().contains($text), "{report}");
            }
        }
    )*};
}

verdicts! {
    moves_the_module: false, "";
    renames_an_undo: false, "";
    renames_the_part: false, "";
    changes_a_timeout: false, "";
    adds_an_optional_field: false, "the output of `hold` has changed. For old workers, the field `fee` is unknown. During the deploy, they leave runs with such a value to new workers. After a rollback, those runs wait, and are then quarantined";
    adds_a_field_with_a_default: false, "`fee`";
    renames_a_step: false, "";
    renames_a_parameter: false, "";
    validates_an_input: false, "";
    extracts_a_part: false, "";
    adds_a_check: false, "";
    adds_a_business_key: false, "the `once` key of `hold`";
    appends_a_step: false, "the part `secure` has version 2";
    inserts_a_step: false, "also stores the error of `screen`, the input";
    replaces_a_step: false, "the part `secure` has version 3";
    forgets_the_default: true, "in the output of `hold`, the field `fee` is required";
    forgets_the_step_name: true, "the step `hold` is gone";
    forgets_the_parameter_name: true, "#[name";
    changes_a_contract: true, "another contract";
    returns_early: false, "has version 2";
    inverts_the_guard: true, "the step `screen` is new";
    forgets_one_guard: true, "`charge` is new";
    repeats_a_step: true, "can now follow";
}

#[test]
fn a_guard_must_hold_for_every_caller_and_every_earlier_release() {
    use library::{drops_the_guard, forgets_the_version, inserts_a_step};
    assert!(compare(LockFile::part::<inserts_a_step::secure>, LockFile::part::<drops_the_guard::secure>).is_breaking());
    // Without a version of the part, the condition is false only in version 1 of a saga.
    assert!(compare(LockFile::part::<first::secure>, LockFile::part::<forgets_the_version::secure>).is_breaking());
    assert!(!compare(LockFile::saga::<first::order>, LockFile::saga::<forgets_the_version::order>).is_breaking());
    let rescoped = compare(LockFile::part::<forgets_the_version::secure>, LockFile::part::<inserts_a_step::secure>);
    assert!(rescoped.to_string().contains("referred to the saga's version"), "{rescoped}");
}

#[test]
fn a_condition_that_is_never_true_is_pointed_out_once() {
    use library::{forgets_the_version, inserts_a_step};
    let report = compare(LockFile::saga::<first::order>, LockFile::saga::<forgets_the_version::order>).to_string();
    assert!(report.contains("`since(cx, 2)` is never true") && report.contains("`#[part(version = 2)]`"), "{report}");
    let unchanged = LockFile::saga::<forgets_the_version::order>;
    assert!(compare(unchanged, unchanged).is_empty());
    let corrected = compare(LockFile::saga::<first::order>, LockFile::saga::<inserts_a_step::order>);
    assert!(!corrected.is_breaking() && !corrected.to_string().contains("never true"), "{corrected}");
}

#[test]
fn an_exported_step_is_locked_without_a_caller() {
    let is_breaking = |new| compare(LockFile::step::<first::hold>, new).is_breaking();
    assert!(!is_breaking(LockFile::step::<library::renames_a_step::place_hold>));
    assert!(is_breaking(LockFile::step::<library::changes_a_contract::hold>));
    assert!(is_breaking(LockFile::step::<library::forgets_the_default::hold>));
}

#[saga(version = 2, owner = "shop", name = "order", parts(library::renames_the_business_key::secure))]
pub async fn with_another_key(cx: &mut Saga) -> Result<(), Failed> {
    library::renames_the_business_key::secure(cx, 500).await
}

#[test]
fn a_business_key_keeps_its_name() {
    for new in [
        LockFile::saga::<library::renames_the_business_key::order> as Listing,
        LockFile::saga::<library::renames_the_key_and_the_step::order>,
        LockFile::saga::<with_another_key>,
        |file| file.saga::<library::adds_a_business_key::order>().saga::<with_another_key>(),
    ] {
        let report = compare(LockFile::saga::<library::adds_a_business_key::order>, new);
        assert!(report.is_breaking() && report.to_string().contains("no longer `payment`"), "{report}");
    }
}

macro_rules! replacing_with {
    ($name:ident, $release:ident) => {
        pub mod $name {
            use super::*;

            #[part(version = 2)]
            async fn secure(cx: &mut Saga) -> Result<(), Failed> {
                if since(cx, 2).await {
                    library::$release::place_hold(cx, 5).await?;
                } else {
                    library::adds_a_business_key::hold(cx, 5).await?;
                }
                Ok(())
            }

            #[saga(version = 1, owner = "shop", parts(secure))]
            pub async fn keyed_order(cx: &mut Saga) -> Result<(), Failed> {
                secure(cx).await
            }
        }
    };
}
replacing_with!(another_key, renames_the_key_and_the_step);
replacing_with!(same_key, restores_the_key);

#[saga(version = 1, owner = "shop")]
pub async fn keyed_order(cx: &mut Saga) -> Result<(), Failed> {
    library::adds_a_business_key::hold(cx, 5).await?;
    Ok(())
}

#[test]
fn a_step_that_replaces_another_keeps_its_business_key() {
    let report = compare(LockFile::saga::<keyed_order>, LockFile::saga::<another_key::keyed_order>);
    assert!(report.is_breaking() && report.to_string().contains("no longer `payment`"), "{report}");
    let report = compare(LockFile::saga::<keyed_order>, LockFile::saga::<same_key::keyed_order>);
    assert!(!report.is_breaking(), "{report}");
}

#[tokio::test(start_paused = true)]
async fn a_restored_key_covers_the_effect_of_a_run_that_has_ended() {
    use library::{adds_a_business_key, restores_the_key};
    let harness = Harness::new();
    let old = harness.worker().saga::<adds_a_business_key::order>().start().await.unwrap();
    let run = old.start(adds_a_business_key::order()).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert!(old.stop(seconds(1)).await);
    let new = harness.worker().saga::<restores_the_key::order>().start().await.unwrap();
    harness.review(new.start(restores_the_key::order()).await.unwrap().id()).await;
    assert_eq!(harness.remote.sent(), ["hold", "ship"]);
}

#[test]
fn a_version_must_stay_registered_or_be_continued() {
    assert!(!compare(LockFile::saga::<first::order>, LockFile::saga::<v2::order>).is_breaking());
    let report = compare(LockFile::saga::<v2::order>, LockFile::saga::<library::inserts_a_step::order>).to_string();
    assert!(report.starts_with("the saga `order` v2\n  BREAKING: it is gone"), "{report}");
}

#[saga(version = 1, owner = "shop")]
pub async fn parent(cx: &mut Saga) -> Result<(), StepError<Failed>> {
    child(cx, first::order()).await
}

#[part]
pub async fn delegate(cx: &mut Saga) -> Result<(), StepError<StepError<Failed>>> {
    child(cx, parent()).await
}

#[test]
fn the_descendants_of_sagas_and_parts_are_included() {
    for listing in [LockFile::saga::<parent> as Listing, LockFile::part::<delegate>] {
        let report = compare(listing, LockFile::saga::<library::forgets_the_default::order>).to_string();
        assert!(report.contains("`fee` is required"), "{report}");
    }
}

#[test]
fn a_damaged_file_and_an_incomplete_listing_are_errors() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.lock");
    let error = |listing: Listing| listing(lock_file(&path)).compare().unwrap_err().to_string();
    assert!(error(|file| file).contains("at least one"));
    assert!(error(|file| file.configure(|engine| engine.saga::<parent>())).contains("not registered"));
    assert!(
        error(|file| file.saga::<first::order>().saga::<library::adds_a_check::order>()).contains("registered twice")
    );
    assert!(
        error(|file| file.part::<first::secure>().part::<library::adds_a_check::secure>()).contains("has a namesake")
    );
    for (text, expected) in [("<<<<<<< HEAD", "restore"), ("", "restore"), (r#"{"format":2}"#, "update typed-sagas")] {
        std::fs::write(&path, text).unwrap();
        assert!(error(LockFile::saga::<first::order>).contains(expected));
    }
}

/// The test runs itself in other processes, as a user's test with a release in `RELEASE`.
#[test]
fn the_variable_updates_the_file_unless_the_change_is_breaking() {
    let file = lock_file::<FakeRemote>("sagas.lock");
    match std::env::var("RELEASE").as_deref() {
        Ok("first") => return file.saga::<first::order>().assert(),
        Ok("moved") => return file.saga::<library::moves_the_module::order>().assert(),
        Ok("breaking") => return file.saga::<library::forgets_the_default::order>().assert(),
        Ok("keyed") => return file.saga::<library::adds_a_business_key::order>().assert(),
        Ok("renamed") => return file.saga::<library::renames_the_key_and_the_step::order>().assert(),
        Ok("restored") => return file.saga::<library::restores_the_key::order>().assert(),
        _ => {}
    }
    let folder = tempfile::tempdir().unwrap();
    let steps = [
        ("first", "", "SAGA_LOCK=update"),
        ("first", "yes", "must be `update` or `force`"),
        ("first", "update", "1 passed"),
        ("first", "", "1 passed"),
        ("moved", "", "1 passed"),
        ("moved", "update", "1 passed"),
        ("breaking", "update", "SAGA_LOCK=force"),
        ("breaking", "", "BREAKING"),
        ("breaking", "force", "1 passed"),
        ("breaking", "", "1 passed"),
        ("keyed", "force", "1 passed"),
        ("renamed", "update", "even of one that has ended. Restore the name"),
        ("restored", "update", "If there can be none"),
    ];
    for (release, mode, expected) in steps {
        let mut test = Command::new(std::env::current_exe().unwrap());
        test.arg("the_variable_updates_the_file").current_dir(&folder).env("RELEASE", release).env("SAGA_LOCK", mode);
        let printed = String::from_utf8(test.output().unwrap().stdout).unwrap();
        assert!(printed.contains(expected), "{release} {mode}: {printed}");
        if release == "moved" {
            let text = std::fs::read_to_string(folder.path().join("sagas.lock")).unwrap();
            assert!(!text.contains("moves_the_module"), "{text}");
        }
    }
}

macro_rules! evidence {
    ($module:ident, $($reference:tt)?) => {
        pub mod $module {
            use crate::fixtures::{FakeRemote, RemoteError, reserve};
            use crate::harness::Failed;
            use saga_core::{Done, Saga, StepCx, part, step};

            #[step(irreversible, idempotent)]
            pub async fn confirm(_cx: &StepCx<FakeRemote>, slot: $($reference)? Done<reserve>) -> Result<(), RemoteError> {
                let _ = slot;
                Ok(())
            }

            #[part]
            pub async fn booking(cx: &mut Saga) -> Result<(), Failed> {
                let slot = reserve(cx, "a").await?;
                confirm(cx, $($reference)? slot).await?;
                Ok(())
            }
        }
    };
}
evidence!(borrowing, &);
evidence!(consuming,);

#[test]
fn a_step_keeps_borrowing_or_consuming_its_evidence() {
    let [borrows, consumes]: [Listing; 2] =
        [LockFile::part::<borrowing::booking>, LockFile::part::<consuming::booking>];
    assert!(compare(consumes, consumes).is_empty());
    for report in [compare(borrows, consumes), compare(consumes, borrows)] {
        assert!(report.is_breaking() && report.to_string().contains("`confirm` consumes other evidence"), "{report}");
    }
}

#[part(name = "secure", version = 2)]
pub async fn starts_a_child(cx: &mut Saga) -> Result<(), StepError<Failed>> {
    if since(cx, 2).await {
        child(cx, first::order()).await?;
    }
    Ok(())
}

#[part(name = "secure")]
pub async fn starts_no_child(_cx: &mut Saga) -> Result<(), StepError<Failed>> {
    Ok(())
}

#[test]
fn a_new_child_comes_with_advice_on_registering_it() {
    let report = compare(LockFile::part::<starts_no_child>, LockFile::part::<starts_a_child>).to_string();
    assert!(report.contains("it starts `order`") && report.contains("`saga_with_children`"), "{report}");
}
