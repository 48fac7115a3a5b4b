//! The README's saga, and a few more steps. All have the default timeout of 30 seconds.

use super::clients::{Api, find, remove, send_keyed, send_plain};
use super::provider::{Request, undo, write};
use saga_core::time::seconds;
use saga_core::{Done, PlainFailure, Saga, StepCx, child, continue_as_new, first, part, saga, sleep, step};
use serde::{Deserialize, Serialize};

/// The effects of [`Work::Trip`].
pub(super) const PAID_TRIP: [&str; 3] = ["charge-1", "confirm-1", "seat-1"];

/// Returns all requests that [`Work::Trip`] can send.
pub(super) fn trip_requests() -> [Request; 5] {
    [write("seat-1"), write("charge-1"), write("confirm-1"), undo("charge-1"), undo("seat-1")]
}

#[step(compensable(undo = remove), provisional, idempotent(key))]
pub(super) async fn reserve_seat(cx: &StepCx<Api>, booking: &str) -> Result<(), PlainFailure> {
    send_keyed(cx, &format!("seat-{booking}")).await
}

#[step(compensable(undo = remove), idempotent(key), once(payment = booking))]
pub(super) async fn charge(cx: &StepCx<Api>, booking: &str) -> Result<(), PlainFailure> {
    send_keyed(cx, &format!("charge-{booking}")).await
}

#[step(irreversible, idempotent(key))]
pub(super) async fn confirm(
    cx: &StepCx<Api>,
    booking: &str,
    _seat: Done<reserve_seat>,
    _paid: Done<charge>,
) -> Result<(), PlainFailure> {
    send_keyed(cx, &format!("confirm-{booking}")).await
}

#[saga(version = 1, owner = "travel")]
pub(super) async fn trip(cx: &mut Saga, booking: String) -> Result<(), PlainFailure> {
    let seat = reserve_seat(cx, &booking).await?;
    let paid = charge(cx, &booking).await?;
    confirm(cx, &booking, seat, paid).await?;
    Ok(())
}

#[step(compensable(undo = remove), idempotent(key))]
pub(super) async fn create_database(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "database").await
}

#[step(compensable(undo = remove), verifiable(check = find, settle = "5s"), idempotent(key))]
pub(super) async fn create_checked_database(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "database").await
}

#[step(compensable(undo = remove), verifiable(check = find, settle = "0s"), not_idempotent)]
pub(super) async fn launch_machine(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_plain(cx, "machine").await
}

#[step(irreversible, verifiable(check = find, settle = "60s"), not_idempotent)]
pub(super) async fn send_wire(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_plain(cx, "wire").await
}

#[step(irreversible, verifiable(check = find, settle = "5s"), idempotent(key))]
pub(super) async fn issue_ticket(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "ticket").await
}

#[step(irreversible, idempotent(key), retriable)]
pub(super) async fn send_mail(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "mail").await
}

/// Declares as many attempts as `Defaults::V0` would give it, so only the declaration tells the two apart.
#[step(compensable(undo = remove, retry(max_attempts = 8)), idempotent(key), retry(max_attempts = 5))]
pub(super) async fn hold_room(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "room").await
}

/// The steps that a run performs.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) enum Work {
    Trip,
    Database,
    CheckedDatabase,
    Machine,
    Wire,
    Ticket,
    Mail,
    RoomAndTicket,
}

#[part]
async fn perform(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    match work {
        Work::Trip => {
            let seat = reserve_seat(cx, "1").await?;
            let paid = charge(cx, "1").await?;
            confirm(cx, "1", seat, paid).await?;
        }
        Work::Database => {
            create_database(cx).await?;
        }
        Work::CheckedDatabase => {
            create_checked_database(cx).await?;
        }
        Work::Machine => {
            launch_machine(cx).await?;
        }
        Work::Wire => {
            send_wire(cx).await?;
        }
        Work::Ticket => {
            issue_ticket(cx).await?;
        }
        Work::Mail => {
            send_mail(cx).await?;
        }
        Work::RoomAndTicket => {
            hold_room(cx).await?;
            issue_ticket(cx).await?;
        }
    }
    Ok(())
}

/// The kind of run that performs the work. Moving steps from one to another must keep every guarantee.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Place {
    Root,
    Child,
    LaterTurn,
    Exclusive,
}

impl Place {
    pub(super) const ALL: [Place; 4] = [Place::Root, Place::Child, Place::LaterTurn, Place::Exclusive];
}

#[saga(version = 1, owner = "travel", parts(perform))]
pub(super) async fn in_root(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    perform(cx, work).await
}

#[saga(version = 1, owner = "travel")]
pub(super) async fn in_child(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    child(cx, in_root(work)).await?;
    Ok(())
}

#[saga(version = 1, owner = "travel", parts(perform))]
pub(super) async fn in_later_turn(cx: &mut Saga, work: Work, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, in_later_turn(work, false)).await;
    }
    perform(cx, work).await
}

#[saga(version = 1, owner = "travel", exclusive(account), parts(perform))]
pub(super) async fn under_exclusive(cx: &mut Saga, work: Work, account: u32) -> Result<(), PlainFailure> {
    let _ = account;
    perform(cx, work).await
}

#[saga(version = 1, owner = "travel")]
pub(super) async fn database(cx: &mut Saga) -> Result<(), PlainFailure> {
    create_database(cx).await?;
    Ok(())
}

/// Unlike [`in_child`], it can be cancelled while its child is running.
#[saga(version = 1, owner = "travel")]
pub(super) async fn parent_of_database(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, database()).await?;
    Ok(())
}

/// Goes on without the database if its creation takes more than 40 seconds.
#[saga(version = 1, owner = "travel")]
pub(super) async fn race(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(
        cx,
        {
            create_database(cx).await?;
            Ok(())
        },
        {
            sleep(cx, seconds(40)).await;
            Ok(())
        },
    )
    .await
}
