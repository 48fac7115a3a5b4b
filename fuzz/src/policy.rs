//! The `policy` target: duration parsing, retry delays, and the properties of the macros.
//!
//! The macros and the library each have a duration parser, because a proc-macro crate cannot export functions. Both
//! are compared with a simple reference parser.

use crate::bytes::Bytes;
use crate::errors::Errors;
use crate::parse::{Settings, Value as Parsed, read};
use crate::table::{self, Place, Takes};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use saga_core::contract::Retry;
use saga_core::time::{DurationError, LONGEST, parse};
use std::time::Duration;

const UNITS: [(&str, u128); 6] =
    [("us", 1), ("ms", 1_000), ("s", 1_000_000), ("m", 60_000_000), ("h", 3_600_000_000), ("d", 86_400_000_000)];

/// Fuzzes the parsers and the retry delays. Panics if one violates an invariant.
pub fn policy(data: &[u8]) {
    let mut bytes = Bytes::new(data);
    match bytes.below(4) {
        0 => duration(&String::from_utf8_lossy(bytes.rest())),
        1 => duration(&duration_text(&mut bytes)),
        2 => delay(&mut bytes),
        _ => properties(&mut bytes),
    }
}

/// Generates a valid or nearly valid duration.
fn duration_text(bytes: &mut Bytes<'_>) -> String {
    let before = bytes.pick(&["", "", "", "", "", "0", "00", "-", "+", " ", "٥"]);
    let between = bytes.pick(&["", "", "", "", "", " ", ".5", "_", "e1"]);
    let unit = bytes.pick(&["us", "ms", "s", "m", "h", "d", "", "S", "ns", "days", "µs"]);
    let digits = "9".repeat(if bytes.rarely(8) { bytes.below(40) } else { 0 });
    format!("{before}{}{digits}{between}{unit}", bytes.number())
}

/// The reference parser, which accepts digits followed by a unit. Returns microseconds, saturating on overflow.
fn reference_parse(text: &str) -> Option<u128> {
    UNITS.iter().find_map(|(unit, micros)| {
        let digits = text.strip_suffix(unit)?;
        let is_valid = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        let count = || digits.trim_start_matches('0').parse::<u128>();
        is_valid.then(|| {
            if digits.bytes().all(|byte| byte == b'0') {
                0
            } else {
                count().unwrap_or(u128::MAX).saturating_mul(*micros)
            }
        })
    })
}

