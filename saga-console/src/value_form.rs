//! The fields of a signal or of a saga's input. Decides which control stands for which field, and its name; [`Form`]
//! reads and checks what was typed.

use crate::components::FormError;
use crate::fields::Fields;
use maud::{Markup, html};
use saga_core::operator::{Field, FieldError, FieldKind, Form, Operator, OperatorAction};

/// The name of a control. No field of a user's type can have the name of the form's own, such as `why`.
fn name(path: &str) -> String {
    if path.is_empty() { "value".to_owned() } else { format!("value.{path}") }
}

fn fill(form: &Form, typed: &Fields) -> Result<String, Vec<FieldError>> {
    form.fill(|path| Some(typed.written(&name(path))))
}

/// Builds an action from the typed value, which `action` gets as JSON. Without a form or without the right, the value
/// is empty: the operator API then refuses the action and audits it.
pub(crate) fn read(
    operator: &Operator,
    action: impl Fn(String) -> OperatorAction,
    form: Option<&Form>,
    typed: &Fields,
) -> Result<OperatorAction, FormError> {
    let blank = action(String::new());
    let Some(form) = form.filter(|_| operator.authorize(&blank).is_ok()) else { return Ok(blank) };
    fill(form, typed).map(action).map_err(|errors| {
        let fields = if errors.len() == 1 { "field".to_owned() } else { format!("{} fields", errors.len()) };
        FormError::unready(format!("Nothing was done: correct the marked {fields}."), typed.clone())
    })
}

/// The controls. `typed` is this form as it was sent and refused: it is shown again, with each error beside its field.
pub(crate) fn controls(form: &Form, typed: Option<&Fields>) -> Markup {
    let errors = typed.and_then(|typed| fill(form, typed).err()).unwrap_or_default();
    let sent = Sent { typed, errors };
    html! {
        @match &form.field.kind {
            FieldKind::Nothing => {}
            FieldKind::Group(fields) => @for field in fields { (sent.field(field, !form.field.optional)) },
            _ => (sent.field(&form.field, true)),
        }
    }
}

struct Sent<'a> {
    typed: Option<&'a Fields>,
    errors: Vec<FieldError>,
}

impl Sent<'_> {
    /// `is_needed` says whether what is around the field has to be filled in. If not, the browser must not insist on
    /// the field.
    fn field(&self, field: &Field, is_needed: bool) -> Markup {
        let caption = html! { (field.label()) @if field.optional { " " small { "optional" } } };
        let help = html! { @if !field.help.is_empty() { small.help { (field.help) } } };
        let control = self.control(field, is_needed && !field.optional);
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
        let text = self.typed.map(|typed| typed.written(&name)).unwrap_or_default();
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
                            _ => label.within { span { "With" } (self.control(choice, false)) },
                        }
                    }
                },
                FieldKind::Text(None) => textarea name=(name) rows="1" dir="auto" required[required] aria-invalid=[invalid] { (text) },
                FieldKind::Json(_) => textarea.code name=(name) rows="3" spellcheck="false" required[required] aria-invalid=[invalid] placeholder=(field.expected()) { (text) },
                // Not `type="number"`: browsers round long numbers, and drop what they cannot read.
                kind => input name=(name) value=(text) autocomplete="off" required[required] aria-invalid=[invalid]
                    placeholder=(if matches!(kind, FieldKind::Integer(..)) { "a whole number".to_owned() } else { field.expected() });
            }
            @if field.optional && matches!(field.kind, FieldKind::YesOrNo | FieldKind::Choice(_)) { (option("", "Leave it open", "")) }
            @if let Some(error) = error { strong.wrong { "This " (error.problem) "." } }
        }
    }
}
