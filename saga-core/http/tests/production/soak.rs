//! The README's saga in a bad hour, with `Defaults::V1` as its only setting.
//!
//! Two workers take 2,000 orders an hour. Each hour has three kills, four rolling deploys, and outages of 10, 30 and 90
//! seconds. 5% of the cards are declined, 2% of the confirmations are refused, 3% of the customers cancel, and 5% click
//! twice. `Fate::random` has the faults of single requests.
//!
//! The test plays ten such hours, or two with `SAGA_SHORT_TESTS`. `SAGA_SOAK_ROUNDS=5` plays five times as many, with
//! further seeds. A seed fixes the orders and the faults, but not the engine's jitter. `--nocapture` shows the table.

use super::clients::ClientKind;
use super::lab::{Interruption, Lab, Setup, wait_until};
use super::provider::Style;
use super::sagas::{Place, trip};
use super::{draw, for_each};
use saga_core::decide::State;
use saga_core::time::{hours, millis, minutes, seconds};
use saga_core::{CancelResult, Defaults};
use std::collections::{BTreeMap, HashSet};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use tracing::Level;

const ORDERS_PER_HOUR: usize = 2_000;

/// A client, a provider, and the hours that they play.
type Pair = (ClientKind, Style, u64);

/// An SDK with Stripe gets the most hours, because it is the pair with the fewest safeguards.
const ALL_PAIRS: &[Pair] = &[
    (ClientKind::Sdk, Style::Stripe, 4),
    (ClientKind::Remote, Style::Tutorial, 2),
    (ClientKind::Remote, Style::Stripe, 2),
    (ClientKind::Sdk, Style::Tutorial, 2),
];

const SAMPLE: &[Pair] = &[(ClientKind::Sdk, Style::Stripe, 1), (ClientKind::Remote, Style::Tutorial, 1)];

enum Event {
    Start { order: String, worker: usize },
    Cancel { order: String },
    Interrupt(Interruption),
    OutageBegins,
    OutageEnds,
}

/// The events of one hour, and the writes that the provider declines.
#[derive(Default)]
struct Plan {
    events: Vec<(Duration, Event)>,
    declined_effects: Vec<String>,
    declined_orders: HashSet<String>,
}

impl Plan {
    fn new(seed: u64) -> Plan {
        let time_within = |limit: Duration, subject: &str, number: usize| {
            Duration::from_millis(draw((seed, subject, number), limit.as_millis() as u64))
        };
        let mut plan = Plan::default();
        for number in 0..ORDERS_PER_HOUR {
            let (order, start) = (number.to_string(), time_within(hours(1), "start", number));
            let click =
                |subject| Event::Start { order: order.clone(), worker: draw((seed, subject, number), 2) as usize };
            plan.events.push((start, click("first worker")));
            if draw((seed, "double click", number), 100) < 5 {
                plan.events.push((start + millis(300), click("second worker")));
            }
            match draw((seed, "outcome", number), 100) {
                0..5 => plan.decline("charge", order),
                5..7 => plan.decline("confirm", order),
                7..10 => plan.events.push((start + time_within(seconds(2), "cancel", number), Event::Cancel { order })),
                _ => {}
            }
        }
        for number in 0..3 {
            plan.events.push((time_within(hours(1), "kill", number), Event::Interrupt(Interruption::Kill)));
        }
        for number in 0..4 {
            let deploy = Interruption::Deploy { grace: seconds(5) };
            plan.events.push((time_within(hours(1), "deploy", number), Event::Interrupt(deploy)));
        }
        // Each third of the hour has one outage, so that they do not overlap.
        for (third, length) in [10, 30, 90].map(seconds).into_iter().enumerate() {
            let start = minutes(20) * third as u32 + time_within(seconds(1_000), "outage", third);
            plan.events.extend([(start, Event::OutageBegins), (start + length, Event::OutageEnds)]);
        }
        plan.events.sort_by_key(|(time, _)| *time);
        plan
    }

    fn decline(&mut self, step: &str, order: String) {
        self.declined_effects.push(format!("{step}-{order}"));
        self.declined_orders.insert(order);
    }
}

/// The results of some hours. Each list has one line for each case.
#[derive(Default)]
struct Tally {
    orders: usize,
    completed: usize,
    failed_attempts: usize,
    silent_harm: Vec<String>,
    stuck: Vec<String>,
    refused_good_orders: Vec<String>,
    reviews: Vec<String>,
    warnings: Vec<String>,
}

impl Tally {
    fn add(&mut self, other: &Tally) {
        self.orders += other.orders;
        self.completed += other.completed;
        self.failed_attempts += other.failed_attempts;
        self.silent_harm.extend_from_slice(&other.silent_harm);
        self.stuck.extend_from_slice(&other.stuck);
        self.refused_good_orders.extend_from_slice(&other.refused_good_orders);
        self.reviews.extend_from_slice(&other.reviews);
        self.warnings.extend_from_slice(&other.warnings);
    }

