//! Recognizes well-known types by the name of their visitor.
//!
//! The name of the field's type would not do: with `deserialize_with`, a date can have any format.

use super::probe::{Kind, Origin, Request};
use super::{Dialect, Format, Temporal};

/// Returns the format that a request reads, if it is a known one.
pub(super) fn recognize(request: &Request) -> Option<Format> {
    let Request { kind, visitor, output_type, .. } = request;
    let krate = visitor.trim_start_matches('<').split("::").next()?;
    let name = output_type.split('<').next()?.rsplit("::").next()?;
    let temporal = |temporal, dialect| Some(Format::Temporal(temporal, dialect));
    match (krate, name, kind) {
        _ if request.origin == Origin::Serde => of_std(name, output_type),
        ("uuid", "Uuid", Kind::Text) => Some(Format::Uuid),
        ("rust_decimal", "Decimal", Kind::Any) => Some(Format::Decimal { takes_numbers: true }),
        ("rust_decimal", "Decimal", Kind::Text) => Some(Format::Decimal { takes_numbers: false }),
        ("chrono", "NaiveDate", Kind::Text) => temporal(Temporal::Date, Dialect::Chrono),
        ("chrono", "NaiveTime", Kind::Text) => temporal(Temporal::Time, Dialect::Chrono),
        ("chrono", "NaiveDateTime", Kind::Text) => temporal(Temporal::DateTime, Dialect::Chrono),
        ("chrono", "DateTime", Kind::Text) => temporal(Temporal::Timestamp, Dialect::Chrono),
        ("jiff", "Date", Kind::Text) => temporal(Temporal::Date, Dialect::Jiff),
        ("jiff", "Time", Kind::Text) => temporal(Temporal::Time, Dialect::Jiff),
        ("jiff", "DateTime", Kind::Text) => temporal(Temporal::DateTime, Dialect::Jiff),
        ("jiff", "Timestamp", Kind::Text) => temporal(Temporal::Timestamp, Dialect::Jiff),
        ("jiff", "Zoned" | "ZonedDateTime", Kind::Text) => Some(Format::Zoned),
        ("jiff", "Span", Kind::Text) => Some(Format::Span),
        ("jiff", "SignedDuration", Kind::Text) => Some(Format::SignedDuration),
        ("time", "OffsetDateTime", _) if visitor.ends_with("::Rfc3339>") => {
            temporal(Temporal::Timestamp, Dialect::Rfc3339)
        }
        // The crate's other visitors for the same types read other formats.
        ("time", _, Kind::Any | Kind::Tuple(_)) if visitor.contains(output_type) => {
            let dialect = if matches!(kind, Kind::Any) { Dialect::Time } else { Dialect::TimeParts };
            match name {
                "Date" => temporal(Temporal::Date, dialect),
                "Time" => temporal(Temporal::Time, dialect),
                "PrimitiveDateTime" | "PlainDateTime" | "UtcDateTime" => temporal(Temporal::DateTime, dialect),
                "OffsetDateTime" => temporal(Temporal::Timestamp, dialect),
                "Duration" | "SignedDuration" if dialect == Dialect::Time => Some(Format::Seconds),
                _ => None,
            }
        }
        _ => None,
    }
}

fn of_std(name: &str, output_type: &str) -> Option<Format> {
    let whole = |name: &str, is_non_zero| {
        let bits = if name.ends_with("size") { 64 } else { name.get(1..)?.parse().ok()? };
        Some(Format::Whole { bits, is_signed: name.starts_with('i'), is_non_zero })
    };
    match name {
        "char" => Some(Format::Char),
        "f32" => Some(Format::F32),
        "i128" | "u128" => whole(name, false),
        "NonZero" => whole(output_type.split_once('<')?.1.strip_suffix('>')?, true),
        "IpAddr" => Some(Format::Ip),
        "Ipv4Addr" => Some(Format::Ipv4),
        "Ipv6Addr" => Some(Format::Ipv6),
        "SocketAddr" => Some(Format::Socket),
        "SocketAddrV4" => Some(Format::SocketV4),
        "SocketAddrV6" => Some(Format::SocketV6),
        _ => None,
    }
}
