//! Compares each format with the type that it stands for, and with its schema.
#![allow(dead_code, reason = "the types are only deserialized")]

use super::basic::BasicShape;
use super::form::{FieldKind, Form};
use super::{Dialect, Format, JsonShape, Temporal, quoted};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use rust_decimal::Decimal;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::json;
use std::any::type_name;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::num::{NonZeroI8, NonZeroU128};

fn samples<S: Strategy>(strategy: S, count: usize) -> Vec<S::Value> {
    let mut runner = TestRunner::deterministic();
    (0..count).map(|_| strategy.new_tree(&mut runner).unwrap().current()).collect()
}

fn operator_accepts(shape: &JsonShape, json: &str) -> bool {
    shape.misfit(json.as_bytes()).is_ok() && shape.mistake(json.as_bytes(), "it").is_none()
}

/// Returns the disagreements between a type and its shape about variations of the seeds. `may_pass` selects the values
/// that only a worker can reject.
fn disagreements<T: DeserializeOwned>(seeds: &[&str], may_pass: fn(&str) -> bool) -> Vec<String> {
    let shape = JsonShape::of::<T>();
    let JsonShape::Formatted(format) = shape else { return vec![format!("{} has no format", type_name::<T>())] };
    let seeds: Vec<String> = seeds.iter().map(|seed| (*seed).to_owned()).chain([format.example()]).collect();
    let edit = (any::<prop::sample::Index>(), 0..2_usize, "[0-9]?|[-+:. TtZz_e,\t\u{2212}]");
    let mut texts = Vec::new();
    for (seed, edits) in samples((prop::sample::select(seeds), prop::collection::vec(edit, 0..3)), 1_500) {
        let mut characters: Vec<char> = seed.chars().collect();
        for (index, removed, inserted) in edits {
            let start = index.index(characters.len() + 1);
            characters.splice(start..characters.len().min(start + removed), inserted.chars());
        }
        let text = String::from_iter(characters);
        texts.push(quoted(&text));
        texts.extend(super::node::valid_json(text.as_bytes()).map(str::to_owned));
    }
    let mut found = Vec::new();
    for json in texts {
        if serde_json::from_str::<T>(&json).is_ok() && shape.misfit(json.as_bytes()).is_err() {
            found.push(format!("{} accepts {json}", type_name::<T>()));
        }
        let stored = shape.with_exact_decimals(&json);
        if operator_accepts(&shape, &json) && serde_json::from_str::<T>(&stored).is_err() && !may_pass(&json) {
            found.push(format!("{} rejects {json}", type_name::<T>()));
        }
    }
    let schema = shape.schema(&[]);
    let pattern = schema["pattern"].as_str().or(schema["anyOf"][0]["pattern"].as_str());
    if let Some(pattern) = pattern.filter(|_| format != Format::Zoned) {
        let strings = prop::string::string_regex(&pattern[1..pattern.len() - 1]).unwrap();
        for json in samples(strings, 200).iter().map(|text| quoted(text)) {
            if !operator_accepts(&shape, &json) || serde_json::from_str::<T>(&json).is_err() {
                found.push(format!("the schema of {} allows {json}", type_name::<T>()));
            }
        }
    }
    found.truncate(6);
    found
}

