//! Run IDs, call numbers, priorities and timestamps.

#[cfg(any(feature = "chrono", feature = "jiff", feature = "time"))]
mod conversions;
mod priority;

pub use priority::Priority;

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};
use serde::{Deserialize, Serialize, Serializer};
use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasherDefault, Hash, Hasher};
use std::str::FromStr;
use std::time::{Duration, SystemTime};
use uuid::Uuid;

/// The ID of one run of a saga.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RunId(pub Uuid);

/// Hashes one `u64` instead of three, because each commit looks up its run in several maps.
impl Hash for RunId {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let (high, low) = self.0.as_u64_pair();
        hasher.write_u64(high ^ low);
    }
}

/// A map with run IDs as keys. IDs are generated, never chosen by a caller, so they need no keyed hash function.
pub type RunMap<V> = HashMap<RunId, V, BuildHasherDefault<RunIdHasher>>;

/// The hasher of a [`RunMap`]. It spreads the bits, because the IDs of a simulation are sequential.
#[derive(Debug, Default)]
pub struct RunIdHasher(u64);

impl Hasher for RunIdHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64(u64::from(*byte)));
    }

    fn write_u64(&mut self, value: u64) {
        let product = u128::from(self.0 ^ value) * 0x9e37_79b9_7f4a_7c15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

impl RunId {
    /// Generates an ID. IDs are time-ordered, so that new runs are adjacent in an index.
    #[allow(clippy::disallowed_methods, reason = "a constructor for other crates; the model never calls it")]
    pub fn fresh() -> RunId {
        RunId(Uuid::now_v7())
    }
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RunId({})", self.0)
    }
}

impl FromStr for RunId {
    type Err = uuid::Error;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Uuid::parse_str(text).map(RunId)
    }
}

/// The zero-based position of a call, wait or value in a run. It is the same on every replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CallNumber(pub u32);

impl fmt::Display for CallNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A time on a store's clock, in microseconds since 1970-01-01T00:00:00Z.
///
/// `From` converts it to and from `SystemTime` and, with the feature of the same name, the types of these crates:
///
/// | feature | from | to |
/// | --- | --- | --- |
/// | `jiff` | `Timestamp`, `ZonedDateTime` | `Timestamp` |
/// | `chrono` | `DateTime` in any time zone | `DateTime<Utc>` |
/// | `time` | `OffsetDateTime`, `UtcDateTime` | `OffsetDateTime` in UTC, `UtcDateTime` |
///
/// `sleep_until`, a wait's `until` and a start's `at` take these types directly, without `.into()`.
///
/// Their values are rounded up to a microsecond, so that a sleep never ends early. Times before 1970 are kept. A time
/// outside the range of the target type becomes its earliest or latest value, which here is [`Timestamp::LATEST`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(pub i64);

impl Timestamp {
    /// The latest time that a store must support: 9999-12-31T23:59:59.999999Z.
    pub const LATEST: Timestamp = Timestamp(253_402_300_799_999_999);

    /// Adds a duration, saturating at [`Timestamp::LATEST`].
    pub fn plus(self, duration: Duration) -> Timestamp {
        let micros = i64::try_from(duration.as_micros()).unwrap_or(i64::MAX);
        Timestamp(self.0.saturating_add(micros).min(Timestamp::LATEST.0))
    }

    /// Subtracts a duration, saturating at the smallest timestamp.
    pub fn minus(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)))
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_micros(u64::try_from(self.0.saturating_sub(earlier.0)).unwrap_or(0))
    }
}

/// Rounds down to a microsecond, and clamps to the range from 1970 to [`Timestamp::LATEST`].
// Open runs have journaled the results of this conversion, so its rounding must not change.
impl From<SystemTime> for Timestamp {
    fn from(time: SystemTime) -> Timestamp {
        Timestamp(0).plus(time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default())
    }
}

/// Clamps to [`Timestamp::LATEST`]. A time that is too early for the platform becomes 1970.
impl From<Timestamp> for SystemTime {
    fn from(timestamp: Timestamp) -> SystemTime {
        let micros = timestamp.min(Timestamp::LATEST).0;
        let epoch = SystemTime::UNIX_EPOCH;
        let distance = Duration::from_micros(micros.unsigned_abs());
        if micros < 0 { epoch.checked_sub(distance).unwrap_or(epoch) } else { epoch + distance }
    }
}

/// Serializes and deserializes timestamps as RFC 3339 strings, for `#[serde(with = "..")]`.
pub mod text {
    use super::Timestamp;
    use serde::{Deserialize, Deserializer, de::Error};

    pub use super::as_text as serialize;

    /// Deserializes exactly the format that [`serialize`] writes.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Timestamp, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(|()| D::Error::custom("expected a timestamp such as 2026-03-12T03:11:13.000000Z"))
    }
}

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

