//! The undo of a step that returns `()` leaves out the output.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Harness, outcome};
use saga_core::{Done, RunOutcome, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};
use saga_sqlite::{SqliteStore, SqliteTransaction};

async fn send(cx: &UndoCx<FakeRemote>, request: &str) -> Result<(), RemoteError> {
    cx.env().act(request.to_owned().leak(), cx.undo_key(), -1).await.map(drop)
}

#[step(compensable(undo = move_back), idempotent)]
pub async fn shift(_cx: &StepCx<FakeRemote>, _from: u32, _to: u32) -> Result<(), RemoteError> {
    Ok(())
}

async fn move_back(cx: &UndoCx<FakeRemote>, from: u32, to: u32) -> Result<(), RemoteError> {
    send(cx, &format!("move from {to} to {from}")).await
}

#[step(compensable(undo = unlock), idempotent)]
pub async fn lock(_cx: &StepCx<FakeRemote>, _door: &str) -> Result<(), RemoteError> {
    Ok(())
}

#[step(compensable(undo = unlock), idempotent)]
#[expect(clippy::ptr_arg, reason = "the undo takes this as `&str`")]
pub async fn bolt(_cx: &StepCx<FakeRemote>, _door: &String) -> Result<(), RemoteError> {
    Ok(())
}

async fn unlock(cx: &UndoCx<FakeRemote>, door: &str) -> Result<(), RemoteError> {
    send(cx, &format!("unlock {door}")).await
}

#[step(compensable(undo = disarm), idempotent)]
pub async fn arm(_cx: &StepCx<FakeRemote>, _locked: &Done<lock>) -> Result<(), RemoteError> {
    Ok(())
}

async fn disarm(cx: &UndoCx<FakeRemote>, output: StepOutput<'_, ()>) -> Result<(), RemoteError> {
    send(cx, &format!("disarm {output:?}")).await
}

#[saga(version = 1, owner = "shop")]
pub async fn close(cx: &mut Saga, back: String) -> Result<(), Failed> {
    shift(cx, 1, 2).await?;
    let locked = lock(cx, "front").await?;
    bolt(cx, &back).await?;
    arm(cx, &locked).await?;
    Err(StepError::Failed(RemoteError::Busy))
}

#[tokio::test(start_paused = true)]
async fn a_single_parameter_gets_the_input_unless_it_has_the_type_of_the_output() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<close>().start().await.unwrap();
    assert!(matches!(outcome!(engine.start(close("back".to_owned())).await.unwrap()), RunOutcome::Refused(_)));
    assert_eq!(harness.remote.sent(), ["disarm Known(())", "unlock back", "unlock front", "move from 2 to 1"]);
}

/// These only have to compile.
pub mod signatures {
    use super::*;

    type Db = SqliteStore;
    type Tx = SqliteTransaction;

    #[step(transactional, compensable(undo = delete))]
    pub async fn insert(_cx: &StepCx<Db>, tx: &mut Tx, item: &str) -> Result<(), RemoteError> {
        tx.execute("INSERT INTO items VALUES (?1)", [item]).map(drop).map_err(|_| RemoteError::Busy)
    }

    async fn delete(_cx: &UndoCx<Db>, tx: &mut Tx, item: &str) -> Result<(), RemoteError> {
        tx.execute("DELETE FROM items WHERE name = ?1", [item]).map(drop).map_err(|_| RemoteError::Busy)
    }

    #[step(transactional, compensable(undo = rename_back))]
    pub async fn rename(_cx: &StepCx<Db>, tx: &mut Tx, old: &str, new: &str) -> Result<(), RemoteError> {
        tx.execute("UPDATE items SET name = ?2 WHERE name = ?1", [old, new]).map(drop).map_err(|_| RemoteError::Busy)
    }

    async fn rename_back(_cx: &UndoCx<Db>, tx: &mut Tx, old: &str, new: &str) -> Result<(), RemoteError> {
        tx.execute("UPDATE items SET name = ?1 WHERE name = ?2", [old, new]).map(drop).map_err(|_| RemoteError::Busy)
    }

    #[step(transactional, compensable(undo = clear))]
    pub async fn append(_cx: &StepCx<Db>, tx: &mut Tx, item: &str) -> Result<(), RemoteError> {
        tx.execute("INSERT INTO items VALUES (?1)", [item]).map(drop).map_err(|_| RemoteError::Busy)
    }

    async fn clear(_cx: &UndoCx<Db>, tx: &mut Tx, _output: &()) -> Result<(), RemoteError> {
        tx.execute("DELETE FROM items", []).map(drop).map_err(|_| RemoteError::Busy)
    }

    #[step(compensable(undo = ignore_option), idempotent)]
    #[expect(clippy::ptr_arg, reason = "such an input makes the macro wrap the undo in a closure")]
    pub async fn greet(_cx: &StepCx, _name: &String) -> Result<(), RemoteError> {
        Ok(())
    }

    async fn ignore_option<T>(_cx: &UndoCx, _output: Option<&T>) -> Result<(), RemoteError> {
        Ok(())
    }

    /// `&T` could be the input or the output. With `needs = output`, it is the output.
    #[step(compensable(undo = ignore_reference, needs = output), unknown = review, idempotent)]
    pub async fn wave(_cx: &StepCx, _hand: &u8) -> Result<(), RemoteError> {
        Ok(())
    }

    async fn ignore_reference<T>(_cx: &UndoCx, _output: &T) -> Result<(), RemoteError> {
        Ok(())
    }
}
