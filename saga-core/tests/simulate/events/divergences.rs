//! Deploys and rollbacks to code that asks for another call than the one that is open in the journal.

use super::*;
use saga_core::simulate::explore;
use saga_core::time::hours;
use saga_core::{CallNumber, join, sleep};

macro_rules! release {
    ($name:ident, fee = $fee:literal) => {
        mod $name {
            use super::*;

            const FEE: u64 = $fee;

            #[step(read_only, idempotent)]
            pub async fn has_fee(_cx: &StepCx) -> Result<bool, PlainFailure> {
                Ok(FEE > 0)
            }

            /// Returns the release of the worker that executes it.
            #[step(no_undo, idempotent, retry(max_attempts = 3, initial_interval = "1h", max_interval = "1h"))]
            pub async fn bill(cx: &StepCx, cents: u64, is_busy: bool) -> Result<String, PlainFailure> {
                if is_busy && cx.attempt() == 1 {
                    return Err(PlainFailure::transient(format!("cannot bill {cents} yet")));
                }
                Ok(stringify!($name).to_owned())
            }

            /// The new release replays the journals of the old one, but not the other way round.
            #[saga(version = 1, owner = "shop")]
            pub async fn invoice(cx: &mut Saga, busy_call: u32) -> Result<(), PlainFailure> {
                sleep(cx, hours(1)).await;
                let fee = if *has_fee(cx).await? { FEE } else { 0 };
                join!(cx, { bill(cx, 100 + fee, busy_call == 2).await }, { bill(cx, 200, busy_call == 3).await })
                    .await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
                if FEE > 0 {
                    charge(cx).await?;
                }
                signal::<Paid>(cx).forever().await;
                Ok(())
            }
        }
    };
}

release!(old, fee = 0);
release!(new, fee = 5);

/// A retry of call 2 reveals the divergence by its outcome. A retry of call 3 is in flight when the replay gets there.
#[test]
fn an_old_worker_records_its_attempt_before_it_quarantines_the_run() {
    for call in [2, 3] {
        let invoice = explore(move || new::invoice(call)).environment(World::clone).faults(0);
        let (_, billed_by) = observe(invoice.deploy_from(move || old::invoice(call)), move |end| {
            let output = |call| end.run.step(CallNumber(call))?.output();
            let has_fee: bool = output(1)?.read().ok()?;
            output(call).filter(|_| has_fee)?.read::<String>().ok()
        });
        assert_eq!(Vec::from_iter(billed_by), ["new", "old"], "call {call}");
    }
}

#[test]
fn a_step_in_place_of_an_open_wait_is_blamed_on_the_deploy() {
    let found = explore(new::sale).deploy_from(old::sale).signal(Paid).faults(0).events(0).run().unwrap_err();
    assert!(found.fault.contains("the journal has a wait for `Paid`, but the body asks for `charge`"), "{found}");
    assert!(found.fault.contains("or the deploy has changed"), "{found}");
}