/// The Gregorian calendar repeats every 400 years, which have this many microseconds.
const MICROS_PER_400_YEARS: i64 = 146_097 * 86_400_000_000;

impl FromStr for Timestamp {
    type Err = ();

    /// Parses exactly the format that `Display` writes.
    fn from_str(text: &str) -> Result<Self, ()> {
        fn field<T: FromStr>(text: &str, start: usize, end: usize) -> Result<T, ()> {
            text.get(start..end).and_then(|digits| digits.parse().ok()).ok_or(())
        }
        let (year, month, day) = (field(text, 0, 4)?, field(text, 5, 7)?, field(text, 8, 10)?);
        let (hour, minute, second) = (field(text, 11, 13)?, field(text, 14, 16)?, field(text, 17, 19)?);
        let nanos = field::<i32>(text, 20, 26)? * 1_000;
        // A civil time, because the range of `jiff::Timestamp` ends before `Timestamp::LATEST`.
        let time = DateTime::new(year, month, day, hour, minute, second, nanos).map_err(drop)?;
        let timestamp = Timestamp(time.duration_since(EPOCH).as_micros().try_into().map_err(drop)?);
        // Rejects other separators, signs and trailing text.
        if timestamp.to_string() == text { Ok(timestamp) } else { Err(()) }
    }
}

/// Serializes a timestamp in RFC 3339, the format for output outside of a store.
pub fn as_text<S: Serializer>(at: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(at)
}

/// Serializes an optional timestamp in RFC 3339.
pub fn optional_as_text<S: Serializer>(at: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    match at {
        Some(at) => as_text(at, serializer),
        None => serializer.serialize_none(),
    }
}

impl fmt::Display for Timestamp {
    /// Formats the timestamp as RFC 3339 in UTC, with microseconds.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // jiff ends at the year 9999, and every `i64` must be printable.
        let cycles = self.0.div_euclid(MICROS_PER_400_YEARS);
        let micros = self.0.rem_euclid(MICROS_PER_400_YEARS);
        let time = EPOCH.saturating_add(SignedDuration::from_micros(micros));
        let (year, month, day) = (i64::from(time.year()) + 400 * cycles, time.month(), time.day());
        let (hour, minute, second, micros) = (time.hour(), time.minute(), time.second(), micros % 1_000_000);
        write!(f, "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{micros:06}Z")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_print_as_rfc_3339_and_saturate() {
        assert_eq!(Timestamp(0).to_string(), "1970-01-01T00:00:00.000000Z");
        assert_eq!(Timestamp(951_782_400_000_001).to_string(), "2000-02-29T00:00:00.000001Z");
        assert_eq!(Timestamp::LATEST.to_string(), "9999-12-31T23:59:59.999999Z");
        assert_eq!(Timestamp(-1).to_string(), "1969-12-31T23:59:59.999999Z");
        for at in [0, 951_782_400_000_001, 1_773_285_073_000_000, Timestamp::LATEST.0] {
            assert_eq!(Timestamp(at).to_string().parse(), Ok(Timestamp(at)));
        }
        for invalid in [
            "",
            "2026-02-30T00:00:00.000000Z",
            "2026-03-12 03:11:13.000000Z",
            "2026-03-12T03:11:13Z",
            "+026-03-12T03:11:13.000000Z",
        ] {
            assert_eq!(invalid.parse::<Timestamp>(), Err(()), "{invalid}");
        }
        assert_eq!(Timestamp(5).plus(Duration::MAX), Timestamp::LATEST);
        assert_eq!(Timestamp(5).since(Timestamp(9)), Duration::ZERO);
    }

    #[test]
    fn timestamps_convert_to_system_time() {
        let (epoch, micro) = (SystemTime::UNIX_EPOCH, Duration::from_micros(1));
        assert_eq!([Timestamp(-1), Timestamp(1)].map(SystemTime::from), [epoch - micro, epoch + micro]);
        assert_eq!(Timestamp::from(SystemTime::from(Timestamp(i64::MAX))), Timestamp::LATEST);
    }

    #[test]
    fn timestamps_outside_the_range_of_jiff_keep_their_text() {
        assert_eq!(Timestamp(i64::MAX).to_string(), "294247-01-10T04:00:54.775807Z");
        assert_eq!(Timestamp(i64::MIN).to_string(), "-290308-12-21T19:59:05.224192Z");
        assert_eq!("-001-12-31T23:59:59.999999Z".parse(), Ok(Timestamp(-62_167_219_200_000_001)));
        for invalid in ["2016-12-31T23:59:60.000000Z", "2026-03-12T24:00:00.000000Z", "2026-03-12T03:11:13.000000Z "] {
            assert_eq!(invalid.parse::<Timestamp>(), Err(()), "{invalid}");
        }
    }
}
