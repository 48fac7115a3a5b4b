//! Fakes that identify records by their IDs, and never see an idempotency key.

use crate::sampling::sampled;
use saga_core::simulate::{Explore, World, explore};
use saga_core::{
    CheckResult, Classify, PlainFailure, Saga, SagaType, Start, StepCx, StepOutput, UndoCx, child, join, new_uuid,
    saga, step, undo,
};

type Reply<T = ()> = Result<T, PlainFailure>;

#[derive(Clone, Copy, PartialEq)]
enum Quirk {
    None,
    FreshId,
    NoDeduplication,
    DeletesAnother,
    RecordsNothing,
}

struct Disks(World, Quirk);

impl Disks {
    async fn put(&self, id: &str) -> Reply {
        let quirk = self.1;
        let id = if quirk == Quirk::FreshId { uuid::Uuid::new_v4().to_string() } else { id.to_owned() };
        let put = move |world: &World| {
            match quirk {
                Quirk::RecordsNothing => return true,
                Quirk::NoDeduplication => world.add(&id),
                _ => drop((world.apply(&id), world.apply(&format!("{id}/quota")))),
            }
            world.holds(&id)
        };
        if self.0.send(put).await.or_unknown()? { Ok(()) } else { Err(PlainFailure::refused("deleted")) }
    }

    async fn delete(&self, id: &str) -> Reply {
        let id = if self.1 == Quirk::DeletesAnother { "another" } else { id }.to_owned();
        self.0.send(move |world| (world.revert(&id), world.revert(&format!("{id}/quota")))).await.map(drop).or_unknown()
    }
}

#[step(compensable(undo = delete), idempotent)]
async fn create(cx: &StepCx<Disks>, id: &str) -> Reply {
    cx.env().put(id).await
}

async fn delete(cx: &UndoCx<Disks>, id: &str, _made: StepOutput<'_, ()>) -> Reply {
    cx.env().delete(id).await
}

#[step(compensable(undo = delete), verifiable(check = find, settle = "10s"), not_idempotent)]
async fn insert(cx: &StepCx<Disks>, id: &str) -> Reply {
    cx.env().put(id).await
}

async fn find(cx: &StepCx<Disks>, id: &str) -> Reply<CheckResult<()>> {
    let id = id.to_owned();
    let exists = cx.env().0.query(move |world| world.holds(&id)).await.or_unknown()?;
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(no_undo, idempotent)]
async fn label(cx: &StepCx<Disks>, id: &str) -> Reply {
    cx.env().put(id).await
}

#[step(compensable(undo = put_back), idempotent)]
async fn resize(cx: &StepCx<Disks>, id: &str) -> Reply {
    cx.env().put(id).await
}

#[step(compensable(undo = put_back), idempotent)]
async fn discard(cx: &StepCx<Disks>, id: &str) -> Reply {
    cx.env().delete(id).await
}

async fn put_back(cx: &UndoCx<Disks>, id: &str, _made: StepOutput<'_, ()>) -> Reply {
    cx.env().put(id).await
}

#[saga(version = 1, owner = "storage")]
async fn disk(cx: &mut Saga) -> Reply {
    let id = new_uuid(cx).await.to_string();
    create(cx, &id).await?;
    label(cx, &id).await?;
    Ok(())
}

#[saga(version = 1, owner = "storage")]
async fn labelled(cx: &mut Saga) -> Reply {
    label(cx, "boot").await?;
    Ok(())
}

#[saga(version = 1, owner = "storage")]
async fn machine(cx: &mut Saga) -> Reply {
    child(cx, disk()).await?;
    join!(cx, { create(cx, "boot").await }, { insert(cx, "swap").await }).await?;
    Ok(())
}

#[saga(version = 1, owner = "storage")]
async fn scratch(cx: &mut Saga) -> Reply {
    create(cx, "scratch").await?;
    resize(cx, "scratch").await?;
    discard(cx, "scratch").await?;
    create(cx, "result").await?;
    Ok(())
}

#[saga(version = 1, owner = "storage")]
async fn shares_an_id(cx: &mut Saga) -> Reply {
    create(cx, "boot").await?;
    let second = create(cx, "boot").await?;
    undo(cx, second).await?;
    Ok(())
}

fn setup<S: SagaType>(start: fn() -> Start<S>, quirk: Quirk) -> Explore<S, Disks> {
    explore(start).environment(move |world| Disks(world.clone(), quirk)).faults(1)
}

#[test]
fn two_steps_may_write_one_record() {
    let summary = setup(disk, Quirk::None).faults(2).prove();
    assert!(summary.ends.contains_key("completed, there: create, label"), "{summary}");
    assert!(summary.ends.contains_key("refused, there: nothing"), "{summary}");
}

#[test]
fn events_reach_records_and_adoption_is_skipped() {
    let summary = setup(disk, Quirk::None).faults(0).everything().walks(100, 1).prove();
    assert!(summary.events.contains_key("report-missing") && summary.skipped.contains(&"adoption"), "{summary}");
}

#[test]
fn children_branches_and_checks_have_their_own_records() {
    let records = |end: &saga_core::simulate::End| !end.state.is_terminal() || [0, 6].contains(&end.world.keys().len());
    sampled(setup(machine, Quirk::None)).with_children().check("all or nothing", records).prove();
}

#[test]
fn an_undo_reverses_a_change_or_a_deletion() {
    setup(scratch, Quirk::None).prove();
}

#[test]
fn doubled_left_and_missing_records_are_found() {
    for (found, expected) in [
        (setup(labelled, Quirk::FreshId).run(), "its attempts use different record IDs"),
        (setup(labelled, Quirk::NoDeduplication).run(), "took effect 2 times"),
        (setup(disk, Quirk::DeletesAnother).run(), "the effect is still there"),
        (setup(disk, Quirk::RecordsNothing).run(), "or with the ID of the record"),
        (setup(shares_an_id, Quirk::None).run(), "the undo of another step has deleted its record"),
    ] {
        let found = found.expect_err(expected);
        assert!(found.fault.contains(expected), "{found}");
    }
}
