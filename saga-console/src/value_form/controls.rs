//! Renders the controls of a generated form.

use super::{entered, name};
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::operator::{Field, FieldError, FieldKind, Form};
use saga_operator::form::{Control, Setting};
use std::cell::Cell;

pub(super) fn render(form: &Form, submitted: &Fields, errors: &[FieldError]) -> Html {
    let renderer = Renderer { submitted, errors, has_rows: Cell::new(false), wants_focus: Cell::new(false) };
    let controls = html! {
        @match &form.field.kind {
            FieldKind::Group(fields) => @for field in fields { (renderer.field(field, Need::Required.of(&form.field))) },
            _ => (renderer.field(&form.field, Need::Required)),
        }
    };
    html! {
        // The Enter key presses the first submit button of a form. Without this hidden one, that would be "Remove" or
        // "Add a row".
        @if renderer.has_rows.get() { input type="submit" hidden aria-label="Submit"; }
        (controls)
    }
}

/// Whether a field needs a value.
#[derive(Clone, Copy, PartialEq)]
enum Need {
    Required,
    /// The field or a group around it is optional, so the user must be able to clear it.
    Optional,
    /// The field belongs to a variant, so the browser must not require it.
    IfChosen,
}

impl Need {
    fn of(self, field: &Field) -> Need {
        if field.is_certainly_optional() { Need::Optional } else { self }
    }
}

struct Renderer<'a> {
    submitted: &'a Fields,
    errors: &'a [FieldError],
    has_rows: Cell<bool>,
    /// Whether the next control is the first one of a row that was just added.
    wants_focus: Cell<bool>,
}

