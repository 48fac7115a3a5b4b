//! Identities that follow from their cause, so that work which is repeated after a restore gets the same keys.
//!
//! A restored run can meet a later release, so **no derivation here may ever change**.

use sha2::{Digest, Sha256};

/// The place of a call among the branches of its body. Unlike its number, it does not depend on the order of replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Position {
    /// A digest of the path from the start of the body.
    path: u64,
    /// Grows with the call's place in the source. It is not unique.
    pub(crate) rank: u32,
}

impl Position {
    /// Returns the position of a call or a nested branch within this branch.
    pub(crate) fn nth(self, index: u32) -> Position {
        let path = digest("position", &[&self.path.to_be_bytes(), &index.to_be_bytes()]) as u64;
        Position { path, rank: self.rank.saturating_add(index) }
    }

    /// Returns the digests that a call of `name` can have here. It takes the first that its run has not used, because a
    /// rewind or a deploy can put a second call at one position.
    pub(crate) fn digests(self, name: &str) -> impl Iterator<Item = u128> {
        (0_u64..).map(move |used| digest("call", &[&self.path.to_be_bytes(), name.as_bytes(), &used.to_be_bytes()]))
    }
}

/// Returns the first 128 bits of a SHA-256. Each `purpose` gives an independent hash.
fn digest(purpose: &str, parts: &[&[u8]]) -> u128 {
    let mut hasher = Sha256::new();
    for part in [purpose.as_bytes()].iter().chain(parts) {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize().iter().take(16).fold(0, |number, byte| (number << 8) | u128::from(*byte))
}
