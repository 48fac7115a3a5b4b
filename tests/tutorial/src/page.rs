//! Parses the visible text of a page into instructions.
//!
//! An instruction is a line that is bold as a whole, or an item of a numbered list. Every code block must belong to
//! one, unless it is in a quotation.

use anyhow::{Context, Result, bail, ensure};
use std::iter::Peekable;

/// One thing that a page tells its reader to do.
#[derive(Debug, PartialEq)]
pub(crate) enum Instruction<'a> {
    Create { file: &'a str, text: String },
    Replace { file: &'a str, text: String },
    Append { file: &'a str, text: String },
    Change { file: &'a str, old: String, new: String },
    Run { commands: String, succeeds: bool, output: String },
    Start { terminal: &'a str, command: String, output: String },
    Read { terminal: &'a str, output: String },
    Kill { terminal: &'a str },
    Browse(Gesture<'a>),
}

/// An instruction for the browser.
#[derive(Debug, PartialEq)]
pub(crate) enum Gesture<'a> {
    Open { url: &'a str },
    Click { label: &'a str },
    Type { label: &'a str, text: &'a str },
    See { text: &'a str },
    Screenshot { name: &'a str },
}

/// Returns a page's instructions, each with its line number.
pub(crate) fn parse(page: &str) -> Result<Vec<(usize, Instruction<'_>)>> {
    let mut lines = (1..).zip(page.lines()).peekable();
    let mut instructions = Vec::new();
    while let Some((number, line)) = lines.next() {
        ensure!(!line.trim_start().starts_with("```"), "line {number}: this block belongs to no instruction");
        let instruction = if let Some(caption) = between(line, "**", "**") {
            captioned(caption, &mut lines)
        } else if let Some((_, item)) = line.split_once(". ").filter(|(index, _)| index.parse::<u8>().is_ok()) {
            gesture(item).map(Instruction::Browse).context("unknown instruction for the browser")
        } else if let Some((_, name)) = between(line, "![", ".png)").and_then(|image| image.split_once("](")) {
            Ok(Instruction::Browse(Gesture::Screenshot { name }))
        } else {
            continue;
        };
        instructions.push((number, instruction.with_context(|| format!("line {number}"))?));
    }
    let shows_output = matches!(instructions.last(), Some((_, Instruction::Run { output, .. })) if !output.is_empty());
    ensure!(shows_output, "a page must end with a command and its output");
    Ok(instructions)
}

fn captioned<'a>(
    caption: &'a str,
    lines: &mut Peekable<impl Iterator<Item = (usize, &'a str)>>,
) -> Result<Instruction<'a>> {
    let mut block = |language: &str| -> Result<String> {
        while lines.next_if(|(_, line)| line.is_empty()).is_some() {}
        let fence = lines.next_if(|(_, line)| line.strip_prefix("```") == Some(language));
        ensure!(fence.is_some(), "expected a `{language}` block");
        Ok(lines.by_ref().take_while(|(_, line)| *line != "```").flat_map(|(_, line)| [line, "\n"]).collect())
    };
    Ok(if let Some(file) = between(caption, "Create `", "`:") {
        Instruction::Create { file, text: block("rust")? }
    } else if let Some(file) = between(caption, "Replace all of `", "`:") {
        Instruction::Replace { file, text: block("rust")? }
    } else if let Some(file) = between(caption, "Append to `", "`:") {
        Instruction::Append { file, text: block("rust")? }
    } else if let Some(file) = between(caption, "Change `", "`:") {
        let diff = block("diff")?;
        Instruction::Change { file, old: without('+', &diff), new: without('-', &diff) }
    } else if matches!(caption, "Run:" | "Run, and expect an error:") {
        Instruction::Run {
            commands: block("sh")?,
            succeeds: caption == "Run:",
            output: block("text").unwrap_or_default(),
        }
    } else if let Some(terminal) = between(caption, "Start in terminal ", ":") {
        Instruction::Start { terminal, command: block("sh")?, output: block("text")? }
    } else if let Some(terminal) = between(caption, "Terminal ", " prints:") {
        Instruction::Read { terminal, output: block("text")? }
    } else if let Some(terminal) = between(caption, "Press Ctrl-C in terminal ", ".") {
        Instruction::Kill { terminal }
    } else {
        bail!("unknown instruction")
    })
}

fn gesture(item: &str) -> Option<Gesture<'_>> {
    if let Some(url) = between(item, "Open <", ">.") {
        Some(Gesture::Open { url })
    } else if let Some((label, _)) = item.strip_prefix("Click **").and_then(|rest| rest.split_once("**")) {
        Some(Gesture::Click { label })
    } else if let Some(text) = between(item, "Check that the page shows **", "**.") {
        Some(Gesture::See { text })
    } else {
        let (text, label) = between(item, "Type `", "**.")?.split_once("` into **")?;
        Some(Gesture::Type { label, text })
    }
}

/// Returns one side of a diff.
fn without(sign: char, diff: &str) -> String {
    diff.lines().filter(|line| !line.starts_with(sign)).flat_map(|line| [line.get(1..).unwrap_or(""), "\n"]).collect()
}

fn between<'a>(text: &'a str, prefix: &str, suffix: &str) -> Option<&'a str> {
    text.strip_prefix(prefix)?.strip_suffix(suffix)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn no_block_or_instruction_is_skipped() {
        for (page, expected) in [
            ("Add this:\n```rust\n```", "line 2: this block belongs to no instruction"),
            ("**Create `a.rs`:**\n\nwords", "line 1: expected a `rust` block"),
            ("**Delete `a.rs`.**", "line 1: unknown instruction"),
            ("1. Scroll down.", "line 1: unknown instruction for the browser"),
            ("**Run:**\n```sh\ntrue\n```", "a page must end with a command and its output"),
        ] {
            assert_eq!(format!("{:#}", parse(page).unwrap_err()), expected);
        }
    }
}
