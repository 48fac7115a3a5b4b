//! The format of a lock file: JSON, with one line for each short value so that diffs are readable.

use saga_engine::runtime::snapshot::Snapshot;
use saga_model::definition::Revision;
use saga_model::shape::JsonShape;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs, io};

const FORMAT: u32 = 1;
const WIDTH: usize = 110;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Item {
    Saga { name: String, version: u32 },
    Part(String),
    Step(String),
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Item::Saga { name, version } => write!(f, "the saga `{name}` v{version}"),
            Item::Step(name) => write!(f, "the step `{name}`"),
            Item::Part(name) => write!(f, "the part `{name}`"),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) item: Item,
    /// `None` in a file that an earlier version of this library wrote.
    #[serde(default)]
    pub(super) consumes: Option<BTreeMap<String, Vec<String>>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) keys: BTreeMap<String, String>,
    /// Empty in a file that an earlier version of this library wrote.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) key_samples: BTreeMap<String, Vec<Value>>,
    pub(super) revision: Revision,
    pub(super) shapes: BTreeMap<String, JsonShape>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Entries {
    format: u32,
    pub(super) items: Vec<Entry>,
}

impl Entries {
    pub(super) fn of(snapshots: &BTreeMap<Item, Snapshot>) -> Entries {
        let items = snapshots.iter().map(|(item, snapshot)| Entry {
            item: item.clone(),
            consumes: Some(snapshot.consumes.clone()),
            keys: snapshot.keys.clone(),
            key_samples: snapshot.key_samples.clone(),
            revision: snapshot.revision.clone(),
            shapes: snapshot.payloads.clone(),
        });
        Entries { format: FORMAT, items: items.collect() }
    }

    pub(super) fn read(path: &Path) -> io::Result<Entries> {
        let text = match fs::read_to_string(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Entries::of(&BTreeMap::new())),
            read => read?,
        };
        let invalid =
            |error| io::Error::other(format!("expected a lock file ({error}): restore the one that was last deployed"));
        let value: Value = serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(invalid)?;
        if let Some(format) = value["format"].as_u64()
            && format > u64::from(FORMAT)
        {
            return Err(io::Error::other(format!("expected format {FORMAT}, but found {format}: update typed-sagas")));
        }
        serde_json::from_value(value).map_err(invalid)
    }

    pub(super) fn write(&self, path: &Path) -> io::Result<()> {
        let mut value = serde_json::to_value(self)?;
        // The order must not depend on whether another crate enables serde_json's `preserve_order`.
        value.sort_all_objects();
        fs::write(path, render(&value, 0) + "\n")
    }
}

/// Formats a value on one line if it fits, and otherwise with one line for each member or item.
fn render(value: &Value, indent: usize) -> String {
    let member =
        |(key, value): (&String, _), indent| format!("{}: {}", Value::from(key.as_str()), render(value, indent));
    let (open, items, close) = match value {
        Value::Object(members) if members.len() == 1 => {
            return format!("{{{}}}", String::from_iter(members.iter().map(|only| member(only, indent))));
        }
        Value::Object(members) => ('{', Vec::from_iter(members.iter().map(|each| member(each, indent + 2))), '}'),
        Value::Array(items) => ('[', Vec::from_iter(items.iter().map(|item| render(item, indent + 2))), ']'),
        _ => return value.to_string(),
    };
    let line = items.join(", ");
    let margin = " ".repeat(indent);
    if indent + line.len() <= WIDTH && !line.contains('\n') {
        return format!("{open}{line}{close}");
    }
    format!("{open}\n{margin}  {}\n{margin}{close}", items.join(&format!(",\n{margin}  ")))
}
