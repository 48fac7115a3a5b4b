//! Turns the Rust patterns on a stored graph's edges into words. A stored pattern may be truncated.

/// Describes the case in which an edge is taken. `signal` is the signal that its source waits for, if any.
pub(super) fn in_words(pattern: &str, signal: Option<&str>) -> String {
    if let Some(start) = pattern.strip_suffix('\u{2026}') {
        return format!("{}\u{2026}", in_words(start, signal));
    }
    let pattern = pattern.replace("|(", "| (").replace(" if(", " if (");
    let mut arms = Vec::from_iter(split(&pattern, " | ").into_iter().map(|arm| describe_arm(arm, signal)));
    arms.dedup();
    arms.join(" or ")
}

/// Describes a pattern with its guard, if it has one.
fn describe_arm(arm: &str, signal: Option<&str>) -> String {
    match split(arm, " if ")[..] {
        [""] => String::new(),
        [pattern, guard] => match describe(pattern, signal) {
            Some(case) => format!("{case}, if {guard}"),
            None => format!("if {guard}"),
        },
        _ => describe(arm, signal).unwrap_or_else(|| "otherwise".to_owned()),
    }
}

/// Returns `None` for a pattern that matches everything.
fn describe(pattern: &str, signal: Option<&str>) -> Option<String> {
    let alternatives = split(pattern, " | ");
    if alternatives.len() > 1 {
        let cases: Option<Vec<String>> = alternatives.into_iter().map(|part| describe(part, signal)).collect();
        return Some(cases?.join(" or "));
    }
    // Strip what only binds the value, such as `name @`, `&`, `ref` and `mut`.
    let pattern = split(pattern, " @ ").pop()?.trim_start_matches('&').trim_start_matches("ref ");
    let pattern = pattern.trim_start_matches("mut ");
    if pattern.starts_with(['"', '\'', '[']) {
        return Some(if pattern == "[]" { "empty" } else { pattern }.to_owned());
    }
    let (path, fields) = pattern.split_once(['(', '{']).unwrap_or((pattern, ""));
    let fields = split(fields.strip_suffix([')', '}']).unwrap_or(fields), ",");
    let has_fields = pattern != path;
    let fields: Vec<Option<String>> =
        if has_fields { fields.iter().map(|field| describe_field(field, signal)).collect() } else { Vec::new() };
    let content = Vec::from_iter(fields.iter().flatten().cloned()).join(", ");
    let content = if content.is_empty() { None } else { Some(content) };
    let with_content = |name: &str| Some(content.as_ref().map_or(name.to_owned(), |text| format!("{name}: {text}")));
    match path.rsplit("::").next()?.trim() {
        "Ok" => with_content("succeeded"),
        "Err" => with_content("failed"),
        "Some" => content.or_else(|| Some(if signal.is_some() { "received" } else { "present" }.to_owned())),
        "None" => Some(if signal.is_some() { "timed out" } else { "absent" }.to_owned()),
        // The position in a tuple matters.
        "" if content.is_some() => {
            Some(Vec::from_iter(fields.iter().map(|field| field.as_deref().unwrap_or("any"))).join(", "))
        }
        "Failed" if path.contains("StepError") && content.is_some() => content,
        name if Some(name) == signal && content.is_some() => content,
        name if is_binding(name) => None,
        name => with_content(&name.replace(" ..= ", " to ")),
    }
}

/// Describes one field of a struct or tuple pattern. Returns `None` if it matches everything.
fn describe_field(field: &str, signal: Option<&str>) -> Option<String> {
    match split(field, " : ")[..] {
        [name, value] => Some(format!("{name} is {}", describe(value, None)?)),
        // A nested `None` is a part of the value, not the timeout of the wait.
        _ if field == "None" => describe(field, None),
        _ => describe(field, signal),
    }
}

fn is_binding(name: &str) -> bool {
    match name {
        "" | ".." => true,
        "true" | "false" => false,
        _ => name.starts_with(|first: char| first.is_lowercase() || first == '_') && !name.contains(' '),
    }
}

/// Splits a text at each separator that is outside brackets and strings.
fn split<'a>(text: &'a str, separator: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut is_quoted = false;
    let mut is_escaped = false;
    for (index, character) in text.char_indices() {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' | '{' | '[' => depth += 1,
            ')' | '}' | ']' => depth -= 1,
            _ if depth == 0 && index >= start && text[index..].starts_with(separator) => {
                parts.push(text[start..index].trim());
                start = index + separator.len();
            }
            _ => {}
        }
    }
    parts.push(text[start..].trim());
    parts
}
