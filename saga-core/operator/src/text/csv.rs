//! CSV output that is safe to open in a spreadsheet.

use ::csv::{QuoteStyle, Terminator, WriterBuilder};

/// Encodes one row of RFC 4180, with its line break.
///
/// A cell that a spreadsheet would evaluate gets a leading apostrophe. All text is quoted, so that a spreadsheet that
/// splits at semicolons finds no formula inside a cell. The columns in `numeric` get no apostrophe, so that negative
/// amounts stay numbers. They must not contain user text. Control characters other than a newline are escaped.
pub fn csv_row(cells: impl IntoIterator<Item = impl AsRef<str>>, numeric: &[usize]) -> String {
    let cells = cells.into_iter().enumerate().map(|(column, cell)| {
        let cell = cell.as_ref();
        let is_formula = cell.starts_with(['\t', '\r']) || cell.trim_start().starts_with(['=', '+', '-', '@']);
        if is_formula && !numeric.contains(&column) { format!("'{cell}") } else { cell.to_owned() }
    });
    let mut builder = WriterBuilder::new();
    let mut writer = builder.quote_style(QuoteStyle::NonNumeric).terminator(Terminator::CRLF).from_writer(Vec::new());
    // Writing one record of strings to a vector cannot fail.
    drop(writer.write_record(cells));
    let row = writer.into_inner().unwrap_or_default();
    let line = String::from_utf8_lossy(row.strip_suffix(b"\r\n").unwrap_or(&row));
    saga_model::escape::escape_controls(&line) + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::csv_row;

    #[test]
    fn user_text_never_becomes_a_formula() {
        for formula in ["=1+1", "+49", "-2", "@SUM(A1)", " =1"] {
            assert_eq!(csv_row([formula], &[]), format!("\"'{formula}\"\r\n"));
        }
        assert_eq!(csv_row(["\tx", "\u{1b}[2J\r\n"], &[]), "\"'\\u{9}x\",\"\\u{1b}[2J\\u{d}\n\"\r\n");
        assert_eq!(csv_row(["a;=1,\"b\"", "", "12.50"], &[]), "\"a;=1,\"\"b\"\"\",\"\",12.50\r\n");
    }

    #[test]
    fn numeric_columns_keep_their_sign() {
        assert_eq!(csv_row(["-1.50", "-1.50"], &[1]), "\"'-1.50\",-1.50\r\n");
    }
}
