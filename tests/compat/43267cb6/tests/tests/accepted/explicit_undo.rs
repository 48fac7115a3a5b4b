//! Sagas that call `undo` on one effect and then continue.

use saga_tests::prelude::*;
use typed_sagas::undo;

#[saga(version = 1, owner = "me")]
pub async fn plan_b(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    if label(cx, &slot).await.is_ok() {
        publish_reserved(cx, slot).await?;
        return Ok(());
    }
    undo(cx, slot).await?;
    let other = reserve(cx, 2).await?;
    publish_reserved(cx, other).await?;
    Ok(())
}

/// Undoing this step does not affect a `requires` on a different step.
#[step(compensable(undo = unpaint), idempotent)]
pub async fn paint(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}

pub async fn unpaint(_cx: &StepCx<Gateway>, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn undoes_another_step(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    let painted = paint(cx).await?;
    undo(cx, painted).await?;
    publish_any(cx).await?;
    Ok(())
}

/// Undoes every reservation except the cheapest.
#[deny(deprecated)]
#[saga(version = 1, owner = "me")]
pub async fn cheapest(cx: &mut Saga, tables: Vec<u64>) -> Result<(), Refusal> {
    let mut best: Option<Done<reserve>> = None;
    for table in tables {
        let slot = reserve(cx, table).await?;
        best = match best {
            Some(old) if *old <= *slot => {
                undo(cx, slot).await?;
                Some(old)
            }
            Some(old) => {
                undo(cx, old).await?;
                Some(slot)
            }
            None => Some(slot),
        };
    }
    let Some(best) = best else { return Err(Refusal::No) };
    publish_reserved(cx, best).await?;
    Ok(())
}

/// One branch undoes a reservation while the other makes a new one.
#[saga(version = 1, owner = "me")]
pub async fn swapped_concurrently(cx: &mut Saga) -> Result<(), Refusal> {
    let old = reserve(cx, 1).await?;
    join!(
        cx,
        {
            undo(cx, old).await?;
            Ok(())
        },
        { Ok(reserve(cx, 2).await?.into_inner()) }
    )
    .await?;
    publish_any(cx).await?;
    Ok(())
}

#[test]
fn the_diagram_names_the_undone_step() {
    use typed_sagas::SagaType;
    let diagram = undoes_another_step::DEFINITION.to_string();
    assert!(diagram.contains("[/undo paint/]"), "{diagram}");
}

/// Nothing remains of a `read_only` step, so its undo is harmless.
#[saga(version = 1, owner = "me")]
pub async fn reads_in_a_list(cx: &mut Saga) -> Result<(), Refusal> {
    let mut answers = Vec::new();
    for _ in 0..2 {
        answers.push(look(cx).await?);
    }
    for answer in answers {
        undo(cx, answer).await?;
    }
    Ok(())
}
