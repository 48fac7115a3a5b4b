//! Scalability benchmarks: long sagas, many finished or sleeping runs, many workers, memory use, and a restart with
//! many runs in flight.
//!
//! Each figure is a ratio within one run, a number of bytes, or a time that depends little on the machine's load.

mod blobs;
mod database;
mod finished;
mod long;
pub(crate) mod memory;
pub(crate) mod restart;
mod turns;
mod wave;
mod workers;

use crate::report::{Spread, table};
use crate::{Options, Result};
use database::Database;
use serde::Serialize;

/// A measured value and its goal.
#[derive(Debug, Serialize)]
struct Figure {
    database: &'static str,
    what: String,
    value: Spread,
    goal: Goal,
}

#[derive(Debug, Clone, Copy, Serialize)]
enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Figure {
    fn meets_goal(&self) -> bool {
        match self.goal {
            Goal::AtLeast(goal) => self.value.median >= goal,
            Goal::AtMost(goal) => self.value.median <= goal,
        }
    }
}

/// Runs the benchmarks and prints their figures. Returns whether all goals are met.
pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let mut figures = Vec::new();
    for database in database::DATABASES {
        for what in ["long", "beside", "wave", "memory", "restart", "turns", "blobs", "workers"] {
            // SQLite has one writer at a time, so more workers add availability but no throughput.
            if what == "workers" && database == "sqlite" || !options.wants(&format!("{what}-{database}")) {
                continue;
            }
            let instance = Database::new(database)?;
            let measured = match what {
                "long" => long::measure(options, &instance).await?,
                "beside" => finished::measure(options, &instance).await?,
                "wave" => wave::measure(options, &instance).await?,
                "blobs" => blobs::measure(&instance).await?,
                "turns" => turns::measure(&instance).await?,
                "memory" => memory::measure(&instance)?,
                "restart" => restart::measure(options, &instance).await?,
                _ => workers::measure(options, &instance).await?,
            };
            for (what, value, goal) in measured {
                eprintln!("{database}: {what}: {value}");
                figures.push(Figure { database, what, value, goal });
            }
        }
    }
    let row = |figure: &Figure| {
        let goal = match figure.goal {
            Goal::AtLeast(goal) => format!("at least {goal}"),
            Goal::AtMost(goal) => format!("at most {goal}"),
        };
        let reached = if figure.meets_goal() { "yes" } else { "no" };
        vec![figure.database.to_owned(), figure.what.clone(), figure.value.to_string(), goal, reached.to_owned()]
    };
    let rows: Vec<Vec<String>> = figures.iter().map(row).collect();
    println!("{}", table(&["database", "figure", "value", "goal", "reached"], &rows));
    if let Some(file) = &options.json {
        std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
    }
    Ok(figures.iter().all(Figure::meets_goal))
}

/// The figures of one benchmark: a description, the values and the goal of each.
type Figures = Vec<(String, Spread, Goal)>;
