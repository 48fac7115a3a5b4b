//! For each kind of review and each decision that it offers, the preview equals what a worker then does.

use super::sagas::{billed, booked, buggy, locked, pledged, returned, side_by_side, start_worker, wired};
use saga_core::decide::{Plan, State};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{
    Consequences, DecisionPreview, Operator, OperatorClient, ReviewView, Role, RunFate, StepFate,
};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::{Client, Engine, Payload, RunId};
use saga_faults::{Act, FakeRemote, person};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Kind {
    RefusedBeforePivot,
    RefusedBesidePivot,
    RefusedAfterPivot,
    UnknownOutcome,
    UndoRefused,
    Leftover,
    Duplicate,
    StuckBody,
    RestoredStep,
    RestoredOnce,
}

/// An offered action, or `None` for a skip.
type Choice = Option<Action>;

struct Case {
    bank: FakeRemote,
    anna: Operator,
    review: ReviewView,
    _worker: Engine<FakeRemote>,
}

async fn let_the_worker_run() {
    tokio::time::sleep(Duration::from_secs(60)).await;
}

impl Case {
    /// Opens a review of this kind. The bank then accepts every request.
    async fn open(kind: Kind, is_cancelled: bool) -> Option<Case> {
        let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        let bank = FakeRemote::default();
        let anna = OperatorClient::new(store.clone()).operator(person("anna", Role::Admin));
        let client = Client::new(store.clone());
        let since = anna.client().now().await.unwrap();
        let invoice = || billed(7, "DE02".to_owned());

        let failures: &[(&str, Act)] = match kind {
            Kind::RefusedBeforePivot | Kind::RefusedBesidePivot => &[("book", Act::Refuse)],
            Kind::RefusedAfterPivot => &[("refund", Act::Refuse)],
            Kind::UnknownOutcome => &[("pledge", Act::LoseReply)],
            Kind::UndoRefused => &[("ship", Act::Refuse), ("undo pledge", Act::Refuse)],
            _ => &[],
        };
        failures.iter().for_each(|(step, act)| bank.script(step, &[*act]));
        let restored = if kind == Kind::RestoredStep { Some(client.start(wired()).await.unwrap().id()) } else { None };
        if matches!(kind, Kind::RestoredStep | Kind::RestoredOnce) {
            assert!(anna.start_recovery(since, "restored").await.unwrap().is_accepted());
            let_the_worker_run().await;
        }
        let worker = start_worker(store, &bank).await;
        if kind == Kind::Duplicate {
            let _ = worker.start(invoice()).await.unwrap().outcome().await.unwrap();
        }
        let run = match kind {
            Kind::RefusedBeforePivot => worker.start(booked()).await.unwrap().id(),
            Kind::RefusedBesidePivot => worker.start(side_by_side()).await.unwrap().id(),
            Kind::RefusedAfterPivot => worker.start(returned()).await.unwrap().id(),
            Kind::UnknownOutcome | Kind::UndoRefused => worker.start(pledged()).await.unwrap().id(),
            Kind::Leftover => worker.start(locked(false)).await.unwrap().id(),
            Kind::Duplicate | Kind::RestoredOnce => worker.start(invoice()).await.unwrap().id(),
            Kind::StuckBody => worker.start(buggy(0)).await.unwrap().id(),
            Kind::RestoredStep => restored.unwrap(),
        };
        let_the_worker_run().await;
        assert!(open_review(&anna, run).await.is_some(), "{kind:?} opens no review");
        if is_cancelled {
            if !anna.cancel(run, "withdrawn").await.unwrap().is_accepted() {
                return None;
            }
            let_the_worker_run().await;
        }
        // A cancel closes the review of a duplicate.
        let review = open_review(&anna, run).await?;
        Some(Case { bank, anna, review, _worker: worker })
    }

    async fn choices(&self) -> Vec<Choice> {
        let available = self.review.offers.iter().filter(|offer| offer.refused.is_none());
        let mut choices: Vec<Choice> = available.map(|offer| Some(offer.action)).collect();
        if self.anna.offers_skip(&self.review).await.unwrap() {
            choices.push(None);
        }
        choices
    }

