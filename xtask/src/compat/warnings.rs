//! Denies the compiler's warnings about frozen programs, apart from the listed ones.

use super::FOLDER;
use super::exceptions::{Exceptions, Kind};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

/// Returns a message for each warning that is not listed. `diagnostics` are in rustc's JSON format.
pub(super) fn unexpected(diagnostics: &[Value], exceptions: &Exceptions) -> Vec<String> {
    // A file that is in several targets repeats its warnings.
    let mut messages = BTreeSet::new();
    for warning in diagnostics.iter().filter(|diagnostic| diagnostic["level"] == "warning") {
        let Some(file) = file(warning) else { continue };
        let in_folder = file.strip_prefix(FOLDER).ok().and_then(Path::to_str);
        let Some((release, path)) = in_folder.and_then(|path| path.split_once('/')) else { continue };
        // The programs that continue stored runs were never released.
        if path.starts_with("stored/") {
            continue;
        }
        let subject = format!("{path} {}", lint(warning));
        if !exceptions.has(release, Kind::Warning, &subject) {
            let text = warning["rendered"].as_str().unwrap_or_default();
            messages.insert(format!("release {release} has a warning: {subject}\n{text}"));
        }
    }
    Vec::from_iter(messages)
}

/// Returns the file of a warning. For code from a macro, that is the file with the outermost call.
fn file(warning: &Value) -> Option<PathBuf> {
    let mut span = warning["spans"].as_array()?.iter().find(|span| span["is_primary"] == true)?;
    while span["expansion"].is_object() {
        span = &span["expansion"]["span"];
    }
    let mut file = PathBuf::new();
    for component in Path::new(span["file_name"].as_str()?).components() {
        if component == Component::ParentDir {
            file.pop();
        } else {
            file.push(component);
        }
    }
    Some(file)
}

/// Returns the name of the lint. Our macros warn through a deprecated field `warning::<lint>`.
fn lint(warning: &Value) -> &str {
    let message = warning["message"].as_str().unwrap_or_default();
    match message.split_once("warning::").and_then(|(_, rest)| rest.split_once('`')) {
        Some((lint, _)) => lint,
        None => warning["code"]["code"].as_str().unwrap_or("unnamed"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn warning(message: &str, file: &str) -> Value {
        let span =
            json!({ "is_primary": true, "file_name": "src/macro.rs", "expansion": { "span": { "file_name": file } } });
        json!({ "level": "warning", "message": message, "code": { "code": "deprecated" }, "spans": [span] })
    }

    #[test]
    fn an_exception_covers_one_lint_in_one_file() {
        let exceptions = Exceptions::parse("[corrects a wrong result]\nr warning a.rs map_key\n  Why.").unwrap();
        let ours = "use of deprecated field `a::warning::map_key`: ..";
        let diagnostics = [
            warning(ours, "tests/compat/r/together/../a.rs"),
            warning(ours, "tests/compat/r/b.rs"),
            warning("use of deprecated type alias `Old`", "tests/compat/r/a.rs"),
        ];
        let expected = ["release r has a warning: a.rs deprecated\n", "release r has a warning: b.rs map_key\n"];
        assert_eq!(unexpected(&diagnostics, &exceptions), expected);
    }
}
