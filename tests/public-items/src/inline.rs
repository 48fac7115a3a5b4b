//! Merges the rustdoc JSON of several crates, so that a re-export from another crate leads to the item itself.

use serde_json::{Map, Value};
use std::collections::HashMap;

/// Keys whose numbers are not item IDs.
const NOT_IDS: &[&str] = &["attrs", "crate_id", "external_crates", "format_version", "span"];

/// The size of each crate's ID range. Item IDs are renumbered into these ranges, so that they do not collide.
const IDS_PER_CRATE: u64 = 10_000_000;

/// Returns the first crate, with the items of the others added. Returns `None` if there is no crate.
pub(crate) fn merge(crates: Vec<Value>) -> Option<Value> {
    let offsets = || (0..).map(|position| position * IDS_PER_CRATE);
    let mut defined = HashMap::new();
    for (docs, offset) in crates.iter().zip(offsets()) {
        let own = paths(docs).filter(|(_, summary)| summary["crate_id"] == 0);
        defined.extend(own.map(|(id, summary)| (identity(summary), id + offset)));
    }
    let renumbered = crates.into_iter().zip(offsets()).map(|(mut docs, offset)| {
        let known: HashMap<u64, u64> =
            paths(&docs).filter_map(|(id, summary)| Some((id, *defined.get(&identity(summary))?))).collect();
        renumber(&mut docs, &|id| known.get(&id).copied().unwrap_or(id + offset));
        docs
    });
    renumbered.reduce(|mut merged, mut next| {
        for table in ["index", "paths"] {
            if let (Value::Object(all), Value::Object(more)) = (&mut merged[table], next[table].take()) {
                // A crate also describes the foreign traits that it mentions. The defining crate's description wins.
                for (id, entry) in more {
                    if entry["crate_id"] == 0 || !all.contains_key(&id) {
                        all.insert(id, entry);
                    }
                }
            }
        }
        merged
    })
}

fn paths(docs: &Value) -> impl Iterator<Item = (u64, &Value)> {
    let entries = docs["paths"].as_object().into_iter().flatten();
    entries.filter_map(|(id, summary)| Some((id.parse().ok()?, summary)))
}

/// Identifies an item across crates. A function and a type may share a path.
fn identity(summary: &Value) -> String {
    format!("{} {}", summary["kind"], summary["path"])
}

fn renumber(value: &mut Value, new: &dyn Fn(u64) -> u64) {
    match value {
        Value::Number(number) => *value = number.as_u64().map(new).into(),
        Value::Array(items) => items.iter_mut().for_each(|item| renumber(item, new)),
        Value::Object(fields) => {
            let key = |key: String| key.parse().map_or(key, |id| new(id).to_string());
            for (_, field) in fields.iter_mut().filter(|(key, _)| !NOT_IDS.contains(&key.as_str())) {
                renumber(field, new);
            }
            *fields = std::mem::take(fields).into_iter().map(|(name, field)| (key(name), field)).collect::<Map<_, _>>();
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_re_export_leads_to_the_item_in_the_defining_crate() {
        let summary = |crate_id: u32| json!({"crate_id": crate_id, "kind": "struct", "path": ["inner", "T"]});
        let outer = json!({"index": {"1": {"crate_id": 0, "use": {"id": 2}}}, "paths": {"2": summary(5)}});
        let inner = json!({"index": {"1": {"crate_id": 0, "name": "T", "span": [3]}}, "paths": {"1": summary(0)}});
        let merged = merge(vec![outer, inner]);
        let index = merged.as_ref().map_or(&Value::Null, |merged| &merged["index"]);
        let target = index["1"]["use"]["id"].to_string();
        assert_eq!(index[target], json!({"crate_id": 0, "name": "T", "span": [3]}));
    }
}
