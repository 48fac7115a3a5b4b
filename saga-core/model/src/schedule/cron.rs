//! Cron expressions in a time zone, and their behaviour around clock changes. croner computes the local times, and jiff
//! the UTC offsets.

use super::dialects;
use super::time::ScheduledTime;
use crate::period::Bound;
use crate::run::Timestamp;
use croner::parser::{CronParser, Year};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

/// A cron expression in a time zone. Write it with `cron!`, or parse it from configuration with [`Cron::new`].
///
#[doc = include_str!("../docs/cron.md")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cron {
    text: Cow<'static, str>,
    zone: Cow<'static, str>,
    skipped: Skipped,
    repeated: Repeated,
}

/// The policy for a local time that does not exist, because the clocks go forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Skipped {
    /// One run starts right after the change, for all times in the gap: 02:30 becomes 03:00.
    RunAfter,
    /// No run starts.
    Skip,
}

/// The policy for a local time that occurs twice, because the clocks go back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Repeated {
    /// A run starts before the change.
    First,
    /// A run starts after the change.
    Second,
    /// A run starts both times. Choose this for "every ten minutes".
    Both,
}

/// An invalid cron expression, time zone or time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct CronError(String);

impl Cron {
    /// Validates a cron expression and the IANA name of a time zone at run time.
    ///
    /// An expression that another cron dialect would run on different days is valid, but has [`Cron::warnings`].
    ///
    /// # Errors
    /// Fails if the expression or the zone is invalid, or if no date matches the expression.
    pub fn new(text: &str, zone: &str, skipped: Skipped, repeated: Repeated) -> Result<Cron, CronError> {
        let cron = Cron { text: text.trim().to_owned().into(), zone: zone.trim().to_owned().into(), skipped, repeated };
        cron.validated_calendar()?;
        Ok(cron)
    }

    /// Returns the reasons why the schedule may run at other times than intended, each with what to write instead.
    ///
    /// Declaring a schedule logs them. Call this to show them to the person who entered the expression.
    pub fn warnings(&self) -> Vec<String> {
        let Cron { text, zone, .. } = self;
        let mut warnings = Vec::new();
        if let Some((why, remedy)) = dialects::ambiguity(text) {
            warnings.push(format!("`{text}` is ambiguous. {why}: {remedy}"));
        }
        // The system's database also has files such as `localtime`.
        let is_iana_zone = TimeZoneDatabase::bundled().get(zone).is_ok_and(|zone| !zone.is_unknown());
        if !is_iana_zone {
            warnings.push(format!("the time zone `{zone}` may differ from worker to worker: {ZONE_ADVICE}"));
        }
        warnings
    }

    /// Validates a new schedule. Stored ones only have to pass `Cron::calendar`, because earlier releases were laxer.
    #[doc(hidden)]
    pub fn validated_calendar(&self) -> Result<Calendar, CronError> {
        let text = &self.text;
        let calendar = self.calendar()?;
        if calendar.next(Timestamp(0)).is_none() {
            let advice = "for the last day of a month, write `L` as the day";
            return Err(CronError(format!("no date matches `{text}`: {advice}")));
        }
        Ok(calendar)
    }

    /// Creates a value that `cron!` has validated at compile time.
    #[doc(hidden)]
    pub const fn checked(text: &'static str, zone: &'static str, skipped: Skipped, repeated: Repeated) -> Cron {
        Cron { text: Cow::Borrowed(text), zone: Cow::Borrowed(zone), skipped, repeated }
    }

    /// Returns the scheduled times after `instant`, in order.
    pub fn times_after(&self, instant: Timestamp) -> impl Iterator<Item = ScheduledTime> + use<> {
        let calendar = self.calendar().ok();
        let next = move |after: Timestamp| calendar.as_ref()?.next(after);
        std::iter::successors(next(instant), move |time| next(time.instant()))
    }

    /// Describes the expression in English, such as `At 02:30, on Monday (Europe/Berlin)`.
    pub fn in_words(&self) -> String {
        match self.calendar() {
            Ok(calendar) => format!("{} ({})", calendar.pattern.describe().trim_end_matches('.'), self.zone),
            Err(_) => self.to_string(),
        }
    }

