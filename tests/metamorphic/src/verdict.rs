//! The compiler's verdict on a program, and the comparison of two verdicts.

use crate::Rewrite;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fmt;

/// The code of a failed constant evaluation, which is how the flow analysis reports errors. Errors from the macros have
/// no code.
const FLOW_ERROR: &str = "E0080";

#[derive(Debug, Default, Clone)]
pub(crate) struct Verdict {
    /// The first error message.
    error: Option<String>,
    /// The codes of rustc's own errors, such as those about types and borrows.
    pub(crate) rustc_errors: BTreeSet<String>,
    /// The names of the library's warnings.
    warnings: BTreeSet<String>,
}

impl Verdict {
    /// Adds a diagnostic in rustc's JSON format.
    pub(crate) fn add(&mut self, diagnostic: &Value) {
        let text = diagnostic["message"].as_str().unwrap_or_default();
        if diagnostic["level"] == "error" {
            self.error.get_or_insert_with(|| text.to_owned());
            let code = diagnostic["code"]["code"].as_str().filter(|code| *code != FLOW_ERROR);
            self.rustc_errors.extend(code.map(str::to_owned));
        } else if let Some((name, _)) = text.split_once("::warning::").and_then(|(_, rest)| rest.split_once('`')) {
            self.warnings.insert(name.to_owned());
        }
    }

    pub(crate) fn is_refused(&self) -> bool {
        self.error.is_some()
    }

    pub(crate) fn is_accepted(&self) -> bool {
        !self.is_refused() && self.warnings.is_empty()
    }

    /// Returns whether `self`, the verdict on the original, still holds after the rewrite.
    pub(crate) fn agrees_with(&self, rewritten: &Verdict, rewrite: Rewrite) -> bool {
        // One difference is allowed. If an earlier release refused a mistake in only one spelling, the other spellings
        // get a warning instead of an error, so that existing programs keep compiling. The refused spelling is normally
        // the original. `AddAssignAsSum` reverses `SumAsAddAssign`, so for that rewrite the roles are swapped.
        let (strict, lenient) = if rewrite == Rewrite::AddAssignAsSum { (rewritten, self) } else { (self, rewritten) };
        match (strict.is_refused(), lenient.is_refused()) {
            (true, true) => true,
            (true, false) => !lenient.is_accepted() && !matches!(rewrite, Rewrite::Rename(_)),
            (false, true) => false,
            (false, false) => strict.warnings == lenient.warnings,
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.error {
            Some(error) => write!(formatter, "refuse ({error})"),
            None if self.warnings.is_empty() => write!(formatter, "accept"),
            None => write!(formatter, "warn {:?}", self.warnings),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rename::Style;
    use serde_json::json;

    fn verdict(level: &str, code: &str, message: &str) -> Verdict {
        let mut verdict = Verdict::default();
        verdict.add(&json!({ "level": level, "code": { "code": code }, "message": message }));
        verdict
    }

    fn warning(name: &str) -> Verdict {
        verdict("warning", "deprecated", &format!("use of deprecated field `__order::warning::{name}`: \n.."))
    }

    #[test]
    fn only_an_error_may_become_a_warning() {
        let verdicts = [Verdict::default(), warning("half_done"), warning("busy_loop"), verdict("error", "E0080", "")];
        for (row, original) in verdicts.iter().enumerate() {
            for (column, rewritten) in verdicts.iter().enumerate() {
                let expected = row == column || (row == 3 && column > 0);
                assert_eq!(original.agrees_with(rewritten, Rewrite::Extract), expected, "{original} -> {rewritten}");
                assert_eq!(rewritten.agrees_with(original, Rewrite::AddAssignAsSum), expected);
                assert_eq!(original.agrees_with(rewritten, Rewrite::Rename(Style::Neutral)), row == column);
            }
        }
    }

    #[test]
    fn rustc_diagnostics_are_distinguished_from_the_library_ones() {
        assert_eq!(verdict("warning", "unused_mut", "variable does not need to be mutable").to_string(), "accept");
        assert!(verdict("error", "E0080", "evaluation panicked").rustc_errors.is_empty());
        assert!(verdict("error", "E0308", "mismatched types").rustc_errors.contains("E0308"));
    }
}
