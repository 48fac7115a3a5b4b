//! Blob stores: an export that is streamed in constant memory.

// ANCHOR: saga
use typed_sagas::blobs::{Blob, BlobError};
use typed_sagas::{Saga, StepCx, StepError, saga, step};

#[saga(version = 1, owner = "reporting")]
pub async fn monthly_export(cx: &mut Saga, lines: u32) -> Result<(Blob, u64), StepError<BlobError>> {
    let file = export(cx, lines).await?.into_inner();
    let counted = count_lines(cx, &file).await?.into_inner();
    Ok((file, counted))
}

#[step(read_only, idempotent, timeout = "10m")]
pub async fn export(cx: &StepCx, lines: u32) -> Result<Blob, BlobError> {
    let mut file = cx.write_blob()?;
    for line in 0..lines {
        file.write(format!("{line:099}\n").as_bytes()).await?;
    }
    file.finish().await
}

#[step(read_only, idempotent, timeout = "10m")]
pub async fn count_lines(cx: &StepCx, file: &Blob) -> Result<u64, BlobError> {
    let (mut file, mut lines) = (cx.read_blob(file).await?, 0);
    while let Some(piece) = file.next().await? {
        lines += piece.iter().filter(|byte| **byte == b'\n').count() as u64;
    }
    Ok(lines)
}
// ANCHOR_END: saga

#[cfg(test)]
mod tests {
    use super::*;
    use object_store::local::LocalFileSystem;
    use std::sync::Arc;
    use typed_sagas::blobs::{Blobs, ObjectBlobs};
    use typed_sagas::{Defaults, Engine, RunOutcome, SqliteStore, simulate::explore};

    #[tokio::test]
    async fn an_export_streams_through_each_blob_store() -> Result<(), Box<dyn std::error::Error>> {
        let folder = tempfile::tempdir()?;
        let store = SqliteStore::open(folder.path().join("runs.db"))?;
        // ANCHOR: table
        let builder = Engine::builder(Arc::new(store.clone()), ()).defaults(Defaults::V1);
        let builder = builder.blobs(Blobs::new(store.clone()));
        // ANCHOR_END: table
        // ANCHOR: objects
        let objects =
            Arc::new(LocalFileSystem::new_with_prefix(folder.path())?.with_fsync(true).with_automatic_cleanup(true));
        let blobs = Blobs::new(ObjectBlobs::new(objects, "blobs")).above(64 << 10);
        // ANCHOR_END: objects
        let with_objects = Engine::builder(Arc::new(store.clone()), ()).defaults(Defaults::V1).blobs(blobs);
        for builder in [builder, with_objects] {
            let engine = builder.saga::<monthly_export>().start().await?;
            let outcome = engine.start(monthly_export(50_000)).await?.outcome().await?;
            let RunOutcome::Completed((file, 50_000)) = outcome else { panic!("{outcome:?}") };
            let first = engine.read_blob(&file).await?.next().await?.ok_or("the blob is empty")?;
            assert_eq!((file.size(), first.len()), (5_000_000, typed_sagas::blobs::PIECE));
            engine.stop(std::time::Duration::ZERO).await;
        }
        Ok(())
    }

    #[tokio::test]
    async fn a_folder_is_a_blob_store() -> Result<(), Box<dyn std::error::Error>> {
        let folder = tempfile::tempdir()?;
        typed_sagas::blobs::conformance::check(&ObjectBlobs::new(
            Arc::new(LocalFileSystem::new_with_prefix(folder.path())?),
            "a/b",
        ))
        .await;
        Ok(())
    }

    #[test]
    fn blobs_and_large_payloads_survive_faults() {
        // With a threshold of 20 bytes, even the reference to the blob counts as a large payload.
        let summary = explore(|| monthly_export(3)).blobs(20).prove();
        assert!(summary.ends.contains_key("completed, there: nothing"), "{summary}");
    }
}