    /// Parses the bounds of a period: `2026-03-01`, `2026-03-01 14:30`, or RFC 3339. A time without an offset or a
    /// `[zone]` is in the schedule's zone, and a date includes the whole day.
    pub fn period(&self, from: &str, to: &str) -> Result<(Timestamp, Timestamp), CronError> {
        let zone = self.calendar()?.zone;
        let parse = |text: &str| {
            let expected = "write 2026-03-01, 2026-03-01 14:30 or 2026-03-01T14:30:00Z";
            Bound::parse(text, &zone).ok_or_else(|| CronError(format!("`{}` is not a time: {expected}", text.trim())))
        };
        Ok((parse(from)?.first, parse(to)?.last))
    }

    pub(crate) fn calendar(&self) -> Result<Calendar, CronError> {
        let Cron { text, zone, skipped, repeated } = self;
        let pattern = CronParser::builder().year(Year::Disallowed).build().parse(text).map_err(|error| {
            let fields = "write minute, hour, day, month and weekday, such as `30 2 * * MON-FRI`";
            let advice = dialects::foreign_syntax(text).unwrap_or(fields);
            CronError(format!("`{text}` is not a valid cron expression ({error}): {advice}"))
        })?;
        let zone = TimeZone::get(zone)
            .or_else(|_| TimeZoneDatabase::bundled().get(zone))
            .map_err(|_| CronError(format!("there is no time zone `{zone}`: {ZONE_ADVICE}")))?;
        Ok(Calendar { pattern, zone, skipped: *skipped, repeated: *repeated })
    }
}

const ZONE_ADVICE: &str = "write its IANA name, such as `Europe/Berlin` or `UTC`";

impl fmt::Display for Cron {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.text, self.zone)
    }
}

/// A [`Cron`] with its expression parsed and its zone loaded.
pub struct Calendar {
    pattern: croner::Cron,
    zone: TimeZone,
    skipped: Skipped,
    repeated: Repeated,
}

const SECOND: SignedDuration = SignedDuration::from_secs(1);

impl Calendar {
    /// Returns the first scheduled time after `after`. The offset is constant between two clock changes, so the search
    /// proceeds from one change to the next.
    pub(crate) fn next(&self, after: Timestamp) -> Option<ScheduledTime> {
        let mut from = jiff::Timestamp::from_second(after.0.div_euclid(1_000_000).max(-1) + 1).ok()?;
        loop {
            let before = self.zone.to_offset(from.checked_sub(SECOND).ok()?);
            let offset = self.zone.to_offset(from);
            let first = |offset: Offset| self.pattern.find_next_occurrence(&offset.to_datetime(from), true).ok();
            // The clocks go forward at `from`, and a scheduled time is in the gap, as 02:30 is if 02:00 becomes 03:00.
            if self.skipped == Skipped::RunAfter && before < offset && first(before)? < offset.to_datetime(from) {
                return Some(ScheduledTime { instant: from, offset });
            }
            let local = first(offset)?;
            let instant = offset.to_timestamp(local).ok()?;
            // `instant` assumes the current offset. If the clocks change before it, search again from that change.
            from = match self.zone.following(from).next().map(|change| change.timestamp()) {
                Some(change) if change <= instant => change,
                _ if self.is_chosen(local, offset) => return Some(ScheduledTime { instant, offset }),
                _ => instant.checked_add(SECOND).ok()?,
            };
        }
    }

    /// Returns whether this occurrence of a local time gets a run. Only a time that occurs twice can be left out.
    fn is_chosen(&self, local: DateTime, offset: Offset) -> bool {
        match (self.zone.to_ambiguous_timestamp(local).offset(), self.repeated) {
            (AmbiguousOffset::Fold { before, .. }, Repeated::First) => offset == before,
            (AmbiguousOffset::Fold { after, .. }, Repeated::Second) => offset == after,
            _ => true,
        }
    }

    /// Returns the first and the last scheduled time in `(after, until]`. Bisection keeps long periods cheap.
    pub(super) fn between(&self, after: Timestamp, mut until: Timestamp) -> Option<(ScheduledTime, ScheduledTime)> {
        let first = self.next(after).filter(|first| first.instant() <= until)?;
        let mut last = first;
        while until.since(last.instant()) >= Duration::from_secs(1) {
            let middle = Timestamp(last.instant().0.midpoint(until.0));
            match self.next(middle) {
                Some(later) if later.instant() <= until => last = later,
                _ => until = middle,
            }
        }
        Some((first, last))
    }

    /// Converts a timestamp to the calendar's zone.
    pub fn time(&self, instant: Timestamp) -> ScheduledTime {
        let instant = jiff::Timestamp::from_microsecond(instant.0).unwrap_or_default();
        ScheduledTime { instant, offset: self.zone.to_offset(instant) }
    }
}
