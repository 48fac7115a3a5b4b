//! The conformance suite that every store, blob store and outbox must pass.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

mod batches;
mod bench;
pub mod blobs;
mod cancels;
mod claims;
mod creation;
mod decisions;
mod due;
mod fencing;
mod format;
mod inbox;
mod leases;
mod limits;
mod lists;
mod minimal_store;
mod notices;
mod operator_state;
mod operators;
pub mod outbox;
mod pagination;
mod quarantine;
mod registers;
mod related_writes;
pub mod requests;
mod retention;
mod round_trips;
mod schedules;
mod tenants;
mod time;
mod workers;

pub use bench::Bench;
pub use minimal_store::MinimalStore;

use saga_model::run::Timestamp;
use saga_store::{ManualClock, OperatorStore, Store, StoreError};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// A new, empty store.
#[derive(Clone)]
pub struct Fresh {
    store: Arc<dyn Store>,
    operators: Option<Arc<dyn OperatorStore>>,
    clock: Option<ManualClock>,
}

impl std::fmt::Debug for Fresh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fresh").field("clock", &self.clock).finish_non_exhaustive()
    }
}

impl Fresh {
    /// A good time for a clock to begin at: 2026-03-12T03:11:13Z.
    pub const START: Timestamp = Timestamp(1_773_285_073_000_000);

    /// A new store that runs by a clock of its own.
    pub fn new(store: impl Store) -> Fresh {
        Fresh { store: Arc::new(store), operators: None, clock: None }
    }

    /// The same, of a store that operators work with: it is asked about that, too.
    pub fn with_operators(store: impl OperatorStore) -> Fresh {
        let store = Arc::new(store);
        Fresh { store: store.clone(), operators: Some(store), clock: None }
    }

    /// The clock that the store runs by.
    #[must_use]
    pub fn with_clock(self, clock: ManualClock) -> Fresh {
        Fresh { clock: Some(clock), ..self }
    }
}

type CaseFuture<'a> = Pin<Box<dyn Future<Output = Result<Vec<String>, StoreError>> + Send + 'a>>;

/// One case of the suite.
#[derive(Clone, Copy)]
pub struct Case {
    /// What is true of a store that passes.
    pub name: &'static str,
    /// The answer, a line for each thing that was looked at.
    pub expected: &'static [&'static str],
    /// Whether the clock must be movable.
    pub moves_clock: bool,
    /// Whether it is about operators.
    pub asks_operators: bool,
    /// Whether a store has the optional part that the case is about.
    applies: fn(&Fresh) -> bool,
    play: for<'a> fn(&'a Bench) -> CaseFuture<'a>,
}

impl std::fmt::Debug for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl Case {
    /// Plays the case with a new store; the answer, a line for each thing that was looked at.
    pub async fn answer(&self, fresh: Fresh) -> Vec<String> {
        let bench = Bench::new(fresh, Duration::from_millis(200));
        (self.play)(&bench).await.unwrap_or_else(|error| vec![format!("the store failed: {error}")])
    }
}

/// Writes a list of cases: name, function, expected lines. `clock` marks those that need a movable clock.
macro_rules! cases {
    ($($(#[$needs:ident])? $name:literal, $play:path => [$($line:expr),* $(,)?];)*) => {
        pub(crate) fn cases() -> Vec<$crate::Case> {
            vec![$($crate::Case {
                name: $name,
                expected: &[$($line),*],
                asks_operators: false,
                applies: |_| true,
                moves_clock: [$(stringify!($needs),)? ""][0] == "clock",
                play: |bench| Box::pin($play(bench)),
            }),*]
        }
    };
}
use cases;

/// All cases.
pub fn suite() -> Vec<Case> {
    [
        creation::cases(),
        fencing::cases(),
        claims::cases(),
        tenants::cases(),
        leases::cases(),
        inbox::cases(),
        due::cases(),
        cancels::cases(),
        decisions::cases(),
        quarantine::cases(),
        notices::cases(),
        related_writes::cases(),
        workers::cases(),
        round_trips::cases(),
        limits::cases(),
        time::cases(),
        lists::cases(),
        batches::cases(),
        schedules::cases()
            .into_iter()
            .map(|case| Case { applies: |fresh| fresh.store.schedules().is_some(), ..case })
            .collect(),
        registers::cases()
            .into_iter()
            .map(|case| Case { asks_operators: true, applies: |fresh| fresh.store.registers().is_some(), ..case })
            .collect(),
        retention::cases()
            .into_iter()
            .map(|case| Case { asks_operators: true, applies: |fresh| fresh.store.deduplication().is_some(), ..case })
            .collect(),
        operators::cases().into_iter().map(|case| Case { asks_operators: true, ..case }).collect(),
        pagination::cases(),
        operator_state::cases()
            .into_iter()
            .map(|case| Case { asks_operators: true, applies: operator_state::applies, ..case })
            .collect(),
    ]
    .concat()
}

/// The answer of a store to every case: name and lines. `fresh` makes a new, empty store.
pub async fn answers<F: Future<Output = Fresh>>(fresh: impl Fn() -> F) -> Vec<(&'static str, Vec<String>)> {
    answers_to(suite(), fresh).await
}

async fn answers_to<F: Future<Output = Fresh>>(
    cases: impl IntoIterator<Item = Case>,
    fresh: impl Fn() -> F,
) -> Vec<(&'static str, Vec<String>)> {
    let mut answers = Vec::new();
    for case in cases {
        let fresh = fresh().await;
        let has_operators = fresh.operators.is_some() || !case.asks_operators;
        if has_operators && (case.applies)(&fresh) && (fresh.clock.is_some() || !case.moves_clock) {
            answers.push((case.name, case.answer(fresh).await));
        }
    }
    answers
}

/// Plays all cases.
///
/// # Panics
/// With the list of the cases that failed: what was expected, and what was answered.
pub async fn run<F: Future<Output = Fresh>>(fresh: impl Fn() -> F) {
    run_part(0, 1, fresh).await;
}

/// Plays the cases of one part, from 0, of so many. By a clock that cannot be moved, most cases wait for leases to end: parts can wait together, each
/// in a store of its own.
///
/// # Panics
/// As [`run`].
#[allow(clippy::panic, reason = "this is how a test fails")]
pub async fn run_part<F: Future<Output = Fresh>>(part: usize, parts: usize, fresh: impl Fn() -> F) {
    let expected: std::collections::HashMap<_, _> =
        suite().into_iter().map(|case| (case.name, case.expected)).collect();
    let failed: Vec<String> = answers_to(suite().into_iter().skip(part).step_by(parts), fresh)
        .await
        .into_iter()
        .filter(|(name, answer)| expected.get(name).is_none_or(|lines| lines != answer))
        .map(|(name, answer)| {
            let lines = expected.get(name).map_or_else(String::new, |lines| lines.join("\n    "));
            format!("{name}\n  expected\n    {lines}\n  answered\n    {}", answer.join("\n    "))
        })
        .collect();
    if !failed.is_empty() {
        panic!("{} cases failed:\n\n{}", failed.len(), failed.join("\n\n"));
    }
}
