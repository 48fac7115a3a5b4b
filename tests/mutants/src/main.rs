//! Explores each saga of this crate with the simulator, and stops at the first broken invariant.
//!
//! `cargo xtask mutants` parses the output, which is one line of tab-separated fields: either `found`, the saga, the
//! number of choices, the message and the schedule; or `nothing`, the number of sagas and the number of schedules.
#![allow(clippy::print_stdout, reason = "the result is the program's output")]

mod combined;
mod declared;
mod deployed;
mod failing;
mod key_forms;
mod long_steps;
mod providers;
mod remote;
mod restored;
mod sagas;

use combined::{
    converted, deposit, deposits, expiring, payout, pickup, prepaid, queued, released, throttled, timed_payout, v1,
};
use declared::wrapped::{undone_too_late, unpaid};
use declared::{
    abandoned_sale, bill, bills, forgetful, late_refund, mailed_bill, order, refunded, reminders, tracked, unshipped,
};
use deployed::{has_right_amounts, new, old};
use failing::{checkout, cluster, database, queue, tenant, wire};
use key_forms::{reformatted, returned};
use long_steps::{imports, leaves_no_rows_after_an_unwind};
use providers::{booking, funded_payout, letter, payouts, rental, update};
use remote::{called_off, has_card_if_completed, has_no_unnoticed_hold, logged, onboarding, with_bank, withdrawn};
use restored::{
    detour, either, fallback, first_time_only, parked, payroll, postponed, second_chance, send_after, send_and_wait,
    sold_out, wage,
};
use saga_core::simulate::{Counterexample, End, Explore, Summary, World, explore};
use saga_core::{CallNumber, Defaults, KeyForm, RunsOn};
use sagas::{
    Decision, Verdict, approval, asking, held, moved, pair, past_pivot, payment, race, rounds, trip, twice, typed,
    undone, waiting, waiting_payment,
};
use std::process::ExitCode;
use std::time::Duration;

type ExploreResult = Result<Summary, Box<Counterexample>>;

