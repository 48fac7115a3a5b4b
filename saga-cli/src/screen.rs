//! Prints tables for people and JSON for programs. Asks for confirmation, and never takes silence for a yes.

use crate::escape::{inert, inert_json};
use crate::exit::Exit;
use clap::ValueEnum;
use comfy_table::{ContentArrangement, Table, presets};
use saga_operator::text::csv_row;
use serde::Serialize;
use std::io::{BufRead, IsTerminal, Read, Write};

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    /// Tables and text, for people
    Text,
    /// One JSON value
    Json,
    /// One JSON value on each line
    Jsonl,
    /// Lists as CSV, for spreadsheets; everything else as text
    Csv,
}

impl Form {
    pub(crate) fn is_json(self) -> bool {
        matches!(self, Form::Json | Form::Jsonl)
    }
}

/// The terminal, or whatever stands in its place.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Screen {
    pub(crate) form: Form,
    pub(crate) yes: bool,
    pub(crate) dry_run: bool,
}

impl Screen {
    /// A list: a line for each, under these names; `empty` where there is none.
    pub(crate) fn list<T: Serialize>(
        &self,
        rows: &[T],
        names: &[&str],
        empty: &str,
        line: impl Fn(&T) -> Vec<String>,
    ) -> Result<(), Exit> {
        match self.form {
            Form::Json => self.print(&json(rows)?),
            Form::Jsonl => rows.iter().try_for_each(|row| self.print(&json(row)?)),
            Form::Csv => {
                let names =
                    names.iter().map(|name| name.to_lowercase().replace(' ', "_").replace('#', "number")).collect();
                write_csv([names].into_iter().chain(rows.iter().map(line)).map(Ok), &[])
            }
            Form::Text if rows.is_empty() => {
                eprintln!("{empty}");
                Ok(())
            }
            Form::Text => {
                let mut table = Table::new();
                table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Dynamic);
                table.set_header(names);
                for row in rows {
                    table.add_row(line(row).iter().map(|cell| inert(cell)));
                }
                for column in table.column_iter_mut() {
                    column.set_padding((0, 2));
                }
                self.print(&table.trim_fmt())
            }
        }
    }

    /// A long text in a list: a table cuts it, and CSV has all of it.
    pub(crate) fn cell(&self, text: &str, most: usize) -> String {
        if self.form == Form::Csv { text.to_owned() } else { crate::escape::line(text, most) }
    }

    /// One value.
    pub(crate) fn one<T: Serialize>(&self, value: &T, text: impl FnOnce() -> String) -> Result<(), Exit> {
        match self.form {
            Form::Text | Form::Csv => self.print(inert(&text()).trim_end()),
            Form::Json | Form::Jsonl => self.print(&json(value)?),
        }
    }

    /// A text that is what it is in every form.
    pub(crate) fn print(&self, text: &str) -> Result<(), Exit> {
        writeln!(std::io::stdout().lock(), "{text}")?;
        Ok(())
    }

    /// Asks for a yes.
    pub(crate) fn confirm(&self, what: &str) -> Result<(), Exit> {
        self.ask(what, "yes", "Type `yes` to go on: ")
    }

    /// Asks for a word that shows that somebody read what is about to happen.
    pub(crate) fn confirm_typed(&self, what: &str, word: &str) -> Result<(), Exit> {
        self.ask(what, word, &format!("Type `{word}` to go on: "))
    }

    fn ask(&self, what: &str, word: &str, prompt: &str) -> Result<(), Exit> {
        if self.yes {
            return Ok(());
        }
        if !has_terminal() {
            return Err(Exit::Usage(format!("{what}\nThere is no terminal to confirm this on: add `--yes`")));
        }
        eprint!("{}\n{}", inert(what), inert(prompt));
        std::io::stderr().flush()?;
        let answer = typed_line()?;
        if answer.trim() == word { Ok(()) } else { Err(Exit::Refused("not confirmed, so nothing was done".to_owned())) }
    }
}

/// Whether somebody can be asked.
pub(crate) fn has_terminal() -> bool {
    std::io::stdin().is_terminal()
}

/// Says something to the person, beside the data.
pub(crate) fn tell(text: &str) {
    eprintln!("{}", inert(text));
}

/// Reads a line from standard input, with its line break. It is empty at the end of the input.
pub(crate) fn typed_line() -> Result<String, Exit> {
    const LONGEST: u64 = 1 << 20;
    let mut line = String::new();
    if std::io::stdin().lock().take(LONGEST + 1).read_line(&mut line)? as u64 > LONGEST {
        return Err(Exit::Usage("the answer is longer than 1 MiB, which is the limit".to_owned()));
    }
    Ok(line)
}

/// Asks for a line.
pub(crate) fn prompt(words: &str) -> Result<String, Exit> {
    eprint!("{}", inert(words));
    let line = typed_line()?;
    match line.len() {
        0 => Err(Exit::Refused("the input ended, so nothing was done".to_owned())),
        _ => Ok(line.trim().to_owned()),
    }
}

/// Prints CSV. See [`csv_row`] for `numeric`.
pub(crate) fn write_csv(rows: impl Iterator<Item = Result<Vec<String>, Exit>>, numeric: &[usize]) -> Result<(), Exit> {
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    for row in rows {
        let row = csv_row(row?, numeric);
        write!(out, "{}\r\n", inert(row.strip_suffix("\r\n").unwrap_or(&row)))?;
    }
    Ok(out.flush()?)
}

pub(crate) fn json<T: Serialize + ?Sized>(value: &T) -> Result<String, Exit> {
    let text =
        serde_json::to_string(value).map_err(|error| Exit::Failed(format!("cannot write this as JSON: {error}")))?;
    // Most lines have nothing to escape, and there may be a million of them.
    Ok(if text.bytes().all(|byte| byte < 0x7f) { text } else { inert_json(&text) })
}
