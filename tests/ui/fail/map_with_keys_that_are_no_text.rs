#![deny(deprecated)]

use saga_tests::prelude::*;
use std::collections::BTreeMap;

#[step(no_undo, idempotent)]
pub async fn seat(_cx: &StepCx<Gateway>, _seats: &BTreeMap<(u8, u8), String>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
