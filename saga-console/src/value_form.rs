//! Submits the forms that are generated from the type of a signal or a saga's input. [`Form`] parses and validates the
//! values.

mod controls;
mod rows;

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::Html;
use saga_core::operator::{ActionOutcome, FieldError, Form, OperatorAction};

/// Returns the name of a control. The prefix keeps the fields of a user's type from colliding with the console's own,
/// such as `why`.
fn name(path: &str) -> String {
    if path.is_empty() { "value".to_owned() } else { format!("value.{path}") }
}

/// Returns the text that was submitted for a path, with the browser's CRLF line endings converted to LF.
fn entered(submitted: &Fields, path: &str) -> Option<String> {
    submitted.untrimmed(&name(path)).map(|text| text.replace("\r\n", "\n"))
}

fn fill(form: &Form, submitted: &Fields) -> Result<String, Vec<FieldError>> {
    form.clone().without_assumed_defaults().fill(|path| entered(submitted, path))
}

/// Builds an action from the submitted value, which `action` receives as JSON. Returns the form to show again if the
/// value is invalid, or if the user added or removed a row.
///
/// If there is no form or the user lacks permission, the value is empty. The operator API then refuses the action and
/// audits the refusal.
pub(crate) fn read(
    context: &RequestContext,
    action: impl Fn(String) -> OperatorAction,
    form: Option<&Form>,
    submitted: &Fields,
) -> PageResult<Result<OperatorAction, FormError>> {
    let edited = rows::edit(submitted)?;
    let empty_action = || action(String::new());
    let form = match form {
        Some(form) if context.forbidden(&empty_action()).is_none() => form,
        _ => return Ok(Ok(empty_action())),
    };
    if let Some(edited) = edited {
        return Ok(Err(FormError::unfinished(edited)));
    }
    Ok(fill(form, submitted).map(action).map_err(|errors| {
        let fields = if errors.len() == 1 { "field".to_owned() } else { format!("{} fields", errors.len()) };
        FormError::invalid(format!("Nothing was done: correct the marked {fields}."), submitted.clone())
    }))
}

/// Performs the action that [`read`] builds.
pub(crate) async fn submit(
    context: &RequestContext,
    action: impl Fn(String) -> OperatorAction,
    form: Option<&Form>,
    submitted: &Fields,
) -> PageResult<Result<ActionOutcome, FormError>> {
    match read(context, action, form, submitted)? {
        Ok(action) => components::submit(context, &action, None, submitted).await,
        Err(form_error) => Ok(Err(form_error)),
    }
}

/// Renders the controls. After a rejected submission, `submitted` refills them, and each error appears next to its
/// field.
pub(crate) fn controls(form: &Form, submitted: Option<&Fields>) -> Html {
    let finished = submitted.filter(|submitted| !submitted.has("add") && !submitted.has("remove"));
    let errors = finished.and_then(|submitted| fill(form, submitted).err()).unwrap_or_default();
    controls::render(form, submitted.unwrap_or(&Fields::default()), &errors)
}
