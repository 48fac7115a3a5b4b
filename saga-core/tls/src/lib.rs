//! Selects the cryptography provider of the TLS connections that typed-sagas configures.
//!
//! This crate is internal, and its API can change in any release.
//!
//! rustls panics in `ClientConfig::builder()` if the process has installed no provider and the features of both `ring`
//! and `aws-lc-rs` are enabled. Cargo cannot turn a feature off, and sqlx needs one of the two at compile time. Each
//! feature with TLS therefore has a variant that ends in `-no-provider`, and leaves the choice to the application.

use rustls::crypto::CryptoProvider;
use std::io;
use std::sync::Arc;

/// Returns the provider that the process has installed, or else the one that cargo's features select.
///
/// # Errors
/// Fails if there is neither.
pub fn provider() -> io::Result<Arc<CryptoProvider>> {
    match CryptoProvider::get_default() {
        Some(installed) => Ok(Arc::clone(installed)),
        None => from_features(),
    }
}

/// Does not install the provider, so that the application can still install its own.
#[cfg(feature = "ring")]
#[allow(deprecated, reason = "`ring` lacks post-quantum key exchange; applications can choose another provider")]
fn from_features() -> io::Result<Arc<CryptoProvider>> {
    Ok(Arc::new(rustls::crypto::ring::default_provider()))
}

/// Lets rustls select and install the provider. It has no function for this that returns an error.
#[cfg(not(feature = "ring"))]
#[allow(deprecated, reason = "no other public function reads the features of rustls")]
fn from_features() -> io::Result<Arc<CryptoProvider>> {
    match std::panic::catch_unwind(rustls::ClientConfig::builder) {
        Ok(builder) => Ok(Arc::clone(builder.crypto_provider())),
        Err(_) => Err(io::Error::other(
            "rustls has no provider: enable exactly one of its features `aws-lc-rs` and `ring`, or call \
             `CryptoProvider::install_default` at the start of `main`",
        )),
    }
}
