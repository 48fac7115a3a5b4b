//! A simulation uses the sagas and overrides of the function that configures the engine.

use super::{approval, reserve};
use saga_core::contract::Retry;
use saga_core::simulate::{End, Explore, World, explore};
use saga_core::time::seconds;
use saga_core::{CheckResult, Limit, PlainFailure, Provides, Registrar, Saga, StepCx, child, saga, step};

#[step(irreversible, verifiable(check = find), idempotent(key), timeout = "1m")]
async fn pay(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

async fn find(cx: &StepCx<World>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(name = "bank.payment", version = 1, owner = "bank")]
async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(child(cx, payment()).await?)
}

fn register<P: Provides<World>, B: Registrar<P>>(builder: B) -> B {
    builder.saga::<payment>().saga::<approval>()
}

fn setup() -> Explore<order, World> {
    explore(order).environment(World::clone).faults(1)
}

fn is_sent_once(end: &End) -> bool {
    end.children.iter().flat_map(|child| child.run.steps()).all(|(_, step)| step.forward.failed <= 1)
}

#[test]
fn all_ways_to_register_a_child_explore_the_same() {
    let listed = setup().child::<payment>().prove();
    for other in [setup().with_children(), register(setup()), setup().configure(register)].map(Explore::prove) {
        assert_eq!((&other.ends, &other.skipped), (&listed.ends, &listed.skipped));
    }
}

#[test]
fn a_missing_child_is_named_by_its_type() {
    let found = setup().run().unwrap_err();
    assert!(found.fault.contains(&format!("`.child::<{}::payment>()`", module_path!())), "{found}");
}

#[test]
fn retries_and_a_shorter_timeout_are_played_in_a_child() {
    let checked = || register(setup()).faults(2).check("one attempt", is_sent_once);
    assert!(checked().run().is_err());
    checked().configure(|engine| engine.default_retry(Retry::ONCE)).prove();
    checked()
        .configure(|engine| engine.step_policy::<pay>(|policy| policy.max_attempts(1).timeout(seconds(1))))
        .prove();
}

#[test]
fn runs_compete_for_a_configured_limit() {
    let limit = Limit::named("bank").max_concurrent(1);
    let limited = register(setup()).configure(move |engine| engine.step_policy::<pay>(|policy| policy.limit(limit)));
    let summary = limited.faults(0).deploy_from(order).prove();
    assert!(summary.events.keys().any(|event| event.starts_with("compete")), "{summary}");
}

#[test]
fn an_override_that_matches_nothing_fails_the_simulation() {
    let found = setup().with_children().configure(|engine| engine.step_policy::<reserve>(|policy| policy)).run();
    assert!(found.unwrap_err().fault.contains("no such step"));
}
