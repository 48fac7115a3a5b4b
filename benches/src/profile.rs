//! Runs a fixed number of sagas for a profiler. For example:
//! `valgrind --tool=callgrind target/release/saga-benches profile --only signal,sqlite --runs 1000`.
//!
//! To exclude the cost of starting up, subtract the profile of a smaller `--runs`. A profile of `replay` includes the
//! first execution, which is that of `steps`.

use crate::harness::closed_loop::Amount;
use crate::harness::database::{Database, StoreKind};
use crate::workload::deployment::Deployment;
use crate::workload::items::Items;
use crate::workload::shapes::Shape;
use crate::{Options, Result};

#[derive(Clone, Copy)]
enum Subject {
    Shape(Shape),
    Items(Items),
}

impl Subject {
    fn name(self) -> String {
        match self {
            Subject::Shape(shape) => shape.to_string(),
            Subject::Items(items) => items.to_string(),
        }
    }
}

pub(crate) async fn run(options: &Options) -> Result<bool> {
    let (subject, store) = select(options)?;
    let database = Database::new(store)?;
    let seconds = match subject {
        Subject::Shape(shape) => {
            let mut deployment = Deployment::start(&database, shape, options.at_once).await?;
            let timings = deployment.run(Amount::Runs(options.runs.into())).await?;
            deployment.stop().await;
            timings.seconds
        }
        Subject::Items(items) => items.time(&database, options.runs, options.items).await?.as_secs_f64(),
    };
    println!("{} on {store}: {} runs in {seconds:.3} s", subject.name(), options.runs);
    Ok(true)
}

fn select(options: &Options) -> Result<(Subject, StoreKind)> {
    let subjects = Shape::ALL.map(Subject::Shape).into_iter().chain(Items::ALL.map(Subject::Items));
    let mut only = options.only.clone();
    if !subjects.clone().any(|subject| only.has(&subject.name())) {
        only.add("plain");
    }
    if !StoreKind::ALL.iter().any(|store| only.has(&store.to_string())) {
        only.add("memory");
    }
    let all = subjects.flat_map(|subject| StoreKind::ALL.map(|store| (subject, store)));
    match only.select(all, |(subject, store)| [subject.name(), store.to_string()])?[..] {
        [one] => Ok(one),
        _ => Err("--only: expected one shape and one store, such as `signal,sqlite`".into()),
    }
}
