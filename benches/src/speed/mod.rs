//! `bench speed`, which prints one table from each of the modules `plain`, `shapes`, `counts`, `items` and `peers`.

mod bare;
mod counts;
mod items;
mod peers;
mod plain;
mod plot;
mod shapes;

use crate::harness::report::Report;
use crate::workload::shapes::Shape;
use crate::{Options, Result};
use std::fmt::Display;

/// One row of one table.
#[derive(Clone, Copy)]
enum Case {
    Bare(plain::Case),
    Shapes(shapes::Case),
    Counts(shapes::Case),
    Items(items::Case),
    Peers(peers::Case),
}

impl Case {
    /// Returns the words for `--only`: the table, shape, store, concurrency, peer and delay.
    fn name(&self) -> [String; 6] {
        let words: [&dyn Display; 6] = match self {
            Case::Bare((store, at_once)) => [&"bare", &Shape::Plain, store, at_once, &"", &""],
            Case::Shapes(case) => [&"shapes", &case.shape, &case.store, &case.at_once, &"", &""],
            Case::Counts(case) => [&"counts", &case.shape, &case.store, &case.at_once, &"", &""],
            Case::Items((store, items)) => [&"items", items, store, &"", &"", &""],
            Case::Peers((peer, delay, case)) => [&"peers", &case.shape, &case.store, &case.at_once, peer, delay],
        };
        words.map(ToString::to_string)
    }
}

/// The selected rows of each table.
#[derive(Default)]
struct Plan {
    bare: Vec<plain::Case>,
    shapes: Vec<shapes::Case>,
    counts: Vec<shapes::Case>,
    items: Vec<items::Case>,
    peers: Vec<peers::Case>,
}

impl Plan {
    fn new(options: &Options) -> Result<Plan> {
        let mut all: Vec<Case> = plain::cases().map(Case::Bare).collect();
        all.extend(shapes::cases().map(Case::Shapes));
        all.extend(counts::cases().map(Case::Counts));
        all.extend(items::cases().map(Case::Items));
        let is_named =
            |(peer, delay, _): peers::Case| options.only.has(&peer.to_string()) || options.only.has(&delay.to_string());
        if options.peers {
            all.extend(peers::cases().map(Case::Peers));
        } else if options.only.has("peers") || peers::cases().any(is_named) {
            return Err("--only selects a peer, which needs --peers".into());
        }
        let has_any = |tables: &[&str]| tables.iter().any(|table| options.only.has(table));
        if options.only.has("mysql") && has_any(&["counts", "peers"]) && !has_any(&["bare", "shapes", "items"]) {
            return Err("--only: counts and peers do not measure mysql; expected bare, shapes or items".into());
        }
        let mut plan = Plan::default();
        for case in options.only.select(all, Case::name)? {
            match case {
                Case::Bare(case) => plan.bare.push(case),
                Case::Shapes(case) => plan.shapes.push(case),
                Case::Counts(case) => plan.counts.push(case),
                Case::Items(case) => plan.items.push(case),
                Case::Peers(case) => plan.peers.push(case),
            }
        }
        if options.peers && plan.peers.is_empty() {
            return Err("--peers has no effect, because --only excludes every peer".into());
        }
        if options.plot.is_some() && plan.bare.is_empty() {
            return Err("--plot draws the table `bare`, which --only excludes".into());
        }
        Ok(plan)
    }
}

/// Runs the benchmark and prints its figures. Returns whether all are within their thresholds.
pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let plan = Plan::new(options)?;
    // Install first, so that a missing prerequisite fails early.
    peers::install(&plan.peers)?;
    let (mut figures, mut passed) = (serde_json::Map::new(), true);
    // Publish each table when it is complete, so that a later failure does not lose it.
    let mut publish = |name: &str, report: Report| -> Result<()> {
        println!("{name}\n{}", report.text);
        passed &= report.passed;
        figures.insert(name.to_owned(), report.figures);
        if let Some(file) = &options.json {
            std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
        }
        Ok(())
    };
    if !plan.bare.is_empty() {
        publish("bare", plain::measure(options, &plan.bare).await?)?;
    }
    if !plan.shapes.is_empty() {
        publish("shapes", shapes::measure(options, &plan.shapes).await?)?;
    }
    if !plan.counts.is_empty() {
        publish("counts", counts::measure(options, &plan.counts).await?)?;
    }
    if !plan.items.is_empty() {
        publish("items", items::measure(options, &plan.items).await?)?;
    }
    if !plan.peers.is_empty() {
        publish("peers", peers::measure(options, &plan.peers).await?)?;
    }
    Ok(passed)
}
