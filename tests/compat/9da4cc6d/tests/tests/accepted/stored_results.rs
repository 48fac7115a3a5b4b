//! The flow analysis tracks the result of a pivot through type annotations, methods, tuples, a `bool`, and other calls
//! in between.

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn with_a_type(cx: &mut Saga) -> Result<(), Refusal> {
    let done: Result<Done<publish>, StepError<Refused>> = publish(cx, 1).await;
    match done {
        Ok(_) => Ok(()),
        Err(refused) => Err(refused.into()),
    }
}

#[saga(version = 1, owner = "me")]
pub async fn as_a_bool(cx: &mut Saga) -> Result<(), Refusal> {
    let ok = publish(cx, 1).await.is_ok();
    if !ok {
        return Err(Refusal::No);
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn through_and_then(cx: &mut Saga) -> Result<u64, Refusal> {
    publish(cx, 1).await.map_err(Refusal::from).and_then(|_| Ok(7))
}

#[saga(version = 1, owner = "me")]
pub async fn through_and(cx: &mut Saga) -> Result<(), Refusal> {
    publish(cx, 1).await.map_err(Refusal::from).and(Ok(()))
}

#[saga(version = 1, owner = "me")]
pub async fn as_an_option(cx: &mut Saga) -> Result<(), Refusal> {
    let Some(_published) = publish(cx, 1).await.ok() else { return Err(Refusal::No) };
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn in_a_tuple(cx: &mut Saga, urgent: bool) -> Result<(), Refusal> {
    match (publish(cx, 1).await, urgent) {
        (Ok(_), _) => Ok(()),
        (Err(_), true) => Err(Refusal::No),
        (Err(refused), false) => Err(refused.into()),
    }
}

#[saga(version = 1, owner = "me")]
pub async fn after_something_else(cx: &mut Saga) -> Result<(), Refusal> {
    let published = publish(cx, 1).await;
    thank(cx).await?;
    let _at = now(cx).await;
    published?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn by_matches(cx: &mut Saga) -> Result<(), Refusal> {
    let published = publish(cx, 1).await;
    if matches!(published, Err(_)) {
        return Err(Refusal::No);
    }
    Ok(())
}

/// A more precise flow analysis must not change the graph from which the fingerprint is computed. Otherwise open runs
/// would no longer match any registered definition.
#[test]
fn flow_analysis_does_not_change_the_fingerprinted_graph() {
    use typed_sagas::SagaType;
    let shape = |definition: &typed_sagas::definition::Definition| (definition.nodes.len(), definition.edges.len());
    assert_eq!(shape(&as_a_bool::DEFINITION), (5, 4), "{}", as_a_bool::DEFINITION);
    assert_eq!(shape(&with_a_type::DEFINITION), (4, 3), "{}", with_a_type::DEFINITION);
}

/// A pattern may shadow the variable that holds the result.
#[saga(version = 1, owner = "me", allow(effect_left_behind))]
pub async fn shadowed_by_match(cx: &mut Saga, quick: bool) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await;
    match slot {
        Ok(slot) if quick => publish_reserved(cx, slot).await?.into_inner(),
        Ok(_) => publish_any(cx).await?.into_inner(),
        Err(slot) => return Err(slot.into()),
    }
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn shadowed_by_let_else(cx: &mut Saga) -> Result<(), Refusal> {
    let done = publish(cx, 1).await;
    let Ok(done) = done else { return Err(Refusal::No) };
    done.into_inner();
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn shadowed_by_if_let(cx: &mut Saga) -> Result<(), Refusal> {
    let done = publish(cx, 1).await;
    if let Err(done) = done {
        return Err(done.into());
    }
    Ok(())
}
