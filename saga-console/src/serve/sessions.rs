//! Who is logged in, and how often somebody may guess. Decides when a session ends. Kept in memory: with the server, all sessions end.

use super::people::digest;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use uuid::Uuid;

/// A session ends after a working day,
const LONGEST: Duration = Duration::from_secs(12 * 3_600);
/// or when nobody did anything for so long.
const LONGEST_IDLE: Duration = Duration::from_secs(3_600);
/// So many wrong tokens with the same beginning may come in [`WINDOW`]. Whoever guesses at a token has to know its beginning, and so holds up nobody
/// else, from whatever address.
const GUESSES: usize = 10;
const WINDOW: Duration = Duration::from_secs(60);
/// So long a beginning: of a token of 64 digits, 56 are left to guess.
const BEGINNING: usize = 8;
/// So many beginnings are remembered.
const REMEMBERED: usize = 10_000;

#[derive(Default)]
pub(super) struct Sessions(Mutex<State>);

#[derive(Default)]
struct State {
    /// By the digest of what is in the cookie.
    sessions: HashMap<String, Session>,
    /// By the beginning of the token.
    wrong: HashMap<String, Vec<Instant>>,
}

struct Session {
    person: String,
    began: Instant,
    used: Instant,
}

impl Session {
    fn is_over(&self) -> bool {
        self.began.elapsed() > LONGEST || self.used.elapsed() > LONGEST_IDLE
    }
}

impl Sessions {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins one and gives what stands in its cookie.
    pub(super) fn begin(&self, person: &str) -> String {
        let cookie = format!("{}{}", Uuid::new_v4().simple(), Uuid::new_v4().simple());
        let now = Instant::now();
        let mut state = self.state();
        state.sessions.retain(|_, session| !session.is_over());
        state.sessions.insert(digest(&cookie), Session { person: person.to_owned(), began: now, used: now });
        cookie
    }

    /// Whose session it is. `used` says whether that counts as doing something.
    pub(super) fn person(&self, cookie: &str, used: bool) -> Option<String> {
        let mut state = self.state();
        let session = state.sessions.get_mut(&digest(cookie)).filter(|session| !session.is_over())?;
        if used {
            session.used = Instant::now();
        }
        Some(session.person.clone())
    }

    pub(super) fn end(&self, cookie: &str) {
        self.state().sessions.remove(&digest(cookie));
    }

    pub(super) fn may_try(&self, token: &str) -> bool {
        let state = self.state();
        let guesses = state.wrong.get(&beginning(token)).into_iter().flatten();
        guesses.filter(|guess| guess.elapsed() < WINDOW).count() < GUESSES
    }

    pub(super) fn was_wrong(&self, token: &str) {
        let mut state = self.state();
        if state.wrong.len() >= REMEMBERED {
            state.wrong.retain(|_, guesses| guesses.last().is_some_and(|guess| guess.elapsed() < WINDOW));
        }
        // Whoever sends that many different ones guesses at nothing.
        if state.wrong.len() >= REMEMBERED {
            state.wrong.clear();
        }
        let guesses = state.wrong.entry(beginning(token)).or_default();
        guesses.retain(|guess| guess.elapsed() < WINDOW);
        guesses.push(Instant::now());
    }
}

fn beginning(token: &str) -> String {
    token.chars().take(BEGINNING).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_when_nobody_uses_it_also_if_a_page_looks_for_news() {
        let sessions = Sessions::default();
        let cookie = sessions.begin("anna");
        let before = |span: Duration| Instant::now().checked_sub(span).unwrap();
        let idle = |span| sessions.state().sessions.values_mut().for_each(|session| session.used = before(span));
        idle(LONGEST_IDLE.mul_f32(0.9));
        assert_eq!(sessions.person(&cookie, false).as_deref(), Some("anna"));
        idle(LONGEST_IDLE.mul_f32(1.1));
        assert_eq!(sessions.person(&cookie, true), None);
    }

    #[test]
    fn a_session_ends_after_twelve_hours_although_it_is_used() {
        let sessions = Sessions::default();
        let cookie = sessions.begin("anna");
        let age = |span| sessions.state().sessions.values_mut().for_each(|session| session.began -= span);
        age(Duration::from_mins(12 * 60 - 1));
        assert_eq!(sessions.person(&cookie, true).as_deref(), Some("anna"));
        age(Duration::from_mins(2));
        assert_eq!(sessions.person(&cookie, true), None);
    }
}
