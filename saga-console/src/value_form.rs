//! Form controls generated from the type of a signal or a saga's input. [`Form`] parses and validates the values.

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::{Markup, html};
use saga_core::operator::{ActionOutcome, Field, FieldError, FieldKind, Form, OperatorAction};

/// Returns the name of a control. The prefix keeps the fields of a user's type from colliding with the console's own,
/// such as `why`.
fn name(path: &str) -> String {
    if path.is_empty() { "value".to_owned() } else { format!("value.{path}") }
}

fn fill(form: &Form, submitted: &Fields) -> Result<String, Vec<FieldError>> {
    form.fill(|path| Some(submitted.text(&name(path))))
}

/// Performs an action with the submitted value, which `action` receives as JSON. If there is no form or the user lacks
/// permission, the value is empty. The operator API then refuses the action and audits the refusal.
pub(crate) async fn submit(
    context: &RequestContext,
    action: impl Fn(String) -> OperatorAction,
    form: Option<&Form>,
    submitted: &Fields,
) -> PageResult<Result<ActionOutcome, FormError>> {
    let form = form.filter(|_| context.forbidden(&action(String::new())).is_none());
    match form.map(|form| fill(form, submitted)).transpose() {
        Ok(value) => components::submit(context, &action(value.unwrap_or_default()), None, submitted).await,
        Err(errors) => {
            let fields = if errors.len() == 1 { "field".to_owned() } else { format!("{} fields", errors.len()) };
            Ok(Err(FormError::invalid(format!("Nothing was done: correct the marked {fields}."), submitted.clone())))
        }
    }
}

/// Renders the controls. After a rejected submission, `submitted` refills them, and each error appears next to its
/// field.
pub(crate) fn controls(form: &Form, submitted: Option<&Fields>) -> Markup {
    let errors = submitted.and_then(|submitted| fill(form, submitted).err()).unwrap_or_default();
    let renderer = Renderer { submitted, errors };
    html! {
        @match &form.field.kind {
            FieldKind::Nothing => {}
            FieldKind::Group(fields) => @for field in fields { (renderer.field(field, !form.field.optional)) },
            _ => (renderer.field(&form.field, true)),
        }
    }
}

struct Renderer<'a> {
    submitted: Option<&'a Fields>,
    errors: Vec<FieldError>,
}

impl Renderer<'_> {
    /// Renders a field with its label. `parent_required` is false inside an optional group or a variant, where the
    /// browser must not require the field.
    fn field(&self, field: &Field, parent_required: bool) -> Markup {
        let caption = html! { (field.label()) @if field.optional { " " small { "optional" } } };
        let help = html! { @if !field.help.is_empty() { small.help { (field.help) } } };
        let control = self.control(field, parent_required && !field.optional);
        html! {
            @match field.kind {
                FieldKind::Nothing => {}
                FieldKind::Group(_) | FieldKind::Choice(_) | FieldKind::YesOrNo => fieldset { legend { (caption) } (help) (control) },
                _ => label.wide { span { (caption) } (help) (control) },
            }
        }
    }

    fn control(&self, field: &Field, required: bool) -> Markup {
        let name = name(&field.path);
        let text = self.submitted.map(|submitted| submitted.text(&name)).unwrap_or_default();
        let error = self.errors.iter().find(|error| error.path == field.path);
        let invalid = error.map(|_| "true");
        let option = |value: &str, label: &str, help: &str| {
            html! {
                label.tick {
                    input type="radio" name=(name) value=(value) checked[text == value] required[required];
                    span { (label) @if !help.is_empty() { " " small { (help) } } }
                }
            }
        };
        html! {
            @match &field.kind {
                FieldKind::Nothing => {}
                FieldKind::Group(fields) => div.within { @for field in fields { (self.field(field, required)) } },
                FieldKind::YesOrNo => { (option("yes", "Yes", "")) (option("no", "No", "")) }
                FieldKind::Choice(choices) => @for choice in choices {
                    div.option {
                        (option(&choice.name, &choice.label(), &choice.help))
                        @match choice.kind {
                            FieldKind::Nothing => {}
                            FieldKind::Group(_) => (self.control(choice, false)),
                            FieldKind::Choice(_) | FieldKind::YesOrNo => fieldset.within aria-label=(choice.label()) { (self.control(choice, false)) },
                            _ => label.within { span { "Value" } (self.control(choice, false)) },
                        }
                    }
                },
                FieldKind::Text(None) => textarea name=(name) rows="1" dir="auto" required[required] aria-invalid=[invalid] { (text) },
                FieldKind::Json(_) => textarea.code name=(name) rows="3" spellcheck="false" required[required] aria-invalid=[invalid] placeholder=(field.expected()) { (text) },
                // Not `type="number"`: browsers round long numbers, and discard input that they cannot parse.
                kind => input name=(name) value=(text) autocomplete="off" required[required] aria-invalid=[invalid]
                    placeholder=(if matches!(kind, FieldKind::Integer(..)) { "a whole number".to_owned() } else { field.expected() });
            }
            @if field.optional && matches!(field.kind, FieldKind::YesOrNo | FieldKind::Choice(_)) { (option("", "Not given", "")) }
            @if let Some(error) = error { strong.wrong { "This " (error.problem) "." } }
        }
    }
}
