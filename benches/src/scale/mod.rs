//! What much of everything costs: long sagas, many runs that have ended or sleep beside those that go on, many workers, many runs in memory,
//! and a restart with all of them under way.
//!
//! Decides the goals. Each figure is a ratio within one run, a number of bytes, or a time whose goal does not depend on the machine's mood
//! much; where it is made says how.

mod beside;
mod blobs;
mod long;
pub(crate) mod memory;
mod place;
pub(crate) mod restart;
mod turns;
mod wave;
mod workers;

use crate::report::{Spread, table};
use crate::{Options, Outcome};
use place::Place;
use serde::Serialize;

/// A figure and what it is to reach.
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
    fn is_reached(&self) -> bool {
        match self.goal {
            Goal::AtLeast(goal) => self.value.median >= goal,
            Goal::AtMost(goal) => self.value.median <= goal,
        }
    }
}

/// Prints the figures; whether all goals are reached.
pub(crate) async fn measure(options: &Options) -> Outcome<bool> {
    let mut figures = Vec::new();
    for database in place::DATABASES {
        for what in ["long", "beside", "wave", "memory", "restart", "turns", "blobs", "workers"] {
            // One process writes to a file at a time: there several workers are for safety, not for speed.
            if what == "workers" && database == "sqlite" || !options.wants(&format!("{what}-{database}")) {
                continue;
            }
            let place = Place::new(database)?;
            let measured = match what {
                "long" => long::measure(options, &place).await?,
                "beside" => beside::measure(options, &place).await?,
                "wave" => wave::measure(options, &place).await?,
                "blobs" => blobs::measure(&place).await?,
                "turns" => turns::measure(&place).await?,
                "memory" => memory::measure(&place)?,
                "restart" => restart::measure(options, &place).await?,
                _ => workers::measure(options, &place).await?,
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
        let reached = if figure.is_reached() { "yes" } else { "no" };
        vec![figure.database.to_owned(), figure.what.clone(), figure.value.to_string(), goal, reached.to_owned()]
    };
    let rows: Vec<Vec<String>> = figures.iter().map(row).collect();
    println!("{}", table(&["database", "figure", "value", "goal", "reached"], &rows));
    if let Some(file) = &options.json {
        std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
    }
    Ok(figures.iter().all(Figure::is_reached))
}

/// What a measurement brings: what it is, its values, and its goal.
type Measured = Vec<(String, Spread, Goal)>;
