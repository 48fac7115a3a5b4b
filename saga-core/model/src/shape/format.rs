//! The formats of well-known types: which JSON each accepts, and how to describe it to a person.

use super::decimal::Digits;
use super::node::Node;
use super::quoted;
use super::temporal::{Dialect, Temporal};
use jiff::fmt::temporal::Pieces;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

/// The format of a well-known type. The serde names are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// An integer that one range of 64-bit numbers cannot describe.
    Whole {
        /// The width of the type.
        bits: u8,
        /// Whether it can be negative.
        is_signed: bool,
        /// Whether it excludes 0.
        is_non_zero: bool,
    },
    /// An `f32`.
    F32,
    /// A `rust_decimal::Decimal`, as a string.
    Decimal {
        /// Whether it also reads JSON numbers.
        takes_numbers: bool,
    },
    /// The nanoseconds of a `Duration` or `SystemTime`.
    Nanoseconds,
    /// A date or time.
    Temporal(Temporal, Dialect),
    /// jiff's date and time in a time zone.
    Zoned,
    /// jiff's duration that can have calendar units.
    Span,
    /// jiff's duration in hours and smaller units.
    SignedDuration,
    /// The time crate's duration: seconds with a fraction, as a string.
    Seconds,
    /// A UUID.
    Uuid,
    /// A `char`.
    Char,
    /// An `IpAddr`.
    Ip,
    /// An `Ipv4Addr`.
    Ipv4,
    /// An `Ipv6Addr`.
    Ipv6,
    /// A `SocketAddr`.
    Socket,
    /// A `SocketAddrV4`.
    SocketV4,
    /// A `SocketAddrV6`.
    SocketV6,
}

/// Returns the inclusive range of an integer type.
pub(super) fn range(bits: u8, is_signed: bool) -> (i128, u128) {
    let unused = 128 - bits.clamp(1, 128);
    if is_signed { (i128::MIN >> unused, i128::MAX.unsigned_abs() >> unused) } else { (0, u128::MAX >> unused) }
}

impl Format {
    pub(super) fn is_number(self) -> bool {
        matches!(self, Format::Whole { .. } | Format::F32 | Format::Nanoseconds)
    }

    /// Returns whether the type accepts nothing but strings.
    pub(super) fn is_only_text(self) -> bool {
        let takes_more = matches!(
            self,
            Format::Decimal { takes_numbers: true }
                | Format::Temporal(_, Dialect::Time | Dialect::TimeParts)
                | Format::Seconds
        );
        !takes_more && !self.is_number()
    }

    /// Returns an example, as a person would type it into a form.
    pub(super) fn example(self) -> String {
        let example = match self {
            Format::Whole { .. } => "17",
            Format::F32 => "1.5",
            Format::Decimal { .. } => "12.50",
            Format::Nanoseconds => "0",
            Format::Temporal(Temporal::Date, _) => "2026-01-31",
            Format::Temporal(Temporal::Time, _) => "12:00:00",
            Format::Temporal(Temporal::DateTime, _) => "2026-01-31T12:00:00",
            Format::Temporal(Temporal::Timestamp, _) => "2026-01-31T12:00:00Z",
            Format::Zoned => "2026-01-31T12:00:00+00:00[UTC]",
            Format::Span | Format::SignedDuration => "PT1H30M",
            Format::Seconds => "90.000000000",
            Format::Uuid => "67e55044-10b1-426f-9247-bb680e5fe0c8",
            Format::Char => "a",
            Format::Ip | Format::Ipv4 => "192.0.2.1",
            Format::Ipv6 => "2001:db8::1",
            Format::Socket | Format::SocketV4 => "192.0.2.1:443",
            Format::SocketV6 => "[2001:db8::1]:443",
        };
        example.to_owned()
    }

    pub(super) fn json_example(self) -> String {
        self.convert(&self.example(), "").unwrap_or_default()
    }

