//! What every blob store has to do.
#![allow(clippy::unwrap_used, reason = "it is a test")]

use saga_model::run::{RunId, Timestamp};
use saga_store::blobs::{BlobStore, PIECE};

/// Checks an empty blob store.
///
/// # Panics
/// Where it breaks the contract of [`BlobStore`].
pub async fn check(store: &dyn BlobStore) {
    let (one, other, digest) = (RunId::fresh(), RunId::fresh(), "ab".repeat(32));
    let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(PIECE + 99).collect();
    assert_eq!(store.owners().await.unwrap(), []);
    for (run, digest, bytes) in
        [(one, &digest, &bytes), (one, &digest, &bytes), (one, &"cd".repeat(32), &Vec::new()), (other, &digest, &bytes)]
    {
        store.put(run, digest, bytes.clone()).await.unwrap();
        assert!(store.get(run, digest).await.unwrap().as_ref() == Some(bytes), "a piece comes back as it was written");
    }
    let mut owners = store.owners().await.unwrap();
    owners.sort_unstable();
    assert_eq!(owners, [one.min(other), one.max(other)]);
    store.remove(one, Timestamp(0)).await.unwrap();
    assert!(store.get(one, &digest).await.unwrap().is_some(), "a younger piece stays");
    store.remove(one, Timestamp::LATEST).await.unwrap();
    assert!(store.get(one, &digest).await.unwrap().is_none());
    assert!(store.get(other, &digest).await.unwrap().is_some(), "the pieces of other runs stay");
}
