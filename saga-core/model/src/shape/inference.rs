//! Infers the shape of a type by probing its `Deserialize` implementation, one path at a time.
//!
//! The result holds for every value of the type. Anything that cannot be established becomes [`JsonShape::Any`].
//!
//! A *probe* runs that implementation against a fake deserializer, which leads it to one path in the value. A *request*
//! is what the type asks for there, such as a string. A *sample* is JSON that the type accepts at a path.

use super::probe::{Kind, Origin, Outcome, Request, Segment};
use super::recognition::recognize;
use super::{Format, JsonShape, Member, Presence, Schemas, quoted};

/// The maximum number of paths to probe in one type. The shapes of any further paths stay unknown.
const MAX_PATHS: usize = 500;

/// Sample strings for types that need a specific format.
const SAMPLE_STRINGS: [&str; 11] = [
    "...",
    "a",
    "2026-01-31T12:00:00Z",
    "2026-01-31",
    "12:00:00",
    "67e55044-10b1-426f-9247-bb680e5fe0c8",
    "https://example.org/",
    "192.0.2.1",
    "12.50",
    "Monday",
    "January",
];

/// Crates whose types are trusted to reject an invalid string without panicking or other side effects.
const TRUSTED_CRATES: [&str; 8] =
    ["serde_json::", "uuid::", "chrono::", "time::", "jiff::", "url::", "rust_decimal::", "bigdecimal::"];

/// A function that probes a path. It returns what the type requests there, or whether the type accepts a JSON text.
type Probe<'a> = &'a dyn Fn(&[Segment], Option<&str>) -> Outcome;

struct Explorer<'a> {
    probe: Probe<'a>,
    schemas: &'a Schemas,
    path: Vec<Segment>,
    remaining: usize,
    /// The visitors that are being explored, to detect recursive types.
    ancestors: Vec<&'static str>,
}

/// A shape, and a JSON text that is known to deserialize at its path.
#[derive(Default)]
struct Inferred {
    shape: JsonShape,
    sample: Option<String>,
}

/// A field of a struct, with a value that is known to deserialize.
struct FieldSample {
    /// The text `"name":value`.
    entry: String,
    is_null: bool,
}

/// Returns a JSON object with all the fields that have a sample, except the field at index `left_out`.
fn sample_object(samples: &[Option<FieldSample>], left_out: Option<usize>) -> String {
    let mut entries = Vec::new();
    for (index, sample) in samples.iter().enumerate() {
        if let Some(sample) = sample
            && Some(index) != left_out
        {
            entries.push(sample.entry.as_str());
        }
    }
    format!("{{{}}}", entries.join(","))
}

/// Returns the name in serde's message for a missing field.
fn missing_field(message: &str) -> Option<&str> {
    let (name, _) = message.strip_prefix("missing field `")?.split_once('`')?;
    Some(name)
}

pub(super) fn explore(probe: Probe<'_>, schemas: &Schemas) -> JsonShape {
    Explorer { probe, schemas, path: Vec::new(), remaining: MAX_PATHS, ancestors: Vec::new() }.infer().shape
}

