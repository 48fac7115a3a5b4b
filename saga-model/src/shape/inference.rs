//! Infers the shape of a type by probing its `Deserialize` implementation, one path at a time.
//!
//! The result holds for every value of the type. Anything that cannot be established becomes [`JsonShape::Any`].

use super::probe::{Kind, Origin, Outcome, Request, Segment};
use super::{Fields, JsonShape};
use std::collections::BTreeMap;

/// The maximum number of paths to probe in one type. The shapes of any further paths stay unknown.
const MAX_PATHS: usize = 500;

/// Sample strings for types that need a specific format.
const SAMPLE_STRINGS: [&str; 8] = [
    "...",
    "a",
    "2026-01-31T12:00:00Z",
    "2026-01-31",
    "12:00:00",
    "67e55044-10b1-426f-9247-bb680e5fe0c8",
    "https://example.org/",
    "192.0.2.1",
];

/// Crates whose types are trusted to reject an invalid string without panicking or other side effects.
const TRUSTED_CRATES: [&str; 7] = ["uuid::", "chrono::", "time::", "jiff::", "url::", "rust_decimal::", "bigdecimal::"];

/// A function that probes a path. It returns what the type requests there, or whether the type accepts a JSON text.
type Probe<'a> = &'a dyn Fn(&[Segment], Option<&str>) -> Outcome;

struct Explorer<'a> {
    probe: Probe<'a>,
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

pub(super) fn explore(probe: Probe<'_>) -> JsonShape {
    Explorer { probe, path: Vec::new(), remaining: MAX_PATHS, ancestors: Vec::new() }.infer().shape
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
            inferred
        };
        match request.maybe {
            Some(direct) => Inferred { shape: maybe(shape), sample: direct.then(|| "null".to_owned()) },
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

    fn infer_from(&mut self, request: &Request) -> Inferred {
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
            Kind::Integer(min, max) if by_serde => JsonShape::Integer(min, max),
            Kind::Integer(..) | Kind::Number => JsonShape::Number,
            Kind::Null | Kind::Nothing => JsonShape::Null,
            Kind::List if by_serde => JsonShape::List(Box::new(self.infer_at(Segment::Item(Vec::new())).shape)),
            Kind::List | Kind::Tuple(_) => JsonShape::List(Box::default()),
            Kind::Map if by_serde => JsonShape::Map(Box::new(self.infer_at(Segment::Field("0")).shape)),
            Kind::Map => JsonShape::Map(Box::default()),
            Kind::Struct(_) => JsonShape::Object(Fields::default()),
        };
        let samples = ["1", "1.5", "true", "null", "[]", "{}"];
        let sample = samples
            .iter()
            .find(|text| (by_serde || is_trusted) && request.direct && self.try_deserialize(text).is_ok());
        Inferred { shape, sample: sample.map(|text| (*text).to_owned()) }
    }

    fn text(&self, request: &Request) -> Inferred {
        let example = SAMPLE_STRINGS.into_iter().find(|text| self.try_deserialize(&quoted(text)).is_ok());
        let special = example.filter(|text| *text != SAMPLE_STRINGS[0]).map(str::to_owned);
        Inferred { shape: JsonShape::Text(special), sample: example.filter(|_| request.direct).map(quoted) }
    }

    fn tuple(&mut self, length: usize, request: &Request) -> Inferred {
        let (mut shapes, mut samples) = (Vec::new(), Vec::new());
        while shapes.len() < length {
            let Inferred { shape, sample } = self.infer_at(Segment::Item(samples.clone()));
            shapes.push(shape);
            // The next element cannot be probed without a sample for this one.
            let Some(sample) = sample else { break };
            samples.push(sample);
        }
        let is_uniform = shapes.len() == length && shapes.windows(2).all(|pair| pair[0] == pair[1]);
        let shape = match shapes.first().filter(|_| is_uniform && length > 4) {
            Some(first) => JsonShape::List(Box::new(first.clone())),
            None => JsonShape::Tuple(shapes),
        };
        let sample = (request.direct && samples.len() == length).then(|| format!("[{}]", samples.join(",")));
        Inferred { shape, sample: sample.filter(|text| self.try_deserialize(text).is_ok()) }
    }

    fn variants(&mut self, names: &'static [&'static str], request: &Request) -> Inferred {
        // A `#[serde(other)]` variant accepts any unknown name.
        let is_closed =
            self.try_deserialize("\"\\u0001\"").is_err_and(|message| message.starts_with("unknown variant"));
        if !is_closed {
            return Inferred::default();
        }
        let (mut variants, mut sample) = (BTreeMap::new(), None);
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
            variants.insert((*name).to_owned(), inferred.map(|inferred| inferred.shape));
        }
        let sample = sample.filter(|text| request.direct && self.try_deserialize(text).is_ok());
        Inferred { shape: JsonShape::OneOf(variants), sample }
    }

    fn fields(&mut self, names: &'static [&'static str], request: &Request) -> Inferred {
        let (mut known, mut sampled, mut unsampled) = (BTreeMap::new(), Vec::<SampledField>::new(), Vec::new());
        for name in names {
            let Inferred { shape, sample } = self.infer_at(Segment::Field(name));
            known.insert((*name).to_owned(), shape);
            let Some(sample) = sample else {
                unsampled.push(*name);
                continue;
            };
            let field = SampledField { names: vec![name], sample };
            let is_alias = |known: &&mut SampledField| {
                self.try_deserialize(&object([&**known, &field]))
                    .is_err_and(|message| message.starts_with("duplicate field"))
            };
            match sampled.iter_mut().find(is_alias) {
                Some(known) => known.names.push(name),
                None => sampled.push(field),
            }
        }
        let missing = |text: &str| {
            let message = self.try_deserialize(text).err()?;
            Some(message.strip_prefix("missing field `")?.split_once('`')?.0.to_owned())
        };
        let mut required = Vec::new();
        for (left_out, field) in sampled.iter().enumerate() {
            let rest = sampled.iter().enumerate().filter(|(index, _)| *index != left_out).map(|(_, field)| field);
            if let Some(name) = missing(&object(rest))
                && field.names.contains(&name.as_str())
            {
                required.push(with_aliases(name, &field.names));
            }
        }
        let all = object(&sampled);
        // Of the fields without a sample, serde reports only the first as missing. Any of the others may be its alias.
        if let Some(name) = missing(&all)
            && unsampled.contains(&name.as_str())
        {
            required.push(with_aliases(name, &unsampled));
        }
        let sample = Some(all).filter(|text| request.direct && self.try_deserialize(text).is_ok());
        Inferred { shape: JsonShape::Object(Fields { known, required }), sample }
    }
}

struct SampledField {
    names: Vec<&'static str>,
    sample: String,
}

fn object<'a>(fields: impl IntoIterator<Item = &'a SampledField>) -> String {
    let field = |field: &SampledField| Some(format!("{}:{}", quoted(field.names.first()?), field.sample));
    format!("{{{}}}", fields.into_iter().filter_map(field).collect::<Vec<_>>().join(","))
}

fn quoted(name: &str) -> String {
    serde_json::Value::from(name).to_string()
}

fn with_aliases(name: String, all: &[&str]) -> Vec<String> {
    let aliases = all.iter().filter(|other| **other != name).map(|other| (*other).to_owned()).collect::<Vec<_>>();
    [vec![name], aliases].concat()
}

fn maybe(shape: JsonShape) -> JsonShape {
    match shape {
        JsonShape::Any => JsonShape::Any,
        shape => JsonShape::Maybe(Box::new(shape)),
    }
}
