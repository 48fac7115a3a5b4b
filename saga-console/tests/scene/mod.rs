//! Some days of a restaurant, played in a few seconds: what the pictures of the book show. Decides what has gone wrong and when; the clock of
//! the store is set, so that ages are those of days.
#![allow(unreachable_pub, missing_docs, reason = "it is one of several files of a test")]

use super::events::{self, Verdict, haggle, party};
use super::shop::{self, Act, FakeRemote, Guests, dinner, payout, reminder};
use saga_core::journal::{Decision, Discrepancy, Reason};
use saga_core::operator::{Operator, OperatorClient, Principal, ReviewView, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{Clock, Page, ReviewFilter, SystemClock};
use saga_core::{CallNumber, Engine, RunId, Timestamp};
use saga_faults::{wait_for, wait_until};
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tempfile::TempDir;

pub struct Scene {
    _folder: TempDir,
    _engines: [Engine<FakeRemote>; 2],
    pub desk: OperatorClient,
    /// A dinner whose payment nobody is sure about.
    pub asked: RunId,
    /// A transfer about which somebody proposed something.
    pub proposed: RunId,
    /// A dinner that was undone after its guests had cancelled.
    pub undone: RunId,
    pub parties: Parties,
}

/// Reviews about the events of the restaurant.
pub struct Parties {
    /// The kitchen is asked.
    pub asking: ReviewView,
    /// The same, and somebody has proposed to go back to the deposit.
    pub going_back: ReviewView,
    /// Somebody has proposed a discount.
    pub discount: ReviewView,
    /// A deposit is not on the bank's statement.
    pub differing: ReviewView,
}

/// The clock of the machine, so many minutes ago.
#[derive(Debug, Clone, Default)]
struct Past(Arc<AtomicU64>);

impl Clock for Past {
    fn now(&self) -> Timestamp {
        SystemClock.now().minus(Duration::from_secs(60 * self.0.load(Ordering::Relaxed)))
    }
}

struct Play {
    clock: Past,
    store: Arc<SqliteStore>,
    remote: FakeRemote,
    desk: OperatorClient,
}

impl Play {
    /// A worker, so many minutes ago. The one before it has stopped: no lease sees the clock jump.
    async fn at(&self, minutes: u64, before: Option<Engine<FakeRemote>>) -> Engine<FakeRemote> {
        if let Some(before) = before {
            assert!(before.stop(Duration::from_secs(5)).await);
        }
        self.clock.0.store(minutes, Ordering::Relaxed);
        shop::engine(&self.store, &self.remote).await
    }

    fn operator(&self, name: &str, role: Role) -> Operator {
        operator(&self.desk, name, role)
    }

    async fn question(&self, run: RunId, reason: Reason) -> ReviewView {
        let filter = ReviewFilter { run: Some(run), reason: Some(reason), ..ReviewFilter::default() };
        let viewer = self.operator("eve", Role::Viewer);
        wait_for!(viewer.reviews(filter.clone(), Page::first(1)).await.unwrap().pop(), seconds = 10)
    }
}

fn operator(desk: &OperatorClient, name: &str, role: Role) -> Operator {
    let full = match name {
        "bert" => "Bert Olsen",
        "carla" => "Carla Ruiz",
        other => other,
    };
    let actor = Actor { id: name.to_owned(), name: full.to_owned(), kind: ActorKind::Person };
    desk.operator(Principal { actor, role, payloads: true, origin: "console, 10.1.4.7".to_owned() })
}

impl Scene {
    pub fn operator(&self, name: &str, role: Role) -> Operator {
        operator(&self.desk, name, role)
    }
}

pub async fn play() -> Scene {
    let folder = tempfile::tempdir().unwrap();
    let (clock, remote) = (Past::default(), FakeRemote::default());
    clock.0.store(3_100, Ordering::Relaxed);
    let store = SqliteOptions::file(folder.path().join("shop.db")).clock(clock.clone()).open().unwrap();
    let store = Arc::new(store);
    let play = Play { clock, remote: remote.clone(), desk: OperatorClient::new(store.clone()), store };
    let (bert, carla) = (play.operator("bert", Role::Operator), play.operator("carla", Role::Admin));
    let guests = |number: u32, cents: u64| dinner(number, "4111 1111 1111 1111".to_owned(), cents);

    // Two days ago: money for a supplier, and nobody knows whether it went out.
    let engine = play.at(2_960, None).await;
    for invoice in 2_201..2_206_u64 {
        let paid = payout(310.5, 90_071_992_547_409_931 + invoice, "Fish market".to_owned());
        let _ = engine.start(paid).key(format!("invoice-{invoice}")).await.unwrap().outcome().await.unwrap();
    }
    remote.script("transfer", &[Act::LoseReply]);
    let owed = payout(1_249.9, 90_071_992_547_409_931, "Nordic Wines".to_owned());
    let owed = engine.start(owed).key("invoice-2207").await.unwrap().run();
    let owed = play.question(owed, Reason::UnknownOutcome).await;

    // Yesterday: tables for the weekend; one bank keeps silent.
    let engine = play.at(1_610, Some(engine)).await;
    let undone = engine.start(guests(6, 27_000)).key("sat-19:30-table-2").await.unwrap();
    for table in 3..8 {
        let run = engine.start(guests(2, 9_000)).key(format!("sat-20:00-table-{table}")).await.unwrap();
        play.waiting(run.run()).await;
    }
    play.waiting(undone.run()).await;
    remote.script("charge_card", &[Act::LoseReply]);
    let asked = engine.start(guests(4, 18_000)).key("sat-20:30-table-9").await.unwrap().run();
    let question = play.question(asked, Reason::UnknownOutcome).await;
    bert.note(asked, Some(question.review), "Their status page says that card payments were down until 20:10.")
        .await
        .unwrap();

    // This morning: guests cancel. One refund is refused.
    let engine = play.at(190, Some(engine)).await;
    engine.run::<dinner>(undone.run()).await.unwrap().send(Guests::Cancelled).await.unwrap();
    let _ = engine.run::<dinner>(undone.run()).await.unwrap().outcome().await.unwrap();
    let stuck = engine.start(guests(2, 9_000)).key("sun-12:00-table-1").await.unwrap();
    play.waiting(stuck.run()).await;
    remote.script("refund", &[Act::Refuse]);
    stuck.send(Guests::Cancelled).await.unwrap();
    let stuck = play.question(stuck.run(), Reason::UndoRefused).await;
    bert.assign(stuck.run, stuck.review, Some("bert")).await.unwrap();
    let sent = Decision::MarkApplied { output: saga_core::Payload::from_bytes(&b"7"[..]) };
    let evidence = "It is on the bank's list of yesterday, third page.";
    bert.decide(owed.run, owed.review, sent, evidence, Some(owed.length)).await.unwrap();

    let parties = play.parties().await;

    // A moment ago: reminders, and a guest who was told by telephone.
    let engine = play.at(12, Some(engine)).await;
    for guest in ["Lind", "Okafor", "Petrov", "Sato", "Moreau", "Haddad"] {
        engine.start(reminder(guest.to_owned())).key(format!("remind-{}", guest.to_lowercase())).await.unwrap();
    }
    remote.script("charge_card", &[Act::LoseReply]);
    let late = engine.start(guests(8, 36_000)).key("sun-19:00-table-4").await.unwrap().run();
    play.question(late, Reason::UnknownOutcome).await;
    carla.pause("reminder", 3, "The texts have the wrong opening hours").await.unwrap();
    let engine = play.at(0, Some(engine)).await;
    let _engines = [engine, events::engine(play.store.clone(), &remote).await];
    Scene {
        _folder: folder,
        _engines,
        parties,
        desk: play.desk.clone(),
        asked,
        proposed: owed.run,
        undone: undone.run(),
    }
}

impl Play {
    async fn parties(&self) -> Parties {
        let (engine, bert) =
            (events::engine(self.store.clone(), &self.remote).await, self.operator("bert", Role::Approver));
        let start = async |name: &str, cents, reason| {
            let run = engine.start(party(name.to_owned(), cents)).key(format!("party-{}", name.to_lowercase())).await;
            self.question(run.unwrap().run(), reason).await
        };
        let asking = start("Lind", 85_000, Reason::AnswerWanted).await;
        let going_back = start("Sato", 260_000, Reason::AnswerWanted).await;
        let way = bert.preview_rewind(going_back.run, CallNumber(0)).await.unwrap();
        assert!(
            bert.rewind(&way, "They want the garden room, and pay with another card.").await.unwrap().is_accepted()
        );

        let discount = engine.start(haggle()).key("discount-sato").await.unwrap().run();
        let discount = self.question(discount, Reason::AnswerWanted).await;
        assert!(
            bert.answer(discount.run, discount.review, r#"{"percent":10}"#, "Their third party this year.")
                .await
                .unwrap()
                .is_accepted()
        );

        self.remote.script("take_deposit", &[Act::LoseReply, Act::LoseReply]);
        start("Okafor", 48_000, Reason::UnknownOutcome).await;
        let left = start("Petrov", 12_000, Reason::UnknownOutcome).await;
        bert.decide(left.run, left.review, Decision::Abandon, "Settled in cash.", None).await.unwrap();
        let _ = engine.run::<party>(left.run).await.unwrap().outcome().await.unwrap();

        let over = engine.run::<party>(start("Moreau", 64_000, Reason::AnswerWanted).await.run).await.unwrap();
        over.send(Verdict::Accepted { cooks: 2, rents_ovens: false, remark: None }).await.unwrap();
        let _ = over.outcome().await.unwrap();
        let deposit = bert.effect(&bert.run(over.run(), false).await.unwrap().steps[1].key).await.unwrap().unwrap();
        bert.dispute(&deposit, Discrepancy::AmountDiffers, "the statement has 460.00 EUR", "The statement of June")
            .await
            .unwrap();
        let differing = self.question(over.run(), Reason::Discrepancy).await;
        assert!(engine.stop(Duration::from_secs(5)).await);
        Parties { asking, going_back, discount, differing }
    }

    /// Waits until a dinner waits for its guests.
    async fn waiting(&self, run: RunId) {
        let viewer = self.operator("eve", Role::Viewer);
        wait_until!(viewer.run(run, false).await.unwrap().status.state.name() == "waiting", seconds = 10);
    }
}
