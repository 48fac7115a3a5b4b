//! The names of earlier releases give the same fingerprint and journal as the current ones, without a warning.
#![deny(deprecated)]

use crate::harness::{Harness, outcome};
use typed_sagas::SagaType;
use typed_sagas::prelude::*;

pub mod former {
    use typed_sagas::{Found, Limit, Made, again, prelude::*, show_state};

    const BANK: Limit = Limit::named("bank").at_once(2);

    #[step(
        compensable(undo = void, until = "7d"),
        verifiable(check = find, settle = "0s"),
        idempotent(key, remembered = "1h"),
        retry(times = 4, base = "1s", cap = "9s"),
        worth(amount = cents, currency = "EUR"),
        limit = BANK
    )]
    pub async fn hold(cx: &StepCx, cents: u64) -> Result<u64, PlainFailure> {
        std::hint::black_box(cx.key());
        Ok(cents)
    }

    async fn void(cx: &UndoCx, _hold: Made<'_, u64>) -> Result<(), PlainFailure> {
        std::hint::black_box(cx.effect_key());
        Ok(())
    }

    async fn find(_cx: &StepCx) -> Result<Found<u64>, PlainFailure> {
        use typed_sagas::Found::NotApplied;
        Ok(NotApplied)
    }

    #[step(may_stay, idempotent)]
    pub async fn mail(_cx: &StepCx) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "shop", deadline = "1d", alone(cents), keeps(hold))]
    pub async fn bill(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
        show_state::<u64>(cx, cents).await;
        if cents == 0 {
            return Ok(());
        }
        hold(cx, cents).await?;
        mail(cx).await?;
        sleep(cx, seconds(1)).await;
        again(cx, bill(0)).await
    }
}

pub mod current {
    use typed_sagas::{CheckResult, Limit, StepOutput, continue_as_new, prelude::*, publish_state};

    const BANK: Limit = Limit::named("bank").max_concurrent(2);

    #[step(
        compensable(undo = void, expires_after = "7d"),
        verifiable(check = find, settle = "0s"),
        idempotent(key, ttl = "1h"),
        retry(max_attempts = 4, initial_interval = "1s", max_interval = "9s"),
        amount(value = cents, currency = "EUR"),
        limit = BANK
    )]
    pub async fn hold(cx: &StepCx, cents: u64) -> Result<u64, PlainFailure> {
        std::hint::black_box(cx.key());
        Ok(cents)
    }

    async fn void(cx: &UndoCx, _hold: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
        std::hint::black_box(cx.effect_key());
        Ok(())
    }

    async fn find(_cx: &StepCx) -> Result<CheckResult<u64>, PlainFailure> {
        use typed_sagas::CheckResult::NotApplied;
        Ok(NotApplied)
    }

    #[step(no_undo, idempotent)]
    pub async fn mail(_cx: &StepCx) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "shop", deadline = "1d", exclusive(cents), keeps(hold))]
    pub async fn bill(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
        publish_state::<u64>(cx, cents).await;
        if cents == 0 {
            return Ok(());
        }
        hold(cx, cents).await?;
        mail(cx).await?;
        sleep(cx, seconds(1)).await;
        continue_as_new(cx, bill(0)).await
    }
}

#[tokio::test(start_paused = true)]
async fn both_spellings_give_the_same_fingerprint_and_journal() {
    macro_rules! journal {
        ($module:ident, $id:ident, $state:ident) => {{
            let harness = Harness::new();
            let engine = harness.worker().saga::<$module::bill>().start().await.unwrap();
            let run = engine.start($module::bill(5)).await.unwrap();
            assert_eq!(outcome!(run), RunOutcome::Completed(()));
            assert_eq!(run.$state::<u64>().await.unwrap(), Some(0));
            let rows = saga_core::store::Store::journal(&*harness.store, run.$id(), 0, 99).await.unwrap();
            rows.iter().map(|row| without_ids(std::str::from_utf8(&row.body).unwrap())).collect::<Vec<_>>()
        }};
    }
    assert_eq!(former::bill::DEFINITION.fingerprint(), current::bill::DEFINITION.fingerprint());
    assert_eq!(journal!(former, run, shown_state), journal!(current, id, published_state));
}

/// Removes the random IDs of runs and workers from a journal entry.
fn without_ids(entry: &str) -> String {
    entry.split(['"', '/']).filter(|text| text.parse::<RunId>().is_err()).collect()
}

#[test]
fn the_setters_of_retry_set_the_released_fields() {
    let retry = Retry::ONCE.max_attempts(3).initial_interval(seconds(2)).factor(4.0).max_interval(seconds(9));
    assert_eq!(retry.jitter(true), Retry { times: 3, base: seconds(2), factor: 4.0, cap: seconds(9), jitter: true });
}

mod own {
    pub(super) struct CheckResult(pub(super) StepOutput);
    pub(super) struct StepOutput;
}

// These names would be ambiguous if the prelude had them too.
use own::*;
const _: StepOutput = CheckResult(StepOutput).0;