/// The name of a saga, and the function that explores it.
type Exploration = (&'static str, fn() -> ExploreResult);

const EXPLORATIONS: &[Exploration] = &[
    ("undone", || explore(undone).environment(World::clone).run()),
    ("moved", || explore(moved).environment(World::clone).run()),
    ("held", || explore(held).environment(World::clone).faults(1).run()),
    ("approval", || explore(approval).environment(World::clone).signal(Decision(true)).run()),
    ("twice", || explore(twice).environment(World::clone).signal(Decision(true)).faults(1).run()),
    ("typed", || explore(typed).environment(World::clone).signal(Decision(true)).everything().faults(0).run()),
    ("asking", || explore(asking).environment(World::clone).signal(Verdict(true)).everything().faults(0).run()),
    ("rounds", || {
        explore(rounds).environment(World::clone).signal(Decision(true)).turns(2).everything().faults(0).run()
    }),
    ("past_pivot", || explore(past_pivot).environment(World::clone).run()),
    ("pair", || explore(pair).environment(World::clone).faults(1).run()),
    ("race", || explore(race).environment(World::clone).faults(1).run()),
    ("trip", || explore(trip).environment(World::clone).child::<payment>().run()),
    ("waiting", || {
        let setup = explore(waiting).environment(World::clone).child::<waiting_payment>();
        setup.signal_of::<waiting_payment, _>(Decision(true)).faults(1).run()
    }),
    ("prepaid", || explore(prepaid).environment(World::clone).child::<payment>().everything().faults(0).run()),
    ("throttled", || explore(throttled).environment(World::clone).everything().faults(0).run()),
    ("queued", || explore(queued).environment(World::clone).everything().faults(0).run()),
    ("converted", || explore(converted).environment(World::clone).everything().faults(0).run()),
    ("pickup", || explore(pickup).environment(World::clone).defaults(Defaults::V1).everything().faults(0).run()),
    ("payout", || explore(payout).environment(World::clone).everything().run()),
    ("timed_payout", || explore(timed_payout).environment(World::clone).signal(Decision(true)).events(0).run()),
    ("released", || explore(released).environment(World::clone).signal(Decision(true)).everything().faults(0).run()),
    ("expiring", || {
        let setup = explore(expiring).environment(World::clone).deploy_from(v1::expiring);
        setup.signal(Decision(true)).everything().faults(0).run()
    }),
    ("deposits", || explore(deposits).environment(World::clone).child::<deposit>().everything().faults(0).run()),
    ("booking", || explore(booking).environment(World::clone).run()),
    ("letter", || explore(letter).environment(World::clone).faults(1).run()),
    ("update", || explore(|| update(7)).environment(World::clone).everything().faults(1).run()),
    ("payouts", || explore(payouts).environment(World::clone).events(0).run()),
    ("funded_payout", || explore(funded_payout).environment(World::clone).everything().faults(1).run()),
    ("rental", || {
        explore(rental).environment(World::clone).lease(Duration::from_secs(3_600)).events(0).faults(1).run()
    }),
    ("taken_over", || explore(booking).environment(World::clone).everything().faults(1).run()),
    ("database", || explore(database).environment(World::clone).faults(0).run()),
    ("tenant", || explore(|| tenant(true)).environment(World::clone).child::<database>().faults(0).run()),
    ("cluster", || stopped_by_a_review(explore(cluster).environment(World::clone).faults(0).run())),
    ("checkout", || {
        let is_found_in_time = |end: &End| end.run.step(CallNumber(0)).is_none_or(|step| step.forward.started <= 3);
        explore(checkout)
            .environment(World::clone)
            .check("the check ends the retries", is_found_in_time)
            .faults(0)
            .run()
    }),
    ("wire", || explore(wire).environment(World::clone).faults(0).run()),
    ("tracked", || explore(tracked).environment(World::clone).faults(1).run()),
    ("order", || explore(order).environment(World::clone).faults(1).run()),
    ("unpaid", || stopped_by_a_review(explore(unpaid).environment(World::clone).faults(0).run())),
    ("undone_too_late", || stopped_by_a_review(explore(undone_too_late).environment(World::clone).faults(0).run())),
    ("forgetful", || explore(|| forgetful(false)).environment(World::clone).allow_violation_reviews().faults(0).run()),
    ("unshipped", || explore(|| unshipped(false)).environment(World::clone).allow_violation_reviews().faults(0).run()),
    ("reminders", || explore(reminders).environment(World::clone).allow_violation_reviews().faults(1).run()),
    ("bill", || explore(bill).environment(World::clone).events(2).faults(0).run()),
    ("refunded", || explore(refunded).environment(World::clone).everything().faults(1).run()),
    ("late_refund", || explore(late_refund).environment(World::clone).everything().faults(0).run()),
    ("abandoned_sale", || {
        explore(|| abandoned_sale(false)).environment(World::clone).allow_violation_reviews().events(2).faults(0).run()
    }),
    ("bills", || {
        let setup = explore(bills).environment(World::clone).child::<mailed_bill>().allow_violation_reviews();
        setup.faults(1).run()
    }),
    ("send_after", || explore(|| send_after(1)).environment(World::clone).faults(0).restores().run()),
    ("postponed", || explore(postponed).environment(World::clone).child::<send_after>().faults(0).restores().run()),
    ("moved_payroll", || {
        explore(payroll).environment(World::clone).child::<wage>().defaults(Defaults::V1).faults(0).restores().run()
    }),
    ("send_and_wait", || explore(send_and_wait).environment(World::clone).faults(0).restores().run()),
    ("sold_out", || explore(sold_out).environment(World::clone).faults(0).restores().run()),
    ("parked", || explore(parked).environment(World::clone).faults(0).restores().walks(100, 1).run()),
    ("second_chance", || explore(second_chance).environment(World::clone).faults(0).restores().run()),
    ("detour", || explore(detour).environment(World::clone).faults(0).restores().run()),
    ("either", || explore(either).environment(World::clone).faults(0).restores().run()),
    ("first_time", || explore(first_time_only).environment(World::clone).faults(0).restores().run()),
    ("fallback", || explore(fallback).environment(World::clone).faults(0).restores().walks(50, 1).run()),
    ("lost_signal", || explore(approval).environment(World::clone).signal(Decision(true)).faults(0).restores().run()),
    ("purchase", || {
        let setup = explore(|| new::purchase(new::Price::offer())).environment(World::clone);
        check_amounts(setup.deploy_from(|| old::purchase(old::Price::offer())))
    }),
    ("basket", || {
        let setup = explore(|| new::basket(new::Price::offer())).environment(World::clone).child::<new::purchase>();
        check_amounts(setup.deploy_from(|| old::basket(old::Price::offer())).old_child::<old::purchase>())
    }),
    ("renewal", || {
        let setup = explore(|| new::renewal(false)).environment(World::clone).signal(new::Offer(new::Price::offer()));
        check_amounts(setup.deploy_from(|| old::renewal(false)))
    }),
    ("quoted", || check_amounts(explore(new::quoted).environment(World::clone).deploy_from(old::quoted))),
    ("brokered", || {
        let setup = explore(new::brokered).environment(World::clone).child::<new::quotation>();
        check_amounts(setup.deploy_from(old::brokered).old_child::<old::quotation>())
    }),
    ("repaid", || {
        let setup = explore(|| new::repaid(new::Price::offer())).environment(World::clone);
        check_amounts(setup.deploy_from(|| old::repaid(old::Price::offer())))
    }),
    ("imports", || explore_imports(None)),
    ("invalid_row", || explore_imports(Some(1))),
    ("reformatted", || explore(reformatted).environment(World::clone).faults(0).run()),
    ("returned", || explore(returned).environment(World::clone).faults(0).run()),
    ("queue", || explore(queue).environment(World::clone).faults(0).run()),
    ("withdrawn", || {
        with_bank(explore(withdrawn), KeyForm::Long).check("no hold stays", has_no_unnoticed_hold).faults(1).run()
    }),
    ("called_off", || {
        with_bank(explore(called_off), KeyForm::Long).check("no hold stays", has_no_unnoticed_hold).faults(1).run()
    }),
    ("logged", || stopped_by_the_client(with_bank(explore(logged), KeyForm::Uuid).faults(0).run())),
    ("onboarding", || {
        with_bank(explore(onboarding), KeyForm::Long).check("the card exists", has_card_if_completed).faults(1).run()
    }),
];

fn explore_imports(invalid_row: Option<u32>) -> ExploreResult {
    let setup = explore(move || imports(invalid_row)).environment(World::clone);
    setup.check("an unwind leaves no rows", leaves_no_rows_after_an_unwind).faults(1).run()
}

fn check_amounts<S: RunsOn<World>>(deploy: Explore<S, World>) -> ExploreResult {
    deploy.check("every amount is right", has_right_amounts).faults(0).run()
}

/// Accepts the review with which a correct engine stops a saga's mistake, or a request that never ends.
fn stopped_by_a_review(result: ExploreResult) -> ExploreResult {
    let is_review = |fault: &str| fault.contains("opens the review") || fault.starts_with("a review is opened");
    result.or_else(|found| if is_review(&found.fault) { Ok(Summary::default()) } else { Err(found) })
}

/// Accepts the report of a request that the HTTP client has withheld because of its key's form. If such a request is
/// sent, the report goes on to name the harm.
fn stopped_by_the_client(result: ExploreResult) -> ExploreResult {
    let is_withheld = |fault: &str| fault.lines().next().is_some_and(|line| line.ends_with("long, short or UUID)"));
    match result {
        Err(found) if is_withheld(&found.fault) => Ok(Summary::default()),
        other => other,
    }
}

fn main() -> ExitCode {
    let mut schedules = 0;
    // The argument names the saga to explore first. The others still follow.
    let first = std::env::args().nth(1);
    let mut explorations = EXPLORATIONS.to_vec();
    explorations.sort_by_key(|(name, _)| first.as_deref() != Some(name));
    for (name, exploration) in explorations {
        match exploration() {
            Ok(summary) => schedules += summary.schedules,
            Err(found) => {
                let choices = found.schedule.matches('=').count();
                let message = found.fault.lines().next().unwrap_or_default().replace('\t', " ");
                println!("found\t{name}\t{choices}\t{message}\t{}", found.schedule);
                return ExitCode::FAILURE;
            }
        }
    }
    println!("nothing\t{}\t{schedules}", EXPLORATIONS.len());
    ExitCode::SUCCESS
}
