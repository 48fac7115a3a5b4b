//! Well-known macros are accepted anywhere, including in loops and after the pivot. Unknown macros are accepted where
//! no rule depends on their expansion.

use saga_tests::prelude::*;

macro_rules! doubled {
    ($value:expr) => {
        $value * 2
    };
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<String, Refusal> {
    assert!(!ids.is_empty(), "none");
    for id in &ids {
        let twice = doubled!(*id);
        tracing::info!(id, ?ids, twice = %twice, "checking {}", id);
        let found = look(cx).await.map(|found| *found);
        if !matches!(found, Ok(true)) {
            continue;
        }
    }
    reserve(cx, vec![1, 2].len() as u64).await?;
    publish_any(cx).await?;
    loop {
        println!("{:?}", dbg!(&ids));
        debug_assert_eq!(ids.len(), ids.len());
        tracing::debug!(count = ?ids.len());
        if announce(cx).await.is_ok() {
            break;
        }
    }
    Ok(format!("{ids:?}"))
}

#[saga(version = 1, owner = "me")]
pub async fn values_after_the_pivot(cx: &mut Saga, id: u64) -> Result<String, Refusal> {
    publish(cx, id).await?;
    metrics::counter!("published", "id" => format!("{id}")).increment(doubled!(1));
    Ok(uuid::uuid!("00000000-0000-4000-8000-000000000001").to_string())
}

#[saga(version = 1, owner = "me")]
pub async fn unknown_macro_in_a_closure(cx: &mut Saga, id: u64) -> Result<bool, Refusal> {
    publish(cx, id).await?;
    let is_traced = || tracing::enabled!(tracing::Level::TRACE);
    Ok(is_traced())
}

// macro_rules! info { () => { return } }

macro_rules! audit {
    ($id:expr) => {
        if !($id > 9 && $id % 2 == 0) {
            tracing::info!(id = ?$id)
        }
    };
}

macro_rules! cents (($euros:expr) => ($euros * 100));

macro_rules! log {
    ($id:expr) => {
        (0..$id).for_each(|id| {
            if id == 3 {
                return;
            }
            println!("{id}");
        })
    };
}

#[saga(version = 1, owner = "me")]
pub async fn local_macros_that_cannot_return(cx: &mut Saga, id: u64) -> Result<u64, Refusal> {
    publish(cx, id).await?;
    audit!(id);
    log!(id);
    Ok(cents!(id))
}
