//! The operator client: views of runs, actions and their permissions, and the audit log.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve, settings, sleeper};
use saga_core::decide::{Plan, RunSummary, State};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{
    Answer, BatchAction, CarriedOut, Operator, OperatorClient, ReviewView, Right, Role, open_states,
};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{
    Due, LeaseAction, MemoryStore, NewRun, OperatorStore, Page, ReviewFilter, RunFilter, Store, Write,
};
use saga_core::{Engine, RunId, RunOutcome, Saga, StepCx, StepError, Timestamp, UndoCx, saga, step};
use saga_faults::{person, wait_for, wait_until};
use std::sync::Arc;
use std::time::Duration;

#[step(compensable(undo = refund), idempotent(key), unknown = review, approval = "two", owner = "payments", redact(card), timeout = "200ms")]
pub async fn pay(cx: &StepCx<FakeRemote>, card: &str, cents: u64) -> Result<u64, RemoteError> {
    let _ = (card, cents);
    cx.env().act("pay", cx.key(), 1).await
}
pub async fn refund(cx: &UndoCx<FakeRemote>, _card: &str, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, card: String, cents: u64) -> Result<u64, StepError<RemoteError>> {
    reserve(cx, "a table").await?;
    Ok(pay(cx, &card, cents).await?.into_inner())
}

struct TestShop {
    remote: FakeRemote,
    store: Arc<MemoryStore>,
    engine: Engine<FakeRemote>,
    operators: OperatorClient,
}

/// Starts an engine and an operator client on one store. `acts` scripts the outcomes of the `pay` step.
async fn shop(acts: &[Act]) -> TestShop {
    let (remote, store) = (FakeRemote::default(), Arc::new(MemoryStore::new()));
    remote.script("pay", acts);
    let engine = Engine::builder(store.clone(), remote.clone()).saga::<order>().saga::<sleeper>();
    let engine = engine.settings(settings()).start().await.unwrap();
    let operators = OperatorClient::new(store.clone());
    TestShop { remote, store, engine, operators }
}

impl TestShop {
    fn as_role(&self, name: &str, role: Role) -> Operator {
        self.operators.operator(person(name, role))
    }

    /// Starts an order and waits for its review.
    async fn start_in_review(&self, key: &str) -> ReviewView {
        let run = self.engine.start(order("visa-4111".to_owned(), u64::MAX)).key(key).await.unwrap().id();
        self.wait_for_review(run).await
    }

    async fn wait_for_review(&self, run: RunId) -> ReviewView {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        let anna = self.as_role("anna", Role::Operator);
        let open = async || anna.reviews(filter.clone(), Page::first(9)).await.unwrap();
        wait_for!(open().await.into_iter().find(|review| review.decided.is_none()), seconds = 5)
    }

    async fn outcome(&self, run: RunId) -> RunOutcome<u64, StepError<RemoteError>> {
        self.engine.run::<order>(run).await.unwrap().outcome().await.unwrap()
    }

    async fn carried_out(&self, review: &ReviewView) -> CarriedOut {
        let anna = self.as_role("anna", Role::Operator);
        let answer = async || anna.carried_out(review.run, review.review, review.length).await.unwrap();
        wait_for!(Some(answer().await).filter(|answer| !matches!(answer, CarriedOut::NotYet)), seconds = 5)
    }

    /// Returns the audit log as lines with the actor, the action, and whether it was refused.
    async fn audit_log(&self) -> Vec<String> {
        let entries = self.store.audit(AuditFilter::default(), 0, 100).await.unwrap();
        let line = |entry: saga_core::store::audit::AuditEntry| {
            let (record, refused) = (entry.recorded.deed, entry.recorded.refused);
            format!("{} {}{}", record.actor.id, record.action, if refused.is_some() { " refused" } else { "" })
        };
        entries.into_iter().map(line).collect()
    }
}

