//! Walks every saga of this crate with the simulator, until one of the walks finds something that must not be.
//!
//! Says in one line, its parts parted by tabs, what it found: for a program. Decides nothing about what is broken.
#![allow(clippy::print_stdout, reason = "a program speaks through its output")]

mod combined;
mod sagas;

use combined::{deposit, deposits, expiring, payout, prepaid, released, throttled, timed_payout, v1};
use saga_core::simulate::{Counterexample, Summary, World, explore};
use sagas::{Decision, approval, held, moved, pair, patience, payment, race, told, trip, twice, undone, waiting};
use std::process::ExitCode;

type Walked = Result<Summary, Box<Counterexample>>;

/// A walk, by the name of its saga.
type Walk = (&'static str, fn() -> Walked);

const WALKS: &[Walk] = &[
    ("undone", || explore(undone).environment(World::clone).run()),
    ("moved", || explore(moved).environment(World::clone).run()),
    ("held", || explore(held).environment(World::clone).faults(1).run()),
    ("approval", || explore(approval).environment(World::clone).signal(Decision(true)).run()),
    ("twice", || explore(twice).environment(World::clone).signal(Decision(true)).faults(1).run()),
    ("told", || explore(told).environment(World::clone).run()),
    ("pair", || explore(pair).environment(World::clone).faults(1).run()),
    ("race", || explore(race).environment(World::clone).faults(1).run()),
    ("trip", || explore(trip).environment(World::clone).child::<payment>().run()),
    ("waiting", || {
        let setup = explore(waiting).environment(World::clone).child::<patience>();
        setup.signal_of::<patience, _>(Decision(true)).faults(1).run()
    }),
    ("prepaid", || explore(prepaid).environment(World::clone).child::<payment>().everything().faults(0).run()),
    ("throttled", || explore(throttled).environment(World::clone).everything().faults(0).run()),
    ("payout", || explore(payout).environment(World::clone).everything().run()),
    ("timed_payout", || explore(timed_payout).environment(World::clone).signal(Decision(true)).events(0).run()),
    ("released", || explore(released).environment(World::clone).signal(Decision(true)).everything().faults(0).run()),
    ("expiring", || {
        let setup = explore(expiring).environment(World::clone).deploy_from(v1::expiring);
        setup.signal(Decision(true)).everything().faults(0).run()
    }),
    ("deposits", || explore(deposits).environment(World::clone).child::<deposit>().everything().faults(0).run()),
];

fn main() -> ExitCode {
    let mut schedules = 0;
    // The argument names the saga to begin with. All others still follow.
    let first = std::env::args().nth(1);
    let mut walks = WALKS.to_vec();
    walks.sort_by_key(|(name, _)| first.as_deref() != Some(name));
    for (name, walk) in walks {
        match walk() {
            Ok(summary) => schedules += summary.schedules,
            Err(found) => {
                let faults = found.schedule.split_whitespace().count();
                let words = found.fault.lines().next().unwrap_or_default().replace('\t', " ");
                println!("found\t{name}\t{faults}\t{words}\t{}", found.schedule);
                return ExitCode::FAILURE;
            }
        }
    }
    println!("nothing\t{}\t{schedules}", WALKS.len());
    ExitCode::SUCCESS
}
