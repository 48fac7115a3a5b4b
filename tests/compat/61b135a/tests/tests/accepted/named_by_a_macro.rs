//! One saga per type, each named by a macro; and results behind an alias.

use saga_tests::prelude::*;

/// As many programs have it.
pub type Result<T, E = Refusal> = std::result::Result<T, E>;

macro_rules! publishes {
    ($name:ident, $input:ident: $type:ty) => {
        #[saga(version = 1, owner = "me")]
        pub async fn $name(cx: &mut Saga, $input: $type) -> Result<()> {
            let slot = reserve(cx, $input.into()).await?;
            publish_reserved(cx, slot).await?;
            Ok(())
        }
    };
}

publishes!(of_a_number, number: u32);
publishes!(of_a_letter, letter: u8);

#[step(read_only, idempotent)]
pub async fn count(_cx: &StepCx<Gateway>, of: &str) -> Result<usize, Refused> {
    Ok(of.len())
}

#[saga(version = 1, owner = "me")]
pub async fn counts(cx: &mut Saga, of: String) -> Result<usize> {
    Ok(count(cx, &of).await?.into_inner())
}

macro_rules! reports {
    ($name:ident, $given:ty, $other:ty) => {
        #[step(may_stay, idempotent)]
        pub async fn $name(_cx: &StepCx<Gateway>, _given: $given, _other: $other) -> Result<(), Refused> {
            Ok(())
        }
    };
}

reports!(report_a_slot, &Done<reserve>, &str);

#[saga(version = 1, owner = "me")]
pub async fn reported(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    report_a_slot(cx, &slot, "taken").await?;
    Ok(())
}
