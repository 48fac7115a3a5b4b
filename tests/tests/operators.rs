//! People who look after runs: what they see, what they may do, and what is written down about it.

use crate::fixtures::{Act, FakeRemote, RemoteError, patient, reserve, settings};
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
    desk: OperatorClient,
}

/// An engine, and the desk of its store. Payments lose their replies as `acts` say.
async fn shop(acts: &[Act]) -> TestShop {
    let (remote, store) = (FakeRemote::default(), Arc::new(MemoryStore::new()));
    remote.script("pay", acts);
    let engine = Engine::builder(store.clone(), remote.clone()).saga::<order>().saga::<patient>();
    let engine = engine.settings(settings()).start().await.unwrap();
    let desk = OperatorClient::new(store.clone());
    TestShop { remote, store, engine, desk }
}

impl TestShop {
    fn as_role(&self, name: &str, role: Role) -> Operator {
        self.desk.operator(person(name, role))
    }

    /// Starts an order and waits for its question.
    async fn asked(&self, key: &str) -> ReviewView {
        let run = self.engine.start(order("4111".to_owned(), u64::MAX)).key(key).await.unwrap().run();
        self.question(run).await
    }

    async fn question(&self, run: RunId) -> ReviewView {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        let anna = self.as_role("anna", Role::Operator);
        let open = async || anna.questions(filter.clone(), Page::first(9)).await.unwrap();
        wait_for!(open().await.into_iter().find(|question| question.decided.is_none()), seconds = 5)
    }

    async fn outcome(&self, run: RunId) -> RunOutcome<u64, StepError<RemoteError>> {
        self.engine.run::<order>(run).await.unwrap().outcome().await.unwrap()
    }

    async fn carried_out(&self, question: &ReviewView) -> CarriedOut {
        let anna = self.as_role("anna", Role::Operator);
        let answer = async || anna.carried_out(question.run, question.review, question.length).await.unwrap();
        wait_for!(Some(answer().await).filter(|answer| !matches!(answer, CarriedOut::NotYet)), seconds = 5)
    }

    /// Who did what, and whether it was refused.
    async fn record(&self) -> Vec<String> {
        let entries = self.store.audit(AuditFilter::default(), 0, 100).await.unwrap();
        let line = |entry: saga_core::store::audit::AuditEntry| {
            let (deed, refused) = (entry.recorded.deed, entry.recorded.refused);
            format!("{} {}{}", deed.actor.id, deed.action, if refused.is_some() { " refused" } else { "" })
        };
        entries.into_iter().map(line).collect()
    }
}

