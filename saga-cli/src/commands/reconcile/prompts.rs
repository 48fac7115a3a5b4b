//! Prompts that resolve ambiguities in a statement.

use crate::escape::one_line;
use crate::exit::Exit;
use saga_reconcile::{Options, Question, Setting};

/// Asks the question and stores the answer in `options`. Without a terminal, fails and names the flag that answers it.
///
/// `prefix` is the file's name, for messages.
pub(super) fn settle(prefix: &str, question: &Question, options: &mut Options) -> Result<(), Exit> {
    let flag = question.setting.flag();
    let text = one_line(&format!("{prefix}{}", question.text), 600);
    let example = match question.setting {
        Setting::Currency => "EUR",
        Setting::DateZone => "America/Chicago",
        _ => "2026-03-31",
    };
    let choices = |name: &dyn Fn(&str) -> String| -> String {
        let choice =
            |(answer, meaning): &(String, String)| one_line(format!("{}  {meaning}", name(answer)).trim_end(), 200);
        question.choices.iter().map(|entry| format!("\n  {}", choice(entry))).collect()
    };
    if !crate::screen::has_terminal() {
        return Err(Exit::Usage(if question.choices.is_empty() {
            format!("{text}. Add `{flag}`, for example `{flag} {example}`")
        } else {
            format!("{text}. Add one of:{}", choices(&|answer| format!("{flag} {}", shell_quote(answer))))
        }));
    }
    eprintln!("{text}.{}", choices(&str::to_owned));
    loop {
        let hint = if question.choices.is_empty() {
            format!("Enter a value, for example {example}: ")
        } else {
            "Enter one of these: ".to_owned()
        };
        // The end of the input counts as no answer.
        let input = crate::screen::prompt(&hint)
            .or_else(|exit| if let Exit::Refused(_) = exit { Ok(String::new()) } else { Err(exit) })?;
        let input = input.as_str();
        if input.is_empty() {
            return Err(Exit::Usage(format!("no answer, so nothing was compared: answer, or add `{flag}`")));
        }
        let chosen =
            question.choices.iter().find(|(answer, _)| one_line(answer, 200).to_lowercase() == input.to_lowercase());
        let answer = match chosen {
            Some((answer, _)) => answer.as_str(),
            None if question.choices.is_empty() => input,
            None => continue,
        };
        match options.set(question.setting, answer) {
            Ok(()) => {
                eprintln!("Next time, add: {flag} {}", one_line(&shell_quote(answer), 200));
                return Ok(());
            }
            Err(error) => eprintln!("{}", one_line(&error.to_string(), 200)),
        }
    }
}

/// Quotes untrusted text as a single shell word.
fn shell_quote(word: &str) -> String {
    if word.chars().all(|character| character.is_alphanumeric() || "-_./=".contains(character)) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', "'\\''"))
}
