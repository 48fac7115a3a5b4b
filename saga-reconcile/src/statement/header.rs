//! Finds the header row.

use super::{currency, date, key, names, number};
use crate::error::Error;
use crate::options::Options;
use crate::source::Row;

pub(super) fn is_amount(cell: &str) -> bool {
    // Do not read a column name such as `VWZ1` as a currency code and a number.
    let is_name =
        |code: &str| code.len() == 3 && code.is_ascii() && !code.contains('$') && !currency::is_iso_code(code);
    let is_number =
        |number: number::ParsedNumber<'_>| !number.readings().is_empty() && !number.currency.is_some_and(is_name);
    number::parse(cell).is_some_and(is_number) && !date::is_date(cell)
}

/// Returns the header row. The candidates are the rows before the first row that contains a key. The candidate with the
/// most known column names wins, and ties go to the row with more cells.
/// Returns an empty row at line 0 if there is no header.
pub(super) fn find(sample: &[Row], options: &Options) -> Result<Row, Error> {
    if let Some(line) = options.header_line {
        return match sample.iter().find(|row| row.line == line) {
            Some(row) => Ok(row.clone()),
            None if line == 0 => Ok(Row::default()),
            None => Err(Error::Setting(format!("line {line} is empty or too far down to be the header"))),
        };
    }
    let is_known = |cell: &&str| {
        names::kind(cell).is_some()
            || options.columns.iter().any(|(_, name)| name.to_lowercase() == cell.to_lowercase())
    };
    let is_data = |row: &Row| row.filled().any(|cell| date::is_date(cell) || is_amount(cell));
    let mut best: Option<((usize, usize), &Row)> = None;
    let above_the_keys = sample.iter().take_while(|row| key::in_row(row, &options.step).is_empty());
    for row in above_the_keys.filter(|row| !is_data(row)) {
        let known_names = row.filled().filter(is_known).count();
        let cells = row.filled().count();
        let may_be_header = known_names > 0 || cells > 1;
        let score = (known_names, cells);
        // On a tie the first row wins: a later one is the header repeated on a new page, with bookings in between.
        if may_be_header && best.is_none_or(|(most, _)| score > most) {
            best = Some((score, row));
        }
    }
    Ok(best.map(|(_, row)| row.clone()).unwrap_or_default())
}
