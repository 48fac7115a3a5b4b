//! Asks what a statement leaves open. Without a terminal, it refuses, and names the flag that settles it.

use crate::escape::line;
use crate::exit::Exit;
use saga_reconcile::{Options, Question, Setting};

/// `prefix` names the file.
pub(super) fn settle(prefix: &str, question: &Question, options: &mut Options) -> Result<(), Exit> {
    let (flag, text) = (question.setting.flag(), line(&format!("{prefix}{}", question.text), 600));
    let example = match question.setting {
        Setting::Currency => "EUR",
        Setting::DateZone => "America/Chicago",
        _ => "2026-03-31",
    };
    let choices = |name: &dyn Fn(&str) -> String| -> String {
        let choice =
            |(answer, meaning): &(String, String)| line(format!("{}  {meaning}", name(answer)).trim_end(), 200);
        question.choices.iter().map(|one| format!("\n  {}", choice(one))).collect()
    };
    if !crate::screen::has_terminal() {
        return Err(Exit::Usage(if question.choices.is_empty() {
            format!("{text}. Add `{flag}`, for example `{flag} {example}`")
        } else {
            format!("{text}. Add one of:{}", choices(&|answer| format!("{flag} {}", for_a_shell(answer))))
        }));
    }
    eprintln!("{text}.{}", choices(&str::to_owned));
    loop {
        let hint = if question.choices.is_empty() {
            format!("Type it, for example {example}: ")
        } else {
            "Type one of these: ".to_owned()
        };
        // The end of the input counts as no answer.
        let typed = crate::screen::prompt(&hint)
            .or_else(|exit| if let Exit::Refused(_) = exit { Ok(String::new()) } else { Err(exit) })?;
        let typed = typed.as_str();
        if typed.is_empty() {
            return Err(Exit::Usage(format!("no answer, so nothing was compared: answer, or add `{flag}`")));
        }
        let chosen =
            question.choices.iter().find(|(answer, _)| line(answer, 200).to_lowercase() == typed.to_lowercase());
        let Some(answer) = chosen.map(|(answer, _)| answer.as_str()).or(question.choices.is_empty().then_some(typed))
        else {
            continue;
        };
        match options.set(question.setting, answer) {
            Ok(()) => {
                eprintln!("Next time, add: {flag} {}", line(&for_a_shell(answer), 200));
                return Ok(());
            }
            Err(error) => eprintln!("{}", line(&error.to_string(), 200)),
        }
    }
}

/// A name from the file as one word that a shell does not obey.
fn for_a_shell(word: &str) -> String {
    if word.chars().all(|letter| letter.is_alphanumeric() || "-_./=".contains(letter)) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', "'\\''"))
}
