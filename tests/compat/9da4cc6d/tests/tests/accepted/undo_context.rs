//! Undos that take an `UndoCx`, which has no ambiguous `key()`, and a `Made`, which states whether the output is known.

use saga_tests::prelude::*;
use typed_sagas::{Made, UndoCx};

#[step(compensable(undo = withdraw), idempotent)]
pub async fn deposit(_cx: &StepCx<Gateway>, name: &String, items: &[u8]) -> Result<Vec<u8>, Refused> {
    Ok([name.as_bytes(), items].concat())
}

pub async fn withdraw(
    cx: &UndoCx<Gateway>,
    _name: &str,
    _items: &[u8],
    made: Made<'_, Vec<u8>>,
) -> Result<(), Refused> {
    match made {
        Made::Known(made) => assert!(!made.is_empty()),
        Made::Unknown => assert!(!cx.effect_key().is_empty()),
    }
    Ok(())
}

#[step(compensable(undo = recall, needs = output), unknown = review, idempotent)]
pub async fn call_in(_cx: &StepCx, name: &str) -> Result<usize, Refused> {
    Ok(name.len())
}

pub async fn recall(cx: &UndoCx, _name: &str, made: &usize) -> Result<(), Refused> {
    assert!(*made > 0 && cx.undo_key() != cx.effect_key());
    Ok(())
}

/// With `needs = output` the output is always known, but the undo may still take it as `Made`.
#[step(compensable(undo = give_back, needs = output), unknown = review, idempotent)]
pub async fn lend(_cx: &StepCx) -> Result<usize, Refused> {
    Ok(1)
}

pub async fn give_back(_cx: &UndoCx, made: Made<'_, usize>) -> Result<(), Refused> {
    assert!(matches!(made, Made::Known(1)));
    Ok(())
}

/// A generic undo that several steps share.
pub async fn nothing_to_do<E, T>(_cx: &StepCx<E>, _made: Option<&T>) -> Result<(), Refused> {
    Ok(())
}

#[step(compensable(undo = nothing_to_do), idempotent)]
pub async fn hum(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}

#[step(compensable(undo = nothing_to_do), idempotent)]
pub async fn sing(_cx: &StepCx) -> Result<String, Refused> {
    Ok(String::new())
}