#[tokio::test]
async fn a_viewer_sees_and_may_do_nothing_and_to_try_is_written_down() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let eve = shop.as_role("eve", Role::Viewer);
    let (run, review) = (question.run, question.review);
    let refused = |answer: Answer| matches!(answer, Answer::Refused { why } if why.contains("as viewer you may not"));
    assert!(refused(eve.cancel(run, "x").await.unwrap()));
    assert!(refused(eve.decide(run, review, Decision::Retry, "x", None).await.unwrap()));
    assert!(refused(eve.approve(run, review, Timestamp(0), "x", None).await.unwrap()));
    assert!(refused(eve.withdraw(run, review, "x").await.unwrap()));
    assert!(refused(eve.assign(run, review, None).await.unwrap()));
    assert!(refused(eve.note(run, None, "x").await.unwrap()));
    assert!(refused(eve.pause("order", 1, "x").await.unwrap()));
    assert!(refused(eve.resume("order", 1, "x").await.unwrap()));
    assert!(refused(eve.purge(Duration::ZERO, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.start_again(run, "{}", None, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.freeze(vec![(run, None)], &BatchAction::Cancel, "x").await.unwrap().unwrap_err()));
    assert!(refused(eve.audit(AuditFilter::default(), 0, 9).await.unwrap().unwrap_err()));
    let record = shop.record().await;
    assert_eq!(record.len(), 12);
    assert!(record.iter().all(|line| line.starts_with("eve ") && line.ends_with(" refused")), "{record:?}");
    assert_eq!(shop.question(run).await.length, question.length, "nothing happened to the run");

    let page = eve.run(run, false).await.unwrap();
    assert!(page.steps.iter().flat_map(|step| &step.view.inputs).all(|(_, text)| text.starts_with('[')));
    assert_eq!(page.deeds.len(), 7, "what was tried on this run");
    assert!(question.offers.iter().any(|offer| offer.action == Action::Retry && offer.refused.is_none()));
    let seen = eve.questions(ReviewFilter::default(), Page::first(9)).await.unwrap().remove(0);
    assert!(seen.offers.iter().all(|offer| offer.refused.is_some()));
}

#[tokio::test]
async fn of_two_operators_the_second_is_told_who_was_first_and_both_are_on_record() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    assert_eq!((question.reason, question.owner.as_str()), (Reason::UnknownOutcome, "payments"));
    let (anna, bert) = (shop.as_role("anna", Role::Operator), shop.as_role("bert", Role::Operator));
    let decide = |who: Operator| {
        let question = question.clone();
        async move { who.decide(question.run, question.review, Decision::Retry, "", Some(question.length)).await.unwrap() }
    };
    let (first, second) = tokio::join!(decide(anna.clone()), decide(bert.clone()));
    assert!(matches!(first, Answer::Done { .. }), "{first:?}");
    assert!(matches!(&second, Answer::Already { by, .. } if by == "anna"), "{second:?}");
    assert_eq!(shop.carried_out(&question).await, CarriedOut::Yes { action: Action::Retry });
    assert_eq!(shop.outcome(question.run).await, RunOutcome::Completed(7));
    let third = decide(bert).await;
    assert!(matches!(&third, Answer::Already { by, what, .. } if by == "anna" && what == "retry"), "{third:?}");
    assert_eq!(shop.remote.sent().iter().filter(|step| *step == "pay").count(), 2);
    assert_eq!(shop.record().await, ["anna retry", "bert retry refused", "bert retry refused"]);
}

#[tokio::test]
async fn what_cannot_be_taken_back_needs_two_people_where_the_step_asks_for_them() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let (run, review, seen) = (question.run, question.review, Some(question.length));
    assert!(question.offers.iter().all(|offer| offer.two_people == offer.sensitive));
    let anna = shop.as_role("anna", Role::Approver);
    let silent = anna.decide(run, review, Decision::Compensate, " ", seen).await.unwrap();
    assert!(matches!(&silent, Answer::Refused { why } if why.contains("say why")), "{silent}");
    let proposed = anna.decide(run, review, Decision::Compensate, "the guest left", seen).await.unwrap();
    assert!(matches!(proposed, Answer::Proposed { .. }), "{proposed}");
    let first = shop.question(run).await.proposed.unwrap().at;
    let own = anna.approve(run, review, first, "", seen).await.unwrap();
    assert!(matches!(&own, Answer::Refused { why } if why.contains("second person")), "{own}");
    let bert = shop.as_role("bert", Role::Operator).approve(run, review, first, "", seen).await.unwrap();
    assert!(matches!(&bert, Answer::Refused { why } if why.contains("takes the role approver")), "{bert}");
    assert_eq!(shop.remote.sent(), ["reserve", "pay"], "nothing was undone yet");
    let waiting = shop.question(run).await.proposed.unwrap();
    assert_eq!(
        (waiting.action, waiting.by.as_str(), waiting.why.as_str()),
        (Action::Compensate, "anna", "the guest left")
    );

    // While Carl reads it, something else takes its place.
    assert!(anna.withdraw(run, review, "").await.unwrap().is_accepted());
    anna.decide(run, review, Decision::Abandon, "nobody cares", seen).await.unwrap();
    let carl = shop.as_role("carl", Role::Approver);
    let unseen = carl.approve(run, review, first, "I saw it", seen).await.unwrap();
    assert!(matches!(&unseen, Answer::Refused { why } if why.contains("something else since you looked")), "{unseen}");
    assert!(carl.withdraw(run, review, "we do").await.unwrap().is_accepted());
    anna.decide(run, review, Decision::Compensate, "the guest left", seen).await.unwrap();
    let second = shop.question(run).await.proposed.unwrap().at;
    let carl = carl.approve(run, review, second, "I saw it", seen).await.unwrap();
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
async fn an_output_that_the_step_could_not_have_given_is_refused_before_anybody_agrees() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let (anna, carl) = (shop.as_role("anna", Role::Operator), shop.as_role("carl", Role::Approver));
    let output = |text: &str| Decision::MarkApplied { output: saga_core::Payload::from_bytes(text.as_bytes()) };
    let seen = Some(question.length);
    let decide = async |text: &str| {
        anna.decide(question.run, question.review, output(text), "the bank's list", seen).await.unwrap()
    };
    for (text, words) in
        [("\"seven\"", "of `pay` has to be a whole number from 0 to"), ("seven", "of `pay` is no JSON")]
    {
        let refused = decide(text).await.to_string();
        assert!(refused.contains(words) && !refused.contains("seven"), "{refused}");
        assert_eq!(shop.question(question.run).await.proposed, None, "nobody can agree to it");
    }
    let expected = anna.expected_output(question.run, question.review).await.unwrap().unwrap();
    assert!(decide(&expected.example).await.is_accepted(), "{expected:?}");
    let again = decide("18446744073709551615").await.to_string();
    assert!(again.contains("you have proposed mark_applied already"), "{again}");
    assert!(anna.withdraw(question.run, question.review, "").await.unwrap().is_accepted());
    assert!(decide("18446744073709551615").await.is_accepted());
    let proposed = shop.question(question.run).await.proposed.unwrap();
    assert_eq!(proposed.output.as_deref(), Some("18446744073709551615"), "who agrees sees to what");
    assert!(carl.approve(question.run, question.review, proposed.at, "", seen).await.unwrap().is_accepted());
    assert!(matches!(shop.carried_out(&question).await, CarriedOut::Yes { .. }));
    assert_eq!(shop.outcome(question.run).await, RunOutcome::Completed(u64::MAX));
}

