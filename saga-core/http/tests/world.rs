//! The same faults reach a step that calls a fake through the `World`.

use saga_core::simulate::{Counterexample, Fault, Summary, World, explore};
use saga_core::{CheckResult, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};

#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    None,
    EveryErrorIsARefusal,
    UndoSwallowsErrors,
    ServiceIgnoresKeys,
    ServiceAcceptsLateRequests,
    CheckSwallowsErrors,
    CheckNeverFinds,
}

struct Queue(World, Mistake);

fn classify(fault: Fault) -> PlainFailure {
    match fault {
        Fault::Unreachable | Fault::Throttled => PlainFailure::transient(fault.to_string()),
        _ => PlainFailure::unknown(fault.to_string()),
    }
}

#[step(compensable(undo = dequeue), idempotent(key), retry(max_attempts = 2))]
async fn enqueue(cx: &StepCx<Queue>) -> Result<(), PlainFailure> {
    let (key, mistake) = (cx.key().to_owned(), cx.env().1);
    let sent = cx.env().0.send(move |world| match mistake {
        Mistake::ServiceIgnoresKeys => world.add(&key),
        Mistake::ServiceAcceptsLateRequests if !world.holds(&key) => world.add(&key),
        _ => drop(world.apply(&key)),
    });
    sent.await.map_err(|fault| match mistake {
        Mistake::EveryErrorIsARefusal => PlainFailure::refused(fault.to_string()),
        _ => classify(fault),
    })
}

async fn dequeue(cx: &UndoCx<Queue>, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    let key = cx.effect_key().to_owned();
    match cx.env().0.send(move |world| world.revert(&key)).await {
        Err(fault) if cx.env().1 != Mistake::UndoSwallowsErrors => Err(classify(fault)),
        _ => Ok(()),
    }
}

#[saga(version = 1, owner = "support")]
async fn job(cx: &mut Saga) -> Result<(), PlainFailure> {
    enqueue(cx).await?;
    Ok(())
}

fn simulate(mistake: Mistake) -> Result<Summary, Box<Counterexample>> {
    explore(job).environment(move |world| Queue(world.clone(), mistake)).run()
}

#[test]
fn faults_pass_through_the_error_handling_of_a_fake_client() {
    let summary = simulate(Mistake::None).unwrap_or_else(|finding| panic!("{finding}"));
    assert!(summary.ends.len() > 2, "{summary}");
    for (mistake, expected) in [
        (Mistake::EveryErrorIsARefusal, "returned a `refused` error when a request lost its connection"),
        (Mistake::UndoSwallowsErrors, "the undo of enqueue (0) returned `Ok` although a request"),
        (Mistake::ServiceIgnoresKeys, "it took effect 2 times"),
        (Mistake::ServiceAcceptsLateRequests, "arrived after the undo"),
    ] {
        let finding = simulate(mistake).unwrap_err();
        assert!(finding.fault.contains(expected), "{finding}");
    }
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
async fn publish(cx: &StepCx<Queue>) -> Result<(), PlainFailure> {
    let (key, world) = (cx.key().to_owned(), &cx.env().0);
    world.send(move |world| world.apply(&key)).await.map(drop).map_err(classify)
}

async fn find(cx: &StepCx<Queue>) -> Result<CheckResult<()>, PlainFailure> {
    let key = cx.effect_key().to_owned();
    match (cx.env().0.query(move |world| world.holds(&key)).await, cx.env().1) {
        (Err(_), Mistake::CheckSwallowsErrors) | (Ok(_), Mistake::CheckNeverFinds) => Ok(CheckResult::NotApplied),
        (found, _) => Ok(if found.map_err(classify)? { CheckResult::Applied(()) } else { CheckResult::NotApplied }),
    }
}

#[saga(version = 1, owner = "support")]
async fn publication(cx: &mut Saga) -> Result<(), PlainFailure> {
    publish(cx).await?;
    Ok(())
}

#[test]
fn one_fault_reveals_a_check_of_a_fake_that_lies() {
    let run = |mistake| explore(publication).environment(move |world| Queue(world.clone(), mistake)).faults(1).run();
    run(Mistake::None).unwrap_or_else(|finding| panic!("{finding}"));
    for (mistake, expected) in [
        (Mistake::CheckSwallowsErrors, "returned `NotApplied` although a query"),
        (Mistake::CheckNeverFinds, "returned `NotApplied`, but the effect exists"),
    ] {
        let finding = run(mistake).unwrap_err();
        assert!(finding.fault.contains(expected), "{finding}");
    }
}
