//! The scheduled time that a saga receives, and its substitution into a run's input.

use crate::payload::Payload;
use crate::run::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};
use std::fmt;
use std::str::FromStr;

/// The time for which a schedule starts a run. A run that starts late, or from a backfill, gets the time at which it
/// should have started.
///
/// It displays and serializes as RFC 3339 with the zone's offset, such as `2026-03-29T03:00:00+02:00`. Tests can
/// `parse` that format.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ScheduledTime {
    pub(super) instant: jiff::Timestamp,
    pub(super) offset: Offset,
}

/// The only field in the JSON of [`ScheduledTime::EACH`]. A user's string cannot be mistaken for that object, because
/// quotes within strings are escaped.
const PLACEHOLDER: &str = "$scheduled_time";

impl ScheduledTime {
    /// A placeholder for the time of each run, for use in the input that you pass to `Client::schedule`.
    pub const EACH: ScheduledTime = ScheduledTime { instant: jiff::Timestamp::MIN, offset: Offset::UTC };

    /// Returns the time without its offset.
    pub fn instant(self) -> Timestamp {
        Timestamp(self.instant.as_microsecond())
    }

    /// Returns the year, month and day in the schedule's zone.
    pub fn date(self) -> (i16, u8, u8) {
        let local = self.offset.to_datetime(self.instant);
        (local.year(), local.month().unsigned_abs(), local.day().unsigned_abs())
    }

    /// Returns the input with [`ScheduledTime::EACH`] replaced by this time.
    #[doc(hidden)]
    pub fn put_into(self, inputs: &Payload) -> Payload {
        let placeholder = format!("{{\"{PLACEHOLDER}\":null}}");
        Payload::from_bytes(inputs.text().replace(&placeholder, &format!("\"{self}\"")).into_bytes())
    }
}

impl fmt::Display for ScheduledTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.instant.display_with_offset(self.offset).fmt(f)
    }
}

impl fmt::Debug for ScheduledTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for ScheduledTime {
    type Err = String;

    fn from_str(text: &str) -> Result<ScheduledTime, String> {
        let read = || {
            let instant: jiff::Timestamp = text.parse().ok()?;
            let local: DateTime = text.trim_end_matches(['Z', 'z']).parse().ok()?;
            let offset = Offset::try_from(local.duration_since(Offset::UTC.to_datetime(instant))).ok()?;
            Some(ScheduledTime { instant, offset })
        };
        read().ok_or_else(|| "write a time with its offset, such as 2026-03-29T03:00:00+02:00".to_owned())
    }
}

impl Serialize for ScheduledTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if *self == ScheduledTime::EACH {
            serializer.collect_map([(PLACEHOLDER, ())])
        } else {
            serializer.collect_str(self)
        }
    }
}

impl<'de> Deserialize<'de> for ScheduledTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ScheduledTime, D::Error> {
        let text = String::deserialize(deserializer).map_err(|_| D::Error::custom(crate::payload::NO_SCHEDULE))?;
        text.parse().map_err(D::Error::custom)
    }
}
