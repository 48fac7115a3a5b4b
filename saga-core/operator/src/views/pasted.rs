//! Reads a step's result as a person pastes it, such as an ID without quotes.

use crate::{Field, FieldKind, Form, Operator};
use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use serde::de::IgnoredAny;

impl Operator {
    /// Converts a bare value to the JSON of the result under review, if that result needs only one value. Returns any
    /// other text unchanged, for the action to check.
    #[doc(hidden)]
    pub async fn pasted_output(&self, run: RunId, review: u32, text: &str) -> Result<String, ClientError> {
        let shape = match self.client.review(run, review).await? {
            Some(row) => self.client.output_shape(&row).await?,
            None => None,
        };
        Ok(shape.and_then(|(_, shape)| to_json(&shape, text.trim())).unwrap_or_else(|| text.to_owned()))
    }
}

fn to_json(shape: &JsonShape, text: &str) -> Option<String> {
    let fits = serde_json::from_str::<IgnoredAny>(text).is_ok() && shape.misfit(text.as_bytes()).is_ok();
    // Mistyped JSON must be refused, or its punctuation would become part of an ID.
    let is_meant_as_json = matches!(text, "" | "null" | "true" | "false")
        || text.starts_with(['{', '[', '\'', '`', '\u{2018}'])
        || text.contains(['"', '\u{201c}', '\u{201d}']);
    if fits || is_meant_as_json || text.contains(char::is_control) {
        return None;
    }
    let form = Form::new("", shape, &[]);
    let field = only_value(&form.field)?;
    form.fill(|path| if path == field.path { Some(text.to_owned()) } else { None }).ok()
}

/// Returns the one field that must be filled in, looking through nested groups, or `None` unless there is exactly one.
fn only_value(field: &Field) -> Option<&Field> {
    match &field.kind {
        FieldKind::Nothing => None,
        FieldKind::Group(fields) => {
            let mut needed = fields.iter().filter(|field| !field.optional || fields.len() == 1);
            let first = needed.next()?;
            if needed.next().is_none() { only_value(first) } else { None }
        }
        _ => Some(field),
    }
}
