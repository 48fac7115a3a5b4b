//! Single values that are validated when they are parsed. Each has the JSON Schema of exactly what it accepts.

use crate::limits::{DEFAULT_PAGE, MAX_PAGE, MAX_REASON, MAX_WAIT};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::store::{LabelFilter, ListedState, limits};
use saga_core::{Priority, RunContext, RunId, Timestamp};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

/// Defines a newtype with an inline schema. `from` parses it, and `to` serializes it.
macro_rules! scalar {
    (
        $name:ident($type:ty), $schema:tt
        $(, from |$raw:ident: $wire:ty| $parse:expr, expected $expected:expr)?
        $(, to |$value:ident| $write:expr)?
    ) => {
        #[derive(Debug, Clone)]
        pub(crate) struct $name(pub(crate) $type);

        impl JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }

        $(impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                let $raw = <$wire>::deserialize(deserializer)?;
                $parse.map($name).ok_or_else(|| de::Error::custom(format!("expected {}", $expected)))
            }
        })?

        $(impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let $value = &self.0;
                $write.serialize(serializer)
            }
        })?
    };
}

scalar!(Id(Uuid), { "type": "string", "format": "uuid" }, to |id| id);

scalar!(
    Time(Timestamp), { "type": "string", "format": "date-time" },
    from |text: String| timestamp(&text), expected "a timestamp such as 2026-03-12T09:00:00Z",
    to |at| at.to_string()
);

scalar!(
    Json(Box<RawValue>), {},
    from |value: Box<RawValue>| Some(value), expected "JSON",
    to |value| value
);

scalar!(
    Name(String), { "type": "string", "pattern": "^[^\\u0000-\\u001f\\u007f-\\u009f]+$", "minLength": 1, "maxLength": limits::LONGEST_NAME },
    from |text: String| Some(text).filter(|text| limits::name("a name", text).is_ok()),
    expected format!("1 to {} bytes without control characters", limits::LONGEST_NAME)
);

scalar!(
    Explanation(String), { "type": "string", "pattern": NOT_BLANK, "minLength": 1, "maxLength": MAX_REASON },
    from |text: String| Some(text).filter(|text| !text.trim().is_empty() && text.chars().count() <= MAX_REASON),
    expected format!("a reason of 1 to {MAX_REASON} characters that is not blank")
);

/// Matches a character that is not Unicode white space. Regular expression dialects disagree about `\S`.
const NOT_BLANK: &str =
    "[^\\u0009-\\u000d\\u0020\\u0085\\u00a0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]";

scalar!(
    PageSize(u32), { "type": "integer", "minimum": 1, "maximum": MAX_PAGE, "default": DEFAULT_PAGE },
    from |size: u32| Some(size).filter(|size| (1..=MAX_PAGE).contains(size)), expected format!("a number from 1 to {MAX_PAGE}")
);

scalar!(
    Wait(Duration), { "type": "integer", "minimum": 0, "maximum": MAX_WAIT },
    from |seconds: f64| integer(seconds, MAX_WAIT).map(|seconds| Duration::from_secs(seconds.into())), expected format!("0 to {MAX_WAIT} seconds")
);

scalar!(
    ReviewNumber(u32), { "type": "integer", "minimum": 0, "maximum": u32::MAX },
    from |number: f64| integer(number, u32::MAX), expected "the number of a review"
);

// The position of the last item on a page: its time, its run, and its review number (0 in a list of runs).
scalar!(
    Cursor((Timestamp, RunId, u32)), { "type": "string", "pattern": "^[0-9a-f]{56}$", "minLength": 56, "maxLength": 56 },
    from |text: String| cursor(&text), expected "the value of `next` from the previous page",
    to |position| format!("{:016x}{}{:08x}", position.0.0, position.1.0.simple(), position.2)
);

scalar!(
    PriorityName(Priority), { "type": "string", "enum": Priority::ALL },
    from |name: String| Priority::named(&name), expected one_of(Priority::ALL.iter().map(|priority| priority.name()))
);

scalar!(
    Context(RunContext), {
        "type": "object",
        "maxProperties": 16,
        "propertyNames": { "pattern": "^[A-Za-z0-9_.-]{1,64}$" },
        "additionalProperties": { "type": "string", "pattern": "^[^\\u0000-\\u001f\\u007f-\\u009f]*$", "maxLength": 255 }
    },
    from |pairs: BTreeMap<String, String>| context(pairs),
    expected "at most 16 names of 1 to 64 ASCII letters, digits, `_`, `-` or `.`, each with at most 255 bytes without control characters"
);

