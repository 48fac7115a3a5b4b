//! Sample data for the browser test and the book's screenshots: a few days at a restaurant, with some failures. The
//! store's clock is set back while seeding, so that runs have realistic ages.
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
    pub client: OperatorClient,
    /// A dinner whose payment has an unknown outcome.
    pub in_review: RunId,
    /// A transfer with a proposed decision.
    pub proposed: RunId,
    /// A dinner that was undone after its guests had cancelled.
    pub undone: RunId,
    pub parties: Parties,
}

/// Reviews about the events of the restaurant.
pub struct Parties {
    /// An open request to the kitchen.
    pub asking: ReviewView,
    /// An open request to the kitchen, in a run with a proposed rewind.
    pub rewinding: ReviewView,
    /// A request with a proposed discount.
    pub discount: ReviewView,
    /// A discrepancy between a deposit and the bank statement.
    pub differing: ReviewView,
}

/// A clock that lags the system clock by an adjustable number of minutes.
#[derive(Debug, Clone, Default)]
struct LaggingClock(Arc<AtomicU64>);

impl Clock for LaggingClock {
    fn now(&self) -> Timestamp {
        SystemClock.now().minus(Duration::from_secs(60 * self.0.load(Ordering::Relaxed)))
    }
}

struct Seeder {
    clock: LaggingClock,
    store: Arc<SqliteStore>,
    remote: FakeRemote,
    client: OperatorClient,
}

impl Seeder {
    /// Sets the clock to `minutes` ago and starts a worker. The previous worker is stopped first, so that no lease sees
    /// the clock jump.
    async fn start_worker_at(&self, minutes: u64, previous: Option<Engine<FakeRemote>>) -> Engine<FakeRemote> {
        if let Some(previous) = previous {
            assert!(previous.stop(Duration::from_secs(5)).await);
        }
        self.clock.0.store(minutes, Ordering::Relaxed);
        shop::engine(&self.store, &self.remote).await
    }

    fn operator(&self, name: &str, role: Role) -> Operator {
        operator(&self.client, name, role)
    }

    async fn open_review(&self, run: RunId, reason: Reason) -> ReviewView {
        let filter = ReviewFilter { run: Some(run), reason: Some(reason), ..ReviewFilter::default() };
        let viewer = self.operator("eve", Role::Viewer);
        wait_for!(viewer.reviews(filter.clone(), Page::first(1)).await.unwrap().pop(), seconds = 10)
    }
}

fn operator(client: &OperatorClient, name: &str, role: Role) -> Operator {
    let full = match name {
        "bert" => "Bert Olsen",
        "carla" => "Carla Ruiz",
        other => other,
    };
    let actor = Actor { id: name.to_owned(), name: full.to_owned(), kind: ActorKind::Person };
    client.operator(Principal { actor, role, payloads: true, origin: "console, 10.1.4.7".to_owned() })
}

impl Scene {
    pub fn operator(&self, name: &str, role: Role) -> Operator {
        operator(&self.client, name, role)
    }
}

