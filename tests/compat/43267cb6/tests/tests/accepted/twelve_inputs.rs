//! A step and a saga with twelve inputs, which is the maximum.

use saga_tests::prelude::*;

#[step(compensable(undo = take_away), idempotent)]
pub async fn add(
    _cx: &StepCx,
    a: u8,
    b: u8,
    c: u8,
    d: u8,
    e: u8,
    f: u8,
    g: u8,
    h: u8,
    i: u8,
    j: u8,
    k: u8,
    l: &str,
) -> Result<usize, Refused> {
    Ok([a, b, c, d, e, f, g, h, i, j, k].len() + l.len())
}

pub async fn take_away(
    _cx: &StepCx,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: u8,
    _: &str,
    _made: Option<&usize>,
) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn sum(
    cx: &mut Saga,
    a: u8,
    b: u8,
    c: u8,
    d: u8,
    e: u8,
    f: u8,
    g: u8,
    h: u8,
    i: u8,
    j: u8,
    k: u8,
    l: String,
) -> Result<usize, StepError<Refused>> {
    Ok(*add(cx, a, b, c, d, e, f, g, h, i, j, k, &l).await?)
}