#[tokio::test]
async fn the_page_of_a_run_says_what_each_step_promised_and_did_and_masks_what_is_secret() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let page = anna.run(question.run, false).await.unwrap();
    assert_eq!(page.status.state.name(), "review");
    assert_eq!(page.inputs.as_deref(), Some("[redacted]"), "a saga hands on what its steps mask");
    let pay = &page.steps[1];
    let shown: Vec<String> = pay.view.inputs.iter().map(|(name, text)| format!("{name}={text}")).collect();
    assert_eq!(shown, ["card=[redacted]", "cents=18446744073709551615"]);
    assert!(pay.promise.as_ref().unwrap().two_people && pay.key.ends_with(":1:pay"));
    assert_eq!((pay.tries.len(), pay.tries[0].outcome.as_str()), (1, "failed"));
    let failure = pay.tries[0].failure.as_ref().unwrap();
    assert_eq!(failure.class, saga_core::contract::Class::Unknown);
    let json = serde_json::to_string(&page).unwrap();
    assert!(!json.contains("4111") && json.contains("18446744073709551615"));

    let preview = anna.preview(question.run).await.unwrap();
    let planned: Vec<(&str, Plan)> = preview.iter().map(|planned| (planned.step.as_str(), planned.plan)).collect();
    assert_eq!(planned, [("pay", Plan::UndoInCase), ("reserve", Plan::Undo)]);
}

#[tokio::test]
async fn each_attempt_is_told_with_the_worker_that_made_it() {
    let mut shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let first = shop.engine.worker().0.clone();
    let engine = Engine::builder(shop.store.clone(), shop.remote.clone()).saga::<order>().saga::<patient>();
    let next = engine.settings(settings()).start().await.unwrap();
    let second = next.worker().0.clone();
    std::mem::replace(&mut shop.engine, next).stop(Duration::from_secs(5)).await;
    let anna = shop.as_role("anna", Role::Operator);
    let seen = Some(question.length);
    assert!(anna.decide(question.run, question.review, Decision::Retry, "", seen).await.unwrap().is_accepted());
    assert_eq!(shop.outcome(question.run).await, RunOutcome::Completed(7));
    let page = anna.run(question.run, false).await.unwrap();
    let made =
        |step: &saga_core::operator::StepPage| step.tries.iter().map(|made| made.worker.clone().unwrap()).collect();
    let made: Vec<Vec<String>> = page.steps.iter().map(made).collect();
    assert_eq!(made, [vec![first.clone()], vec![first.clone(), second.clone()]]);
    // The journal names a worker where another one made the attempt before.
    let named = |worker: &str| page.moments.iter().filter(|moment| moment.words.ends_with(worker)).count();
    assert_eq!((named(&first), named(&second)), (1, 1));
}

