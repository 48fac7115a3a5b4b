//! The environment of the steps. Replace these stand-ins with the clients of your services.

use typed_sagas::PlainFailure;

pub struct Services;

impl Services {
    pub async fn reserve(&self, key: &str, item: &str) -> Result<(), PlainFailure> {
        tracing::info!(key, item, "reserving");
        Ok(())
    }

    /// Releases the reservation with this key. It must also succeed if there is none.
    pub async fn release(&self, key: &str) -> Result<(), PlainFailure> {
        tracing::info!(key, "releasing");
        Ok(())
    }

    /// Return `refused` only if the service says no. After a timeout, return `unknown`.
    pub async fn charge(&self, key: &str, order: &str, cents: u64) -> Result<(), PlainFailure> {
        if cents > 50_000 {
            return Err(PlainFailure::refused("the card was declined"));
        }
        tracing::info!(key, order, cents, "charging");
        Ok(())
    }
}