#[tokio::test]
async fn a_viewer_can_only_read_and_refused_actions_are_audited() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let eve = shop.as_role("eve", Role::Viewer);
    let (run, number) = (review.run, review.review);
    let refused = |answer: Answer| matches!(answer, Answer::Refused { why } if why.contains("as viewer you may not"));
    assert!(refused(eve.cancel(run, "x").await.unwrap()));
    assert!(refused(eve.decide(run, number, Decision::Retry, "x", None).await.unwrap()));
    assert!(refused(eve.approve(run, number, Timestamp(0), "x", None).await.unwrap()));
    assert!(refused(eve.withdraw(run, number, "x").await.unwrap()));
    assert!(refused(eve.assign(run, number, None).await.unwrap()));
    assert!(refused(eve.note(run, None, "x").await.unwrap()));
    assert!(refused(eve.pause("order", 1, "x").await.unwrap()));
    assert!(refused(eve.resume("order", 1, "x").await.unwrap()));
    assert!(refused(eve.purge(Duration::ZERO, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.start_again(run, "{}", None, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.create_batch(vec![(run, None)], &BatchAction::Cancel, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.audit(AuditFilter::default(), 0, 9).await.unwrap().unwrap_err()));
    let record = shop.audit_log().await;
    assert_eq!(record.len(), 12);
    assert!(record.iter().all(|line| line.starts_with("eve ") && line.ends_with(" refused")), "{record:?}");
    assert_eq!(shop.wait_for_review(run).await.length, review.length, "nothing happened to the run");

    let page = eve.run(run, false).await.unwrap();
    assert!(page.steps.iter().flat_map(|step| &step.view.inputs).all(|(_, text)| text.starts_with('[')));
    assert_eq!(page.deeds.len(), 7, "one record for each refused action on this run");
    assert!(review.offers.iter().any(|offer| offer.action == Action::Retry && offer.refused.is_none()));
    let seen = eve.reviews(ReviewFilter::default(), Page::first(9)).await.unwrap().remove(0);
    assert!(seen.offers.iter().all(|offer| offer.refused.is_some()));
}

#[tokio::test]
async fn the_first_of_two_decisions_wins_and_both_are_audited() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    assert_eq!((review.reason, review.owner.as_str()), (Reason::UnknownOutcome, "payments"));
    let (anna, bert) = (shop.as_role("anna", Role::Operator), shop.as_role("bert", Role::Operator));
    let decide = |operator: Operator| {
        let (run, number, seen) = (review.run, review.review, Some(review.length));
        async move { operator.decide(run, number, Decision::Retry, "", seen).await.unwrap() }
    };
    let (first, second) = tokio::join!(decide(anna.clone()), decide(bert.clone()));
    assert!(matches!(first, Answer::Done { .. }), "{first:?}");
    assert!(matches!(&second, Answer::Already { by, .. } if by == "anna"), "{second:?}");
    assert_eq!(shop.carried_out(&review).await, CarriedOut::Yes { action: Action::Retry });
    assert_eq!(shop.outcome(review.run).await, RunOutcome::Completed(7));
    let third = decide(bert).await;
    assert!(matches!(&third, Answer::Already { by, what, .. } if by == "anna" && what == "retry"), "{third:?}");
    assert_eq!(shop.remote.sent().iter().filter(|step| *step == "pay").count(), 2);
    assert_eq!(shop.audit_log().await, ["anna retry", "bert retry refused", "bert retry refused"]);
}

#[tokio::test]
async fn a_sensitive_decision_needs_two_people_if_the_step_says_so() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let (run, number, seen) = (review.run, review.review, Some(review.length));
    assert!(review.offers.iter().all(|offer| offer.two_people == offer.sensitive));
    let anna = shop.as_role("anna", Role::Approver);
    let no_reason = anna.decide(run, number, Decision::Compensate, " ", seen).await.unwrap();
    assert!(matches!(&no_reason, Answer::Refused { why } if why.contains("say why")), "{no_reason}");
    let proposed = anna.decide(run, number, Decision::Compensate, "the guest left", seen).await.unwrap();
    assert!(matches!(proposed, Answer::Proposed { .. }), "{proposed}");
    let first = shop.wait_for_review(run).await.proposed.unwrap().at;
    let own = anna.approve(run, number, first, "", seen).await.unwrap();
    assert!(matches!(&own, Answer::Refused { why } if why.contains("second person")), "{own}");
    let bert = shop.as_role("bert", Role::Operator).approve(run, number, first, "", seen).await.unwrap();
    assert!(matches!(&bert, Answer::Refused { why } if why.contains("takes the role approver")), "{bert}");
    assert_eq!(shop.remote.sent(), ["reserve", "pay"], "nothing was undone yet");
    let waiting = shop.wait_for_review(run).await.proposed.unwrap();
    assert_eq!(
        (waiting.action, waiting.by.as_str(), waiting.why.as_str()),
        (Action::Compensate, "anna", "the guest left")
    );

    // The proposal is replaced while Carl reads it.
    assert!(anna.withdraw(run, number, "").await.unwrap().is_accepted());
    anna.decide(run, number, Decision::Abandon, "nobody cares", seen).await.unwrap();
    let carl = shop.as_role("carl", Role::Approver);
    let unseen = carl.approve(run, number, first, "I saw it", seen).await.unwrap();
    assert!(matches!(&unseen, Answer::Refused { why } if why.contains("something else since you looked")), "{unseen}");
    assert!(carl.withdraw(run, number, "we do").await.unwrap().is_accepted());
    anna.decide(run, number, Decision::Compensate, "the guest left", seen).await.unwrap();
    let second = shop.wait_for_review(run).await.proposed.unwrap().at;
    let carl = carl.approve(run, number, second, "I saw it", seen).await.unwrap();
    assert!(matches!(carl, Answer::Done { .. }), "{carl}");
    assert!(matches!(shop.outcome(run).await, RunOutcome::Refused(_)));
    assert_eq!(shop.remote.sent(), ["reserve", "pay", "refund", "unreserve"]);
    let page = anna.run(run, false).await.unwrap();
    let settled = page.moments.iter().find(|moment| moment.kind == "review_settled").unwrap();
    assert!(
        settled.words.starts_with("anna and carl decides question 1: compensate: the guest left"),
        "{}",
        settled.words
    );
}

