//! Reads the status, type and direction columns of a row.

use super::columns::Columns;
use super::text::{is_listed, normalize};
use super::{date, values};
use crate::error::{Error, excerpt};
use crate::meaning::Meaning;
use crate::options::Options;
use crate::role::Role;
use crate::setting::Setting;
use crate::source::Row;

/// The meanings of one row's status, type and direction cells.
#[derive(Default)]
pub(super) struct Meanings {
    all: Vec<Meaning>,
    /// Whether a status or a type that means "pending" names an authorization.
    pub(super) names_authorization: bool,
    /// The error for an unknown status or direction.
    pub(super) unknown: Option<Error>,
    /// The error for an unknown type. It matters only if the amounts have no signs.
    pub(super) unknown_type: Option<Error>,
    /// The column whose value was classified as a fee only because it contains a word such as `fee`.
    pub(super) guessed_fee: Option<usize>,
}

impl Meanings {
    pub(super) fn has(&self, meaning: Meaning) -> bool {
        self.all.contains(&meaning)
    }

    pub(super) fn is_unbooked(&self) -> bool {
        self.has(Meaning::Failed) || self.has(Meaning::Pending) || self.has(Meaning::Release)
    }
}

pub(super) struct MeaningReader<'a> {
    columns: &'a Columns,
    options: &'a Options,
    meaning_columns: Vec<MeaningColumn>,
}

/// A status, type or direction column, with a cache of its last value and that value's meaning.
struct MeaningColumn {
    column: usize,
    role: Role,
    last_cell: String,
    meaning: Option<Meaning>,
}

impl<'a> MeaningReader<'a> {
    pub(super) fn new(columns: &'a Columns, options: &'a Options) -> MeaningReader<'a> {
        let with_role = |role| {
            columns.all(role).map(move |column| MeaningColumn { column, role, last_cell: String::new(), meaning: None })
        };
        let meaning_columns = [Role::Status, Role::Type, Role::Direction].into_iter().flat_map(with_role).collect();
        MeaningReader { columns, options, meaning_columns }
    }

    /// Reads a row. `section` is the meaning of the section title above the row. A known status in the row overrides a
    /// title that means failed or pending.
    pub(super) fn read(&mut self, row: &Row, mut section: Option<Meaning>) -> Meanings {
        let mut meanings = Meanings::default();
        for MeaningColumn { column, role, last_cell, meaning } in &mut self.meaning_columns {
            let cell = row.cell(*column);
            let ask = || Some(unknown_value(row, *column, *role, self.columns));
            if cell.is_empty() {
                if *role == Role::Status && self.columns.needs_status(*column) {
                    match self.options.meaning("") {
                        Some(meaning) => meanings.all.push(meaning),
                        None => meanings.unknown = ask(),
                    }
                }
                continue;
            }
            if last_cell != cell {
                cell.clone_into(last_cell);
                *meaning = meaning_of(cell, *column, *role, self.columns, self.options);
            }
            if *role == Role::Status && meaning.is_some() {
                section = section.filter(|section| !matches!(section, Meaning::Failed | Meaning::Pending));
            }
            meanings.names_authorization |= *meaning == Some(Meaning::Pending) && values::is_authorization(cell);
            match (*meaning, *role) {
                (Some(Meaning::Pending), Role::Type) if values::mentions_refund(cell) => {
                    meanings.all.extend([Meaning::Pending, Meaning::Refund]);
                }
                (Some(Meaning::Fee), _) if configured_meaning(cell, self.columns, self.options).is_none() => {
                    meanings.all.push(Meaning::Fee);
                    meanings.guessed_fee = Some(*column);
                }
                // A line that looks like a payout may be an effect or a refund, so also record the type as unknown.
                (Some(Meaning::Payout), Role::Type) if self.options.meaning(cell).is_none() => {
                    meanings.all.push(Meaning::Payout);
                    meanings.unknown_type = ask();
                }
                (Some(meaning), _) => meanings.all.push(meaning),
                (None, Role::Type) if !values::is_request(cell) => meanings.unknown_type = ask(),
                (None, _) => meanings.unknown = ask(),
            }
        }
        // If the line itself is a void, the status `Voided` means that it succeeded, not that it failed.
        if meanings.has(Meaning::Void) && self.columns.cell(row, Role::Status).eq_ignore_ascii_case("voided") {
            meanings.all.retain(|meaning| *meaning != Meaning::Failed);
        }
        meanings.all.extend(section);
        let first_word = self.columns.cell(row, Role::Key).split([' ', ':']).next().unwrap_or_default();
        if first_word.eq_ignore_ascii_case("pending") {
            meanings.all.push(Meaning::Pending);
        }
        meanings
    }
}

