//! `bench load`: behaviour on a bad day, with backlogs, hanging services, long queues and large stores.
//!
//! Each scenario runs at a small and a large size, each on a new database. It is judged by counts and never by times,
//! so a busy machine gives the same verdict. Every wait has a timeout, after which the scenario reports its
//! count so far.

mod backlog;
mod breaker;
mod claims;
mod figure;
mod fleet;
mod hang;
mod history;
mod keys;
mod limit;
mod payload;
mod payroll;
mod queue;
mod rate;
mod refund;
mod remote;
mod sagas;
mod scenario;
mod site;
mod soak;
mod trial;

use crate::harness::database::StoreKind;
use crate::harness::report::table;
use crate::{Options, Result};
use figure::Figure;
use scenario::Scenario;
use std::time::Duration;
use trial::Trial;

/// The longest single wait at the small and at the large size.
const TIMEOUTS: [Duration; 2] = [Duration::from_secs(40), Duration::from_secs(300)];

/// A trial that takes longer is stuck in a call to the store.
const STUCK_AFTER: Duration = Duration::from_secs(3_600);

const SOAK: &str = "soak";

/// Runs the scenarios and prints their figures. Returns whether all are within their thresholds.
pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let (mut figures, mut failures, mut intervals) = (Vec::new(), Vec::new(), Vec::new());
    for (scenario, store) in select(options)? {
        let measured = match scenario {
            Some(scenario) => compare_sizes(options, scenario, store).await.map(|new| figures.extend(new)),
            None => soak::run(options).await.map(|new| intervals = new),
        };
        // A failure must not lose the figures of the other scenarios.
        if let Err(error) = measured {
            let failure = format!("{} on {store} failed: {error}", scenario.map_or(SOAK, |scenario| scenario.name));
            eprintln!("{failure}");
            failures.push(failure);
        }
    }
    if !figures.is_empty() {
        println!("{}", table(&Figure::HEADER, &figures.iter().map(Figure::row).collect::<Vec<_>>()));
    }
    if let Some(file) = &options.json {
        let all = serde_json::json!({ "figures": figures, "soak": intervals });
        std::fs::write(file, serde_json::to_string_pretty(&all)?)?;
    }
    if !failures.is_empty() {
        return Err(failures.join("\n").into());
    }
    Ok(figures.iter().all(Figure::is_met) && intervals.iter().all(soak::Interval::is_healthy))
}

/// Returns the selected scenarios with their stores. `None` stands for the soak test.
fn select(options: &Options) -> Result<Vec<(Option<&'static Scenario>, StoreKind)>> {
    let on_stores = |scenario: &'static Scenario| scenario.stores.iter().map(move |store| (Some(scenario), *store));
    let soak = options.only.has(SOAK).then_some((None, StoreKind::Postgres));
    options.only.select(scenario::ALL.iter().flat_map(on_stores).chain(soak), |(scenario, store)| {
        [scenario.map_or(SOAK, |scenario| scenario.name).to_owned(), store.to_string()]
    })
}

async fn compare_sizes(options: &Options, scenario: &Scenario, store: StoreKind) -> Result<Vec<Figure>> {
    let (name, sizes) = (scenario.name, scenario.sizes.scaled(options.runs));
    let count = async |index: usize| {
        let trial = Trial::new(store, sizes[index], TIMEOUTS[index], options.seconds).await?;
        let counts = tokio::time::timeout(STUCK_AFTER, (scenario.count)(&trial)).await;
        let counts = counts.map_err(|_| format!("it did not end within {STUCK_AFTER:?}"))??;
        counts.iter().for_each(|count| eprintln!("{name} {store} {}: {}: {}", sizes[index], count.what, count.value));
        Result::<_>::Ok(counts)
    };
    let pairs = count(0).await?.into_iter().zip(count(1).await?);
    Ok(pairs.map(|(small, large)| Figure::new(name, store, sizes, small, &large)).collect())
}
