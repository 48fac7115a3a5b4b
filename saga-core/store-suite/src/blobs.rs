//! Conformance checks for blob stores.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use saga_model::run::{RunId, Timestamp};
use saga_store::blobs::{BlobStore, PIECE};

/// Checks an empty blob store.
///
/// # Panics
/// Panics if it violates the contract of [`BlobStore`].
pub async fn check(store: &dyn BlobStore) {
    let (one, other, digest) = (RunId::fresh(), RunId::fresh(), "ab".repeat(32));
    let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(PIECE + 99).collect();
    assert_eq!(store.owners().await.unwrap(), [], "an empty store must have no owners");
    for (run, digest, bytes) in
        [(one, &digest, &bytes), (one, &digest, &bytes), (one, &"cd".repeat(32), &Vec::new()), (other, &digest, &bytes)]
    {
        store.put(run, digest, bytes.clone()).await.unwrap();
        assert!(
            store.get(run, digest).await.unwrap().as_ref() == Some(bytes),
            "a piece must be read as it was written"
        );
    }
    let mut owners = store.owners().await.unwrap();
    owners.sort_unstable();
    assert_eq!(owners, [one.min(other), one.max(other)], "each owner must be listed once");
    store.remove(one, Timestamp(0)).await.unwrap();
    assert!(store.get(one, &digest).await.unwrap().is_some(), "a piece newer than the cutoff must be kept");
    store.remove(one, Timestamp::LATEST).await.unwrap();
    assert!(store.get(one, &digest).await.unwrap().is_none(), "a piece older than the cutoff must be removed");
    assert!(store.get(other, &digest).await.unwrap().is_some(), "the pieces of other runs must be kept");
}
