//! Detects the format from the start of a file. Unsupported formats are identified too, for the error message.

use crate::error::Error;

#[derive(Debug, Clone, Copy)]
pub(super) enum BankFormat {
    /// ISO 20022, with the message name, such as `camt.053`.
    Camt(&'static str),
    Mt940,
    Ofx,
}

impl BankFormat {
    pub(super) fn name(self) -> &'static str {
        match self {
            BankFormat::Camt(name) => name,
            BankFormat::Mt940 => "MT940",
            BankFormat::Ofx => "OFX",
        }
    }
}

pub(super) fn unsupported(format: &str) -> Error {
    Error::File(format!("this is {format}; expected a statement as CSV, xlsx, camt.053, MT940 or OFX"))
}

const SIGNATURES: [(&[u8], &str); 14] = [
    (b"\xd0\xcf\x11\xe0", "an xls workbook, another old Office file, or a workbook with a password"),
    (b"%PDF", "a PDF"),
    (b"\x1f\x8b", "a gzip archive"),
    (b"PK\x05\x06", "an empty zip archive"),
    (b"7z\xbc\xaf", "a 7z archive"),
    (b"Rar!\x1a", "a RAR archive"),
    (b"\xfd7zXZ", "an xz archive"),
    (b"\x28\xb5\x2f\xfd", "a zstd archive"),
    (b"BZh91AY", "a bzip2 archive"),
    (b"\x89PNG", "a PNG image"),
    (b"\xff\xd8\xff", "a JPEG image"),
    (b"SQLite format 3\0", "a SQLite database"),
    (b"PAR1\x15", "a Parquet file"),
    (b"{\\rtf", "an RTF document"),
];

pub(super) fn reject_binary(start: &[u8]) -> Result<(), Error> {
    match SIGNATURES.iter().find(|(signature, _)| start.starts_with(signature)) {
        Some((_, format)) => Err(unsupported(format)),
        None if start.get(257..262) == Some(b"ustar".as_slice()) && start.contains(&0) => {
            Err(unsupported("a tar archive"))
        }
        None => Ok(()),
    }
}

/// Detects the bank format from the start of a text file. Returns `None` for CSV.
pub(super) fn bank_format(start: &str) -> Result<Option<BankFormat>, Error> {
    let start = start.trim_start_matches(|character: char| character <= ' ' || character == '\u{feff}');
    let lines = || start.lines().map(|line| line.trim_start_matches(char::is_control));
    if start.starts_with("OFXHEADER") || lines().take(20).any(|line| line.starts_with("OFXHEADER:")) {
        return Ok(Some(BankFormat::Ofx));
    }
    let first = start.lines().next().unwrap_or_default();
    // A CSV header such as `<Date>;<Amount>` also starts with `<`.
    if start.starts_with('<') && ![">;<", ">,<"].iter().any(|cells| first.contains(cells)) {
        return markup(start).map(Some);
    }
    let has = |tag: &str| lines().any(|line| line.starts_with(tag));
    let has_message_start = has(":20:") || start.contains("{4::20:");
    let has_statement_field = || has(":25") || has(":60") || has(":61:");
    let is_swift = has_message_start && has_statement_field();
    let compact: String = start.chars().filter(|character| !character.is_whitespace()).take(2).collect();
    let other = match first {
        _ if is_swift && (has(":34F:") || has(":90D:") || has(":90C:")) => "an MT942 interim report",
        _ if is_swift => return Ok(Some(BankFormat::Mt940)),
        _ if has(":60F:") && has(":61:") => return Ok(Some(BankFormat::Mt940)),
        _ if first.starts_with("{1:") => "a SWIFT message other than MT940",
        _ if ["{\"", "[{", "[[", "[\"", "[]", "{}"].contains(&compact.as_str()) => "JSON",
        _ if first.starts_with("01,") && has("02,") && has("03,") => "a BAI2 file (BAI version 2)",
        _ if ["!Type:", "!Account", "!Option:"].iter().any(|prefix| first.starts_with(prefix)) => "a QIF file",
        _ if first.starts_with("00000") && first.chars().count() == 128 && has("1") => "a CODA file",
        _ if first.starts_with("01") && first.chars().count() == 120 && has("07") && has("04") => "a CFONB file",
        _ if first.starts_with("UNA:") || first.starts_with("UNB+") => "an EDIFACT message",
        _ if first.starts_with("ID;P") && has("C;") => "a SYLK spreadsheet",
        _ if first.starts_with("-----BEGIN PGP") => "a PGP message",
        _ => return Ok(None),
    };
    Err(unsupported(other))
}

fn markup(start: &str) -> Result<BankFormat, Error> {
    let names = start.split('<').filter_map(|tag| tag.split(['>', ' ', '\n', '\t', '/']).next()?.rsplit(':').next());
    for name in names {
        return match name.to_lowercase().as_str() {
            "bktocstmracctrpt" => Ok(BankFormat::Camt("camt.052")),
            "bktocstmrstmt" | "ntry" => Ok(BankFormat::Camt("camt.053")),
            "bktocstmrdbtcdtntfctn" => Ok(BankFormat::Camt("camt.054")),
            "ofx" => Ok(BankFormat::Ofx),
            "html" | "table" | "body" => Err(unsupported("HTML")),
            "workbook" => Err(unsupported("an Excel 2003 XML spreadsheet")),
            "cstmrcdttrfinitn" | "cstmrdrctdbtinitn" => {
                Err(unsupported("a payment order in XML (pain.001 or pain.008)"))
            }
            _ => continue,
        };
    }
    Err(unsupported("XML of an unknown kind"))
}