    /// Describes the expected value, with this example if it needs one.
    pub(super) fn describe(self, example: &str) -> String {
        let noun = match self {
            Format::Whole { bits, is_signed, is_non_zero } => {
                let (min, max) = range(bits, is_signed);
                let except = if is_non_zero { ", except 0" } else { "" };
                return match (bits, is_signed) {
                    (128, true) => format!("a whole number from -2^127 to 2^127 - 1{except}"),
                    (128, false) => format!("a whole number from 0 to 2^128 - 1{except}"),
                    _ => format!("a whole number from {min} to {max}{except}"),
                };
            }
            Format::Nanoseconds => return "a whole number from 0 to 999999999".to_owned(),
            Format::Span | Format::SignedDuration => {
                return format!("a duration such as {} or {example}", example.replace(&self.example(), "1h 30m"));
            }
            Format::F32 => "a number from -3.4e38 to 3.4e38,",
            Format::Decimal { .. } => "a decimal number",
            Format::Temporal(Temporal::Date, _) => "a date",
            Format::Temporal(Temporal::Time, _) => "a time",
            Format::Temporal(Temporal::DateTime, _) => "a date and time",
            Format::Temporal(Temporal::Timestamp, _) => "a date and time with an offset,",
            Format::Zoned => "a date and time with a time zone,",
            Format::Seconds => "a number of seconds",
            Format::Uuid => "a UUID",
            Format::Char => "one character,",
            Format::Ip => "an IP address",
            Format::Ipv4 => "an IPv4 address",
            Format::Ipv6 => "an IPv6 address",
            Format::Socket | Format::SocketV4 | Format::SocketV6 => "an IP address with a port,",
        };
        format!("{noun} such as {example}")
    }

    /// Returns whether the type accepts the value.
    pub(super) fn accepts(self, node: &Node<'_>) -> bool {
        match (self, node) {
            (Format::Whole { bits, is_signed, is_non_zero }, Node::Number(number)) => {
                let (min, max) = range(bits, is_signed);
                let fits_above_zero = number.parse().is_ok_and(|number: u128| number <= max);
                let fits_below_zero = is_signed && number.parse().is_ok_and(|number: i128| (min..=0).contains(&number));
                let is_in_range = fits_above_zero || fits_below_zero;
                let is_forbidden_zero = is_non_zero && matches!(*number, "0" | "-0");
                is_in_range && !is_forbidden_zero
            }
            (Format::F32, Node::Number(number)) => number.parse().is_ok_and(f32::is_finite),
            (Format::Nanoseconds, Node::Number(number)) => number.parse::<u32>().is_ok(),
            (Format::Decimal { takes_numbers }, Node::Number(_)) => takes_numbers,
            (Format::Temporal(temporal, Dialect::Time | Dialect::TimeParts), Node::List(items)) => {
                temporal.accepts_parts(items)
            }
            (Format::Seconds, Node::List(items)) => {
                matches!(items[..], [seconds, nanos] if seconds.parse::<i64>().is_ok() && nanos.parse::<i32>().is_ok())
            }
            (_, Node::Text(text)) => self.accepts_text(text),
            _ => false,
        }
    }

    fn accepts_text(self, text: &str) -> bool {
        match self {
            Format::Whole { .. } | Format::F32 | Format::Nanoseconds => false,
            // The type stops reading at the digit that it rounds, so whatever follows a long number is accepted.
            Format::Decimal { .. } => is_too_long(text) || Digits::parse(&text.replace('_', "")).is_some(),
            Format::Temporal(temporal, dialect) => temporal.accepts(text, dialect),
            // Without a time zone database, only a worker can check the zone.
            Format::Zoned if jiff::tz::db().is_definitively_empty() => {
                Pieces::parse(text).is_ok_and(|pieces| pieces.time_zone_annotation().is_some())
            }
            Format::Zoned => text.parse::<jiff::ZonedDateTime>().is_ok(),
            Format::Span => text.parse::<jiff::Span>().is_ok(),
            Format::SignedDuration => text.parse::<jiff::SignedDuration>().is_ok(),
            Format::Seconds => text.split_once('.').is_some_and(|(seconds, fraction)| {
                seconds.parse::<i64>().is_ok()
                    && !fraction.is_empty()
                    && fraction.bytes().all(|digit| digit.is_ascii_digit())
            }),
            Format::Uuid => text.parse::<uuid::Uuid>().is_ok(),
            Format::Char => text.chars().count() == 1,
            Format::Ip => text.parse::<IpAddr>().is_ok(),
            Format::Ipv4 => text.parse::<Ipv4Addr>().is_ok(),
            Format::Ipv6 => text.parse::<Ipv6Addr>().is_ok(),
            Format::Socket => text.parse::<SocketAddr>().is_ok(),
            Format::SocketV4 => text.parse::<SocketAddrV4>().is_ok(),
            Format::SocketV6 => text.parse::<SocketAddrV6>().is_ok(),
        }
    }

