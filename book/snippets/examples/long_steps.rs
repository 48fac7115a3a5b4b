//! A long step: an import that reports its progress, and resumes from a checkpoint.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use typed_sagas::{PlainFailure, Saga, StepCx, UndoCx, saga, step};

/// A table whose rows are tagged with their import.
#[derive(Debug, Clone, Default)]
pub struct Warehouse(Arc<Mutex<BTreeSet<(String, u64)>>>);

impl Warehouse {
    fn rows(&self) -> MutexGuard<'_, BTreeSet<(String, u64)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn upsert(&self, tag: &str, rows: Range<u64>) -> Result<(), PlainFailure> {
        if rows.contains(&5_000) {
            return Err(PlainFailure::refused("the table is full"));
        }
        self.rows().extend(rows.map(|row| (tag.to_owned(), row)));
        Ok(())
    }

    async fn delete_tagged(&self, tag: &str) -> Result<(), PlainFailure> {
        self.rows().retain(|(known, _)| known != tag);
        Ok(())
    }
}

// ANCHOR: import
#[step(compensable(undo = remove_rows), idempotent(key), timeout = "2h", heartbeat = "30s", checkpoint = u64)]
pub async fn import(cx: &StepCx<Warehouse>, rows: u64) -> Result<(), PlainFailure> {
    let mut done: u64 = cx.checkpoint()?.unwrap_or(0);
    while done < rows {
        let end = rows.min(done + 1_000);
        cx.env().upsert(cx.key(), done..end).await?;
        done = end;
        cx.report_progress(format!("{done} of {rows} rows"));
        cx.save_checkpoint(&done).await?;
    }
    Ok(())
}

async fn remove_rows(cx: &UndoCx<Warehouse>) -> Result<(), PlainFailure> {
    cx.env().delete_tagged(cx.effect_key()).await
}
// ANCHOR_END: import

#[saga(version = 1, owner = "data")]
pub async fn load(cx: &mut Saga, rows: u64) -> Result<(), PlainFailure> {
    import(cx, rows).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use typed_sagas::testing::{TestCx, body};

    #[tokio::test]
    async fn the_import_resumes_from_its_checkpoint() -> Result<(), PlainFailure> {
        let test = TestCx::new(Warehouse::default());
        let call = test.call(|cx| import(cx, 2_500)).with_checkpoint(&2_000_u64);
        let _imported = call.run().await?;
        assert_eq!(call.checkpoint::<u64>(), Some(2_500));
        assert_eq!(call.progress().as_deref(), Some("2500 of 2500 rows"));
        assert_eq!(test.env().rows().len(), 500);
        Ok(())
    }

    #[tokio::test]
    async fn a_refusal_after_a_checkpoint_leaves_a_possible_effect() {
        let call = TestCx::new(Warehouse::default()).call(|cx| import(cx, 9_000));
        assert!(call.run().await.is_err() && call.has_possible_effect());
    }

    #[test]
    fn the_test_of_a_body_undoes_such_a_step_too() {
        let warehouse = Warehouse::default();
        let _ = body(load(9_000)).environment(warehouse.clone()).run();
        assert!(warehouse.rows().is_empty());
    }

    #[step(no_undo, idempotent, checkpoint = String)]
    async fn save_text(cx: &StepCx, bytes: usize) -> Result<(), PlainFailure> {
        cx.save_checkpoint(&"x".repeat(bytes - "\"\"".len())).await
    }

    #[step(no_undo, idempotent, checkpoint = String)]
    async fn save_another_type(cx: &StepCx) -> Result<(), PlainFailure> {
        cx.save_checkpoint(&7_u8).await
    }

    #[step(no_undo, idempotent)]
    async fn save_undeclared(cx: &StepCx) -> Result<(), PlainFailure> {
        cx.save_checkpoint(&7_u8).await
    }

    #[tokio::test]
    async fn an_invalid_checkpoint_is_an_error() {
        let test = TestCx::new(());
        assert!(test.call(|cx| save_text(cx, 16_384)).run().await.is_ok());
        for (error, expected) in [
            (test.call(|cx| save_text(cx, 16_385)).run().await.err(), "the limit is 16384"),
            (test.call(save_another_type).run().await.err(), "but uses a `u8`"),
            (test.call(save_undeclared).run().await.err(), "declares `checkpoint = u8`"),
        ] {
            assert!(error.as_ref().is_some_and(|error| error.to_string().contains(expected)), "{error:?}");
        }
    }
}
