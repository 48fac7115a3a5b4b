//! Open runs survive compatible changes of their types, and no such change alters a request that is in doubt.

use super::codec::cipher;
use super::releases::{
    Route, Service, Site, defaulted, first, merged, random, regional, renamed, reversing, routed, seated, second,
    skipping, strict, zoned,
};
use crate::harness::{Go, Harness, assert_done, let_workers_run};
use saga_core::blobs::{Blobs, MemoryBlobs};
use saga_core::decide::State;
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::{Page, ReviewRow, RunFilter, Store};
use saga_core::time::{hours, seconds};
use saga_core::{Engine, EngineBuilder, Handle, Payload, SagaType, Start, replay};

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
    for (cart, release) in
        [(upgraded(), first::worker as Release), (with_coupon(), first::worker), (with_set(), second::worker)]
    {
        let mut order = Deployment::start(second::worker, second::order(cart), "").await;
        order.deploy(release).await;
        order.run.send(Go).await.unwrap();
        order.assert_state(State::Completed).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_type_that_denies_unknown_fields_keeps_the_run_for_the_newer_code() {
    let mut order = Deployment::start(second::worker, second::order(with_coupon()), "").await;
    order.deploy(strict::worker).await;
    order.run.send(Go).await.unwrap();
    order.review(Reason::JournalBroken, "`cart`").await;
    order.deploy(second::worker).await;
    order.assert_state(State::Completed).await;
    assert!(order.site.service.bodies("capture")[0].contains("SECRET"));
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

#[tokio::test(start_paused = true)]
async fn a_changed_request_in_doubt_waits_for_an_operator_who_can_resolve_it() {
    let applied = Decision::MarkApplied { output: Payload::of(&upgraded()).unwrap() };
    for (decision, sent, state) in [
        (Decision::Retry, 2, State::Completed),
        (applied, 1, State::Completed),
        (Decision::MarkNotApplied, 1, State::Refused),
        (Decision::Compensate, 1, State::Refused),
    ] {
        let mut order = Deployment::start(first::worker, first::order(plain()), "hold").await;
        order.deploy(second::worker).await;
        order.run.send(Go).await.unwrap();
        let review = order.review(Reason::UnknownOutcome, "converts `cart.coupon`").await;
        assert_eq!((order.sent("hold"), review.last.code.as_deref()), (1, Some("type_changed")));
        order.decide(&review, decision).await;
        order.assert_state(state).await;
        assert_eq!(order.sent("hold"), sent);
    }
}

#[tokio::test(start_paused = true)]
async fn a_changed_request_in_doubt_is_checked_and_sent_again_only_if_it_is_absent() {
    for is_absent in [false, true] {
        let mut order = Deployment::start(first::worker, first::order(plain()), "announce").await;
        order.site.service.set_empty(is_absent);
        order.deploy(second::worker).await;
        order.run.send(Go).await.unwrap();
        order.assert_state(State::Completed).await;
        assert_eq!(order.sent("announce"), 1 + usize::from(is_absent));
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_that_lacks_a_recorded_value_does_not_prove_absence() {
    let mut listing = Deployment::start(second::worker, second::listing(with_coupon()), "announce").await;
    listing.site.service.set_empty(true);
    listing.deploy(first::worker).await;
    let review = listing.review(Reason::UnknownOutcome, "drops the recorded value of `cart.coupon`").await;
    listing.site.service.set_empty(false);
    listing.deploy(second::worker).await;
    listing.decide(&review, Decision::Verify).await;
    listing.assert_state(State::Completed).await;
    assert_eq!(listing.sent("announce"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_step_without_a_key_is_retried_unless_a_value_changes() {
    for release in [second::worker, renamed::worker] {
        let mut listing = Deployment::start(first::worker, first::listing(plain()), "save").await;
        listing.deploy(release).await;
        listing.assert_state(State::Completed).await;
    }
    let mut listing = Deployment::start(second::worker, second::listing(with_coupon()), "save").await;
    listing.deploy(first::worker).await;
    listing.review(Reason::UnknownOutcome, "drops the recorded value of `carts`,").await;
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
async fn a_retry_is_compared_with_the_last_attempt_and_not_with_the_recorded_evidence() {
    let [old, new]: [Release; 2] =
        [|site| first::worker(site).codec(cipher(7)), |site| second::worker(site).codec(cipher(7))];
    for rolls_back in [false, true] {
        let mut order = Deployment::start(old, first::order(plain()), "capture").await;
        order.deploy(new).await;
        order.run.send(Go).await.unwrap();
        let_workers_run().await;
        order.deploy(if rolls_back { old } else { new }).await;
        if rolls_back {
            let review = order.review(Reason::UnknownOutcome, "other values than the last attempt").await;
            order.deploy(new).await;
            order.decide(&review, Decision::Retry).await;
        }
        order.assert_state(State::Completed).await;
        assert_eq!(order.site.service.bodies("capture"), [r#"{"coupon":null,"cents":5,"lines":[1,2]}"#; 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_in_doubt_is_retried_only_by_code_that_reads_the_same_values() {
    for (sender, is_same) in [(second::worker as Release, true), (first::worker, false)] {
        let mut order = Deployment::start(first::worker, first::order(plain()), "unhold").await;
        order.deploy(sender).await;
        let _ = order.run.cancel("anna", "test").await.unwrap();
        let_workers_run().await;
        order.deploy(second::worker).await;
        if !is_same {
            let review = order.review(Reason::UndoFailed, "could differ from an earlier attempt").await;
            order.decide(&review, Decision::MarkUndone).await;
        }
        order.assert_state(State::Cancelled).await;
        assert_eq!(order.sent("unhold"), 1 + usize::from(is_same));
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_lacks_a_recorded_value_needs_one_decision() {
    for cart in [upgraded(), with_coupon()] {
        let mut order = Deployment::start(second::worker, second::order(cart.clone()), "unhold").await;
        order.deploy(first::worker).await;
        let _ = order.run.cancel("anna", "test").await.unwrap();
        if cart.coupon.is_some() {
            let review = order.review(Reason::UndoFailed, "`cart.coupon`, so the undo could miss the effect").await;
            assert_eq!(order.sent("unhold"), 0);
            order.decide(&review, Decision::Retry).await;
        }
        order.assert_state(State::Cancelled).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_has_a_value_which_its_step_lacked_opens_a_review() {
    let mut order = Deployment::start(second::worker, second::order(with_coupon()), "hold").await;
    order.deploy(first::worker).await;
    order.decide(&order.review(Reason::UnknownOutcome, "`cart.coupon`").await, Decision::Retry).await;
    let_workers_run().await;
    order.deploy(second::worker).await;
    let _ = order.run.cancel("anna", "test").await.unwrap();
    order.review(Reason::UndoFailed, "the undo could miss the effect").await;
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
async fn a_check_with_a_new_default_does_not_prove_absence() {
    let mut listing = Deployment::start(first::worker, first::listing(plain()), "announce").await;
    listing.site.service.set_empty(true);
    listing.deploy(defaulted::worker).await;
    listing.review(Reason::UnknownOutcome, "`cart.shard`").await;
    assert_eq!(listing.sent("announce"), 1);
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
async fn an_undo_waits_for_a_person_if_a_variant_or_a_map_key_is_lost() {
    for (region, seat, field) in [("Us", None, "`cart.region`"), ("Eu", Some(("12A".to_owned(), None)), "`cart.seats`")]
    {
        let cart = seated::Cart { region: region.to_owned(), seats: seat.into_iter().collect(), ..Default::default() };
        let mut order = Deployment::start(seated::worker, seated::order(cart), "").await;
        order.deploy(regional::worker).await;
        let _ = order.run.cancel("anna", "test").await.unwrap();
        order.review(Reason::UndoFailed, field).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_name_counts_as_a_value_even_if_its_content_is_kept_or_empty() {
    let in_the_uk = routed::Cart { route: Route::Uk(1), ..Default::default() };
    let with_a_room = routed::Cart { rooms: [("12A".to_owned(), Vec::new())].into(), ..Default::default() };
    for (cart, field) in [(in_the_uk, "`cart.route`"), (with_a_room, "`cart.rooms`")] {
        let mut order = Deployment::start(routed::worker, routed::order(cart.clone()), "").await;
        order.deploy(merged::worker).await;
        let _ = order.run.cancel("anna", "test").await.unwrap();
        order.review(Reason::UndoFailed, field).await;

        let mut listing = Deployment::start(routed::worker, routed::listing(cart), "announce").await;
        listing.site.service.set_empty(true);
        listing.deploy(merged::worker).await;
        listing.review(Reason::UnknownOutcome, field).await;
        assert_eq!(listing.sent("announce"), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_dropped_value_that_equals_a_new_default_is_not_taken_for_a_rename() {
    let mut order = Deployment::start(zoned::worker, zoned::order(zoned::Cart::default()), "").await;
    order.deploy(defaulted::worker).await;
    let _ = order.run.cancel("anna", "test").await.unwrap();
    order.review(Reason::UndoFailed, "drops the recorded value of `cart.zone`").await;
}

#[tokio::test(start_paused = true)]
async fn the_effect_is_undone_if_the_service_refuses_a_set_in_another_order() {
    let order = Deployment::start(second::worker, second::order(with_set()), "hold").await;
    order.site.service.compare_bodies();
    order.assert_state(State::Refused).await;
    assert_eq!((order.sent("hold"), order.sent("unhold")), (1, 1));
}
