//! Open runs survive compatible changes of their types, and a call in doubt needs a review only if its values matter.

use super::codec::cipher;
use super::releases::{
    Route, Service, Site, defaulted, first, merged, random, renamed, reversing, routed, second, skipping,
};
use crate::harness::{Go, Harness, assert_done, let_workers_run};
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::{Page, ReviewRow, RunFilter, Store};
use saga_core::time::{hours, seconds};
use saga_core::{Awaits, Engine, EngineBuilder, Handle, Payload, SagaType, Start, replay};

type Release = fn(&Site) -> EngineBuilder<Service>;

/// One run, and the worker of the release that is deployed.
struct Deployment<S: SagaType> {
    site: Site,
    engine: Option<Engine<Service>>,
    run: Handle<S>,
}

impl<S: SagaType> Deployment<S> {
    /// Starts the run, and loses the first reply to the request `unanswered`.
    async fn start(release: Release, start: Start<S>, unanswered: &'static str) -> Self {
        let site = Site::default();
        site.service.lose_reply(unanswered);
        let engine = release(&site).start().await.unwrap();
        let run = saga_core::Client::start(&engine, start).key("order").await.unwrap();
        let_workers_run().await;
        Deployment { site, engine: Some(engine), run }
    }

    fn engine(&self) -> &Engine<Service> {
        self.engine.as_ref().unwrap()
    }

    fn operators(&self) -> Harness {
        Harness { store: self.site.store.clone(), ..Harness::new() }
    }

    async fn deploy(&mut self, release: Release) {
        self.engine.take().unwrap().stop(seconds(1)).await;
        self.engine = Some(release(&self.site).start().await.unwrap());
    }

    /// Waits until any retry has happened, and returns the open reviews.
    async fn settle(&self) -> Vec<ReviewRow> {
        tokio::time::sleep(hours(2)).await;
        self.engine().reviews(Page::first(9)).await.unwrap()
    }

    async fn assert_state(&self, state: State) {
        assert_eq!(self.settle().await, []);
        assert_eq!(self.site.store.find("", "order").await.unwrap().unwrap().state, state);
    }

    async fn review(&self, reason: Reason, fragment: &str) -> ReviewRow {
        let review = self.settle().await.pop().expect("a review is open");
        assert!(review.reason == reason && review.last.message.contains(fragment), "{review:?}");
        review
    }

    async fn decide(&self, review: &ReviewRow, decision: Decision) {
        self.engine().decide(review.run, review.review, decision, "anna", "looked it up").await.unwrap();
    }

    fn sent(&self, name: &str) -> usize {
        self.site.service.bodies(name).len()
    }
}

fn plain() -> first::Cart {
    first::Cart { cents: 5, lines: vec![1, 2] }
}

fn upgraded() -> second::Cart {
    second::Cart { cents: 5, lines: vec![1, 2], ..Default::default() }
}

fn with_coupon() -> second::Cart {
    second::Cart { coupon: Some("SECRET".to_owned()), ..upgraded() }
}

fn with_set() -> second::Cart {
    second::Cart { tags: [(1, (0..20).collect())].into(), ..upgraded() }
}

