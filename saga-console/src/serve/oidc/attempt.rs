//! A login in progress.
//!
//! The browser holds it in a cookie, and the server holds nothing, so anonymous clients can neither use up memory nor
//! displace the logins of others. The state, the nonce and the PKCE verifier are keyed digests of the cookie. The state
//! therefore proves that this server issued the cookie, and binds the provider's response to that browser.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

/// The time that a user has to log in at the provider.
pub(in crate::serve) const TIME_LIMIT: Duration = Duration::from_secs(600);

pub(in crate::serve) struct Attempt {
    /// A random value, the start time and the encoded `to`, separated by dots.
    pub(in crate::serve) cookie: String,
    /// The page to return to.
    pub(in crate::serve) to: String,
    pub(in crate::serve) state: String,
    pub(super) nonce: String,
    pub(super) verifier: String,
}

/// Starts and resumes attempts. Its key is random, so attempts end when the server stops.
pub(in crate::serve) struct Attempts {
    mac: Hmac<Sha256>,
    epoch: Instant,
}

impl Attempts {
    pub(super) fn new() -> Attempts {
        let key: [[u8; 16]; 4] = std::array::from_fn(|_| Uuid::new_v4().into_bytes());
        let key: [u8; 64] = std::array::from_fn(|at| key[at / 16][at % 16]);
        Attempts { mac: Hmac::new(&key.into()), epoch: Instant::now() }
    }

    pub(in crate::serve) fn start(&self, to: String) -> Attempt {
        let random = Uuid::new_v4().simple();
        let now = self.epoch.elapsed().as_secs();
        self.attempt(format!("{random}.{now}.{}", URL_SAFE_NO_PAD.encode(&to)), to)
    }

    /// Returns the attempt in this cookie, unless it has expired or does not belong to `state`.
    pub(in crate::serve) fn resume(&self, cookie: &str, state: &str) -> Option<Attempt> {
        self.mac("state", cookie).verify_slice(&URL_SAFE_NO_PAD.decode(state).ok()?).ok()?;
        let mut parts = cookie.split('.').skip(1);
        let started = Duration::from_secs(parts.next()?.parse().ok()?);
        let to = String::from_utf8(URL_SAFE_NO_PAD.decode(parts.next()?).ok()?).ok()?;
        let age = self.epoch.elapsed().saturating_sub(started);
        if age >= TIME_LIMIT {
            return None;
        }
        Some(self.attempt(cookie.to_owned(), to))
    }

    fn attempt(&self, cookie: String, to: String) -> Attempt {
        let derive = |purpose| URL_SAFE_NO_PAD.encode(self.mac(purpose, &cookie).finalize().into_bytes());
        Attempt { state: derive("state"), nonce: derive("nonce"), verifier: derive("verifier"), cookie, to }
    }

    fn mac(&self, purpose: &str, cookie: &str) -> Hmac<Sha256> {
        self.mac.clone().chain_update(format!("{purpose} {cookie}"))
    }
}