#[tokio::test]
async fn an_output_of_the_wrong_type_is_rejected_before_approval() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let (anna, carl) = (shop.as_role("anna", Role::Operator), shop.as_role("carl", Role::Approver));
    let output = |text: &str| Decision::MarkApplied { output: saga_core::Payload::from_bytes(text.as_bytes()) };
    let seen = Some(review.length);
    let decide =
        async |text: &str| anna.decide(review.run, review.review, output(text), "the bank's list", seen).await.unwrap();
    for (text, fragment) in
        [("\"seven\"", "of `pay` must be a whole number from 0 to"), ("seven", "of `pay` is not JSON")]
    {
        let refused = decide(text).await.to_string();
        assert!(refused.contains(fragment) && !refused.contains("seven"), "{refused}");
        assert_eq!(shop.wait_for_review(review.run).await.proposed, None, "an invalid output creates no proposal");
    }
    let expected = anna.expected_output(review.run, review.review).await.unwrap().unwrap();
    assert!(decide(&expected.example).await.is_accepted(), "{expected:?}");
    let again = decide("18446744073709551615").await.to_string();
    assert!(again.contains("you have proposed mark_applied already"), "{again}");
    assert!(anna.withdraw(review.run, review.review, "").await.unwrap().is_accepted());
    assert!(decide("18446744073709551615").await.is_accepted());
    let proposed = shop.wait_for_review(review.run).await.proposed.unwrap();
    assert_eq!(proposed.output.as_deref(), Some("18446744073709551615"), "the approver sees the proposed output");
    assert!(carl.approve(review.run, review.review, proposed.at, "", seen).await.unwrap().is_accepted());
    assert!(matches!(shop.carried_out(&review).await, CarriedOut::Yes { .. }));
    assert_eq!(shop.outcome(review.run).await, RunOutcome::Completed(u64::MAX));
}