/// Returns the meaning that the user or the profile gives a value.
fn configured_meaning(cell: &str, columns: &Columns, options: &Options) -> Option<Meaning> {
    let text = normalize(cell);
    let from_profile =
        || columns.profile.meanings.iter().find(|(list, _)| is_listed(list, &text)).map(|(_, meaning)| *meaning);
    options.meaning(cell).or_else(from_profile)
}

fn meaning_of(cell: &str, column: usize, role: Role, columns: &Columns, options: &Options) -> Option<Meaning> {
    // A date in a column such as `Refunded at` means that the line has that status.
    let from_event_date = || {
        let name = normalize(columns.header.cell(column));
        let status = values::status(name.split(' ').next()?)?;
        if date::is_date(cell) { Some(status) } else { None }
    };
    match role {
        Role::Status => configured_meaning(cell, columns, options)
            .or_else(|| values::flag(columns.header.cell(column), cell))
            .or_else(|| values::status(cell))
            .or_else(from_event_date),
        Role::Type => configured_meaning(cell, columns, options)
            .or_else(|| values::direction(cell))
            .or_else(|| values::kind(cell)),
        _ => options.meaning(cell).or_else(|| values::direction(cell)).or(match normalize(cell).as_str() {
            "memo" => Some(Meaning::Pending),
            "neutral" => Some(Meaning::Internal),
            _ => None,
        }),
    }
}

/// Builds the error for an effect's line that could be a fee, a payment or a refund.
pub(super) fn ambiguous_fee(row: &Row, column: usize) -> Error {
    let cell = excerpt(row.cell(column));
    let line = row.line;
    let choices = [("fee", "a fee of the bank or the provider"), ("booked", "a payment"), ("refund", "a refund")];
    let text =
        format!("the type `{cell}` in line {line} mentions a fee, but the line looks like the effect or its refund");
    Error::ask(Setting::Meaning, text, choices.map(|(name, meaning)| (format!("{cell}={name}"), meaning)))
}

fn unknown_value(row: &Row, column: usize, role: Role, columns: &Columns) -> Error {
    let choices: &[(&str, &str)] = match role {
        Role::Direction => &[("credit", "money comes in"), ("debit", "money goes out")],
        Role::Type => &[
            ("booked", "a payment"),
            ("refund", "a refund"),
            ("fee", "a fee"),
            ("internal", "a transfer of money that another line has already booked"),
            ("pending", "no money has moved yet"),
            ("failed", "no money has moved"),
        ],
        _ => &[
            ("booked", "the money has moved"),
            ("pending", "no money has moved yet"),
            ("failed", "no money has moved"),
            ("refunded", "the money has moved, and was refunded"),
        ],
    };
    let cell = excerpt(row.cell(column));
    let name = columns.name(column);
    let line = row.line;
    let role = role.name();
    let text = if cell.is_empty() {
        format!("line {line} has no {role} in column `{name}`")
    } else {
        format!("the {role} `{cell}` in line {line} of column `{name}` is unknown")
    };
    Error::ask(Setting::Meaning, text, choices.iter().map(|(name, meaning)| (format!("{cell}={name}"), *meaning)))
}
