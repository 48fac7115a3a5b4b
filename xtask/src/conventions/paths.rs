//! A small scanner that finds the paths in Rust source, in both `use` trees and code. It skips comments and literals.

use std::collections::BTreeMap;

/// A path that occurs in a file, with `self` and `super` resolved.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Reference {
    /// The line on which the path starts, counted from 1.
    pub(super) line: usize,
    /// The segments. A path into this crate starts with `crate`, and a glob ends with `*`.
    pub(super) segments: Vec<String>,
}

/// Returns all paths in a file. `module` is the file's module path below the crate root.
pub(super) fn references(source: &str, module: &[&str], crate_name: &str) -> Vec<Reference> {
    let tokens = tokens(source);
    let mut reader = Reader { tokens: &tokens, at: 0, found: Vec::new() };
    let mut scope: Vec<String> = module.iter().map(|&segment| segment.to_owned()).collect();
    // The brace depth at which each inline module ends. `super` must be resolved against the innermost module.
    let mut depth = 0usize;
    let mut inline = Vec::new();
    let mut resolved = 0;
    while let Some(token) = reader.tokens.get(reader.at) {
        match token.text.as_str() {
            "mod" if reader.text(2) == "{" => {
                scope.push(reader.text(1).to_owned());
                inline.push(depth);
                depth += 1;
                reader.at += 3;
            }
            "{" => {
                depth += 1;
                reader.at += 1;
            }
            "}" => {
                depth = depth.saturating_sub(1);
                if inline.last() == Some(&depth) {
                    inline.pop();
                    scope.pop();
                }
                reader.at += 1;
            }
            _ if is_identifier(&token.text) && reader.text(1) == "::" => reader.tree(&mut Vec::new(), token.line),
            "use" => {
                reader.at += 1;
                let line = token.line;
                reader.tree(&mut Vec::new(), line);
            }
            _ => reader.at += 1,
        }
        for reference in &mut reader.found[resolved..] {
            resolve(&mut reference.segments, &scope, crate_name);
        }
        resolved = reader.found.len();
    }
    reader.found
}

/// Maps each name that a parent module re-exports to the child that defines it, so that re-exports cannot hide a cycle.
pub(super) fn exported(root: &str) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    for reference in references(&root.replace("pub use ", "pub use self::"), &[], "") {
        if let [_, module, .., name] = reference.segments.as_slice() {
            names.insert(name.clone(), module.clone());
        }
    }
    names
}

fn resolve(segments: &mut Vec<String>, scope: &[String], crate_name: &str) {
    let relative = matches!(segments[0].as_str(), "self" | "super");
    let mut rest = std::mem::take(segments).into_iter().peekable();
    let mut base: Vec<String> = vec!["crate".to_owned()];
    if relative {
        base.extend(scope.iter().cloned());
        while let Some(word) = rest.next_if(|word| word == "self" || word == "super") {
            if word == "super" && base.len() > 1 {
                base.pop();
            }
        }
    } else if rest.peek().is_some_and(|first| first == crate_name) {
        rest.next();
    } else {
        base.clear();
    }
    base.extend(rest);
    *segments = base;
}

struct Token {
    line: usize,
    text: String,
}

struct Reader<'a> {
    tokens: &'a [Token],
    at: usize,
    found: Vec<Reference>,
}

impl Reader<'_> {
    fn text(&self, ahead: usize) -> &str {
        self.tokens.get(self.at + ahead).map_or("", |token| token.text.as_str())
    }

    /// Reads one tree, `a::b::{c, d::*}`, below `prefix`.
    fn tree(&mut self, prefix: &mut Vec<String>, line: usize) {
        let before = prefix.len();
        if self.text(0) == "::" {
            self.at += 1;
        }
        loop {
            if self.text(0) == "{" {
                self.at += 1;
                while !matches!(self.text(0), "}" | "") {
                    let start = self.at;
                    let line = self.tokens[self.at].line;
                    self.tree(prefix, line);
                    // Skip tokens that do not parse as a tree, so that the loop terminates.
                    self.at += usize::from(self.at == start || self.text(0) == ",");
                }
                self.at += 1;
                break;
            }
            if !is_identifier(self.text(0)) && self.text(0) != "*" {
                break;
            }
            prefix.push(self.text(0).to_owned());
            self.at += 1;
            if self.text(0) == "::" && (is_identifier(self.text(1)) || matches!(self.text(1), "{" | "*")) {
                self.at += 1;
                continue;
            }
            self.found.push(Reference { line, segments: prefix.clone() });
            if self.text(0) == "as" {
                self.at += 2;
            }
            break;
        }
        prefix.truncate(before);
    }
}

fn is_identifier(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || first == '_')
}