impl Renderer<'_> {
    fn text(&self, path: &str) -> String {
        entered(self.submitted, path).unwrap_or_default()
    }

    fn parts(&self, field: &Field) -> Vec<Field> {
        field.parts(&|path| entered(self.submitted, path))
    }

    fn error(&self, field: &Field) -> Option<&FieldError> {
        self.errors.iter().find(|error| error.path == field.path)
    }

    fn field(&self, field: &Field, need: Need) -> Html {
        self.labelled(field, &field.label(), &field.help, need)
    }

    fn labelled(&self, field: &Field, label: &str, help: &str, need: Need) -> Html {
        let need = need.of(field);
        let caption = html! { (label) @if field.is_certainly_optional() { " " small { "optional" } } };
        let help = html! { @if !help.is_empty() { small.help { (help) } } };
        // A list normally has a control for each item. If a script has sent the whole list as JSON, the form shows
        // that text in a single control instead.
        let has_parts =
            matches!(field.control(), Control::Rows | Control::Items) && self.text(&field.path).trim().is_empty();
        html! {
            @match field.kind {
                FieldKind::Nothing => {}
                _ if has_parts || matches!(field.kind, FieldKind::Group(_) | FieldKind::Choice(_) | FieldKind::YesOrNo) => fieldset {
                    legend { (caption) } (help) (self.members(field, label, need)) (self.extras(field)) (self.problem(field))
                },
                _ => div.entry {
                    label.wide { span { (caption) } (help) (self.input(field, need)) }
                    (self.extras(field))
                },
            }
        }
    }

    /// Renders the content of a field that has several controls.
    fn members(&self, field: &Field, label: &str, need: Need) -> Html {
        let name = name(&field.path);
        let text = self.text(&field.path);
        let option = |value: &str, label: &str, help: &str| {
            html! {
                label.tick {
                    input type="radio" name=(name) value=(value) checked[text == value] required[need == Need::Required] autofocus[self.wants_focus.take()];
                    span { (label) @if !help.is_empty() { " " small { (help) } } }
                }
            }
        };
        html! {
            @match &field.kind {
                FieldKind::Group(fields) => div.within { @for field in fields { (self.field(field, need)) } },
                FieldKind::YesOrNo => { (option("yes", "Yes", "")) (option("no", "No", "")) }
                FieldKind::Choice(choices) => @for choice in choices {
                    div.option {
                        (option(&choice.name, &choice.label(), &choice.help))
                        @match &choice.kind {
                            FieldKind::Nothing => {}
                            FieldKind::Group(fields) if !choice.optional => div.within { @for field in fields { (self.field(field, Need::IfChosen)) } },
                            _ => div.within { (self.labelled(choice, "Value", "", Need::IfChosen)) },
                        }
                    }
                },
                _ if field.control() == Control::Rows => (self.rows(field, label)),
                _ => div.within { @for part in self.parts(field) { (self.labelled(&part, &format!("Part {}", part.name), "", need)) } },
            }
            @if need == Need::Optional && matches!(field.kind, FieldKind::YesOrNo | FieldKind::Choice(_)) { (option("", "Not given", "")) }
        }
    }

    fn rows(&self, field: &Field, label: &str) -> Html {
        self.has_rows.set(true);
        let rows = self.parts(field);
        let was_added = self.submitted.untrimmed("add") == Some(&field.path);
        let removed_from =
            self.submitted.untrimmed("remove").map(|row| row.rsplit_once('.').map_or("", |(list, _)| list));
        let row = |(index, row): (usize, &Field)| {
            self.wants_focus.set(was_added && index + 1 == rows.len());
            html! {
                div.list-row {
                    (self.labelled(row, &format!("Row {}", row.name), "", Need::IfChosen))
                    button name="remove" value=(row.path) formnovalidate aria-label={ "Remove row " (row.name) " of " (label) } { "Remove" }
                }
            }
        };
        html! {
            input type="hidden" name=(name(&field.setting(Setting::Rows))) value=(rows.len());
            div.within {
                @for markup in rows.iter().enumerate().map(row) { (markup) }
                button name="add" value=(field.path) formnovalidate aria-label={ "Add a row to " (label) }
                    autofocus[self.wants_focus.take() || removed_from == Some(&field.path)] { "Add a row" }
            }
        }
    }

    /// Renders the control of a field that has only one.
    fn input(&self, field: &Field, need: Need) -> Html {
        let name = name(&field.path);
        let text = self.text(&field.path);
        let focus = self.wants_focus.take();
        let required = need == Need::Required && !field.has_default() && !field.needs_empty_setting();
        let invalid = self.error(field).map(|_| "true");
        let picker = match field.control() {
            _ if !field.suits_picker(&text) => None,
            Control::Date => Some(("date", Some("9999-12-31"))),
            Control::Time => Some(("time", None)),
            _ => Some(("datetime-local", Some("9999-12-31T23:59:59"))),
        };
        // HTML drops a line break at the start of a text area.
        let content = html! { @if text.starts_with('\n') { "\n" } (text) };
        html! {
            @if let Some((kind, max)) = picker {
                input type=(kind) name=(name) value=(text) max=[max] step="1" required[required] autofocus[focus] aria-invalid=[invalid];
            } @else if field.kind == FieldKind::Text(None) {
                // The placeholder lets the style sheet tell whether the control is empty.
                textarea name=(name) rows="1" dir="auto" placeholder=" " autofocus[focus] aria-invalid=[invalid] { (content) }
            } @else {
                // The expected format is shown as help text. A narrow screen would cut off a placeholder, and typing
                // would hide it.
                @if invalid.is_none() { small.help.expected { (field.expected()) } }
                @if matches!(field.kind, FieldKind::Json(_)) {
                    textarea.code name=(name) rows="3" spellcheck="false" required[required] autofocus[focus] aria-invalid=[invalid] { (content) }
                } @else if field.control() == Control::Text {
                    textarea name=(name) rows="1" dir="auto" required[required] autofocus[focus] aria-invalid=[invalid] { (content) }
                } @else {
                    // Not `type="number"`: browsers round long numbers, and discard input that they cannot parse.
                    input name=(name) value=(text) autocomplete="off" spellcheck="false" required[required] autofocus[focus] aria-invalid=[invalid];
                }
            }
            (self.problem(field))
        }
    }

    fn problem(&self, field: &Field) -> Html {
        html! { @if let Some(error) = self.error(field) { strong.wrong { "This " (error.problem) "." } } }
    }

    /// Renders the controls for a field's settings.
    fn extras(&self, field: &Field) -> Html {
        let zone = field.setting(Setting::Zone);
        let empty = field.setting(Setting::Empty);
        let caption = match field.kind {
            FieldKind::Text(_) => "Empty text",
            FieldKind::Group(_) => "Given, even if all of its fields are empty",
            _ => "Given, even without rows",
        };
        html! {
            @if field.control() == Control::DateTimeInZone {
                label.zone {
                    span { "Time zone" }
                    input name=(name(&zone)) value=(entered(self.submitted, &zone).unwrap_or_else(|| "UTC".to_owned())) autocomplete="off" spellcheck="false";
                    small.help { "UTC, an offset such as +02:00, or a name such as Europe/Berlin" }
                }
            }
            @if field.needs_empty_setting() {
                label.tick.blank { input type="checkbox" name=(name(&empty)) value="yes" checked[self.text(&empty) == "yes"]; span { (caption) } }
            }
        }
    }
}
