//! The simulator tests that the book shows.

// ANCHOR: approval
use book_snippets::{Decision, Gateway, Publication, Slot, Submission, approval, publish, reserve_slot};
use typed_sagas::{decide::State, simulate::explore};

#[test]
fn an_approval_leaves_nothing_behind_under_faults() {
    let submission = || Submission { title: "On sagas".to_owned() };
    let explored = explore(move || approval(submission()))
        .environment(|_| Gateway::default())
        .output::<reserve_slot>(|| Slot(4))
        .output::<publish>(|| Publication(9))
        .signal(Decision::Approve)
        .signal(Decision::Reject { reason: "too short".to_owned() })
        .check("an unpublished submission holds no slot", |end| {
            !matches!(end.state, State::Refused | State::Cancelled) || end.world.keys().is_empty()
        })
        .everything()
        .faults(1)
        .run();
    let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
    assert!(summary.schedules > 1_000 && summary.ends.len() > 4, "{summary}");
    assert!(summary.skipped.is_empty(), "{summary}");
}
// ANCHOR_END: approval

mod one_line {
    use typed_sagas::{Made, PlainFailure, Saga, StepCx, UndoCx, saga, simulate::explore, step};

    #[step(compensable(undo = release_seat), idempotent)]
    async fn reserve_seat(_cx: &StepCx, _city: &str) -> Result<u32, PlainFailure> {
        Ok(17)
    }

    async fn release_seat(_cx: &UndoCx, _city: &str, _seat: Made<'_, u32>) -> Result<(), PlainFailure> {
        Ok(())
    }

    #[saga(version = 1, owner = "travel")]
    async fn trip(cx: &mut Saga, city: String) -> Result<u32, PlainFailure> {
        let seat = reserve_seat(cx, &city).await?;
        reserve_seat(cx, "home").await?;
        Ok(*seat)
    }

    // ANCHOR: one_line
    #[test]
    fn a_trip_leaves_nothing_behind() {
        explore(|| trip("Lisbon".to_owned())).everything().faults(1).prove();
    }
    // ANCHOR_END: one_line
}
