//! Puts a shape together from what a type asks for, place by place.
//!
//! Decides what follows from that for every value of the type, and says "anything" where nothing does.

use super::probe::{Answer, Asked, Author, Inner, Kind};
use super::{Fields, JsonShape};
use std::collections::BTreeMap;

/// The most places that are looked at in one type. Whatever lies behind them is not known.
const MOST: usize = 500;

/// Texts that types with a form of their own may read.
const TEXTS: [&str; 8] = [
    "...",
    "a",
    "2026-01-31T12:00:00Z",
    "2026-01-31",
    "12:00:00",
    "67e55044-10b1-426f-9247-bb680e5fe0c8",
    "https://example.org/",
    "192.0.2.1",
];

/// Crates whose types are sure to refuse a text that they cannot read, and to do nothing else.
const KNOWN: [&str; 7] = ["uuid::", "chrono::", "time::", "jiff::", "url::", "rust_decimal::", "bigdecimal::"];

/// What a type asks for at a place; or, with a text, whether it reads that.
type Watch<'a> = &'a dyn Fn(&[Inner], Option<&str>) -> Answer;

struct Explorer<'a> {
    watch: Watch<'a>,
    path: Vec<Inner>,
    left: usize,
    /// What is looked at right now: a type may hold itself.
    around: Vec<&'static str>,
}

/// A shape, and a text that is sure to be read there.
#[derive(Default)]
struct Found {
    shape: JsonShape,
    sample: Option<String>,
}

pub(super) fn explore(watch: Watch<'_>) -> JsonShape {
    Explorer { watch, path: Vec::new(), left: MOST, around: Vec::new() }.here().shape
}

