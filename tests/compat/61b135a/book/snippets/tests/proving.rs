//! The book's chapter on proving a saga: what it shows, run.

#![allow(clippy::panic, reason = "test code")]

// ANCHOR: walk
use book_snippets::{Decision, Gateway, Publication, Slot, Submission, approval, publish, reserve_slot};
use typed_sagas::{decide::State, simulate::explore};

#[test]
fn an_approval_accounts_for_every_effect_whatever_goes_wrong() {
    let submission = || Submission { title: "On sagas".to_owned() };
    let walked = explore(move || approval(submission()))
        .environment(|_| Gateway::default())
        .output::<reserve_slot>(|| Slot(4))
        .output::<publish>(|| Publication(9))
        .signal(Decision::Approve)
        .signal(Decision::Reject { reason: "too short".to_owned() })
        .check("who is not published holds no slot", |end| {
            !matches!(end.state, State::Refused | State::Cancelled) || end.world.keys().is_empty()
        })
        .faults(2)
        .run();
    let summary = walked.unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 1_000 && summary.ends.len() > 4, "{summary}");
}
// ANCHOR_END: walk

mod one_line {
    use typed_sagas::{Made, PlainFailure, Saga, StepCx, UndoCx, saga, simulate::explore, step};

    #[step(compensable(undo = release_seat), idempotent)]
    async fn reserve_seat(_cx: &StepCx, _city: &str) -> Result<u32, PlainFailure> {
        Ok(17)
    }

    async fn release_seat(_cx: &UndoCx, _city: &str, _seat: Made<'_, u32>) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "travel desk")]
    async fn trip(cx: &mut Saga, city: String) -> Result<u32, PlainFailure> {
        let seat = reserve_seat(cx, &city).await?;
        reserve_seat(cx, "home").await?;
        Ok(*seat)
    }

    // ANCHOR: one_line
    #[test]
    fn a_trip_leaves_nothing_behind() {
        explore(|| trip("Lisbon".to_owned())).prove();
    }
    // ANCHOR_END: one_line
}
