//! Children: sequential, concurrent, in a loop, and from another module.

use saga_tests::prelude::*;
use typed_sagas::{SagaType, child as renamed_child, definition::NodeKind};

mod elsewhere {
    use saga_tests::prelude::*;

    /// None of its steps can be refused.
    #[saga(version = 2, owner = "others")]
    pub async fn announcement(cx: &mut Saga) -> Result<(), Refusal> {
        Ok(announce(cx).await.map(drop)?)
    }
}

/// Calls children in a loop, in branches, through a qualified path and from another module. The last child has the
/// pivot.
#[saga(version = 1, owner = "me")]
pub async fn tour(cx: &mut Saga, ids: Vec<u64>) -> Result<u64, Failed> {
    let mut sum = 0;
    for id in &ids {
        sum += child(cx, reservation(*id)).await?;
    }
    let both = join!(cx, { Ok(typed_sagas::child(cx, reservation(1)).await?) }, { Ok(*reserve(cx, 2).await?) }).await?;
    let more = all!(cx, id in ids => { Ok(child(cx, reservation(id)).await?) }).await?;
    match child(cx, reservation(sum)).await {
        Ok(last) => sum += last + both.0 + more.len() as u64,
        Err(StepError::Failed(refused)) => return Err(StepError::Failed(refused).into()),
        Err(other) => return Err(other.into()),
    }
    child(cx, elsewhere::announcement()).await?;
    Ok(sum)
}

/// Grandchildren are not listed as children, but a grandchild's pivot also counts as a pivot of this saga.
#[saga(version = 1, owner = "me")]
pub async fn season(cx: &mut Saga) -> Result<u64, Outer> {
    let _unused = renamed_child::<tour>;
    Ok(child(cx, tour(vec![1])).await?)
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error("{0}")]
pub struct Outer(#[from] StepError<Failed>);

#[test]
fn the_definition_lists_its_children() {
    let children: Vec<_> =
        tour::DEFINITION.children().map(|child| (child.name, child.version, child.has_pivot())).collect();
    let reservation = ("reservation", 1, false);
    assert_eq!(children, [reservation, reservation, reservation, reservation, ("announcement", 2, true)]);
    assert!(tour::DEFINITION.step("reservation").unwrap().verification.is_none());
    let season = season::DEFINITION;
    assert!(season.has_pivot() && season.nodes.iter().any(|node| matches!(node.kind, NodeKind::Child { .. })));
    assert!(season.to_string().contains("a child, irreversible"), "{season}");
}
