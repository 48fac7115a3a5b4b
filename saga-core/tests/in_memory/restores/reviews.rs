//! The reviews that a restored run opens, and how often it does.

use super::operators::payment;
use super::runs::polling;
use super::site::{Outcome, Site, is_cheap, wire, work};
use saga_core::decide::State;
use saga_core::journal::{Action, Decision};
use saga_core::time::minutes;
use saga_core::{Defaults, Saga, StepCx, UndoCx, all, continue_as_new, saga, sleep, step};

#[tokio::test(start_paused = true)]
async fn a_polling_run_asks_about_its_path_once() {
    let site = Site::new();
    let work = || work(site.builder().defaults(Defaults::V1).saga::<polling>());
    site.client().start(polling()).await.unwrap();
    site.lose(work()).await;
    work().await;
    assert!(site.reviews().await[0].last.message.contains("It will not ask again"));
    site.decide("restored_path", Decision::Retry).await;
    work().await;
    site.books().is_cheap = true;
    work().await;
    assert_eq!(site.books().wires.len(), 1);
}

/// No check can tell whether this effect was undone.
#[step(compensable(undo = release), idempotent)]
pub async fn reserve(_cx: &StepCx<Site>) -> Outcome {
    Ok(())
}

async fn release(_cx: &UndoCx<Site>) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn bargain(cx: &mut Saga) -> Outcome {
    reserve(cx).await?;
    if *is_cheap(cx).await? {
        wire(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn one_comparison_covers_the_path_and_the_undo_only_under_the_new_defaults() {
    for (defaults, expected) in [(Defaults::V0, 2), (Defaults::V1, 1)] {
        let site = Site::new();
        let work = || work(site.builder().defaults(defaults).saga::<bargain>());
        let run = site.client().start(bargain()).await.unwrap();
        site.lose(work()).await;
        work().await;
        let mut asked = Vec::new();
        while let Some(code) = site.review_codes().await.pop() {
            assert!(site.decide(&code, Decision::Retry).await.is_accepted());
            asked.push(code);
            work().await;
        }
        assert_eq!(asked.len(), expected, "{asked:?}");
        assert_eq!(run.status().await.unwrap().state, State::Completed);
    }
}

#[step(no_undo, idempotent, once(payment = invoice))]
pub async fn settle(cx: &StepCx<Site>, invoice: u32) -> Outcome {
    cx.env().books().wires.push(invoice.to_string());
    Ok(())
}

/// Pays two invoices at once, after this many idle turns.
#[saga(version = 1, owner = "finance")]
pub async fn invoices(cx: &mut Saga, idle_turns: u32) -> Outcome {
    if idle_turns > 0 {
        sleep(cx, minutes(1)).await;
        return continue_as_new(cx, invoices(idle_turns - 1)).await;
    }
    all!(cx, invoice in [1, 2] => { settle(cx, invoice).await }).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn one_review_covers_all_open_claims_in_any_turn() {
    for idle_turns in [0, 1] {
        let site = Site::new();
        let work = || work(site.builder().defaults(Defaults::V1).saga::<invoices>());
        site.lose(async {}).await;
        site.client().start(invoices(idle_turns)).await.unwrap();
        work().await;
        assert_eq!(site.books().wires, [""; 0]);

        let (operator, review) = (site.operator("anna"), site.reviews().await.remove(0));
        let details = operator.run_details(review.run, false).await.unwrap();
        let facts = operator.review_facts(&details, &review).await.unwrap();
        let shown = Vec::from_iter(facts.once.into_iter().filter_map(|key| key.value));
        assert!(site.decide("restored_once", Decision::Retry).await.is_accepted());
        work().await;
        // The person has seen the value of each claim that the decision has released.
        assert_eq!(shown, ["1", "2"]);
        assert_eq!(site.books().wires, shown);
        assert_eq!(site.review_codes().await, [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_that_may_have_paid_in_the_lost_period_cannot_be_undone_at_its_claim() {
    for was_open in [true, false] {
        let site = Site::new();
        if was_open {
            site.client().start(payment(1)).await.unwrap();
        }
        site.lose(work(site.builder().saga::<payment>())).await;
        if !was_open {
            site.client().start(payment(1)).await.unwrap();
        }
        work(site.builder().saga::<payment>()).await;
        assert_eq!(site.review_codes().await, ["restored_once"]);
        let can_undo = site.reviews().await[0].offers.iter().any(|offer| offer.action == Action::Compensate);
        assert_eq!(can_undo, !was_open);
    }
}
