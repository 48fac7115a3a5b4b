//! Updates the snippets in the text of one Markdown page.
//!
//! A snippet is a comment that names a source file, followed by a code block. Readers see only the block:
//!
//! ````markdown
//! <!-- from examples/shop/src/order.rs#saga -->
//! ```rust
//! ..
//! ```
//! ````

/// The source of a snippet, as its comment names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Origin<'a> {
    /// The file, relative to the workspace root.
    pub(super) path: &'a str,
    /// Selects the lines between `ANCHOR: name` and `ANCHOR_END: name`. `None` selects the whole file.
    pub(super) anchor: Option<&'a str>,
    /// Whether the code block is marked as Rust.
    pub(super) rust: bool,
}

/// The updated text of a page, and the problems that updating cannot fix, with their line numbers.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Updated {
    pub(super) text: String,
    pub(super) problems: Vec<(usize, String)>,
}

struct Fence {
    marker: String,
    is_unchecked_rust: bool,
    /// Whether the block's contents were already replaced from the source file.
    from_file: bool,
}

/// Replaces the contents of each snippet with the text that `source` returns. A page may have other Rust blocks only
/// if it `is_compiled` itself, as the tutorial and rustdoc are, and the block is not marked to be ignored.
pub(super) fn update(page: &str, is_compiled: bool, source: impl Fn(Origin<'_>) -> Result<String, String>) -> Updated {
    let mut text = String::with_capacity(page.len());
    let mut problems = Vec::new();
    let mut named: Option<&str> = None;
    let mut fence: Option<Fence> = None;
    for (number, line) in page.lines().enumerate().map(|(index, line)| (index + 1, line)) {
        let trimmed = line.trim();
        let marker: String = trimmed.chars().take_while(|c| matches!(c, '`' | '~')).collect();
        match &fence {
            None if marker.len() >= 3 => {
                let language = trimmed[marker.len()..].split([',', ' ', '{']).next().unwrap_or_default();
                if language.is_empty() {
                    // Without this rule, a Rust snippet could skip the check by omitting its language.
                    problems
                        .push((number, "a code block needs a language (use `text` if nothing else fits)".to_owned()));
                }
                let rust = ["rust", "rs"].iter().any(|name| language.eq_ignore_ascii_case(name));
                push(&mut text, line);
                let origin = named.take().map(|named| match named.split_once('#') {
                    Some((path, anchor)) => Origin { path, anchor: Some(anchor), rust },
                    None => Origin { path: named, anchor: None, rust },
                });
                let code = origin.map(&source).transpose().unwrap_or_else(|problem| {
                    problems.push((number, problem));
                    None
                });
                if code.as_ref().is_some_and(|code| code.contains(&marker)) {
                    problems.push((number, format!("the source file contains `{marker}`: use a longer fence")));
                }
                code.iter().for_each(|code| text.push_str(code));
                // If the source cannot be read, the block keeps its contents.
                let is_checked = origin.is_some() || (is_compiled && !trimmed.contains("ignore"));
                fence = Some(Fence { marker, is_unchecked_rust: rust && !is_checked, from_file: code.is_some() });
            }
            Some(open) if marker.starts_with(&open.marker) && trimmed == marker => {
                fence = None;
                push(&mut text, line);
            }
            Some(open) if open.from_file => {}
            Some(open) => {
                if open.is_unchecked_rust && !trimmed.is_empty() {
                    problems
                        .push((number, "a Rust block must name the compiled file that it is copied from".to_owned()));
                }
                push(&mut text, line);
            }
            None => {
                if named.is_some() {
                    problems.push((number, "expected a code block after `<!-- from .. -->`".to_owned()));
                }
                named = trimmed.strip_prefix("<!-- from ").and_then(|rest| rest.strip_suffix(" -->"));
                push(&mut text, line);
            }
        }
        if fence.is_none() && line.contains("{{#") {
            problems.push((
                number,
                "`{{#` works only in mdBook: write `<!-- from path#anchor -->` above a code block".to_owned(),
            ));
        }
    }
    if fence.is_some() || named.is_some() {
        problems.push((page.lines().count(), "the last block is not closed".to_owned()));
    }
    Updated { text, problems }
}

fn push(text: &mut String, line: &str) {
    text.push_str(line);
    text.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fake_source(origin: Origin<'_>) -> Result<String, String> {
        match origin.path {
            "gone" => Err("it does not exist".to_owned()),
            path => Ok(format!("{path} {:?}\n", origin.anchor.unwrap_or("whole"))),
        }
    }

    fn lines(page: &str) -> Vec<usize> {
        update(page, false, fake_source).problems.into_iter().map(|(line, _)| line).collect()
    }

    #[test]
    fn a_snippet_is_replaced_by_its_source() {
        let page = "words\n<!-- from a.rs#one -->\n```rust\nold\n\nolder\n```\n<!-- from a.txt -->\n```text\n```\n";
        let expected = "words\n<!-- from a.rs#one -->\n```rust\na.rs \"one\"\n```\n<!-- from a.txt -->\n```text\na.txt \"whole\"\n```\n";
        assert_eq!(update(page, false, fake_source), Updated { text: expected.to_owned(), problems: Vec::new() });
        assert_eq!(update(expected, false, fake_source).text, expected);
    }

    #[test]
    fn a_rust_block_must_name_its_source() {
        assert_eq!(lines("```rust,ignore\nfn free() {}\n```\n"), [2]);
        assert_eq!(lines("```text\nfn free() {}\n```\n"), [0usize; 0]);
        assert_eq!(lines("```\nfn hidden() {}\n```\n"), [1]);
        assert_eq!(update("```rust\nfn in_the_tutorial() {}\n```\n", true, fake_source).problems, []);
        assert_eq!(update("```rust,ignore\nfn in_rustdoc() {}\n```\n", true, fake_source).problems.len(), 1);
        let missing = "<!-- from gone -->\n```rust\nold\n```\n";
        assert_eq!((lines(missing), update(missing, false, fake_source).text.as_str()), (vec![2], missing));
    }

    #[test]
    fn reports_incomplete_snippets_and_mdbook_includes() {
        assert_eq!(lines("<!-- from a.rs -->\n```rust\n"), [2]);
        assert_eq!(lines("<!-- from a.rs -->\nwords\n"), [2]);
        assert_eq!(lines("{{#include a.rs}}\n"), [1]);
    }
}
