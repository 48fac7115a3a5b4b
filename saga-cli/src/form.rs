//! Fills in a [`Form`] from flags or from prompts. A flag that matches no field is an error.

use crate::arguments::ValueArgs;
use crate::exit::Exit;
use crate::screen::{has_terminal, print_message, prompt, prompt_untrimmed};
use saga_core::operator::{Field, FieldKind, Form};
use saga_operator::form::{Control, Setting};
use std::collections::BTreeMap;

/// The entered text of each field, by path.
type Texts = BTreeMap<String, String>;

/// Returns whether the value will be read from prompts.
pub(crate) fn is_interactive(args: &ValueArgs) -> bool {
    args.json.is_none() && args.whole.is_none() && args.fields.is_empty() && has_terminal()
}

/// Returns the value as JSON text.
pub(crate) fn value(form: &Form, args: &ValueArgs) -> Result<String, Exit> {
    if let Some(json) = &args.json {
        return crate::files::inline_or_file(json);
    }
    let usage_error =
        |message: String| Exit::Usage(format!("{message}. `{}` takes:\n{}", form.title, flags(form).trim_end()));
    let mut texts = Texts::new();
    if is_interactive(args) {
        print_message(format!("{}\n{}", form.title, form.about).trim_end());
        prompt_field(&form.field, &mut texts)?;
    } else {
        let whole = args.whole.clone().map(|text| (String::new(), text));
        let mut unused = Texts::new();
        for (path, text) in args.fields.iter().cloned().chain(whole) {
            if unused.insert(path.clone(), text).is_some() {
                return Err(Exit::Usage(format!("the field `{path}` is given twice")));
            }
        }
        take(&form.field, &mut unused, &mut texts);
        // An invalid choice leaves its variant's fields unused. Report the invalid choice, not the unused fields.
        if let Some(path) = unused.keys().next()
            && !has_wrong_choice(&form.field, &texts)
        {
            let flag = if path.is_empty() { "`--value`".to_owned() } else { format!("the field `{path}`") };
            return Err(usage_error(format!("{flag} is not part of this value")));
        }
    }
    form.clone()
        .with_empty_strings()
        .fill(|path| texts.get(path).cloned())
        .map_err(|errors| usage_error(errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")))
}

/// Moves the texts of this field from `unused` to `texts`. Setting a field of a variant selects that variant.
fn take(field: &Field, unused: &mut Texts, texts: &mut Texts) {
    if field.kind == FieldKind::Text(None) || field.control() == Control::Rows || field.needs_empty_setting() {
        texts.extend(unused.remove_entry(&field.setting(Setting::Empty)));
    }
    match &field.kind {
        FieldKind::Nothing => {}
        FieldKind::Group(fields) => fields.iter().for_each(|field| take(field, unused, texts)),
        FieldKind::Choice(choices) => {
            let implied =
                choices.iter().find(|choice| has_path(unused, &choice.path)).map(|choice| choice.name.clone());
            let Some(text) = unused.remove(&field.path).or(implied) else { return };
            if let Some(choice) = field.chosen(text.trim()) {
                take(choice, unused, texts);
            }
            texts.insert(field.path.clone(), text);
        }
        _ => {
            texts.extend(unused.remove_entry(&field.path));
            if field.control() == Control::Rows {
                let row = |index: usize| {
                    if field.path.is_empty() { index.to_string() } else { format!("{}.{index}", field.path) }
                };
                let count = (0..unused.len()).take_while(|index| has_path(unused, &row(*index))).count();
                texts.insert(field.setting(Setting::Rows), count.to_string());
            }
            // The parts of a tuple that is given as JSON stay unused, which is an error.
            if field.control() == Control::Rows || !texts.contains_key(&field.path) {
                parts(field, texts).iter().for_each(|part| take(part, unused, texts));
            }
        }
    }
}

/// Returns whether there is a text for this path, or for a path below it.
fn has_path(texts: &Texts, path: &str) -> bool {
    let mut suffixes = texts.keys().filter_map(|known| known.strip_prefix(path));
    suffixes.any(|suffix| suffix.is_empty() || suffix.starts_with('.'))
}

fn parts(field: &Field, texts: &Texts) -> Vec<Field> {
    field.parts(&|path| texts.get(path).cloned())
}

fn has_wrong_choice(field: &Field, texts: &Texts) -> bool {
    match &field.kind {
        FieldKind::Group(fields) => fields.iter().any(|field| has_wrong_choice(field, texts)),
        FieldKind::Choice(_) => texts
            .get(&field.path)
            .is_some_and(|text| field.chosen(text.trim()).is_none_or(|choice| has_wrong_choice(choice, texts))),
        _ => parts(field, texts).iter().any(|part| has_wrong_choice(part, texts)),
    }
}

fn prompt_field(field: &Field, texts: &mut Texts) -> Result<(), Exit> {
    let label = if field.path.is_empty() { "Your answer".to_owned() } else { field.label() };
    match &field.kind {
        FieldKind::Nothing => Ok(()),
        FieldKind::Group(fields) => {
            if !field.path.is_empty() {
                print_message(format!("\n{label}\n{}", field.help).trim_end());
            }
            if field.optional && !confirm_optional(&label)? {
                return Ok(());
            }
            fields.iter().try_for_each(|field| prompt_field(field, texts))
        }
        kind => {
            print_message(format!("\n{}", field.help).trim_end());
            let choices = if let FieldKind::Choice(choices) = kind { &choices[..] } else { &[] };
            for (number, choice) in (1..).zip(choices) {
                print_message(format!("  {number}  {}  {}", choice.name, choice.help).trim_end());
            }
            let optional = if field.is_certainly_optional() || field.has_default() { "; optional" } else { "" };
            let read = if field.control() == Control::Text { prompt_untrimmed } else { prompt };
            let text = loop {
                let text = read(&format!("{label} ({}{optional}): ", field.expected()))?;
                let numbered = text.parse().ok().and_then(|number: usize| choices.get(number.checked_sub(1)?));
                match numbered {
                    _ if text.is_empty() && (field.optional || field.has_default()) => return Ok(()),
                    _ if !text.is_empty() && field.takes(&text) => break text,
                    Some(choice) => break choice.name.clone(),
                    None => print_message(&format!("This must be {}.", field.expected())),
                }
            };
            let chosen = field.chosen(&text);
            texts.insert(field.path.clone(), text);
            chosen.map_or(Ok(()), |choice| prompt_field(choice, texts))
        }
    }
}

fn confirm_optional(label: &str) -> Result<bool, Exit> {
    loop {
        match prompt(&format!("{label} is optional. Fill it in? (yes or no): "))?.to_lowercase().as_str() {
            "yes" | "y" => return Ok(true),
            "no" | "n" | "" => return Ok(false),
            _ => {}
        }
    }
}

/// Lists the flags that fill in the form, one per line.
pub(crate) fn flags(form: &Form) -> String {
    let mut text = String::new();
    describe(&form.field, &mut text);
    if text.is_empty() { "    no field\n".to_owned() } else { text }
}

fn describe(field: &Field, text: &mut String) {
    if !matches!(field.kind, FieldKind::Nothing | FieldKind::Group(_)) {
        let flag = if field.path.is_empty() { "--value ..".to_owned() } else { format!("--field {}=..", field.path) };
        let optional = if field.is_certainly_optional() || field.has_default() { "; optional" } else { "" };
        let line = format!("{flag}  {}{optional}. {}", field.expected(), field.help);
        text.push_str(&format!("    {}\n", crate::escape::one_line(line.trim_end(), 400)));
    }
    if let FieldKind::Group(fields) | FieldKind::Choice(fields) = &field.kind {
        fields.iter().for_each(|field| describe(field, text));
    }
    // The first row stands for all rows.
    field.parts(&|_| Some("1".to_owned())).iter().for_each(|part| describe(part, text));
}
