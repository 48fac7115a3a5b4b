//! Fills a [`Form`] in: from flags, or by asking at the terminal. Decides that a text which no field reads is an error.

use crate::arguments::Given;
use crate::exit::Exit;
use crate::screen::{has_terminal, prompt, tell};
use saga_core::operator::{Field, FieldKind, Form};
use std::collections::BTreeMap;

/// What was typed, by the path of its field.
type Texts = BTreeMap<String, String>;

/// Whether a person will be asked for the value.
pub(crate) fn is_interactive(given: &Given) -> bool {
    given.json.is_none() && given.whole.is_none() && given.fields.is_empty() && has_terminal()
}

/// The value, as JSON text.
pub(crate) fn value(form: &Form, given: &Given) -> Result<String, Exit> {
    if let Some(json) = &given.json {
        return crate::files::typed(json);
    }
    let wrong = |why: String| Exit::Usage(format!("{why}. `{}` takes:\n{}", form.title, flags(form).trim_end()));
    let mut texts = Texts::new();
    if is_interactive(given) {
        tell(format!("{}\n{}", form.title, form.about).trim_end());
        ask(&form.field, &mut texts)?;
    } else {
        let whole = given.whole.clone().map(|text| (String::new(), text));
        let mut unread = Texts::new();
        for (path, text) in given.fields.iter().cloned().chain(whole) {
            if unread.insert(path.clone(), text).is_some() {
                return Err(Exit::Usage(format!("the field `{path}` is given twice")));
            }
        }
        take(&form.field, &mut unread, &mut texts);
        // A wrong choice leaves its fields unread: the choice is the mistake.
        let is_choice_wrong = || has_wrong_choice(&form.field, &texts);
        if let Some(path) = unread.keys().next().filter(|_| !is_choice_wrong()) {
            let flag = if path.is_empty() { "`--value`".to_owned() } else { format!("the field `{path}`") };
            return Err(wrong(format!("{flag} is not part of this value")));
        }
    }
    form.fill(|path| texts.get(path).cloned())
        .map_err(|errors| wrong(errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")))
}

/// Moves the texts that this field reads. A field within a choice makes that choice.
fn take(field: &Field, unread: &mut Texts, texts: &mut Texts) {
    match &field.kind {
        FieldKind::Nothing => {}
        FieldKind::Group(fields) => fields.iter().for_each(|field| take(field, unread, texts)),
        FieldKind::Choice(choices) => {
            let is_meant = |choice: &&Field| {
                let mut rests = unread.keys().filter_map(|path| path.strip_prefix(&choice.path));
                rests.any(|rest| rest.is_empty() || rest.starts_with('.'))
            };
            let implied = choices.iter().find(is_meant).map(|choice| choice.name.clone());
            let Some(text) = unread.remove(&field.path).or(implied) else { return };
            if let Some(choice) = field.chosen(text.trim()) {
                take(choice, unread, texts);
            }
            texts.insert(field.path.clone(), text);
        }
        _ => texts.extend(unread.remove_entry(&field.path)),
    }
}

fn has_wrong_choice(field: &Field, texts: &Texts) -> bool {
    match &field.kind {
        FieldKind::Group(fields) => fields.iter().any(|field| has_wrong_choice(field, texts)),
        FieldKind::Choice(_) => texts
            .get(&field.path)
            .is_some_and(|text| field.chosen(text.trim()).is_none_or(|choice| has_wrong_choice(choice, texts))),
        _ => false,
    }
}

fn ask(field: &Field, texts: &mut Texts) -> Result<(), Exit> {
    let label = if field.path.is_empty() { "Your answer".to_owned() } else { field.label() };
    match &field.kind {
        FieldKind::Nothing => Ok(()),
        FieldKind::Group(fields) => {
            if !field.path.is_empty() {
                tell(format!("\n{label}\n{}", field.help).trim_end());
            }
            if field.optional && !is_wanted(&label)? {
                return Ok(());
            }
            fields.iter().try_for_each(|field| ask(field, texts))
        }
        kind => {
            tell(format!("\n{}", field.help).trim_end());
            let choices = if let FieldKind::Choice(choices) = kind { &choices[..] } else { &[] };
            for (number, choice) in (1..).zip(choices) {
                tell(format!("  {number}  {}  {}", choice.name, choice.help).trim_end());
            }
            let optional = if field.optional { "; may stay empty" } else { "" };
            let text = loop {
                let text = prompt(&format!("{label} ({}{optional}): ", field.expected()))?;
                let numbered = text.parse().ok().and_then(|number: usize| choices.get(number.checked_sub(1)?));
                match numbered {
                    _ if text.is_empty() && field.optional => return Ok(()),
                    _ if !text.is_empty() && field.takes(&text) => break text,
                    Some(choice) => break choice.name.clone(),
                    None => tell(&format!("This has to be {}.", field.expected())),
                }
            };
            let chosen = field.chosen(&text);
            texts.insert(field.path.clone(), text);
            chosen.map_or(Ok(()), |choice| ask(choice, texts))
        }
    }
}

fn is_wanted(label: &str) -> Result<bool, Exit> {
    loop {
        match prompt(&format!("{label} may stay empty. Fill it in? (yes or no): "))?.to_lowercase().as_str() {
            "yes" | "y" => return Ok(true),
            "no" | "n" | "" => return Ok(false),
            _ => {}
        }
    }
}

/// The flags that fill the form in, one on each line.
pub(crate) fn flags(form: &Form) -> String {
    let mut text = String::new();
    describe(&form.field, &mut text);
    if text.is_empty() { "    no field\n".to_owned() } else { text }
}

fn describe(field: &Field, text: &mut String) {
    if !matches!(field.kind, FieldKind::Nothing | FieldKind::Group(_)) {
        let flag = if field.path.is_empty() { "--value ..".to_owned() } else { format!("--field {}=..", field.path) };
        let optional = if field.optional { "; may be left out" } else { "" };
        let line = format!("{flag}  {}{optional}. {}", field.expected(), field.help);
        text.push_str(&format!("    {}\n", crate::escape::line(line.trim_end(), 400)));
    }
    if let FieldKind::Group(fields) | FieldKind::Choice(fields) = &field.kind {
        fields.iter().for_each(|field| describe(field, text));
    }
}