fn duration(text: &str) {
    let by_library = parse(text);
    let literal = Literal::string(text);
    let mut errors = Errors::default();
    let settings = read(Place::Retry, quote!(initial_interval = #literal), &mut errors);
    let by_macro = match literal_of(&settings, "initial_interval") {
        Some(Value::Micros(micros)) => Some(micros),
        _ => None,
    };
    assert_eq!(by_macro.is_some(), errors.is_empty(), "{text:?} must give either a value or an error");
    let messages = errors.into_tokens().to_string();
    match reference_parse(text) {
        None => {
            assert!(matches!(by_library, Err(DurationError::Malformed(_))), "{text:?}: {by_library:?}");
            assert!(messages.contains("is not a duration"), "{text:?}: {messages}");
        }
        Some(0) => {
            assert!(matches!(by_library, Err(DurationError::Zero(_))), "{text:?}: {by_library:?}");
            assert!(messages.contains("is zero"), "{text:?}: {messages}");
        }
        Some(micros) if micros > LONGEST.as_micros() => {
            assert!(matches!(by_library, Err(DurationError::TooLong(_))), "{text:?}: {by_library:?}");
            assert!(messages.contains("is too long"), "{text:?}: {messages}");
        }
        Some(micros) => {
            assert_eq!(by_library.map(|parsed| parsed.as_micros()), Ok(micros), "{text:?}");
            assert_eq!(by_macro.map(u128::from), Some(micros), "{text:?}");
        }
    }
}

fn any_duration(bytes: &mut Bytes<'_>) -> Duration {
    let count = bytes.number();
    bytes.pick(&[
        Duration::from_nanos(count),
        Duration::from_micros(count),
        Duration::from_secs(count),
        Duration::ZERO,
        Duration::MAX,
        LONGEST,
    ])
}

fn delay(bytes: &mut Bytes<'_>) {
    let any = bytes.number();
    let factor = bytes.pick(&[2.0, 1.0, 1_000.0, 0.0, -1.0, f64::MAX, f64::NAN, f64::INFINITY, f64::from_bits(any)]);
    let (base, cap) = (any_duration(bytes), any_duration(bytes));
    let retry = Retry { times: any as u32, base, factor, cap, jitter: false };
    let attempts = bytes.pick(&[0, 1, 2, 3, 10, 1_000, u32::MAX, any as u32]);
    let full = retry.delay(attempts, 0.0);
    assert!(base <= full && full <= cap.max(base), "{full:?} after {attempts} attempts of {retry:?}");
    assert!(
        retry.delay(attempts.saturating_add(1), 0.0) >= full,
        "the delay shrinks after {attempts} attempts of {retry:?}"
    );
    let random = f64::from(bytes.byte()) / 255.0;
    let jittered = Retry { jitter: true, ..retry }.delay(attempts, random);
    assert!(jittered <= full, "{jittered:?} is more than {full:?}: {retry:?}");
    // Allow for rounding: an `f64` has 53 bits of precision.
    let half = full / 2;
    assert!(jittered >= half - half / 1_000_000_000, "{jittered:?} is less than half of {full:?}: {retry:?}");
    assert!(full.is_zero() || full < Duration::from_nanos(4) || !jittered.is_zero(), "no delay at all: {retry:?}");
}

const PLACES: [Place; 6] =
    [Place::Retry, Place::Verifiable, Place::Compensable, Place::Idempotent, Place::Step, Place::Saga];

/// Checks that valid properties are parsed as written, and that invalid ones produce errors.
fn properties(bytes: &mut Bytes<'_>) {
    let place = bytes.pick(&PLACES);
    let mut declared = Vec::new();
    let mut all_valid = true;
    for _ in 0..bytes.below(6) {
        let name = pick_name(bytes, place);
        let known = table::find(place, &name);
        all_valid &= known.is_some() && declared.iter().all(|(other, _, _)| *other != name);
        let wanted = known.map_or(Takes::Nothing, |property| property.takes);
        let is_invalid = bytes.rarely(8);
        all_valid &= !is_invalid;
        let (text, value) = if is_invalid { (noise(bytes), None) } else { valid_value(bytes, wanted) };
        declared.push((name, text, value));
    }
    let text: Vec<String> = declared.iter().map(|(name, text, _)| format!("{name}{text}")).collect();
    let Ok(tokens) = text.join(", ").parse::<TokenStream>() else { return };
    let mut errors = Errors::default();
    let settings = read(place, tokens, &mut errors);
    if all_valid {
        assert!(errors.is_empty(), "{} is refused: {}", text.join(", "), errors.into_tokens());
        for (name, text, value) in &declared {
            assert!(settings.get(name).is_some(), "`{name}{text}` is lost");
            value.iter().for_each(|value| assert_eq!(literal_of(&settings, name).as_ref(), Some(value)));
        }
    } else {
        let count = errors.count();
        let messages = errors.into_tokens().to_string();
        assert_eq!(messages.matches("compile_error").count(), count);
        declared.iter().for_each(|(name, _, _)| assert_in_bounds(&settings, place, name));
    }
}

/// Picks a property name. It is usually valid at `place`, but is sometimes valid only elsewhere, or unknown.
fn pick_name(bytes: &mut Bytes<'_>, place: Place) -> String {
    let here: Vec<&str> = table::names(place).collect();
    match bytes.below(16) {
        0 => table::PROPERTIES[bytes.below(table::PROPERTIES.len())].name.to_owned(),
        1 => bytes.pick(&["base2", "tims", "r#fn", "_", "кап", "self", "transactional"]).to_owned(),
        _ => bytes.pick(&here).to_owned(),
    }
}

/// The value that the parser is expected to return.
#[derive(Debug, PartialEq)]
enum Value {
    Micros(u64),
    Number(u32),
    Factor(f64),
    Switch(bool),
    Text(String),
}

/// Generates valid text to follow a property's name. Also returns the expected value, if it is a simple one.
fn valid_value(bytes: &mut Bytes<'_>, takes: Takes) -> (String, Option<Value>) {
    match takes {
        Takes::Duration | Takes::MaybeNoTime => {
            let (unit, micros) = bytes.pick(&UNITS);
            let count = 1 + u128::from(bytes.byte());
            (format!(" = \"{count}{unit}\""), Some(Value::Micros((count * micros) as u64)))
        }
        Takes::Number => {
            let number = (bytes.number() as u32).max(1);
            (format!(" = {number}"), Some(Value::Number(number)))
        }
        Takes::Factor => {
            let factor = 1.0 + f64::from(bytes.byte()) / 4.0;
            (format!(" = {factor:?}"), Some(Value::Factor(factor)))
        }
        Takes::Switch if bytes.flag() => (String::new(), Some(Value::Switch(true))),
        Takes::Switch => {
            let on = bytes.flag();
            (format!(" = {on}"), Some(Value::Switch(on)))
        }
        Takes::Text => {
            // A valid name is short and has no control characters.
            let characters = bytes.text();
            let text = format!("a{}", characters.chars().filter(|c| !c.is_control()).take(60).collect::<String>());
            (format!(" = {}", Literal::string(&text)), Some(Value::Text(text)))
        }
        Takes::Path => (" = a::b::c".to_owned(), None),
        Takes::TypeName => (" = TripState".to_owned(), None),
        Takes::Function => (if bytes.flag() { " = a::b" } else { " = a::b(c, d)" }.to_owned(), None),
        Takes::Start => (" = |why| a::b(c, why)".to_owned(), None),
        Takes::Labels => ("(a: u64 = b.c, d: String = e)".to_owned(), None),
        Takes::Word(words) => (format!(" = {}", words[0]), None),
        Takes::QuotedOrInside(text, _) => (format!(" = \"{text}\""), None),
        Takes::Template => (" = \"https://a.example/{key}\"".to_owned(), None),
        Takes::Amount => (" = 100_000".to_owned(), None),
        Takes::Expression => (" = a.b".to_owned(), None),
        Takes::Named(_) => ("(a = b.c)".to_owned(), None),
        Takes::Requirements => ("(one, two | three)".to_owned(), None),
        Takes::Keeps => ("(one, two if three | four)".to_owned(), None),
        Takes::Inside(place) | Takes::MaybeInside(place) => {
            let inner: Vec<&str> = table::names(place).collect();
            let name = bytes.pick(&inner);
            let takes = table::find(place, name).map_or(Takes::Nothing, |property| property.takes);
            let (text, _) = valid_value(bytes, takes);
            (format!("({name}{text})"), None)
        }
        Takes::Paths | Takes::Names => ("(one, two)".to_owned(), None),
        Takes::Nothing => (String::new(), None),
    }
}

/// Generates arbitrary tokens in place of a value.
fn noise(bytes: &mut Bytes<'_>) -> String {
    const PIECES: [&str; 20] = [
        " = ",
        "(",
        ")",
        "\"5s\"",
        "\"0s\"",
        "5",
        "0",
        "-1",
        "4294967296",
        "1e400",
        "0.5",
        "true",
        ",",
        "::",
        "a",
        "'a'",
        "b\"x\"",
        "[]",
        "{",
        "}",
    ];
    (0..bytes.below(6)).map(|_| if bytes.rarely(8) { bytes.text() } else { bytes.pick(&PIECES).to_owned() }).collect()
}

/// Returns the parsed value of a property, if it is a simple one.
fn literal_of(settings: &Settings, name: &str) -> Option<Value> {
    Some(match settings.all().find(|(property, _)| *property == name)?.1 {
        Parsed::Micros(micros) => Value::Micros(*micros),
        Parsed::Number(number) => Value::Number(*number),
        Parsed::Factor(factor) => Value::Factor(*factor),
        Parsed::Switch(on) => Value::Switch(*on),
        Parsed::Text(text) => Value::Text(text.value()),
        _ => return None,
    })
}

fn assert_in_bounds(settings: &Settings, place: Place, name: &str) {
    let takes = table::find(place, name).map(|property| property.takes);
    let durations = u128::from(takes != Some(Takes::MaybeNoTime))..=LONGEST.as_micros();
    match literal_of(settings, name) {
        Some(Value::Micros(micros)) => assert!(durations.contains(&u128::from(micros))),
        Some(Value::Number(number)) => assert!(number > 0),
        Some(Value::Factor(factor)) => assert!((1.0..=1_000.0).contains(&factor)),
        // A later check validates a template, not the parser.
        Some(Value::Text(text)) => assert!(takes == Some(Takes::Template) || !text.trim().is_empty()),
        Some(Value::Switch(_)) | None => {}
    }
}
