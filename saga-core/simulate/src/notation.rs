//! The words before a schedule's choices, which say how to play it.
//!
//! Users save schedules in their tests. A change that moves the choice points therefore gets a new version, and the
//! schedules of earlier versions are played as before.

use super::choice::Schedule;
use std::time::Duration;

/// The first word of a schedule with a restore.
const RESTORED: &str = "restored";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Version {
    V1,
    /// Workers claim runs as part of their commits.
    V2,
    /// Workers have the lease of a real worker.
    V3,
}

impl Version {
    /// All versions, oldest first.
    pub(crate) const ALL: [Version; 3] = [Version::V1, Version::V2, Version::V3];

    fn word(self) -> Option<&'static str> {
        match self {
            Version::V1 => None,
            Version::V2 => Some("v2"),
            Version::V3 => Some("v3"),
        }
    }

    pub(crate) fn default_lease(self) -> Duration {
        match self {
            Version::V1 | Version::V2 => Duration::from_secs(3_600),
            Version::V3 => saga_engine::Settings::default().lease,
        }
    }
}

/// How a schedule is played.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Mode {
    pub(crate) version: Version,
    /// Whether the execution restores a backup. It then has no other events.
    pub(crate) has_restore: bool,
}

impl Mode {
    pub(crate) const CURRENT: Mode = Mode { version: Version::V3, has_restore: false };
    pub(crate) const WITH_RESTORE: Mode = Mode { has_restore: true, ..Mode::CURRENT };

    /// Parses a text such as `restored v3 2=die-after`.
    pub(crate) fn parse(text: &str) -> Result<(Mode, Schedule), String> {
        let mut words = text.split_whitespace().peekable();
        let has_restore = words.next_if_eq(&RESTORED).is_some();
        let mut version = Version::V1;
        if let Some(named) = Version::ALL.into_iter().find(|known| known.word() == words.peek().copied()) {
            version = named;
            words.next();
        }
        Ok((Mode { version, has_restore }, Vec::from_iter(words).join(" ").parse()?))
    }

    pub(crate) fn format(self, schedule: &Schedule) -> String {
        let choices = schedule.to_string();
        let restored = if self.has_restore { Some(RESTORED) } else { None };
        let words = [restored, self.version.word(), Some(&choices)];
        Vec::from_iter(words.into_iter().flatten()).join(" ").trim_end().to_owned()
    }
}