/// Splits the source into identifiers, `::` and single punctuation characters.
fn tokens(source: &str) -> Vec<Token> {
    let text: Vec<char> = source.chars().collect();
    let mut at = 0;
    let mut line = 1;
    let mut tokens = Vec::new();
    let get = |index: usize| text.get(index).copied().unwrap_or('\0');
    while at < text.len() {
        let start = at;
        match (get(at), get(at + 1)) {
            ('/', '/') => at += text[at..].iter().take_while(|c| **c != '\n').count(),
            ('/', '*') => at = after_comment(&text, at),
            ('"', _) => at = after_string(&text, at + 1),
            ('r', '"' | '#') if is_raw_string(&text, at) => at = after_raw_string(&text, at + 1),
            // A character literal, not a lifetime.
            ('\'', c) if c == '\\' || get(at + 2) == '\'' => {
                at += 2;
                while at < text.len() && (get(at) != '\'' || (get(at - 1) == '\\' && get(at - 2) != '\\')) {
                    at += 1;
                }
                at += 1;
            }
            (':', ':') => {
                tokens.push(Token { line, text: "::".to_owned() });
                at += 2;
            }
            (c, _) if c.is_alphanumeric() || c == '_' => {
                at += text[at..].iter().take_while(|c| c.is_alphanumeric() || **c == '_').count();
                tokens.push(Token { line, text: text[start..at].iter().collect() });
            }
            (c, _) => {
                if !c.is_whitespace() {
                    tokens.push(Token { line, text: c.to_string() });
                }
                at += 1;
            }
        }
        line += text[start..at.min(text.len())].iter().filter(|c| **c == '\n').count();
    }
    tokens
}

fn after_comment(text: &[char], start: usize) -> usize {
    let mut at = start;
    let mut depth = 0usize;
    while at < text.len() {
        match text[at..].get(..2) {
            Some(['/', '*']) => (depth, at) = (depth + 1, at + 2),
            Some(['*', '/']) => (depth, at) = (depth - 1, at + 2),
            _ => at += 1,
        }
        if depth == 0 {
            break;
        }
    }
    at
}

fn after_string(text: &[char], mut at: usize) -> usize {
    while at < text.len() && text[at] != '"' {
        at += if text[at] == '\\' { 2 } else { 1 };
    }
    at + 1
}

fn is_raw_string(text: &[char], at: usize) -> bool {
    let hashes = text[at + 1..].iter().take_while(|c| **c == '#').count();
    text.get(at + 1 + hashes) == Some(&'"')
}

fn after_raw_string(text: &[char], at: usize) -> usize {
    let hashes = text[at..].iter().take_while(|c| **c == '#').count();
    let end: Vec<char> = std::iter::once('"').chain(std::iter::repeat_n('#', hashes)).collect();
    let body = at + hashes + 1;
    let length = text[body.min(text.len())..].windows(end.len()).position(|window| window == end);
    length.map_or(text.len(), |length| body + length + end.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(source: &str, module: &[&str]) -> Vec<String> {
        let references = references(source, module, "saga_core");
        references
            .into_iter()
            .map(|reference| format!("{} {}", reference.line, reference.segments.join("::")))
            .collect()
    }

    #[test]
    fn finds_use_trees_and_paths_in_code() {
        let source = "use crate::{store::Store,\n    engine::{self, Engine as E}};\nuse saga_core::run::RunId;\nfn f() { std::time::Instant::now() }\nuse tokio;";
        let expected = [
            "1 crate::store::Store",
            "2 crate::engine::self",
            "2 crate::engine::Engine",
            "3 crate::run::RunId",
            "4 std::time::Instant::now",
            "5 tokio",
        ];
        assert_eq!(found(source, &["decide"]), expected);
    }

    #[test]
    fn resolves_super_against_the_enclosing_module() {
        let source =
            "use super::store::A;\nmod tests {\n use super::*;\n fn f() { {} }\n}\nuse super::super::engine::B;";
        assert_eq!(
            found(source, &["decide", "unwind"]),
            ["1 crate::decide::store::A", "3 crate::decide::unwind::*", "6 crate::engine::B",]
        );
    }

    #[test]
    fn skips_comments_and_literals() {
        let source = "// use crate::a::A;\n/* crate::b /* crate::c */ crate::d */ '\"' \"crate::e\" r#\"crate::f\"# 'x' '\\'' b\"::g\"\ncrate::h";
        assert_eq!(found(source, &[]), ["3 crate::h"]);
    }

    #[test]
    fn re_exports_lead_to_their_module() {
        let names =
            exported("mod store;\npub use store::{Store, memory::Memory as M};\npub use contract::duration as time;");
        assert_eq!(names.get("Store").map(String::as_str), Some("store"));
        assert_eq!(names.get("Memory").map(String::as_str), Some("store"));
        assert_eq!(names.get("duration").map(String::as_str), Some("contract"));
    }
}