scalar!(
    State(ListedState), { "type": "string", "enum": Vec::from_iter(ListedState::all().map(ListedState::name)) },
    to |state| state.name()
);

scalar!(
    StateFilter(ListedState), { "type": "string", "enum": Vec::from_iter(ListedState::selectable().map(ListedState::name)) },
    from |name: String| ListedState::named(&name), expected one_of(ListedState::selectable().map(ListedState::name))
);

scalar!(
    ReviewReason(Reason), { "type": "string", "enum": Vec::from_iter(Reason::every().map(Reason::name)) },
    from |name: String| Reason::named(&name), expected one_of(Reason::every().map(Reason::name)),
    to |reason| reason.name()
);

scalar!(
    Label(LabelFilter), { "type": "string", "pattern": "^[A-Za-z0-9_]+(=|[<>]=?-?[0-9]{1,18}$)" },
    from |text: String| label(&text), expected "`name=value`, or a comparison with an integer such as `cents>=1000`"
);

scalar!(
    PlainDecision(Decision), { "type": "string", "enum": plain_decision_names() }
);

/// The decisions that need no value.
const PLAIN_DECISIONS: [Decision; 6] = [
    Decision::Retry,
    Decision::Verify,
    Decision::Compensate,
    Decision::MarkNotApplied,
    Decision::MarkUndone,
    Decision::Abandon,
];

/// Returns the names of those decisions and of a skip, which has the same route.
fn plain_decision_names() -> Vec<&'static str> {
    let mut names = Vec::from(PLAIN_DECISIONS.map(|decision| decision.action().name()));
    names.push(saga_operator::SKIP);
    names
}

impl PlainDecision {
    pub(crate) fn named(name: &str) -> Option<PlainDecision> {
        PLAIN_DECISIONS.into_iter().find(|decision| Some(decision.action()) == Action::named(name)).map(PlainDecision)
    }
}

impl From<RunId> for Id {
    fn from(run: RunId) -> Id {
        Id(run.0)
    }
}

impl PageSize {
    pub(crate) fn or_default(size: Option<PageSize>) -> u32 {
        size.map_or(DEFAULT_PAGE, |size| size.0)
    }
}

fn context(pairs: BTreeMap<String, String>) -> Option<RunContext> {
    let mut context = RunContext::default();
    for (name, value) in pairs {
        context.insert(name, value);
    }
    context.validate().ok()?;
    Some(context)
}

/// JSON Schema counts `5.0` as an integer.
fn integer(number: f64, max: u32) -> Option<u32> {
    let is_whole = number.fract() == 0.0;
    let is_in_range = (0.0..=f64::from(max)).contains(&number);
    if is_whole && is_in_range { Some(number as u32) } else { None }
}

fn one_of(names: impl Iterator<Item = &'static str>) -> String {
    format!("one of {}", Vec::from_iter(names).join(", "))
}

/// Parses RFC 3339, and clamps the result to the times that a store can hold.
fn timestamp(text: &str) -> Option<Timestamp> {
    let pieces = jiff::fmt::temporal::Pieces::parse(text).ok()?;
    let local = pieces.date().to_datetime(pieces.time()?).duration_since(jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0));
    let micros = local.as_micros() - i128::from(pieces.to_numeric_offset()?.seconds()) * 1_000_000;
    Some(Timestamp(i64::try_from(micros).ok()?).clamp(Timestamp(0), Timestamp::LATEST))
}

fn cursor(text: &str) -> Option<(Timestamp, RunId, u32)> {
    let is_valid = text.len() == 56 && text.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    if !is_valid {
        return None;
    }
    let (time, rest) = text.split_at_checked(16)?;
    let (run, review) = rest.split_at_checked(32)?;
    let time = i64::from_str_radix(time, 16).map_or(Timestamp::LATEST, Timestamp).min(Timestamp::LATEST);
    Some((time, RunId(run.parse().ok()?), u32::from_str_radix(review, 16).ok()?))
}

fn label(text: &str) -> Option<LabelFilter> {
    let (name, rest) = text.split_at(text.find(['=', '<', '>'])?);
    let number = rest.get(1..).map(|value| value.strip_prefix('=').unwrap_or(value))?;
    let digits = number.strip_prefix('-').unwrap_or(number);
    let is_integer = (1..=18).contains(&digits.len()) && digits.bytes().all(|digit| digit.is_ascii_digit());
    let is_word = name.bytes().all(|character| character.is_ascii_alphanumeric() || character == b'_');
    let has_valid_value = rest.starts_with('=') || is_integer;
    if is_word && has_valid_value { text.parse().ok() } else { None }
}