#[tokio::test]
async fn the_run_page_shows_contracts_and_attempts_and_masks_secrets() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let page = anna.run(review.run, false).await.unwrap();
    assert_eq!(page.status.state.name(), "review");
    assert_eq!(page.inputs.as_deref(), Some("[redacted]"), "the saga's input contains what its steps redact");
    let pay = &page.steps[1];
    let shown: Vec<String> = pay.view.inputs.iter().map(|(name, text)| format!("{name}={text}")).collect();
    assert_eq!(shown, ["card=[redacted]", "cents=18446744073709551615"]);
    assert!(pay.promise.as_ref().unwrap().two_people && pay.key.ends_with(":1:pay"));
    assert_eq!((pay.tries.len(), pay.tries[0].outcome.as_str()), (1, "failed"));
    let failure = pay.tries[0].failure.as_ref().unwrap();
    assert_eq!(failure.class, saga_core::contract::Class::Unknown);
    let json = serde_json::to_string(&page).unwrap();
    assert!(!json.contains("visa-4111") && json.contains("18446744073709551615"));

    let preview = anna.preview(review.run).await.unwrap();
    let planned: Vec<(&str, Plan)> = preview.iter().map(|planned| (planned.step.as_str(), planned.plan)).collect();
    assert_eq!(planned, [("pay", Plan::UndoInCase), ("reserve", Plan::Undo)]);
}

#[tokio::test]
async fn each_attempt_shows_its_worker() {
    let mut shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let first = shop.engine.worker().0.clone();
    let engine = Engine::builder(shop.store.clone(), shop.remote.clone()).saga::<order>().saga::<sleeper>();
    let next = engine.settings(settings()).start().await.unwrap();
    let second = next.worker().0.clone();
    std::mem::replace(&mut shop.engine, next).stop(Duration::from_secs(5)).await;
    let anna = shop.as_role("anna", Role::Operator);
    let seen = Some(review.length);
    assert!(anna.decide(review.run, review.review, Decision::Retry, "", seen).await.unwrap().is_accepted());
    assert_eq!(shop.outcome(review.run).await, RunOutcome::Completed(7));
    let page = anna.run(review.run, false).await.unwrap();
    let made =
        |step: &saga_core::operator::StepPage| step.tries.iter().map(|made| made.worker.clone().unwrap()).collect();
    let made: Vec<Vec<String>> = page.steps.iter().map(made).collect();
    assert_eq!(made, [vec![first.clone()], vec![first.clone(), second.clone()]]);
    // The journal names an attempt's worker only if it differs from the worker of the previous attempt.
    let named = |worker: &str| page.moments.iter().filter(|moment| moment.words.ends_with(worker)).count();
    assert_eq!((named(&first), named(&second)), (1, 1));
}