#[tokio::test(start_paused = true)]
async fn a_run_survives_a_new_field_and_an_alias() {
    for release in [second::worker, renamed::worker] {
        let mut order = Deployment::start(first::worker, first::order(plain()), "").await;
        order.deploy(release).await;
        order.run.send(Go).await.unwrap();
        order.assert_state(State::Completed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_survives_a_rollback_and_a_restart_with_a_set() {
    for (cart, release) in [(upgraded(), first::worker as Release), (with_set(), second::worker)] {
        let mut order = Deployment::start(second::worker, second::order(cart), "").await;
        order.deploy(release).await;
        order.run.send(Go).await.unwrap();
        order.assert_state(State::Completed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_rollback_a_run_with_a_new_value_waits_and_its_review_names_no_redacted_field() {
    // The old code meets the value in the body, in a retry and in an undo.
    for (unanswered, next, state) in
        [("", "capture", State::Completed), ("hold", "hold", State::Completed), ("", "unhold", State::Cancelled)]
    {
        let mut order = Deployment::start(second::worker, second::order(with_coupon()), unanswered).await;
        let sent = order.sent(next);
        order.deploy(first::worker).await;
        if state == State::Cancelled {
            let _ = order.run.cancel("anna", "test").await.unwrap();
        } else {
            order.run.send(Go).await.unwrap();
        }
        let review = order.review(Reason::JournalBroken, "`cart` has an unknown field").await;
        assert!(!review.last.message.contains("coupon"), "{review:?}");
        assert_eq!(order.sent(next), sent);
        order.deploy(second::worker).await;
        order.assert_state(state).await;
        assert!(order.site.service.bodies(next)[sent].contains("SECRET"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_reordered_list_is_a_divergence_that_names_the_field() {
    let mut order = Deployment::start(second::worker, second::order(upgraded()), "").await;
    order.deploy(reversing::worker).await;
    order.run.send(Go).await.unwrap();
    order.review(Reason::JournalBroken, "`hold` with other inputs (`cart.lines[0]` differs)").await;
}

#[tokio::test(start_paused = true)]
async fn a_replay_test_compares_settled_and_open_calls_by_meaning() {
    for unanswered in ["", "hold"] {
        let order = Deployment::start(first::worker, first::order(plain()), unanswered).await;
        let admin = order.operators().person("ada", Role::Admin);
        let runs = admin.export(RunFilter::default(), "deploy").await.unwrap().unwrap().next(9).await.unwrap();
        let lines = Vec::from_iter(runs.iter().map(|run| run.to_line().unwrap())).join("\n");
        assert_eq!(replay::<second::order>(&lines).run(), Ok(1));
        assert!(replay::<reversing::order>(&lines).run().unwrap_err().to_string().contains("`cart.lines[0]`"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_finds_its_run_after_a_change_of_its_type_also_in_a_later_turn() {
    for release in [first::worker as Release, |site| first::worker(site).codec(cipher(7))] {
        let order = Deployment::start(release, first::standing_order(plain()), "").await;
        let client = saga_core::Client::new(order.site.store.clone()).with_codec(cipher(7));
        for _turn in 0..3 {
            assert!(!client.start(second::standing_order(upgraded())).key("order").await.unwrap().is_new());
            let refused = client.start(second::standing_order(with_coupon())).key("order").await.unwrap_err();
            assert!(refused.to_string().contains("input"), "{refused}");
            order.run.send(Go).await.unwrap();
            let_workers_run().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_repeated_start_and_a_report_may_list_a_set_in_another_order() {
    let order = Deployment::start(second::worker, second::order(with_set()), "").await;
    assert!(!order.engine().start(second::order(with_set())).key("order").await.unwrap().is_new());
    let key = order.site.service.key("hold");
    let report = Report::applied::<second::hold>(key, &with_set());
    assert_eq!(order.operators().program(Role::Operator).report(report).await.unwrap(), Reported::Agrees);
}

/// Asserts that the release `new` retries a keyed step and an undo that `old` has left in doubt, and opens no review.
async fn assert_retried_after_deploy<S: SagaType + Awaits<Go>>(old: Release, start: fn() -> Start<S>, new: Release) {
    let mut order = Deployment::start(old, start(), "hold").await;
    order.deploy(new).await;
    order.run.send(Go).await.unwrap();
    order.assert_state(State::Completed).await;
    assert_eq!(order.sent("hold"), 2);

    let mut order = Deployment::start(old, start(), "unhold").await;
    let _ = order.run.cancel("anna", "test").await.unwrap();
    let_workers_run().await;
    order.deploy(new).await;
    order.assert_state(State::Cancelled).await;
    assert_eq!(order.sent("unhold"), 2);
}

#[tokio::test(start_paused = true)]
async fn a_keyed_step_and_an_undo_in_doubt_are_retried_after_a_new_option_or_default() {
    for release in [second::worker as Release, defaulted::worker] {
        assert_retried_after_deploy(first::worker, || first::order(plain()), release).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_keyed_step_and_an_undo_in_doubt_are_retried_after_a_variant_is_renamed() {
    let in_the_uk = || routed::order(routed::Cart { route: Route::Uk(1), ..Default::default() });
    assert_retried_after_deploy(routed::worker, in_the_uk, merged::worker).await;
}

#[tokio::test(start_paused = true)]
async fn the_effect_is_undone_if_the_service_refuses_a_retry_with_a_new_field() {
    let mut order = Deployment::start(first::worker, first::order(plain()), "hold").await;
    order.site.service.compare_bodies();
    order.deploy(second::worker).await;
    order.assert_state(State::Refused).await;
    assert_eq!((order.sent("hold"), order.sent("unhold")), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_step_without_a_key_is_retried_if_only_names_and_empty_fields_change() {
    for release in [second::worker, renamed::worker] {
        let mut listing = Deployment::start(first::worker, first::listing(plain()), "save").await;
        listing.deploy(release).await;
        listing.assert_state(State::Completed).await;
        assert_eq!(listing.sent("save"), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_without_a_key_waits_for_an_operator_if_a_value_changes() {
    let [old, new]: [Release; 2] =
        [|site| first::worker(site).codec(cipher(7)), |site| defaulted::worker(site).codec(cipher(7))];
    let applied = Decision::MarkApplied { output: Payload::of(&()).unwrap() };
    for (decision, sent) in [(Decision::Retry, 2), (applied, 1)] {
        let mut listing = Deployment::start(old, first::listing(plain()), "save").await;
        listing.deploy(new).await;
        let review = listing.review(Reason::UnknownOutcome, "converts `carts`,").await;
        assert_eq!((listing.sent("save"), review.last.code.as_deref()), (1, Some("type_changed")));
        listing.decide(&review, decision).await;
        listing.assert_state(State::Completed).await;
        assert_eq!(listing.sent("save"), sent);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_with_a_set_is_checked_if_it_can_be_and_otherwise_retried() {
    for (step, sent) in [("announce", 1), ("hold", 2)] {
        let mut order = Deployment::start(second::worker, second::order(with_set()), step).await;
        order.deploy(second::worker).await;
        order.run.send(Go).await.unwrap();
        order.assert_state(State::Completed).await;
        assert_eq!(order.sent(step), sent);
    }
}

#[tokio::test(start_paused = true)]
async fn an_adoption_refuses_evidence_about_a_namesake() {
    let engine = first::worker(&Site::default()).start().await.unwrap();
    let adopt = || engine.adopt(first::listing(plain()));
    adopt().applied::<first::save>(&(), "key", "log").dry_run().await.unwrap();
    for adoption in [adopt().applied::<second::save>(&(), "key", "log"), adopt().sent::<second::save>("key", "log")] {
        let error = adoption.dry_run().await.unwrap_err().to_string();
        assert!(error.contains("first::save") && error.contains("second::save"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_field_that_is_not_serialized_lets_a_retry_go_ahead() {
    let mut order = Deployment::start(first::worker, first::order(plain()), "hold").await;
    order.deploy(skipping::worker).await;
    order.run.send(Go).await.unwrap();
    order.assert_state(State::Completed).await;
    assert_eq!(order.site.service.bodies("hold"), [r#"{"cents":5,"lines":[1,2]}"#; 2]);
}

#[tokio::test(start_paused = true)]
async fn inputs_in_a_blob_store_are_compared_by_meaning_also_after_a_rewind() {
    thread_local!(static BLOBS: Blobs = Blobs::new(MemoryBlobs::default()).above(1));
    let old: Release = |site| first::worker(site).blobs(BLOBS.with(Blobs::clone));
    let mut order = Deployment::start(old, first::order(plain()), "").await;
    order.deploy(|site| second::worker(site).blobs(BLOBS.with(Blobs::clone))).await;
    assert!(!order.engine().start(second::order(upgraded())).key("order").await.unwrap().is_new());
    let (anna, run) = (order.operators().anna(), order.run.id());
    let (hold, _) = anna.rewind_targets(run).await.unwrap().into_iter().find(|(call, _)| call.0 == 1).unwrap();
    assert_done(anna.rewind(&anna.preview_rewind(run, hold).await.unwrap(), "test").await.unwrap());
    let_workers_run().await;
    order.run.send(Go).await.unwrap();
    order.assert_state(State::Completed).await;
    assert_eq!((order.sent("hold"), order.sent("unhold")), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn the_outcome_of_a_retry_is_stored_before_a_divergence_quarantines_the_run() {
    let mut order = Deployment::start(first::worker, first::order(plain()), "hold").await;
    order.deploy(reversing::worker).await;
    order.review(Reason::JournalBroken, "`cart.lines[0]` differs").await;
    assert_eq!(order.sent("hold"), 2);
}

#[tokio::test(start_paused = true)]
async fn a_check_proves_absence_with_a_new_null_but_not_with_a_new_default() {
    let mut posting = Deployment::start(first::worker, first::posting(plain()), "post").await;
    posting.deploy(second::worker).await;
    posting.assert_state(State::Completed).await;
    assert_eq!(posting.sent("post"), 2);

    let mut posting = Deployment::start(first::worker, first::posting(plain()), "post").await;
    posting.deploy(defaulted::worker).await;
    posting.review(Reason::UnknownOutcome, "converts `cart.shard`, so the check could miss the effect").await;
    assert_eq!(posting.sent("post"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_refused_retry_with_a_new_default_does_not_make_its_check_trusted() {
    let mut listing = Deployment::start(first::worker, first::listing(plain()), "announce").await;
    listing.site.service.compare_bodies();
    listing.site.service.hide_effects();
    listing.deploy(defaulted::worker).await;
    listing.settle().await;
    let journal = listing.site.store.journal(listing.run.id(), 0, 99).await.unwrap();
    let last_check = journal.iter().rfind(|entry| entry.kind == "looked").unwrap();
    assert!(String::from_utf8_lossy(&last_check.body).contains("cannot_tell"));
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_leaves_a_step_without_a_key_instead_of_judging_its_retry() {
    let mut listing = Deployment::start(second::worker, second::listing(with_coupon()), "save").await;
    listing.deploy(first::worker).await;
    listing.review(Reason::JournalBroken, "the recorded call of `save`").await;
    listing.deploy(second::worker).await;
    listing.assert_state(State::Completed).await;
}

#[tokio::test(start_paused = true)]
async fn an_undo_runs_with_a_constant_default_but_not_with_a_random_one() {
    for (release, undos) in [(defaulted::worker as Release, 1), (random::worker, 0)] {
        let mut order = Deployment::start(first::worker, first::order(plain()), "").await;
        order.deploy(release).await;
        let _ = order.run.cancel("anna", "test").await.unwrap();
        assert_eq!((order.settle().await.len(), order.sent("unhold")), (1 - undos, undos));
    }
}

#[tokio::test(start_paused = true)]
async fn the_effect_is_undone_if_the_service_refuses_a_set_in_another_order() {
    let order = Deployment::start(second::worker, second::order(with_set()), "hold").await;
    order.site.service.compare_bodies();
    order.assert_state(State::Refused).await;
    assert_eq!((order.sent("hold"), order.sent("unhold")), (1, 1));
}