    fn findings(&self) -> [(&'static str, &[String]); 5] {
        [
            ("silent harm", &self.silent_harm),
            ("stuck", &self.stuck),
            ("good orders refused", &self.refused_good_orders),
            ("reviews", &self.reviews),
            ("calls for action", &self.warnings),
        ]
    }

    fn row(&self, label: &str) -> String {
        let findings = self.findings().map(|(_, cases)| cases.len().to_string()).join(" | ");
        format!("| {label} | {} | {} | {} | {findings} |\n", self.orders, self.completed, self.failed_attempts)
    }
}

/// Plays one hour, waits for its runs to end, and compares them with the provider's books.
async fn play_hour(tally: &mut Tally, setup: Setup, seed: u64) {
    let plan = Plan::new(seed);
    let mut lab = Lab::with_own_sagas(setup, |builder| builder.saga::<trip>()).await;
    lab.add_worker().await;
    lab.provider.fail_at_random(seed);
    for effect in &plan.declined_effects {
        lab.provider.decline(effect);
    }
    let mut bad_orders = plan.declined_orders;
    let start = Instant::now();
    for (time, event) in plan.events {
        sleep_until(start + time).await;
        match event {
            Event::Start { order, worker } => {
                lab.engine(worker).start(trip(order.clone())).key(&order).await.unwrap();
            }
            Event::Cancel { order } => {
                if lab.cancel_saga::<trip>(&order).await == CancelResult::Accepted {
                    bad_orders.insert(order);
                }
            }
            Event::Interrupt(interruption) => lab.interrupt(interruption).await,
            Event::OutageBegins => lab.provider.go_down(),
            Event::OutageEnds => lab.provider.recover(),
        }
    }
    wait_until(hours(3), async || !lab.has_active_runs().await && lab.provider.is_idle()).await;
    audit(tally, &lab, seed, &bad_orders).await;
}

/// Adds the results of an hour to the tally. The `bad_orders` were declined or cancelled, and must not complete.
async fn audit(tally: &mut Tally, lab: &Lab, seed: u64, bad_orders: &HashSet<String>) {
    let runs = lab.runs().await;
    assert_eq!(runs.len(), ORDERS_PER_HOUR, "each order should have exactly one run");
    tally.orders += runs.len();
    for run in runs {
        let effects = ["seat", "charge", "confirm"].map(|step| format!("{step}-{}", run.key));
        let copies = effects.each_ref().map(|effect| lab.provider.copies(effect));
        let was_doubled = effects.iter().any(|effect| lab.provider.has_doubled(effect));
        let is_good = !bad_orders.contains(&run.key);
        let case = format!("seed {seed}, order {}: {:?}, with {copies:?} of {effects:?}", run.key, run.state);
        match run.state {
            _ if was_doubled => tally.silent_harm.push(case),
            State::Review => {}
            State::Running | State::Waiting | State::Unwinding => tally.stuck.push(case),
            State::Completed if is_good && copies == [1; 3] => tally.completed += 1,
            State::Refused | State::Cancelled if copies == [0; 3] => {
                if is_good {
                    tally.refused_good_orders.push(case);
                }
            }
            _ => tally.silent_harm.push(case),
        }
    }
    for review in lab.reviews().await {
        let step = review.step.unwrap_or_default();
        tally.reviews.push(format!("{:?} of {step}: {}", review.reason, review.last.message));
    }
    for (message, count) in lab.logs.calls_for_action() {
        tally.warnings.extend(std::iter::repeat_n(message, count));
    }
    tally.failed_attempts += lab.logs.count(Level::WARN, "attempt failed");
}

/// Lists the cases of each finding, with the number of equal ones.
fn details(tally: &Tally) -> String {
    let mut text = String::new();
    for (finding, cases) in tally.findings() {
        let mut counts = BTreeMap::<&str, usize>::new();
        for case in cases {
            *counts.entry(case).or_default() += 1;
        }
        for (case, count) in counts {
            text += &format!("{finding}: {count} x {case}\n");
        }
    }
    text
}

#[test]
#[allow(clippy::print_stdout, reason = "the table is the test's report")]
fn bad_hours_do_no_harm_and_hardly_need_a_person() {
    let pairs = if std::env::var_os("SAGA_SHORT_TESTS").is_some() { SAMPLE } else { ALL_PAIRS };
    let rounds: u64 = std::env::var("SAGA_SOAK_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    let tallies = for_each(pairs.iter().copied().zip(1..), async |((client, provider, hours), pair): (_, u64)| {
        let setup = Setup { client, provider, defaults: Defaults::V1, place: Place::Root };
        let mut tally = Tally::default();
        for hour in 0..hours * rounds {
            play_hour(&mut tally, setup, 1_000 * pair + hour).await;
        }
        tally
    });

    let mut total = Tally::default();
    let findings = total.findings().map(|(finding, _)| finding).join(" | ");
    let mut table = format!("| client, provider | orders | completed | failed attempts | {findings} |\n");
    for ((client, provider, _), tally) in pairs.iter().zip(&tallies) {
        table += &tally.row(&format!("{client:?}, {provider:?}"));
        total.add(tally);
    }
    println!("{table}{}\n{}", total.row("all"), details(&total));

    assert!(total.failed_attempts > total.orders / 20, "the faults have not reached the engine");
    assert!(total.silent_harm.is_empty(), "the books are wrong, and nobody was told");
    assert!(total.stuck.is_empty(), "runs have not ended");
    assert!(total.refused_good_orders.is_empty(), "good orders were refused");
    assert!(total.reviews.len() <= total.orders / 1_000, "more than 1 order in 1,000 needs a review");
    assert!(total.warnings.is_empty(), "warnings ask a person to do something");
}
