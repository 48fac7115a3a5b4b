//! Renders source files as code blocks, and the compiler's test cases with their messages.

use crate::book::links;
use crate::{Result, files};
use std::path::Path;

/// Returns a file as a Markdown code block, without the comments that mark snippets.
pub(super) fn code_block(file: &Path, text: &str) -> String {
    let language = match file.extension().and_then(|extension| extension.to_str()) {
        Some("rs") => "rust",
        Some(same @ ("sql" | "sh" | "toml" | "json" | "yml")) => same,
        _ => "text",
    };
    let mut fence = "```".to_owned();
    while text.contains(&fence) {
        fence.push('`');
    }
    let lines = text.lines().filter(|line| !line.contains("ANCHOR: ") && !line.contains("ANCHOR_END: "));
    format!("{fence}{language}\n{}\n{fence}\n", Vec::from_iter(lines).join("\n"))
}

/// Expands each list item that links to a case of `tests/ui/fail` into the program and the compiler's message.
pub(super) fn with_compiler_cases(page: &Path, text: &str) -> Result<String> {
    let mut expanded = String::new();
    for line in text.split_inclusive('\n') {
        let linked = links::links(line).first().map(|link| link.destination(page).0);
        match linked {
            Some(case) if line.starts_with("- [") && case.with_extension("stderr").exists() => {
                for file in [case.clone(), case.with_extension("stderr")] {
                    expanded += &code_block(&file, &files::read(&file)?);
                    expanded.push('\n');
                }
            }
            _ => expanded += line,
        }
    }
    Ok(expanded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_is_shown_with_its_message() {
        let folder = tempfile::tempdir().unwrap();
        for (file, text) in [("bad.rs", "mistake\n"), ("bad.stderr", "error\n"), ("good.rs", "")] {
            files::write(&folder.path().join(file), text).unwrap();
        }
        let shown = with_compiler_cases(&folder.path().join("rules.md"), "- [a](bad.rs)\n- [b](good.rs)\n");
        assert_eq!(shown.unwrap(), "```rust\nmistake\n```\n\n```text\nerror\n```\n\n- [b](good.rs)\n");
    }

    #[test]
    fn a_file_cannot_end_its_block() {
        assert_eq!(code_block(Path::new("a.rs"), "// ANCHOR: a\n/// ```\n"), "````rust\n/// ```\n````\n");
    }
}
