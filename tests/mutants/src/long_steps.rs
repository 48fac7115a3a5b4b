//! Sagas with a step that saves checkpoints.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use saga_core::decide::State;
use saga_core::simulate::{End, World};
use saga_core::{PlainFailure, Saga, StepCx, UndoCx, saga, step};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

const ROWS: u32 = 3;

/// The imported rows, each with the key of its call.
#[derive(Default)]
struct Table(Mutex<BTreeSet<(String, u32)>>);

fn with_rows<T>(world: &World, change: impl FnOnce(&mut BTreeSet<(String, u32)>) -> T) -> T {
    change(&mut world.state::<Table>().0.lock().unwrap_or_else(PoisonError::into_inner))
}

#[step(
    compensable(undo = remove_rows, retry(max_attempts = 2)),
    idempotent(key),
    retry(max_attempts = 2),
    checkpoint = u32
)]
pub async fn import(cx: &StepCx<World>, invalid_row: Option<u32>) -> Result<(), PlainFailure> {
    for row in cx.checkpoint::<u32>()?.unwrap_or(0)..ROWS {
        if invalid_row == Some(row) {
            return Err(PlainFailure::refused("the row is invalid"));
        }
        // The service drops a late request under a key that was undone.
        if cx.env().apply(cx.key()) || cx.env().holds(cx.key()) {
            with_rows(cx.env(), |rows| rows.insert((cx.key().to_owned(), row)));
        }
        cx.save_checkpoint(&(row + 1)).await?;
    }
    Ok(())
}

/// Removes the rows up to the checkpoint, and the one that may have followed it.
async fn remove_rows(cx: &UndoCx<World>) -> Result<(), PlainFailure> {
    let done = cx.checkpoint::<u32>()?.unwrap_or(0);
    with_rows(cx.env(), |rows| rows.retain(|(key, row)| key != cx.effect_key() || *row > done));
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[saga(version = 1, owner = "data")]
pub async fn imports(cx: &mut Saga, invalid_row: Option<u32>) -> Result<(), PlainFailure> {
    import(cx, None).await?;
    import(cx, invalid_row).await?;
    Ok(())
}

pub fn leaves_no_rows_after_an_unwind(end: &End) -> bool {
    !matches!(end.state, State::Refused | State::Cancelled) || with_rows(&end.world, |rows| rows.is_empty())
}