#[tokio::test]
async fn who_decides_on_an_old_page_is_told_that_the_run_has_moved_on() {
    let shop = shop(&[Act::LoseReply]).await;
    let old = shop.asked("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let escalated = Decision::Escalate { owner: "bank".to_owned() };
    assert!(anna.decide(old.run, old.review, escalated, "", Some(old.length)).await.unwrap().is_accepted());
    assert!(matches!(shop.carried_out(&old).await, CarriedOut::Yes { action: Action::Escalate }));
    let bert = shop.as_role("bert", Role::Operator);
    let late = bert.decide(old.run, old.review, Decision::Retry, "", Some(old.length)).await.unwrap();
    assert!(matches!(&late, Answer::Refused { why } if why.contains("moved on") && why.contains("bank")), "{late}");
    let now = shop.question(old.run).await;
    assert_eq!((now.owner.as_str(), now.level, old.level), ("bank", 1, 0));
}

#[tokio::test]
async fn a_paused_saga_begins_nothing_and_says_so_until_it_is_resumed() {
    let shop = shop(&[]).await;
    let admin = shop.as_role("ada", Role::Admin);
    assert!(admin.pause("ordr", 1, "typo").await.unwrap().to_string().contains("no worker ever had ordr v1"));
    assert!(admin.pause("order", 1, "the bank is down").await.unwrap().is_accepted());
    assert!(matches!(admin.pause("order", 1, "x").await.unwrap(), Answer::Already { by, .. } if by == "ada"));
    tokio::time::sleep(settings().renew * 3).await;
    let run = shop.engine.start(order("4111".to_owned(), 1)).await.unwrap();
    tokio::time::sleep(settings().renew * 2).await;
    assert!(shop.remote.sent().is_empty());
    let status = run.status().await.unwrap().to_string();
    assert!(status.contains("order v1 was paused by ada") && status.contains("the bank is down"), "{status}");
    assert!(admin.resume("order", 1, "").await.unwrap().is_accepted());
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert!(admin.resume("order", 1, "").await.unwrap().to_string().contains("is not paused"));
}

#[tokio::test]
async fn a_batch_is_about_what_was_frozen_and_does_each_run_once_also_when_it_is_worked_off_again() {
    let shop = shop(&[]).await;
    let anna = shop.as_role("anna", Role::Operator);
    for number in 0..10 {
        shop.engine.start(patient(number)).key(format!("old-{number}")).await.unwrap();
    }
    let all = RunFilter { states: open_states(), saga: Some("patient".to_owned()), ..RunFilter::default() };
    let items = anna.matching(all.clone(), &BatchAction::Cancel).await.unwrap();
    assert_eq!(items.len(), 10);
    let batch = anna.freeze(items, &BatchAction::Cancel, "a mistake").await.unwrap().unwrap();
    for number in 0..5 {
        shop.engine.start(patient(number)).key(format!("new-{number}")).await.unwrap();
    }
    // Whoever works it off is gone after four.
    let four = tokio::time::timeout(Duration::from_millis(350), async {
        anna.work_off(batch, Duration::from_millis(100), |_| {}).await
    });
    assert!(four.await.is_err());
    let half = anna.batch(batch).await.unwrap().unwrap();
    assert!((1..10).contains(&half.done), "{half:?}");
    let eve = shop.as_role("eve", Role::Viewer).work_off(batch, Duration::ZERO, |_| panic!("she may not")).await;
    assert!(eve.unwrap_err().to_string().contains("as viewer you may not"));
    assert_eq!(anna.batch(batch).await.unwrap().unwrap(), half, "nothing was refused in its runs' names");
    let mut last = 0;
    let done = anna.work_off(batch, Duration::ZERO, |progress| last = progress.done).await.unwrap();
    assert_eq!((done.done, done.refused, done.left(), last), (10, 0, 0, 10));
    anna.work_off(batch, Duration::ZERO, |_| panic!("all is done")).await.unwrap();
    let record = shop.record().await;
    assert_eq!(record.len(), 12, "one for the batch, one for each run, and one for her who may not");
    for row in anna.runs(all, Page::first(100)).await.unwrap() {
        assert!(!row.cancel_requested || row.key.starts_with("old-"));
    }
}

#[tokio::test]
async fn a_batch_that_decides_is_about_the_runs_that_ask_for_it() {
    let shop = shop(&[Act::LoseReply, Act::LoseReply]).await;
    let (first, second) = (shop.asked("a").await, shop.asked("b").await);
    shop.engine.start(patient(1)).await.unwrap();
    let anna = shop.as_role("anna", Role::Operator);
    let asking = || async { anna.matching(RunFilter::default(), &BatchAction::Retry).await.unwrap() };
    assert_eq!(asking().await, [(first.run, Some(first.review)), (second.run, Some(second.review))]);
    let narrow = |saga: &str, key: &str| RunFilter {
        saga: Some(saga.to_owned()),
        key: Some(key.to_owned()),
        ..RunFilter::default()
    };
    assert_eq!(anna.matching(narrow("order", "b"), &BatchAction::Retry).await.unwrap(), [(second.run, Some(1))]);
    assert!(anna.matching(narrow("patient", "a"), &BatchAction::Retry).await.unwrap().is_empty());
    let ended = RunFilter { states: vec![State::Completed], ..RunFilter::default() };
    assert!(anna.matching(ended, &BatchAction::Retry).await.unwrap().is_empty());
    let batch = anna.freeze(asking().await, &BatchAction::Retry, "the bank is back").await.unwrap().unwrap();
    assert_eq!(anna.work_off(batch, Duration::ZERO, |_| {}).await.unwrap().done, 2);
    assert!(asking().await.is_empty(), "what is decided is not asked any more");
    for question in [first, second] {
        assert_eq!(shop.outcome(question.run).await, RunOutcome::Completed(7));
    }
}

#[tokio::test]
async fn a_changed_input_is_a_new_run_and_one_of_the_wrong_type_is_refused() {
    let shop = shop(&[Act::Refuse]).await;
    let run = shop.engine.start(order("4111".to_owned(), 5)).key("a").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    let anna = shop.as_role("anna", Role::Operator);
    let again = anna.start_again(run.run(), r#"{"card":"4222","cents":6}"#, Some("a-2"), "a typo in the card").await;
    let again = again.unwrap().unwrap();
    assert_eq!(shop.outcome(again).await, RunOutcome::Completed(7));
    assert_eq!(shop.engine.run::<order>(again).await.unwrap().key(), "a-2");
    let page = anna.run(run.run(), false).await.unwrap();
    assert!(page.deeds[0].deed.detail.contains(&again.to_string()), "the old run names the new one");
    let no_object = anna.start_again(run.run(), "[1]", None, "x").await.unwrap().unwrap_err();
    assert!(no_object.to_string().contains("no JSON object"), "{no_object}");
    for (input, words) in [
        (r#"{"card":"4222","cents":"six"}"#, "`cents` has to be a whole number"),
        (r#"{"card":"4222"}"#, "`cents` is missing. An input of this saga looks like {\"card\":\"...\",\"cents\":17}"),
    ] {
        let wrong = anna.start_again(run.run(), input, None, "x").await.unwrap().unwrap_err().to_string();
        assert!(wrong.contains(words), "{wrong}");
    }
    let taken =
        anna.start_again(run.run(), r#"{"card":"4222","cents":6}"#, Some("a-2"), "x").await.unwrap().unwrap_err();
    assert!(
        taken.to_string().contains(&format!("the key `a-2` belongs to run {again}, which was started by anna at")),
        "{taken}"
    );
    assert_eq!(anna.count(RunFilter::default()).await.unwrap().iter().map(|(_, runs)| runs).sum::<u64>(), 2);
}

#[tokio::test]
async fn what_ended_long_ago_is_purged_and_what_was_done_about_it_is_not() {
    let shop = shop(&[]).await;
    let ada = shop.as_role("ada", Role::Admin);
    let run = shop.engine.start(order("4111".to_owned(), 5)).key("a").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let open = shop.engine.start(patient(1)).await.unwrap();
    assert!(ada.note(run.run(), None, "a good guest").await.unwrap().is_accepted());
    assert_eq!(ada.purge(Duration::from_secs(60), "monthly").await.unwrap().unwrap(), []);
    tokio::time::sleep(Duration::from_millis(2)).await;
    assert_eq!(ada.purge(Duration::from_millis(1), "monthly").await.unwrap().unwrap(), [run.run()]);
    assert!(run.status().await.is_err() && open.status().await.is_ok());
    assert_eq!(shop.record().await, ["ada note", "ada purge", "ada purge"]);
}

#[test]
fn the_book_says_who_may_do_what() {
    let yes = |role: Role, right: Right| if role.has(right) { " yes |" } else { " |" };
    let rows = Right::ALL.map(|right| {
        let cells: String = Role::ALL.map(|role| yes(role, right)).concat();
        format!("| {} |{cells}\n", right.description())
    });
    let names = Role::ALL.map(|role| format!(" {role} |")).concat();
    let page = format!("# Who may do what\n\n| may |{names}\n| --- | --- | --- | --- | --- |\n{}", rows.concat());
    assert_eq!(include_str!("../../book/src/roles.md"), page);
}

#[tokio::test]
async fn a_batch_of_decisions_is_about_questions_and_never_cancels() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    let refused = anna.freeze(vec![(question.run, None)], &BatchAction::Retry, "x").await.unwrap().unwrap_err();
    assert!(refused.to_string().contains("the number of the question"), "{refused}");
    let (run, review) = (question.run, Some(question.review));
    let batch = anna.freeze(vec![(run, review)], &BatchAction::Retry, "x").await.unwrap().unwrap();
    let (first, second) =
        tokio::join!(anna.work_off(batch, Duration::ZERO, |_| {}), anna.work_off(batch, Duration::ZERO, |_| {}));
    assert_eq!((first.unwrap().done, second.unwrap().done), (1, 1));
    assert_eq!(shop.outcome(run).await, RunOutcome::Completed(7));
    assert_eq!(shop.record().await.iter().filter(|line| *line == "anna retry").count(), 1);
}

#[tokio::test]
async fn nothing_is_sent_again_once_a_cancel_was_accepted() {
    let shop = shop(&[Act::LoseReply]).await;
    let question = shop.asked("a").await;
    let anna = shop.as_role("anna", Role::Operator);
    assert!(anna.cancel(question.run, "closed").await.unwrap().is_accepted());
    wait_until!(shop.question(question.run).await.length != question.length);
    let retried = anna.decide(question.run, question.review, Decision::Retry, "", None).await.unwrap();
    assert!(matches!(&retried, Answer::Refused { why } if why.contains("a cancel was accepted")), "{retried}");
}

#[tokio::test]
async fn of_two_who_start_a_run_again_at_once_one_does() {
    let shop = shop(&[Act::Refuse]).await;
    let run = shop.engine.start(order("4111".to_owned(), 5)).key("a").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let (anna, bert) = (shop.as_role("anna", Role::Operator), shop.as_role("bert", Role::Operator));
    let input = r#"{"card":"4222","cents":6}"#;
    let (first, second) = tokio::join!(
        anna.start_again_once(run.run(), input, Some("a-2"), "a typo", 0),
        bert.start_again_once(run.run(), input, Some("a-3"), "a typo", 0)
    );
    let (first, second) = (first.unwrap().unwrap(), second.unwrap().unwrap_err());
    assert!(
        matches!(&second, Answer::Already { by, what, .. } if by == "anna" && what.contains(&first.to_string())),
        "{second}"
    );
    assert_eq!(bert.restarts(run.run()).await.unwrap().len(), 1);
    assert!(bert.start_again_once(run.run(), input, Some("a-3"), "one more", 1).await.unwrap().is_ok());
}

#[tokio::test]
async fn a_search_says_how_far_back_it_looked() {
    let shop = shop(&[]).await;
    let run = shop.engine.start(order("4111".to_owned(), 5)).key("an old one").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let anna = shop.as_role("anna", Role::Operator);
    let by_text = anna.search("old").await.unwrap();
    assert_eq!((by_text.runs.len(), by_text.since), (1, None));
    let definition = shop.store.run(run.run()).await.unwrap().unwrap().definition;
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
    assert_eq!(by_key.runs.iter().map(|found| found.run).collect::<Vec<_>>(), [run.run()]);
}
