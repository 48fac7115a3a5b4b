//! Lists the keys of the JSON that the library writes, from its source text.
//!
//! Each line is an output with its keys, such as `RunProgress: children in_review ..`. An output is one of:
//!
//! - a type that derives `Serialize`. A public type has its plain name, so it may move. Any other is named after its
//!   file, as in `saga-cli/store/HealthReport`.
//! - the `json!` literals of one file of a front end, such as `saga-cli/store/json!`.

mod derived;
mod literals;

use derived::Derived;
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::{Path, PathBuf};
use syn::visit::{self, Visit};

/// The crates that write JSON for other programs to read. The others write only public types, exports, and stored
/// data, which the frozen stores check.
const FRONT_ENDS: &[&str] = &["saga-api", "saga-cli", "saga-nats", "saga-webhook"];

/// The module that writes exported runs, under each name that it has had.
const EXPORT_MODULES: &[&str] = &["export", "exported"];

/// The outputs of one file.
#[derive(Default)]
struct Source {
    /// The crate's folder.
    krate: String,
    /// The last segment of the module's path.
    module: String,
    types: Vec<Derived>,
    literal_keys: BTreeSet<String>,
}

/// Returns the list for the checkout at `root`. `items` are its public items, or empty to list every `pub` type.
pub(crate) fn list(root: &Path, items: &str) -> Result<String, Box<dyn Error>> {
    let mut sources = Vec::new();
    for file in rust_files(root)? {
        let path = file.strip_prefix(root)?;
        if !is_library_source(path) {
            continue;
        }
        let text = std::fs::read_to_string(&file)?;
        // Parsing is slow, and most files write no JSON.
        if text.contains("Serialize") || text.contains("json") {
            let source = Source::parse(path, &text);
            sources.push(source.map_err(|error| format!("{}: {error}", file.display()))?);
        }
    }
    Ok(format(&sources, items))
}

fn rust_files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        let is_skipped = ["target", "tests", "tests.rs", ".git"].iter().any(|name| path.ends_with(name));
        if is_skipped {
            continue;
        }
        if path.is_dir() {
            files.extend(rust_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

fn is_library_source(path: &Path) -> bool {
    let text = path.to_string_lossy();
    text.starts_with("saga-") && path.iter().any(|part| part == "src") && !text.ends_with("_tests.rs")
}

fn format(sources: &[Source], items: &str) -> String {
    let implementors = items.lines().filter_map(|line| line.split_once("Serialize for "));
    let exported = BTreeSet::from_iter(implementors.filter_map(|(_, name)| name.split(['<', ' ']).next()));
    let is_root = |source: &Source, derived: &Derived| {
        let is_exported = derived.is_public && (items.is_empty() || exported.contains(derived.name.as_str()));
        is_exported || source.is_front_end() || EXPORT_MODULES.contains(&source.module.as_str())
    };
    let mut outputs: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (source, derived) in derived::reachable(sources, is_root) {
        let name = if derived.is_public { derived.name.clone() } else { source.qualified(&derived.name) };
        outputs.entry(name).or_default().extend(derived::keys(sources, source, derived));
    }
    for source in sources.iter().filter(|source| source.is_front_end()) {
        outputs.entry(source.qualified("json!")).or_default().extend(source.literal_keys.iter().cloned());
    }
    outputs.retain(|_, keys| !keys.is_empty());
    outputs.into_iter().map(|(name, keys)| format!("{name}: {}\n", Vec::from_iter(keys).join(" "))).collect()
}

impl Source {
    fn parse(path: &Path, text: &str) -> syn::Result<Source> {
        let module = path.with_extension("");
        let mut parts = module.iter().map(|part| part.to_string_lossy().into_owned());
        let krate = parts.next().unwrap_or_default();
        let module = parts.rfind(|part| part != "mod").unwrap_or_default();
        let mut source = Source { krate, module, ..Source::default() };
        source.visit_file(&syn::parse_file(text)?);
        Ok(source)
    }

    fn is_front_end(&self) -> bool {
        FRONT_ENDS.contains(&self.krate.as_str())
    }

    /// Omits an internal crate, because those were once modules of `saga-core`.
    fn qualified(&self, name: &str) -> String {
        if self.is_front_end() {
            format!("{}/{}/{name}", self.krate, self.module)
        } else {
            format!("{}/{name}", self.module)
        }
    }
}

impl Visit<'_> for Source {
    fn visit_item_mod(&mut self, module: &syn::ItemMod) {
        let is_test = |attribute: &syn::Attribute| {
            attribute.path().is_ident("cfg") && attribute.parse_args::<syn::Ident>().is_ok_and(|name| name == "test")
        };
        if !module.attrs.iter().any(is_test) {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_item_struct(&mut self, item: &syn::ItemStruct) {
        self.types.extend(Derived::of_struct(item));
    }

    fn visit_item_enum(&mut self, item: &syn::ItemEnum) {
        self.types.extend(Derived::of_enum(item));
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        self.literal_keys.extend(literals::of_macro(call));
    }

    fn visit_expr_index(&mut self, index: &syn::ExprIndex) {
        self.literal_keys.extend(literals::of_index(index));
        visit::visit_expr_index(self, index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(path: &str, text: &str) -> String {
        format(&[Source::parse(Path::new(path), text).unwrap()], "")
    }

    #[test]
    fn fields_follow_their_serde_attributes() {
        let text = r#"
            #[derive(Serialize)]
            pub struct Run { r#type: u8, #[serde(rename = "b")] a: u8, #[serde(skip)] c: u8, #[serde(flatten)] d: Option<More> }
            #[derive(serde::Serialize)]
            #[serde(rename_all = "camelCase")]
            struct More { #[serde(skip_serializing_if = "Option::is_none")] next_page: Option<u8> }
            #[derive(Serialize)]
            struct Internal { e: u8 }
            pub struct NotSerialized { f: u8 }"#;
        assert_eq!(listed("saga-core/src/run.rs", text), "Run: b nextPage type\nrun/More: nextPage\n");
    }

    #[test]
    fn a_release_promises_only_the_types_that_it_exported() {
        let text = "#[derive(Serialize)] pub struct A { a: u8 } #[derive(Serialize)] pub struct B { b: u8 }";
        let source = Source::parse(Path::new("saga-core/src/a.rs"), text).unwrap();
        assert_eq!(format(&[source], "impl Serialize for B\n"), "B: b\n");
    }

    #[test]
    fn variants_are_listed_with_their_tags_and_fields() {
        let text = r#"
            #[derive(Serialize)]
            #[serde(tag = "answer", rename_all = "snake_case")]
            pub enum Answer { NotYet, Done { at: u8 } }"#;
        assert_eq!(listed("saga-core/src/a.rs", text), "Answer: answer done done.at not_yet\n");
    }

    #[test]
    fn the_literals_of_a_front_end_are_listed_without_those_of_its_tests() {
        let text = r#"
            fn print() { let mut data = vec![json!({ "a": "text", "b": [{ "c": x::y("z") }] })]; data["d"] = 1; }
            #[cfg(test)]
            mod tests { fn test() { json!({ "e": 1 }); } }"#;
        assert_eq!(listed("saga-cli/src/store/mod.rs", text), "saga-cli/store/json!: a b b.c d\n");
        assert_eq!(listed("saga-core/src/store.rs", text), "");
    }
}