#[tokio::test]
async fn a_decision_based_on_a_stale_page_is_refused() {
    let shop = shop(&[Act::LoseReply]).await;
    let old = shop.start_in_review("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let escalated = Decision::Escalate { owner: "bank".to_owned() };
    assert!(anna.decide(old.run, old.review, escalated, "", Some(old.length)).await.unwrap().is_accepted());
    assert!(matches!(shop.carried_out(&old).await, CarriedOut::Yes { action: Action::Escalate }));
    let bert = shop.as_role("bert", Role::Operator);
    let late = bert.decide(old.run, old.review, Decision::Retry, "", Some(old.length)).await.unwrap();
    assert!(matches!(&late, Answer::Refused { why } if why.contains("moved on") && why.contains("bank")), "{late}");
    let now = shop.wait_for_review(old.run).await;
    assert_eq!((now.owner.as_str(), now.level, old.level), ("bank", 1, 0));
}

#[tokio::test]
async fn a_paused_saga_sends_no_step_until_it_is_resumed() {
    let shop = shop(&[]).await;
    let admin = shop.as_role("ada", Role::Admin);
    assert!(admin.pause("ordr", 1, "typo").await.unwrap().to_string().contains("no worker ever had ordr v1"));
    assert!(admin.pause("order", 1, "the bank is down").await.unwrap().is_accepted());
    assert!(matches!(admin.pause("order", 1, "x").await.unwrap(), Answer::Already { by, .. } if by == "ada"));
    tokio::time::sleep(settings().renew * 3).await;
    let run = shop.engine.start(order("visa-4111".to_owned(), 1)).await.unwrap();
    tokio::time::sleep(settings().renew * 2).await;
    assert!(shop.remote.sent().is_empty());
    let status = run.status().await.unwrap().to_string();
    assert!(status.contains("order v1 was paused by ada") && status.contains("the bank is down"), "{status}");
    assert!(admin.resume("order", 1, "").await.unwrap().is_accepted());
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert!(admin.resume("order", 1, "").await.unwrap().to_string().contains("is not paused"));
}

#[tokio::test]
async fn a_batch_processes_its_snapshot_exactly_once_across_interruptions() {
    let shop = shop(&[]).await;
    let anna = shop.as_role("anna", Role::Operator);
    for number in 0..10 {
        shop.engine.start(sleeper(number)).key(format!("old-{number}")).await.unwrap();
    }
    let all = RunFilter { states: open_states(), saga: Some("sleeper".to_owned()), ..RunFilter::default() };
    let items = anna.matching(all.clone(), &BatchAction::Cancel).await.unwrap();
    assert_eq!(items.len(), 10);
    let batch = anna.create_batch(items, &BatchAction::Cancel, "a mistake").await.unwrap().unwrap();
    for number in 0..5 {
        shop.engine.start(sleeper(number)).key(format!("new-{number}")).await.unwrap();
    }
    // Interrupt the batch after about four runs.
    let interrupted = tokio::time::timeout(Duration::from_millis(350), async {
        anna.run_batch(batch, Duration::from_millis(100), |_| {}).await
    });
    assert!(interrupted.await.is_err());
    let half = anna.batch(batch).await.unwrap().unwrap();
    assert!((1..10).contains(&half.done), "{half:?}");
    let eve =
        shop.as_role("eve", Role::Viewer).run_batch(batch, Duration::ZERO, |_| panic!("a viewer made progress")).await;
    assert!(eve.unwrap_err().to_string().contains("as viewer you may not"));
    assert_eq!(anna.batch(batch).await.unwrap().unwrap(), half, "the viewer's attempt marked no item as refused");
    let mut last = 0;
    let done = anna.run_batch(batch, Duration::ZERO, |progress| last = progress.done).await.unwrap();
    assert_eq!((done.done, done.refused, done.left(), last), (10, 0, 0, 10));
    anna.run_batch(batch, Duration::ZERO, |_| panic!("the batch is already complete")).await.unwrap();
    let record = shop.audit_log().await;
    assert_eq!(record.len(), 12, "one record for the batch, one for each run, and one for the viewer");
    for row in anna.runs(all, Page::first(100)).await.unwrap() {
        assert!(!row.cancel_requested || row.key.starts_with("old-"));
    }
}

#[tokio::test]
async fn a_retry_batch_matches_only_runs_with_an_open_review() {
    let shop = shop(&[Act::LoseReply, Act::LoseReply]).await;
    let (first, second) = (shop.start_in_review("a").await, shop.start_in_review("b").await);
    shop.engine.start(sleeper(1)).await.unwrap();
    let anna = shop.as_role("anna", Role::Operator);
    let retryable = || async { anna.matching(RunFilter::default(), &BatchAction::Retry).await.unwrap() };
    assert_eq!(retryable().await, [(first.run, Some(first.review)), (second.run, Some(second.review))]);
    let narrow = |saga: &str, key: &str| RunFilter {
        saga: Some(saga.to_owned()),
        key: Some(key.to_owned()),
        ..RunFilter::default()
    };
    assert_eq!(anna.matching(narrow("order", "b"), &BatchAction::Retry).await.unwrap(), [(second.run, Some(1))]);
    assert!(anna.matching(narrow("sleeper", "a"), &BatchAction::Retry).await.unwrap().is_empty());
    let ended = RunFilter { states: vec![State::Completed], ..RunFilter::default() };
    assert!(anna.matching(ended, &BatchAction::Retry).await.unwrap().is_empty());
    let batch = anna.create_batch(retryable().await, &BatchAction::Retry, "the bank is back").await.unwrap().unwrap();
    assert_eq!(anna.run_batch(batch, Duration::ZERO, |_| {}).await.unwrap().done, 2);
    assert!(retryable().await.is_empty(), "decided reviews no longer match");
    for review in [first, second] {
        assert_eq!(shop.outcome(review.run).await, RunOutcome::Completed(7));
    }
}

#[tokio::test]
async fn start_again_validates_the_input_and_creates_a_new_run() {
    let shop = shop(&[Act::Refuse]).await;
    let run = shop.engine.start(order("visa-4111".to_owned(), 5)).key("a").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    let anna = shop.as_role("anna", Role::Operator);
    let again = anna.start_again(run.id(), r#"{"card":"4222","cents":6}"#, Some("a-2"), "a typo in the card").await;
    let again = again.unwrap().unwrap();
    assert_eq!(shop.outcome(again).await, RunOutcome::Completed(7));
    assert_eq!(shop.engine.run::<order>(again).await.unwrap().key(), "a-2");
    let page = anna.run(run.id(), false).await.unwrap();
    assert!(page.deeds[0].deed.detail.contains(&again.to_string()), "the old run names the new one");
    let no_object = anna.start_again(run.id(), "[1]", None, "x").await.unwrap().unwrap_err();
    assert!(no_object.to_string().contains("no JSON object"), "{no_object}");
    for (input, fragment) in [
        (r#"{"card":"4222","cents":"six"}"#, "`cents` must be a whole number"),
        (r#"{"card":"4222"}"#, "`cents` is missing. An input of this saga looks like {\"card\":\"...\",\"cents\":17}"),
    ] {
        let wrong = anna.start_again(run.id(), input, None, "x").await.unwrap().unwrap_err().to_string();
        assert!(wrong.contains(fragment), "{wrong}");
    }
    let taken =
        anna.start_again(run.id(), r#"{"card":"4222","cents":6}"#, Some("a-2"), "x").await.unwrap().unwrap_err();
    assert!(
        taken.to_string().contains(&format!("the key `a-2` belongs to run {again}, which was started by anna at")),
        "{taken}"
    );
    assert_eq!(anna.count(RunFilter::default()).await.unwrap().iter().map(|(_, runs)| runs).sum::<u64>(), 2);
}

#[tokio::test]
async fn a_purge_removes_old_runs_and_keeps_their_audit_records() {
    let shop = shop(&[]).await;
    let ada = shop.as_role("ada", Role::Admin);
    let run = shop.engine.start(order("visa-4111".to_owned(), 5)).key("a").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let open = shop.engine.start(sleeper(1)).await.unwrap();
    assert!(ada.note(run.id(), None, "a good guest").await.unwrap().is_accepted());
    assert_eq!(ada.purge(Duration::from_secs(60), "monthly").await.unwrap().unwrap(), []);
    tokio::time::sleep(Duration::from_millis(2)).await;
    assert_eq!(ada.purge(Duration::from_millis(1), "monthly").await.unwrap().unwrap(), [run.id()]);
    assert!(run.status().await.is_err() && open.status().await.is_ok());
    assert_eq!(shop.audit_log().await, ["ada note", "ada purge", "ada purge"]);
}

#[test]
fn the_book_lists_the_rights_of_each_role() {
    let yes = |role: Role, right: Right| if role.has(right) { " yes |" } else { " |" };
    let rows = Right::ALL.map(|right| {
        let cells: String = Role::ALL.map(|role| yes(role, right)).concat();
        format!("| {} |{cells}\n", right.description())
    });
    let names = Role::ALL.map(|role| format!(" {role} |")).concat();
    let table = format!("\n| may |{names}\n| --- | --- | --- | --- | --- |\n{}\n", rows.concat());
    let page = include_str!("../../../book/src/deploy/logins-and-access.md");
    assert!(page.contains(&table), "the page should have this table:{table}");
}

#[tokio::test]
async fn a_retry_batch_requires_review_numbers_and_decides_once() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let refused = anna.create_batch(vec![(review.run, None)], &BatchAction::Retry, "x").await.unwrap().unwrap_err();
    assert!(refused.to_string().contains("the number of the question"), "{refused}");
    let (run, number) = (review.run, Some(review.review));
    let batch = anna.create_batch(vec![(run, number)], &BatchAction::Retry, "x").await.unwrap().unwrap();
    let (first, second) =
        tokio::join!(anna.run_batch(batch, Duration::ZERO, |_| {}), anna.run_batch(batch, Duration::ZERO, |_| {}));
    assert_eq!((first.unwrap().done, second.unwrap().done), (1, 1));
    assert_eq!(shop.outcome(run).await, RunOutcome::Completed(7));
    assert_eq!(shop.audit_log().await.iter().filter(|line| *line == "anna retry").count(), 1);
}

#[tokio::test]
async fn a_retry_is_refused_after_a_cancel() {
    let shop = shop(&[Act::LoseReply]).await;
    let review = shop.start_in_review("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    assert!(anna.cancel(review.run, "closed").await.unwrap().is_accepted());
    wait_until!(shop.wait_for_review(review.run).await.length != review.length);
    let retried = anna.decide(review.run, review.review, Decision::Retry, "", None).await.unwrap();
    assert!(matches!(&retried, Answer::Refused { why } if why.contains("a cancel was accepted")), "{retried}");
}

#[tokio::test]
async fn concurrent_start_again_requests_start_one_run() {
    let shop = shop(&[Act::Refuse]).await;
    let run = shop.engine.start(order("visa-4111".to_owned(), 5)).key("a").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let (anna, bert) = (shop.as_role("anna", Role::Operator), shop.as_role("bert", Role::Operator));
    let input = r#"{"card":"4222","cents":6}"#;
    let (first, second) = tokio::join!(
        anna.start_again_once(run.id(), input, Some("a-2"), "a typo", 0),
        bert.start_again_once(run.id(), input, Some("a-3"), "a typo", 0)
    );
    let (first, second) = (first.unwrap().unwrap(), second.unwrap().unwrap_err());
    assert!(
        matches!(&second, Answer::Already { by, what, .. } if by == "anna" && what.contains(&first.to_string())),
        "{second}"
    );
    assert_eq!(bert.restarts(run.id()).await.unwrap().len(), 1);
    assert!(bert.start_again_once(run.id(), input, Some("a-3"), "one more", 1).await.unwrap().is_ok());
}

#[tokio::test]
async fn a_truncated_search_reports_how_far_back_it_looked() {
    let shop = shop(&[]).await;
    let run = shop.engine.start(order("visa-4111".to_owned(), 5)).key("an old one").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let anna = shop.as_role("anna", Role::Operator);
    let by_text = anna.search("old").await.unwrap();
    assert_eq!((by_text.runs.len(), by_text.since), (1, None));
    let definition = shop.store.run(run.id()).await.unwrap().unwrap().definition;
    let ended = |_| {
        let run = RunId::fresh();
        Write::Create(NewRun {
            run,
            tenant: String::new(),
            key: run.to_string(),
            definition: definition.clone(),
            owner: "shop".to_owned(),
            input_digest: String::new(),
            input_size: 0,
            entries: Vec::new(),
            head: RunSummary {
                state: State::Completed,
                step: None,
                why: None,
                error: None,
                past_pivot: false,
                until: None,
            },
            claim: None,
            then: LeaseAction::Release(Due::Never),
        })
    };
    shop.store.commit((0..20_001).map(ended).collect()).await.unwrap();
    let by_text = anna.search("old").await.unwrap();
    assert!(by_text.runs.is_empty() && by_text.since.is_some(), "{by_text:?}");
    let by_key = anna.search("an old one").await.unwrap();
    assert_eq!(by_key.runs.iter().map(|found| found.run).collect::<Vec<_>>(), [run.id()]);
}