impl Explorer<'_> {
    fn infer(&mut self) -> Inferred {
        let Outcome::Request(request) = (self.probe)(&self.path, None) else { return Inferred::default() };
        let must_stop = self.ancestors.contains(&request.visitor) || self.remaining == 0;
        let Inferred { shape, sample } = if must_stop {
            Inferred::default()
        } else {
            self.remaining -= 1;
            self.ancestors.push(request.visitor);
            let inferred = self.infer_from(&request);
            self.ancestors.pop();
            Inferred { shape: self.schemas.complete(inferred.shape, &request), ..inferred }
        };
        match request.maybe {
            Some(true) => Inferred { shape: shape.or_null(), sample: Some("null".to_owned()) },
            Some(false) => Inferred { shape: shape.or_null(), sample: None },
            None => Inferred { shape, sample },
        }
    }

    fn infer_at(&mut self, segment: Segment) -> Inferred {
        self.path.push(segment);
        let inferred = self.infer();
        self.path.pop();
        inferred
    }

    /// Tries to deserialize a JSON text at the current path. Returns serde's message on failure.
    fn try_deserialize(&self, text: &str) -> Result<(), String> {
        match (self.probe)(&self.path, Some(text)) {
            Outcome::Tried(tried) => tried,
            _ => Err(String::new()),
        }
    }

    /// Returns `text` if it can serve as a sample: the type accepts it, and no conversion runs on the value afterwards.
    fn checked_sample(&self, text: String, request: &Request) -> Option<String> {
        if request.direct && self.try_deserialize(&text).is_ok() { Some(text) } else { None }
    }

    fn infer_from(&mut self, request: &Request) -> Inferred {
        // The example must work too, because type names are only a hint: another version of a crate may differ.
        if let Some(format) = recognize(request).filter(|format| self.try_deserialize(&format.json_example()).is_ok()) {
            let shape = match format {
                Format::Whole { bits: bits @ ..=64, is_signed: false, .. } => {
                    JsonShape::Integer(1, u64::MAX >> (64 - bits))
                }
                format => JsonShape::Formatted(format),
            };
            let sample = if request.direct { Some(format.json_example()) } else { None };
            return Inferred { shape, sample };
        }
        if let Some(tag) = self.tag(request) {
            return Inferred { shape: JsonShape::OpenObject(vec![tag]), sample: None };
        }
        let is_trusted = TRUSTED_CRATES.iter().any(|known| request.output_type.starts_with(known));
        let by_serde = request.origin == Origin::Serde;
        let shape = match request.kind {
            Kind::Text if by_serde || is_trusted => return self.text(request),
            Kind::Struct(names) if request.origin != Origin::Custom && request.expects.starts_with("struct ") => {
                return self.fields(names, request);
            }
            Kind::Enum(names) if request.origin != Origin::Custom => return self.variants(names, request),
            Kind::Tuple(length) if request.origin != Origin::Custom => return self.tuple(length, request),
            Kind::Any | Kind::Enum(_) => JsonShape::Any,
            Kind::Text => JsonShape::Text(None),
            Kind::Bool => JsonShape::Bool,
            Kind::Integer(min, max) if by_serde || request.visitor.starts_with("chrono::") => {
                JsonShape::Integer(min, max)
            }
            Kind::Integer(..) | Kind::Number => JsonShape::Number,
            Kind::Null | Kind::Nothing => JsonShape::Null,
            Kind::List if by_serde => JsonShape::List(Box::new(self.infer_at(Segment::Item(Vec::new())).shape)),
            Kind::List | Kind::Tuple(_) => JsonShape::List(Box::default()),
            Kind::Map if by_serde => {
                let key = self.infer_at(Segment::Key);
                let value = self.infer_at(key.sample.map_or(Segment::Field("0"), Segment::Value));
                JsonShape::Map(Box::new(key.shape), Box::new(value.shape))
            }
            Kind::Map => JsonShape::Map(Box::default(), Box::default()),
            Kind::Struct(_) => JsonShape::Object(Vec::new()),
        };
        let is_known_code = by_serde || is_trusted;
        if !is_known_code || !request.direct {
            return Inferred { shape, sample: None };
        }
        let candidates = ["1", "1.5", "true", "null", "[]", "{}"];
        let sample = candidates.into_iter().find(|text| self.try_deserialize(text).is_ok());
        Inferred { shape, sample: sample.map(str::to_owned) }
    }

    /// Returns the tag of an internally or adjacently tagged enum. The other fields stay unknown: serde buffers them,
    /// so a probe could not keep its samples away from custom code.
    fn tag(&self, request: &Request) -> Option<Member> {
        let is_adjacent = request.origin == Origin::Derive && request.expects.starts_with("adjacently tagged enum ");
        if self.schemas.skips_tags || !(is_adjacent || request.is_internally_tagged()) {
            return None;
        }
        let message = self.try_deserialize("{}").err()?;
        let name = missing_field(&message)?;
        // A `#[serde(other)]` variant accepts any unknown name.
        let unknown = self.try_deserialize(&format!("{{{}:\"\\u0001\"}}", quoted(name))).err().unwrap_or_default();
        let shape = match unknown.strip_prefix("unknown variant `\u{1}`, expected ") {
            Some(expected) => {
                // serde's message lists the variants in backticks, so every second piece is a name.
                let names = expected.split('`').skip(1).step_by(2);
                JsonShape::OneOf(names.map(|name| (name.to_owned(), None)).collect())
            }
            None => JsonShape::Text(None),
        };
        Some(Member::required(name, shape))
    }

    fn text(&self, request: &Request) -> Inferred {
        let example = SAMPLE_STRINGS.into_iter().find(|text| self.try_deserialize(&quoted(text)).is_ok());
        let special = example.filter(|text| *text != SAMPLE_STRINGS[0]).map(str::to_owned);
        let sample = if request.direct { example.map(quoted) } else { None };
        Inferred { shape: JsonShape::Text(special), sample }
    }

    fn tuple(&mut self, length: usize, request: &Request) -> Inferred {
        let mut shapes = Vec::new();
        let mut samples = Vec::new();
        while shapes.len() < length {
            let Inferred { shape, sample } = self.infer_at(Segment::Item(samples.clone()));
            shapes.push(shape);
            // The next element cannot be probed without a sample for this one.
            let Some(sample) = sample else { break };
            samples.push(sample);
        }
        shapes.resize(length, JsonShape::Any);
        // The last fields of a tuple struct can have defaults.
        let needs_last = || {
            let Some(all_but_last) = samples.get(..length.saturating_sub(1)) else { return false };
            let shorter = format!("[{}]", all_but_last.join(","));
            self.try_deserialize(&shorter).is_err_and(|error| error.starts_with("invalid length"))
        };
        let is_exact = request.origin == Origin::Serde || needs_last();
        let shape = if is_exact { JsonShape::Tuple(shapes) } else { JsonShape::Prefix(shapes) };
        if samples.len() != length {
            return Inferred { shape, sample: None };
        }
        Inferred { shape, sample: self.checked_sample(format!("[{}]", samples.join(",")), request) }
    }

    fn variants(&mut self, names: &'static [&'static str], request: &Request) -> Inferred {
        // A `#[serde(other)]` variant accepts any unknown name.
        let is_closed =
            self.try_deserialize("\"\\u0001\"").is_err_and(|message| message.starts_with("unknown variant"));
        if !is_closed {
            return Inferred::default();
        }
        let mut variants = Vec::new();
        let mut sample: Option<String> = None;
        for name in names {
            self.path.push(Segment::Variant(name));
            let is_bare =
                matches!((self.probe)(&self.path, None), Outcome::Request(Request { kind: Kind::Nothing, .. }));
            let inferred = if is_bare { None } else { Some(self.infer()) };
            self.path.pop();
            let text = match &inferred {
                None => Some(quoted(name)),
                Some(inferred) => inferred.sample.as_ref().map(|content| format!("{{{}:{content}}}", quoted(name))),
            };
            sample = sample.or(text);
            variants.push(((*name).to_owned(), inferred.map(|inferred| inferred.shape)));
        }
        let sample = sample.and_then(|text| self.checked_sample(text, request));
        Inferred { shape: JsonShape::OneOf(variants), sample }
    }

    /// Returns what a field has in common with its aliases, and with no other field.
    fn identity(&self, name: &'static str, request: &Request) -> String {
        match (self.probe)(&[&self.path[..], &[Segment::Identity(name)]].concat(), None) {
            Outcome::Identity(identity) if request.origin == Origin::Derive => identity,
            _ => name.to_owned(),
        }
    }

    /// Infers the shape of a struct. `names` has the names of its fields, and their aliases.
    fn fields(&mut self, names: &'static [&'static str], request: &Request) -> Inferred {
        let (mut members, samples) = self.infer_members(names, request);
        for index in 0..members.len() {
            self.infer_presence(&mut members, &samples, index);
        }
        let sample = self.checked_sample(sample_object(&samples, None), request);
        Inferred { shape: JsonShape::Object(members), sample }
    }

    /// Infers the shape of each field, and groups the aliases. Both results have one element for each field.
    fn infer_members(
        &mut self,
        names: &'static [&'static str],
        request: &Request,
    ) -> (Vec<Member>, Vec<Option<FieldSample>>) {
        let mut members: Vec<Member> = Vec::new();
        let mut samples = Vec::new();
        let mut identities = Vec::new();
        for name in names {
            let identity = self.identity(name, request);
            if let Some(index) = identities.iter().position(|known| *known == identity) {
                members[index].aliases.push((*name).to_owned());
                continue;
            }
            let Inferred { mut shape, sample } = self.infer_at(Segment::Field(name));
            if request.origin == Origin::Serde && name.starts_with("nanos") {
                shape = JsonShape::Formatted(Format::Nanoseconds);
            }
            members.push(Member::required(*name, shape));
            samples.push(
                sample
                    .map(|value| FieldSample { entry: format!("{}:{value}", quoted(name)), is_null: value == "null" }),
            );
            identities.push(identity);
        }
        (members, samples)
    }

    /// Learns whether the field at `index` is required, by deserializing an object that lacks it.
    ///
    /// serde reports only the first missing field. A required field without a sample is missing from every object, so
    /// it hides the answer for all later fields.
    fn infer_presence(&self, members: &mut [Member], samples: &[Option<FieldSample>], index: usize) {
        let result = self.try_deserialize(&sample_object(samples, Some(index)));
        let missing_name = result.as_ref().err().and_then(|message| missing_field(message));
        let missing_index = missing_name.and_then(|name| members.iter().position(|member| member.has_name(name)));
        let member = &mut members[index];

        if let Some(name) = missing_name
            && missing_index == Some(index)
        {
            // The message has the field's own name, which serde need not list before its aliases.
            if let Some(alias) = member.aliases.iter_mut().find(|alias| *alias == name) {
                std::mem::swap(alias, &mut member.name);
            }
            member.presence = Presence::Required;
            return;
        }

        // If serde reports a later field, it has accepted the absence of this one.
        let is_absence_accepted = result.is_ok() || missing_index > Some(index);
        let accepts_null = samples[index].as_ref().is_some_and(|sample| sample.is_null);
        member.presence = if is_absence_accepted || accepts_null { Presence::Optional } else { Presence::Unknown };
    }
}
