//! Sessions and login rate limiting. Both are held in memory, so all sessions end when the server stops.

use super::people::digest;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

/// The maximum lifetime of a session.
pub(super) const MAX_LIFETIME: Duration = Duration::from_secs(12 * 3_600);
/// The time after which an unused session expires.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// The number of failed logins allowed per token prefix within [`WINDOW`]. Limiting by prefix, and not by address,
/// means that an attacker cannot lock out a user without knowing the start of their token.
const MAX_FAILURES: usize = 10;
const WINDOW: Duration = Duration::from_secs(60);
/// The length of the token prefix. An attacker who knows it still has 56 of the token's 64 digits to guess.
const PREFIX_LENGTH: usize = 8;
/// The number of prefixes to track.
const MAX_PREFIXES: usize = 10_000;

#[derive(Default)]
pub(super) struct Sessions(Mutex<State>);

#[derive(Default)]
struct State {
    /// Keyed by the digest of the cookie value.
    sessions: HashMap<String, Session>,
    /// The times of failed logins, keyed by token prefix.
    failures: HashMap<String, Vec<Instant>>,
}

/// The proof of identity that a session was opened with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Credential {
    /// A token. The session is valid only while the list of people has this digest under this ID.
    Token { id: String, digest: String },
    /// A login at the OpenID provider. `logout_url` ends the provider's own session.
    #[cfg(feature = "oidc-no-provider")]
    Provider { identity: Box<saga_core::operator::Identity>, logout_url: Option<String> },
}

impl Credential {
    /// Returns the page that ends the session at the identity provider, if there is one.
    pub(super) fn logout_url(self) -> Option<String> {
        match self {
            Credential::Token { .. } => None,
            #[cfg(feature = "oidc-no-provider")]
            Credential::Provider { logout_url, .. } => logout_url,
        }
    }
}

struct Session {
    credential: Credential,
    lifetime: Duration,
    created: Instant,
    last_used: Instant,
}

impl Session {
    fn is_expired(&self) -> bool {
        self.created.elapsed() > self.lifetime || self.last_used.elapsed() > IDLE_TIMEOUT
    }
}

impl Sessions {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a session and returns its cookie value.
    pub(super) fn create(&self, credential: Credential, lifetime: Duration) -> String {
        let cookie = format!("{}{}", Uuid::new_v4().simple(), Uuid::new_v4().simple());
        let now = Instant::now();
        let mut state = self.state();
        state.sessions.retain(|_, session| !session.is_expired());
        state.sessions.insert(digest(&cookie), Session { credential, lifetime, created: now, last_used: now });
        cookie
    }

    /// Returns the session's credential, unless it has expired. `is_activity` resets the idle timeout.
    pub(super) fn credential(&self, cookie: &str, is_activity: bool) -> Option<Credential> {
        let mut state = self.state();
        let session = state.sessions.get_mut(&digest(cookie)).filter(|session| !session.is_expired())?;
        if is_activity {
            session.last_used = Instant::now();
        }
        Some(session.credential.clone())
    }

    /// Ends a session, and returns its credential.
    pub(super) fn end(&self, cookie: &str) -> Option<Credential> {
        self.state().sessions.remove(&digest(cookie)).map(|session| session.credential)
    }

    /// Returns whether the rate limit allows a login with this token. See [`MAX_FAILURES`].
    pub(super) fn may_try(&self, token: &str) -> bool {
        let state = self.state();
        let failures = state.failures.get(&prefix(token)).into_iter().flatten();
        failures.filter(|failure| failure.elapsed() < WINDOW).count() < MAX_FAILURES
    }

    pub(super) fn record_failure(&self, token: &str) {
        let mut state = self.state();
        if state.failures.len() >= MAX_PREFIXES {
            state.failures.retain(|_, failures| failures.last().is_some_and(|failure| failure.elapsed() < WINDOW));
        }
        // Failures spread over this many prefixes do not target any one token, so it is safe to forget them.
        if state.failures.len() >= MAX_PREFIXES {
            state.failures.clear();
        }
        let failures = state.failures.entry(prefix(token)).or_default();
        failures.retain(|failure| failure.elapsed() < WINDOW);
        failures.push(Instant::now());
    }
}

fn prefix(token: &str) -> String {
    token.chars().take(PREFIX_LENGTH).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anna() -> Credential {
        Credential::Token { id: "anna".to_owned(), digest: digest("token") }
    }

    #[test]
    fn an_idle_session_expires_despite_polling() {
        let sessions = Sessions::default();
        let cookie = sessions.create(anna(), MAX_LIFETIME);
        let before = |duration: Duration| Instant::now().checked_sub(duration).unwrap();
        let idle =
            |duration| sessions.state().sessions.values_mut().for_each(|session| session.last_used = before(duration));
        idle(IDLE_TIMEOUT.mul_f32(0.9));
        assert_eq!(sessions.credential(&cookie, false), Some(anna()));
        idle(IDLE_TIMEOUT.mul_f32(1.1));
        assert_eq!(sessions.credential(&cookie, true), None);
    }

    #[test]
    fn an_active_session_expires_after_twelve_hours() {
        let sessions = Sessions::default();
        let cookie = sessions.create(anna(), MAX_LIFETIME);
        let age = |duration| sessions.state().sessions.values_mut().for_each(|session| session.created -= duration);
        age(Duration::from_mins(12 * 60 - 1));
        assert_eq!(sessions.credential(&cookie, true), Some(anna()));
        age(Duration::from_mins(2));
        assert_eq!(sessions.credential(&cookie, true), None);
    }
}