    async fn decide(&self, kind: Kind, choice: Choice) {
        let ReviewView { run, review, .. } = self.review;
        let output = if kind == Kind::Leftover { "null" } else { "7" };
        let decision = choice.map(|action| match action {
            Action::Retry => Decision::Retry,
            Action::Verify => Decision::Verify,
            Action::Compensate => Decision::Compensate,
            Action::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(output.as_bytes()) },
            Action::MarkNotApplied => Decision::MarkNotApplied,
            Action::MarkUndone => Decision::MarkUndone,
            Action::Escalate => Decision::Escalate { owner: "legal".to_owned() },
            Action::Abandon => Decision::Abandon,
        });
        let answer = match decision {
            Some(decision) => self.anna.decide(run, review, decision, "checked", None).await,
            None => self.anna.skip(run, review, "checked", None).await,
        };
        assert!(answer.as_ref().unwrap().is_accepted(), "{kind:?} {choice:?}: {answer:?}");
        let_the_worker_run().await;
    }

    /// Makes the decision, and compares the requests that follow, and the run's state, with the preview.
    async fn compare(&self, kind: Kind, choice: Choice) {
        let previews = self.anna.preview_decisions(&self.review).await.unwrap();
        let preview = choice.map_or_else(|| previews.of_skip(), |action| previews.of(action));
        let DecisionPreview { forecast: Some(forecast), consequences, .. } = &preview else {
            panic!("{kind:?} {choice:?} has no forecast")
        };
        let step = self.review.step.clone().unwrap_or_default();
        let old_keys = self.bank.keys(&step);
        let earlier_requests = self.bank.sent().len();
        let earlier_checks = self.bank.notes().len();

        self.decide(kind, choice).await;
        let sent = self.bank.sent().split_off(earlier_requests);
        let page = self.anna.run(self.review.run, false).await.unwrap();
        let state = page.status.state;
        let case = format!("{kind:?} {choice:?}: {preview:?}, but it sent {sent:?} and is {state}");

        let own_undo = format!("undo {step}");
        let new_key = self.bank.keys(&step).get(old_keys.len()).cloned();
        let was_checked = self.bank.notes().len() > earlier_checks;
        let was_undone = sent.contains(&own_undo);
        let shown = page.steps.iter().find(|shown| shown.view.step == step).map_or("", |shown| shown.view.state);
        let is_true = match forecast.step {
            Some(StepFate::Sent) => new_key.is_some() && (old_keys.is_empty() || new_key.as_ref() == old_keys.last()),
            Some(StepFate::SentUnderNewKey | StepFate::SentWithReleasedClaim) => {
                new_key.is_some_and(|key| !old_keys.contains(&key))
            }
            Some(StepFate::Checked) => was_checked && new_key.is_none(),
            Some(StepFate::UndoSent) => sent.first() == Some(&own_undo),
            Some(StepFate::Applied) => new_key.is_none() && !was_undone && shown == "applied",
            Some(StepFate::NotApplied) => new_key.is_none() && !was_undone && shown.starts_with("not applied"),
            Some(StepFate::Undone) => new_key.is_none() && !was_undone && shown == "undone by hand",
            // The holder still has its effect, so the claim is not free.
            Some(StepFate::SentIfClaimIsFree) | None => new_key.is_none() && !was_checked && !was_undone,
            Some(other) => panic!("no case expects {other:?}: {case}"),
        };
        assert!(is_true, "{case}");

        let is_same_review = open_review(&self.anna, self.review.run).await.is_some_and(|open| open.review == 1);
        let has_unfixed_cause =
            choice == Some(Action::Retry) && matches!(kind, Kind::Leftover | Kind::Duplicate | Kind::StuckBody);
        let is_true = match forecast.run {
            RunFate::StaysInReview => is_same_review,
            RunFate::Continues if has_unfixed_cause => state == State::Review && !is_same_review,
            RunFate::Continues => matches!(state, State::Completed | State::Waiting),
            RunFate::GetsError => state == State::Refused,
            RunFate::Unwinds if kind == Kind::UndoRefused => state == State::Refused,
            RunFate::Unwinds => state == State::Cancelled,
            RunFate::Abandoned => state == State::Abandoned,
            other => panic!("no case expects {other:?}: {case}"),
        };
        assert!(is_true, "{case}");

        let plan = match consequences {
            Consequences::Undoes(plan) | Consequences::MayUndo(plan) => plan.as_slice(),
            _ => &[],
        };
        assert!(plan.iter().all(|planned| planned.plan != Plan::CannotUndo), "{case}");
        let expected = plan.iter().map(|planned| format!("undo {}", planned.step)).filter(|undo| *undo != own_undo);
        let undos = sent.iter().filter(|request| request.starts_with("undo ") && **request != own_undo);
        assert_eq!(Vec::from_iter(undos.cloned()), Vec::from_iter(expected), "{case}");
    }
}

async fn open_review(operator: &Operator, run: RunId) -> Option<ReviewView> {
    let reviews = operator.run(run, false).await.unwrap().questions;
    reviews.into_iter().find(|review| !review.offers.is_empty())
}

#[tokio::test(start_paused = true)]
async fn every_decision_of_every_kind_of_review_does_what_its_preview_says() {
    use Kind::*;
    let kinds = [
        RefusedBeforePivot,
        RefusedBesidePivot,
        RefusedAfterPivot,
        UnknownOutcome,
        UndoRefused,
        Leftover,
        Duplicate,
        StuckBody,
        RestoredStep,
        RestoredOnce,
    ];
    for kind in kinds {
        for is_cancelled in [false, true] {
            let Some(case) = Case::open(kind, is_cancelled).await else { continue };
            let choices = case.choices().await;
            drop(case);
            for choice in choices {
                Case::open(kind, is_cancelled).await.unwrap().compare(kind, choice).await;
            }
        }
    }
}
