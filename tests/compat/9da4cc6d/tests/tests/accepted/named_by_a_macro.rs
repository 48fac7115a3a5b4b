//! Sagas and steps that `macro_rules!` generates, and a type alias for `Result`.

use saga_tests::prelude::*;

/// The usual crate-level alias.
pub type Result<T, E = Refusal> = std::result::Result<T, E>;

macro_rules! publishing_saga {
    ($name:ident, $input:ident: $type:ty) => {
        #[saga(version = 1, owner = "me")]
        pub async fn $name(cx: &mut Saga, $input: $type) -> Result<()> {
            let slot = reserve(cx, $input.into()).await?;
            publish_reserved(cx, slot).await?;
            Ok(())
        }
    };
}

publishing_saga!(publish_u32, number: u32);
publishing_saga!(publish_u8, byte: u8);

#[step(read_only, idempotent)]
pub async fn count(_cx: &StepCx<Gateway>, text: &str) -> Result<usize, Refused> {
    Ok(text.len())
}

#[saga(version = 1, owner = "me")]
pub async fn counts(cx: &mut Saga, text: String) -> Result<usize> {
    Ok(count(cx, &text).await?.into_inner())
}

macro_rules! reporting_step {
    ($name:ident, $given:ty, $other:ty) => {
        #[step(may_stay, idempotent)]
        pub async fn $name(_cx: &StepCx<Gateway>, _given: $given, _other: $other) -> Result<(), Refused> {
            Ok(())
        }
    };
}

reporting_step!(report_a_slot, &Done<reserve>, &str);

#[saga(version = 1, owner = "me")]
pub async fn reported(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    report_a_slot(cx, &slot, "taken").await?;
    Ok(())
}