    /// Describes a value that the type may accept, but not as the person meant it.
    pub(super) fn mistake(self, node: &Node<'_>) -> Option<String> {
        let text = match node {
            Node::Number(text) => *text,
            Node::Text(text) => text,
            _ => return None,
        };
        let expected = || Some(format!("must be {}", self.describe(&self.example())));
        match self {
            Format::Decimal { .. } => match Digits::parse(text) {
                Some(digits) if digits.fits_decimal() => None,
                Some(_) => Some("must have at most 28 digits, or it would be rounded".to_owned()),
                None if is_decimal_with_underscores(text) => None,
                None => expected(),
            },
            Format::Nanoseconds if text.len() > 9 => expected(),
            // chrono reads `31-01-26` as a day in the year 31.
            Format::Temporal(temporal, Dialect::Chrono)
                if temporal != Temporal::Time
                    && text.trim_start().find('-').is_some_and(|end| (1..4).contains(&end)) =>
            {
                expected()
            }
            _ => None,
        }
    }

    /// Converts what a person typed to JSON, which the caller must still check. `zone` is the time zone for a text
    /// without an offset, or empty.
    pub(super) fn convert(self, text: &str, zone: &str) -> Option<String> {
        let in_zone = || if zone.is_empty() { None } else { Temporal::DateTime.parse(text, None) };
        match self {
            Format::Whole { .. } | Format::Nanoseconds => text
                .parse::<i128>()
                .map(|number| number.to_string())
                .or(text.parse::<u128>().map(|number| number.to_string()))
                .ok(),
            Format::F32 => Some(Digits::parse(text)?.json()),
            // These had to be entered as JSON in earlier releases, and scripts still do so.
            _ if !self.is_only_text() && text.starts_with(['"', '[']) => Some(text.to_owned()),
            Format::Temporal(Temporal::Timestamp, dialect) if let Some(local) = in_zone() => {
                Temporal::Timestamp.write(&local.in_zone(zone)?.0, dialect)
            }
            Format::Temporal(temporal, dialect) if let Some(parts) = temporal.parse(text, None) => {
                temporal.write(&parts, dialect)
            }
            Format::Zoned if let Some(local) = in_zone() => Some(quoted(&local.in_zone(zone)?.1.to_string())),
            // Older versions of the crate read the fraction as a number of nanoseconds, so it needs all nine digits.
            Format::Seconds => {
                let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
                if fraction.len() <= 9 { Some(quoted(&format!("{seconds}.{fraction:0<9}"))) } else { None }
            }
            _ => Some(quoted(text)),
        }
    }
}

/// Returns whether a decimal holds a text such as `1_000.50` exactly. The type ignores underscores, but only after the
/// first digit and before any exponent.
fn is_decimal_with_underscores(text: &str) -> bool {
    let has_exponent = text.contains(['e', 'E']);
    let starts_with_digit = text.trim_start_matches(['+', '-']).starts_with(|first: char| first.is_ascii_digit());
    if has_exponent || !starts_with_digit {
        return false;
    }
    Digits::parse(&text.replace('_', "")).is_some_and(|digits| digits.fits_decimal())
}

/// Returns whether a text starts with more digits than a decimal can hold.
fn is_too_long(text: &str) -> bool {
    let number = text.bytes().take_while(|byte| byte.is_ascii_digit() || b"+-._".contains(byte));
    number.filter(u8::is_ascii_digit).count() >= 28
}