pub async fn seed() -> Scene {
    let folder = tempfile::tempdir().unwrap();
    let (clock, remote) = (LaggingClock::default(), FakeRemote::default());
    clock.0.store(3_100, Ordering::Relaxed);
    let store = SqliteOptions::file(folder.path().join("shop.db")).clock(clock.clone()).open().unwrap();
    let store = Arc::new(store);
    let seeder = Seeder { clock, remote: remote.clone(), client: OperatorClient::new(store.clone()), store };
    let (bert, carla) = (seeder.operator("bert", Role::Operator), seeder.operator("carla", Role::Admin));
    let guests = |number: u32, cents: u64| dinner(number, "4111 1111 1111 1111".to_owned(), cents);

    // Two days ago: supplier payments, one with an unknown outcome.
    let engine = seeder.start_worker_at(2_960, None).await;
    for invoice in 2_201..2_206_u64 {
        let paid = payout(310.5, 90_071_992_547_409_931 + invoice, "Fish market".to_owned());
        let _ = engine.start(paid).key(format!("invoice-{invoice}")).await.unwrap().outcome().await.unwrap();
    }
    remote.script("transfer", &[Act::LoseReply]);
    let owed = payout(1_249.9, 90_071_992_547_409_931, "Nordic Wines".to_owned());
    let owed = engine.start(owed).key("invoice-2207").await.unwrap().id();
    let owed = seeder.open_review(owed, Reason::UnknownOutcome).await;

    // Yesterday: bookings for the weekend. One charge gets no reply.
    let engine = seeder.start_worker_at(1_610, Some(engine)).await;
    let undone = engine.start(guests(6, 27_000)).key("sat-19:30-table-2").await.unwrap();
    for table in 3..8 {
        let run = engine.start(guests(2, 9_000)).key(format!("sat-20:00-table-{table}")).await.unwrap();
        seeder.wait_for_guests(run.id()).await;
    }
    seeder.wait_for_guests(undone.id()).await;
    remote.script("charge_card", &[Act::LoseReply]);
    let in_review = engine.start(guests(4, 18_000)).key("sat-20:30-table-9").await.unwrap().id();
    let review = seeder.open_review(in_review, Reason::UnknownOutcome).await;
    bert.note(in_review, Some(review.review), "Their status page says that card payments were down until 20:10.")
        .await
        .unwrap();

    // This morning: guests cancel. One refund is refused.
    let engine = seeder.start_worker_at(190, Some(engine)).await;
    engine.run::<dinner>(undone.id()).await.unwrap().send(Guests::Cancelled).await.unwrap();
    let _ = engine.run::<dinner>(undone.id()).await.unwrap().outcome().await.unwrap();
    let stuck = engine.start(guests(2, 9_000)).key("sun-12:00-table-1").await.unwrap();
    seeder.wait_for_guests(stuck.id()).await;
    remote.script("refund", &[Act::Refuse]);
    stuck.send(Guests::Cancelled).await.unwrap();
    let stuck = seeder.open_review(stuck.id(), Reason::UndoRefused).await;
    bert.assign(stuck.run, stuck.review, Some("bert")).await.unwrap();
    let sent = Decision::MarkApplied { output: saga_core::Payload::from_bytes(&b"7"[..]) };
    let evidence = "It is on the bank's list of yesterday, third page.";
    bert.decide(owed.run, owed.review, sent, evidence, Some(owed.length)).await.unwrap();

    let parties = seeder.parties().await;

    // A few minutes ago: reminders, and another charge without a reply.
    let engine = seeder.start_worker_at(12, Some(engine)).await;
    for guest in ["Lind", "Okafor", "Petrov", "Sato", "Moreau", "Haddad"] {
        engine.start(reminder(guest.to_owned())).key(format!("remind-{}", guest.to_lowercase())).await.unwrap();
    }
    remote.script("charge_card", &[Act::LoseReply]);
    let late = engine.start(guests(8, 36_000)).key("sun-19:00-table-4").await.unwrap().id();
    seeder.open_review(late, Reason::UnknownOutcome).await;
    carla.pause("reminder", 3, "The texts have the wrong opening hours").await.unwrap();
    let engine = seeder.start_worker_at(0, Some(engine)).await;
    let _engines = [engine, events::engine(seeder.store.clone(), &remote).await];
    Scene {
        _folder: folder,
        _engines,
        parties,
        client: seeder.client.clone(),
        in_review,
        proposed: owed.run,
        undone: undone.id(),
    }
}

impl Seeder {
    async fn parties(&self) -> Parties {
        let (engine, bert) =
            (events::engine(self.store.clone(), &self.remote).await, self.operator("bert", Role::Approver));
        let start = async |name: &str, cents, reason| {
            let run = engine.start(party(name.to_owned(), cents)).key(format!("party-{}", name.to_lowercase())).await;
            self.open_review(run.unwrap().id(), reason).await
        };
        let asking = start("Lind", 85_000, Reason::AnswerWanted).await;
        let rewinding = start("Sato", 260_000, Reason::AnswerWanted).await;
        let preview = bert.preview_rewind(rewinding.run, CallNumber(0)).await.unwrap();
        assert!(
            bert.rewind(&preview, "They want the garden room, and pay with another card.").await.unwrap().is_accepted()
        );

        let discount = engine.start(haggle()).key("discount-sato").await.unwrap().id();
        let discount = self.open_review(discount, Reason::AnswerWanted).await;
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

        let finished = engine.run::<party>(start("Moreau", 64_000, Reason::AnswerWanted).await.run).await.unwrap();
        finished.send(Verdict::Accepted { cooks: 2, rents_ovens: false, remark: None }).await.unwrap();
        let _ = finished.outcome().await.unwrap();
        let deposit = bert.effect(&bert.run(finished.id(), false).await.unwrap().steps[1].key).await.unwrap().unwrap();
        bert.dispute(&deposit, Discrepancy::AmountDiffers, "the statement has 460.00 EUR", "The statement of June")
            .await
            .unwrap();
        let differing = self.open_review(finished.id(), Reason::Discrepancy).await;
        assert!(engine.stop(Duration::from_secs(5)).await);
        Parties { asking, rewinding, discount, differing }
    }

    /// Blocks until the dinner's run is waiting for its guests.
    async fn wait_for_guests(&self, run: RunId) {
        let viewer = self.operator("eve", Role::Viewer);
        wait_until!(viewer.run(run, false).await.unwrap().status.state.name() == "waiting", seconds = 10);
    }
}
