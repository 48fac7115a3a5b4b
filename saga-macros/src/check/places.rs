//! Adds the line of a second place to a warning, which has only one span.

use crate::lint::Warning;
use proc_macro2::Span;

impl Warning {
    /// Adds the note "`what` at line N" about another place.
    pub(crate) fn with_place(self, what: &str, at: impl Into<Option<Span>>) -> Warning {
        // Spans have lines only inside the compiler.
        match at.into() {
            Some(at) if proc_macro::is_available() => self.with_line(what, at.unwrap().line()),
            _ => self,
        }
    }

    pub(crate) fn with_line(self, what: &str, line: usize) -> Warning {
        let (notes, help) = self.text.split_at(self.text.find("\nhelp: ").unwrap_or(self.text.len()));
        self.lint.formatted(format!("{notes}\nnote: {what} at line {line}{help}"))
    }
}