#[derive(Deserialize)]
#[serde(transparent)]
struct Rfc3339(#[serde(with = "time::serde::rfc3339")] time::OffsetDateTime);

#[test]
fn each_format_accepts_exactly_what_its_type_accepts() {
    let none = |_: &str| false;
    // The range of years depends on a feature of the time crate.
    let large_year = |json: &str| {
        let year = json.trim_start_matches(['"', '[', '+', '-', ' ', '\t']);
        year.bytes().take_while(u8::is_ascii_digit).count() > 4
    };
    let dates = ["2024-02-29", "1900-02-28", "-0001-12-31", "+12026-1-1", "[2023,365]"];
    let times = ["23:59:59.123456789", "23:59:60", "7:05", "[23,59,59,0]"];
    let locals = ["2024-02-29 23:59:59.5", "2026-01-31T12:00", "[2024,366,23,59,59,0]"];
    let stamps = [
        "2024-02-29T23:59:59.5+23:59",
        "2026-01-31 12:00:00 UTC",
        "2026-01-31 12:00:00.0 -02:30:00",
        "2026-01-31 12:00:00.0 -02:30",
        "2026-01-31t12:00:00-0230",
        "[2024,366,23,59,59,0,1,0,0]",
    ];
    let decimals = ["-79228162514264337593543950335", "0.1234567890123456789012345678", "1_000.5", "1.5e-27", "7.9e28"];
    let integers =
        ["0", "-128", "127", "340282366920938463463374607431768211455", "-170141183460469231731687303715884105728"];
    let found = [
        disagreements::<chrono::NaiveDate>(&dates, none),
        disagreements::<chrono::NaiveTime>(&times, none),
        disagreements::<chrono::NaiveDateTime>(&locals, none),
        disagreements::<chrono::DateTime<chrono::Utc>>(&stamps, none),
        disagreements::<jiff::civil::Date>(&dates, none),
        disagreements::<jiff::civil::Time>(&times, none),
        disagreements::<jiff::civil::DateTime>(&locals, none),
        disagreements::<jiff::Timestamp>(&stamps, none),
        disagreements::<jiff::ZonedDateTime>(&[], |_| jiff::tz::db().is_definitively_empty()),
        disagreements::<jiff::Span>(&["1y 2mo", "P1W"], none),
        disagreements::<jiff::SignedDuration>(&["1h 30m", "P1D"], none),
        disagreements::<time::Date>(&dates, large_year),
        disagreements::<time::Time>(&times, none),
        disagreements::<time::PrimitiveDateTime>(&locals, large_year),
        disagreements::<time::OffsetDateTime>(&stamps, large_year),
        disagreements::<time::Duration>(&["-1.5", "[1,5]"], none),
        // A leap second is valid only at the end of a month.
        disagreements::<Rfc3339>(&stamps, |json| json.contains(":60")),
        disagreements::<Decimal>(&decimals, none),
        disagreements::<uuid::Uuid>(&["67e5504410b1426f9247bb680e5fe0c8"], none),
        disagreements::<u128>(&integers, none),
        disagreements::<i128>(&integers, none),
        disagreements::<NonZeroI8>(&integers, none),
        disagreements::<NonZeroU128>(&integers, none),
        disagreements::<f32>(&["3.4028235e38", "1e-50"], none),
        disagreements::<char>(&[], none),
        disagreements::<IpAddr>(&["::1"], none),
        disagreements::<Ipv4Addr>(&["::1"], none),
        disagreements::<Ipv6Addr>(&["192.0.2.1"], none),
        disagreements::<SocketAddr>(&["[::1]:65535"], none),
        disagreements::<SocketAddrV4>(&[], none),
        disagreements::<SocketAddrV6>(&[], none),
    ];
    assert!(found.iter().all(Vec::is_empty), "{}", found.concat().join("\n"));
}

fn fill(shape: &JsonShape, texts: &[(&str, &str)]) -> Result<String, String> {
    let input = |path: &str| texts.iter().find(|(known, _)| *known == path).map(|(_, text)| (*text).to_owned());
    Form::new("test", shape, &[]).fill(input).map_err(|errors| errors[0].to_string())
}

#[test]
fn a_local_time_is_placed_in_its_zone_and_written_in_the_notation_of_its_type() {
    let enter = |shape: &JsonShape, zone| fill(shape, &[("", "2026-01-31T12:00"), ("#zone", zone)]);
    let parts = JsonShape::Formatted(Format::Temporal(Temporal::Timestamp, Dialect::TimeParts));
    assert_eq!(enter(&parts, "-02:30").unwrap(), "[2026,31,12,0,0,0,-2,-30,0]");
    let time = JsonShape::of::<time::OffsetDateTime>();
    assert_eq!(enter(&time, "-02:30").unwrap(), r#""2026-01-31 12:00:00.0 -02:30:00""#);
    let zoned = JsonShape::of::<jiff::ZonedDateTime>();
    assert_eq!(enter(&zoned, "utc").unwrap(), r#""2026-01-31T12:00:00+00:00[UTC]""#);
    assert!(enter(&time, "Atlantis").unwrap_err().contains("that zone must be"));
    assert!(enter(&time, "").unwrap_err().contains("with an offset"));
    let skipped = fill(&time, &[("", "2026-03-29T02:30"), ("#zone", "Europe/Berlin")]);
    assert!(skipped.unwrap_err().contains("exactly once"));
}

#[test]
fn a_custom_notation_for_a_known_type_is_left_to_the_worker() {
    fn german<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<chrono::NaiveDate, D::Error> {
        chrono::NaiveDate::parse_from_str(&String::deserialize(deserializer)?, "%d.%m.%Y")
            .map_err(serde::de::Error::custom)
    }
    #[derive(Deserialize)]
    struct Person {
        #[serde(deserialize_with = "german")]
        born: chrono::NaiveDate,
        #[serde(deserialize_with = "german")]
        died: chrono::NaiveDate,
        #[serde(alias = "alias")]
        name: Option<String>,
    }
    let shape = JsonShape::of::<Person>();
    assert!(operator_accepts(&shape, r#"{"born":"31.01.1900","died":"31.01.1980"}"#));
    assert!(!operator_accepts(&shape, r#"{"born":"31.01.1900","died":"31.01.1980","name":"a","alias":"b"}"#));
    let FieldKind::Group(fields) = Form::new("test", &shape, &[]).field.kind else { panic!("no group") };
    assert_eq!(Vec::from_iter(fields.iter().map(|field| field.is_certainly_optional())), [false, false, true]);
}

#[test]
fn the_schema_of_integer_keys_has_the_range_of_their_type() {
    let shape = JsonShape::of::<BTreeMap<i8, bool>>();
    let pattern = shape.schema(&[])["propertyNames"]["pattern"].as_str().unwrap().to_owned();
    let keys = samples(prop::string::string_regex(&pattern[1..pattern.len() - 1]).unwrap(), 500);
    assert!(keys.iter().all(|key| operator_accepts(&shape, &format!("{{\"{key}\":true}}"))), "{pattern}");
    assert!(["-128", "0", "127"].iter().all(|limit| keys.iter().any(|key| key == limit)), "{pattern}");
    assert!(!operator_accepts(&shape, r#"{"128":true}"#));
}

#[test]
fn the_basic_form_of_a_shape_is_what_earlier_releases_store() {
    #[derive(Deserialize)]
    struct Loan {
        #[serde(alias = "start")]
        day: chrono::NaiveDate,
        big: Option<u128>,
        sum: Option<Decimal>,
    }
    let basic = BasicShape::from(&JsonShape::of::<Loan>());
    let known = json!({"big": {"maybe": "number"}, "day": {"text": "2026-01-31"}, "start": {"text": "2026-01-31"}, "sum": "any"});
    assert_eq!(json!(basic), json!({"object": {"known": known, "required": [["day", "start"]]}}));
    let typed = [("day", "2026-01-31"), ("big", "5"), ("sum", "12.50")];
    assert_eq!(fill(&basic.into(), &typed).unwrap(), r#"{"day":"2026-01-31","big":5,"sum":12.50}"#);
}
