//! Conversions between [`Timestamp`] and the types of jiff, chrono and time.

use super::Timestamp;

/// Rounds nanoseconds since 1970 up, so that a sleep until the result does not end early.
fn rounded_up(nanos: i128) -> Timestamp {
    let micros = (nanos + 999).div_euclid(1_000).min(Timestamp::LATEST.0.into());
    Timestamp(i64::try_from(micros).unwrap_or(i64::MIN))
}

#[cfg(feature = "jiff")]
mod with_jiff {
    use super::{Timestamp, rounded_up};

    impl From<jiff::Timestamp> for Timestamp {
        fn from(time: jiff::Timestamp) -> Timestamp {
            rounded_up(time.as_nanosecond())
        }
    }

    impl From<&jiff::ZonedDateTime> for Timestamp {
        fn from(time: &jiff::ZonedDateTime) -> Timestamp {
            time.timestamp().into()
        }
    }

    impl From<jiff::ZonedDateTime> for Timestamp {
        fn from(time: jiff::ZonedDateTime) -> Timestamp {
            time.timestamp().into()
        }
    }

    /// Saturates. The range of jiff ends 26 hours before [`Timestamp::LATEST`].
    impl From<Timestamp> for jiff::Timestamp {
        fn from(Timestamp(micros): Timestamp) -> Self {
            Self::from_microsecond(micros).unwrap_or(if micros < 0 { Self::MIN } else { Self::MAX })
        }
    }
}

#[cfg(feature = "chrono")]
mod with_chrono {
    use super::{Timestamp, rounded_up};
    use chrono::{DateTime, TimeZone, Utc};

    /// A leap second counts as the second after it.
    impl<Zone: TimeZone> From<DateTime<Zone>> for Timestamp {
        fn from(time: DateTime<Zone>) -> Timestamp {
            rounded_up(i128::from(time.timestamp()) * 1_000_000_000 + i128::from(time.timestamp_subsec_nanos()))
        }
    }

    /// Saturates at the ends of chrono's range.
    impl From<Timestamp> for DateTime<Utc> {
        fn from(Timestamp(micros): Timestamp) -> Self {
            Self::from_timestamp_micros(micros).unwrap_or(if micros < 0 { Self::MIN_UTC } else { Self::MAX_UTC })
        }
    }
}

#[cfg(feature = "time")]
mod with_time {
    use super::{Timestamp, rounded_up};
    use time::{OffsetDateTime, UtcDateTime};

    impl From<OffsetDateTime> for Timestamp {
        fn from(time: OffsetDateTime) -> Timestamp {
            rounded_up(time.unix_timestamp_nanos())
        }
    }

    impl From<UtcDateTime> for Timestamp {
        fn from(time: UtcDateTime) -> Timestamp {
            rounded_up(time.unix_timestamp_nanos())
        }
    }

    /// Saturates at the ends of time's range.
    impl From<Timestamp> for UtcDateTime {
        fn from(Timestamp(micros): Timestamp) -> Self {
            let nearest = if micros < 0 { Self::MIN } else { Self::MAX };
            Self::from_unix_timestamp_nanos(i128::from(micros) * 1_000).unwrap_or(nearest)
        }
    }

    /// Saturates at the ends of time's range. The offset is UTC.
    impl From<Timestamp> for OffsetDateTime {
        fn from(timestamp: Timestamp) -> Self {
            UtcDateTime::from(timestamp).into()
        }
    }
}
