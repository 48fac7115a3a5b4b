//! Terminal input and output: tables, JSON, CSV and prompts. A missing answer never counts as confirmation.

use crate::escape::{escape_controls, escape_json};
use crate::exit::Exit;
use clap::ValueEnum;
use comfy_table::{ContentArrangement, Table, presets};
use saga_operator::text::csv_row;
use serde::Serialize;
use std::io::{BufRead, IsTerminal, Read, Write};

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Tables and text, for people
    Text,
    /// One JSON value
    Json,
    /// One JSON value per line
    Jsonl,
    /// Lists as CSV, for spreadsheets; everything else as text
    Csv,
}

impl Format {
    pub(crate) fn is_json(self) -> bool {
        matches!(self, Format::Json | Format::Jsonl)
    }
}

/// The global flags that control output and confirmation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Screen {
    pub(crate) format: Format,
    pub(crate) yes: bool,
    pub(crate) dry_run: bool,
}

impl Screen {
    /// Prints a table with the columns `names`. `cells` formats a row, and `empty` is shown if there are no rows.
    pub(crate) fn list<T: Serialize>(
        &self,
        rows: &[T],
        names: &[&str],
        empty: &str,
        cells: impl Fn(&T) -> Vec<String>,
    ) -> Result<(), Exit> {
        match self.format {
            Format::Json => self.print(&json(rows)?),
            Format::Jsonl => rows.iter().try_for_each(|row| self.print(&json(row)?)),
            Format::Csv => {
                let names =
                    names.iter().map(|name| name.to_lowercase().replace(' ', "_").replace('#', "number")).collect();
                write_csv([names].into_iter().chain(rows.iter().map(cells)).map(Ok), &[])
            }
            Format::Text if rows.is_empty() => {
                eprintln!("{empty}");
                Ok(())
            }
            Format::Text => {
                let mut table = Table::new();
                table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Dynamic);
                table.set_header(names);
                for row in rows {
                    table.add_row(cells(row).iter().map(|cell| escape_controls(cell)));
                }
                for column in table.column_iter_mut() {
                    column.set_padding((0, 2));
                }
                self.print(&table.trim_fmt())
            }
        }
    }

    /// Formats a list cell: truncated in a table, and complete in CSV.
    pub(crate) fn cell(&self, text: &str, max_chars: usize) -> String {
        if self.format == Format::Csv { text.to_owned() } else { crate::escape::one_line(text, max_chars) }
    }

    /// Prints `value` in the JSON formats, and the result of `text` in the others.
    pub(crate) fn one<T: Serialize>(&self, value: &T, text: impl FnOnce() -> String) -> Result<(), Exit> {
        match self.format {
            Format::Text | Format::Csv => self.print(escape_controls(&text()).trim_end()),
            Format::Json | Format::Jsonl => self.print(&json(value)?),
        }
    }

    /// Prints a line to standard output as it is, without escaping.
    pub(crate) fn print(&self, text: &str) -> Result<(), Exit> {
        writeln!(std::io::stdout().lock(), "{text}")?;
        Ok(())
    }

    /// Asks the user to type `yes`.
    pub(crate) fn confirm(&self, description: &str) -> Result<(), Exit> {
        self.confirm_typed(description, "yes")
    }

    /// Asks the user to type `word`, as evidence that they read the description. `--yes` skips the prompt.
    pub(crate) fn confirm_typed(&self, description: &str, word: &str) -> Result<(), Exit> {
        if self.yes {
            return Ok(());
        }
        if !has_terminal() {
            return Err(Exit::Usage(format!("{description}\nThere is no terminal for the confirmation: add `--yes`")));
        }
        eprint!("{}\nType `{}` to continue: ", escape_controls(description), escape_controls(word));
        std::io::stderr().flush()?;
        let answer = read_line()?;
        if answer.trim() == word { Ok(()) } else { Err(Exit::Refused("not confirmed, so nothing was done".to_owned())) }
    }
}

pub(crate) fn has_terminal() -> bool {
    std::io::stdin().is_terminal()
}

/// Prints an escaped message to standard error.
pub(crate) fn print_message(text: &str) {
    eprintln!("{}", escape_controls(text));
}

/// Reads a line from standard input, including its line break. Returns an empty string at the end of the input.
pub(crate) fn read_line() -> Result<String, Exit> {
    const MAX_BYTES: u64 = 1 << 20;
    let mut line = String::new();
    if std::io::stdin().lock().take(MAX_BYTES + 1).read_line(&mut line)? as u64 > MAX_BYTES {
        return Err(Exit::Usage("the answer exceeds the limit of 1 MiB".to_owned()));
    }
    Ok(line)
}

/// Prompts for a line and returns it trimmed. Fails at the end of the input.
pub(crate) fn prompt(label: &str) -> Result<String, Exit> {
    Ok(prompt_untrimmed(label)?.trim().to_owned())
}

/// Like [`prompt`], but removes only the line ending.
pub(crate) fn prompt_untrimmed(label: &str) -> Result<String, Exit> {
    eprint!("{}", escape_controls(label));
    let line = read_line()?;
    match line.len() {
        0 => Err(Exit::Refused("the input ended, so nothing was done".to_owned())),
        _ => Ok(line.trim_end_matches(['\r', '\n']).to_owned()),
    }
}

/// Prints a table as CSV.
pub(crate) fn print_table(table: saga_operator::Table) -> Result<(), Exit> {
    let header = table.header.iter().map(|name| (*name).to_owned()).collect();
    write_csv([header].into_iter().chain(table.rows).map(Ok), &[])
}

/// Prints CSV. See [`csv_row`] for `numeric`.
pub(crate) fn write_csv(rows: impl Iterator<Item = Result<Vec<String>, Exit>>, numeric: &[usize]) -> Result<(), Exit> {
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    for row in rows {
        out.write_all(csv_row(row?, numeric).as_bytes())?;
    }
    Ok(out.flush()?)
}

pub(crate) fn json<T: Serialize + ?Sized>(value: &T) -> Result<String, Exit> {
    let text =
        serde_json::to_string(value).map_err(|error| Exit::Failed(format!("cannot write this as JSON: {error}")))?;
    // Skip the slow escaping for ASCII, because an export can have millions of lines.
    Ok(if text.bytes().all(|byte| byte < 0x7f) { text } else { escape_json(&text) })
}
