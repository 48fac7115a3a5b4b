//! One effect is given back, and the saga goes on.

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

/// What is required of another step holds on.
#[step(compensable(undo = unpaint), idempotent)]
pub async fn paint(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}

pub async fn unpaint(_cx: &StepCx<Gateway>, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn of_another_step(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    let painted = paint(cx).await?;
    undo(cx, painted).await?;
    publish_any(cx).await?;
    Ok(())
}

/// Of several, all but the best are given back.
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

/// A branch gives one back while another makes a new one.
#[saga(version = 1, owner = "me")]
pub async fn swapped_side_by_side(cx: &mut Saga) -> Result<(), Refusal> {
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
fn the_picture_names_what_is_undone() {
    use typed_sagas::SagaType;
    let drawn = of_another_step::DEFINITION.to_string();
    assert!(drawn.contains("[/undo paint/]"), "{drawn}");
}