impl Explorer<'_> {
    fn here(&mut self) -> Found {
        let Answer::Asked(asked) = (self.watch)(&self.path, None) else { return Found::default() };
        let is_known = self.around.contains(&asked.visitor) || self.left == 0;
        let Found { shape, sample } = if is_known {
            Found::default()
        } else {
            self.left -= 1;
            self.around.push(asked.visitor);
            let found = self.of(&asked);
            self.around.pop();
            found
        };
        match asked.maybe {
            Some(direct) => Found { shape: maybe(shape), sample: direct.then(|| "null".to_owned()) },
            None => Found { shape, sample },
        }
    }

    fn at(&mut self, inner: Inner) -> Found {
        self.path.push(inner);
        let found = self.here();
        self.path.pop();
        found
    }

    /// Whether a text is read here; else serde's words.
    fn reads(&self, text: &str) -> Result<(), String> {
        match (self.watch)(&self.path, Some(text)) {
            Answer::Tried(tried) => tried,
            _ => Err(String::new()),
        }
    }

    fn of(&mut self, asked: &Asked) -> Found {
        let is_known = KNOWN.iter().any(|known| asked.makes.starts_with(known));
        let by_serde = asked.author == Author::Serde;
        let shape = match asked.kind {
            Kind::Text if by_serde || is_known => return self.text(asked),
            Kind::Struct(names) if asked.author != Author::Somebody && asked.expects.starts_with("struct ") => {
                return self.fields(names, asked);
            }
            Kind::Enum(names) if asked.author != Author::Somebody => return self.variants(names, asked),
            Kind::Tuple(length) if asked.author != Author::Somebody => return self.tuple(length, asked),
            Kind::Any | Kind::Enum(_) => JsonShape::Any,
            Kind::Text => JsonShape::Text(None),
            Kind::Bool => JsonShape::Bool,
            Kind::Integer(least, most) if by_serde => JsonShape::Integer(least, most),
            Kind::Integer(..) | Kind::Number => JsonShape::Number,
            Kind::Null | Kind::Nothing => JsonShape::Null,
            Kind::List if by_serde => JsonShape::List(Box::new(self.at(Inner::Item(Vec::new())).shape)),
            Kind::List | Kind::Tuple(_) => JsonShape::List(Box::default()),
            Kind::Map if by_serde => JsonShape::Map(Box::new(self.at(Inner::Field("0")).shape)),
            Kind::Map => JsonShape::Map(Box::default()),
            Kind::Struct(_) => JsonShape::Object(Fields::default()),
        };
        let samples = ["1", "1.5", "true", "null", "[]", "{}"];
        let sample = samples.iter().find(|text| (by_serde || is_known) && asked.direct && self.reads(text).is_ok());
        Found { shape, sample: sample.map(|text| (*text).to_owned()) }
    }

    fn text(&self, asked: &Asked) -> Found {
        let json = |text: &str| serde_json::Value::from(text).to_string();
        let example = TEXTS.iter().find(|text| self.reads(&json(text)).is_ok());
        let special = example.filter(|text| **text != TEXTS[0]).map(|text| (*text).to_owned());
        Found { shape: JsonShape::Text(special), sample: example.filter(|_| asked.direct).map(|text| json(text)) }
    }

    fn tuple(&mut self, length: usize, asked: &Asked) -> Found {
        let (mut shapes, mut samples) = (Vec::new(), Vec::new());
        while shapes.len() < length {
            let Found { shape, sample } = self.at(Inner::Item(samples.clone()));
            shapes.push(shape);
            // Without it the next one is out of reach.
            let Some(sample) = sample else { break };
            samples.push(sample);
        }
        let is_uniform = shapes.len() == length && shapes.windows(2).all(|pair| pair[0] == pair[1]);
        let shape = match shapes.first().filter(|_| is_uniform && length > 4) {
            Some(first) => JsonShape::List(Box::new(first.clone())),
            None => JsonShape::Tuple(shapes),
        };
        let sample = (asked.direct && samples.len() == length).then(|| format!("[{}]", samples.join(",")));
        Found { shape, sample: sample.filter(|text| self.reads(text).is_ok()) }
    }

    fn variants(&mut self, names: &'static [&'static str], asked: &Asked) -> Found {
        // One without a name may take all that is not known.
        let is_closed = self.reads("\"\\u0001\"").is_err_and(|words| words.starts_with("unknown variant"));
        if !is_closed {
            return Found::default();
        }
        let (mut variants, mut sample) = (BTreeMap::new(), None);
        for name in names {
            self.path.push(Inner::Variant(name));
            let is_bare = matches!((self.watch)(&self.path, None), Answer::Asked(Asked { kind: Kind::Nothing, .. }));
            let found = if is_bare { None } else { Some(self.here()) };
            self.path.pop();
            let text = match &found {
                None => Some(quoted(name)),
                Some(found) => found.sample.as_ref().map(|content| format!("{{{}:{content}}}", quoted(name))),
            };
            sample = sample.or(text);
            variants.insert((*name).to_owned(), found.map(|found| found.shape));
        }
        let sample = sample.filter(|text| asked.direct && self.reads(text).is_ok());
        Found { shape: JsonShape::OneOf(variants), sample }
    }

    fn fields(&mut self, names: &'static [&'static str], asked: &Asked) -> Found {
        let (mut known, mut given, mut others) = (BTreeMap::new(), Vec::<Given>::new(), Vec::new());
        for name in names {
            let Found { shape, sample } = self.at(Inner::Field(name));
            known.insert((*name).to_owned(), shape);
            let Some(sample) = sample else {
                others.push(*name);
                continue;
            };
            let one = Given { names: vec![name], sample };
            let is_alias = |known: &&mut Given| {
                self.reads(&object([&**known, &one])).is_err_and(|words| words.starts_with("duplicate field"))
            };
            match given.iter_mut().find(is_alias) {
                Some(known) => known.names.push(name),
                None => given.push(one),
            }
        }
        let missing = |text: &str| {
            let words = self.reads(text).err()?;
            Some(words.strip_prefix("missing field `")?.split_once('`')?.0.to_owned())
        };
        let mut required = Vec::new();
        for (left_out, one) in given.iter().enumerate() {
            let rest = given.iter().enumerate().filter(|(index, _)| *index != left_out).map(|(_, one)| one);
            if let Some(name) = missing(&object(rest))
                && one.names.contains(&name.as_str())
            {
                required.push(with_others(name, &one.names));
            }
        }
        let all = object(&given);
        // Of those without a sample only the first can be told; and whether one of them is its other name, cannot.
        if let Some(name) = missing(&all)
            && others.contains(&name.as_str())
        {
            required.push(with_others(name, &others));
        }
        let sample = Some(all).filter(|text| asked.direct && self.reads(text).is_ok());
        Found { shape: JsonShape::Object(Fields { known, required }), sample }
    }
}

/// A field with a value that it reads.
struct Given {
    names: Vec<&'static str>,
    sample: String,
}

fn object<'a>(fields: impl IntoIterator<Item = &'a Given>) -> String {
    let field = |one: &Given| Some(format!("{}:{}", quoted(one.names.first()?), one.sample));
    format!("{{{}}}", fields.into_iter().filter_map(field).collect::<Vec<_>>().join(","))
}

fn quoted(name: &str) -> String {
    serde_json::Value::from(name).to_string()
}

/// A name, and the others behind it.
fn with_others(name: String, all: &[&str]) -> Vec<String> {
    let others = all.iter().filter(|other| **other != name).map(|other| (*other).to_owned()).collect::<Vec<_>>();
    [vec![name], others].concat()
}

fn maybe(shape: JsonShape) -> JsonShape {
    match shape {
        JsonShape::Any => JsonShape::Any,
        shape => JsonShape::Maybe(Box::new(shape)),
    }
}
