//! Reads SWIFT MT940 statements, and checks the bookings of each against its balances.

use super::booking::{
    Amount, Booking, Period, Stop, check_balance, check_size, invalid, is_given, truncated, unexpected,
};
use super::markup::Metered;
use super::row::Visit;
use crate::error::Error;
use jiff::civil::Date;
use std::io::{BufRead, Read};

/// The tags of MT940 and its dialects. A line with any other tag, such as `:12:`, continues the previous field.
const TAGS: [&str; 18] = [
    "20", "21", "25", "25P", "28", "28C", "34F", "60F", "60M", "61", "62F", "62M", "64", "65", "86", "90C", "90D", "NS",
];

/// The keywords that begin a field of a SEPA remittance text.
const KEYWORDS: [&str; 12] =
    ["EREF+", "KREF+", "MREF+", "CRED+", "DEBT+", "COAM+", "OAMT+", "SVWZ+", "ABWA+", "ABWE+", "IBAN+", "BIC+"];

/// The codes that end the reference in a `:86:` field of the form `/EREF/../REMI/..`.
const CODES: [&str; 13] = [
    "/REMI/", "/ORDP/", "/BENM/", "/CNTP/", "/MARF/", "/CSID/", "/PREF/", "/RTRN/", "/NAME/", "/IBAN/", "/ISDT/",
    "/PURP/", "/ULT",
];

struct Field {
    tag: &'static str,
    line: u64,
    text: String,
}

#[derive(Default)]
struct Statement {
    /// Whether a statement has started and its closing balance has not been read yet.
    is_open: bool,
    /// Whether the latest closing balance is an intermediate one.
    continues: bool,
    opening: Option<Amount>,
    currency: String,
    sum: Amount,
    /// The latest booking, and its `:86:` so far.
    latest: Option<(Booking, String)>,
}

impl Statement {
    fn read_field(&mut self, field: Field, visit: Visit<'_>, period: &mut Period) -> Result<(), Stop> {
        let Field { tag, line, text } = field;
        if let ("86" | "NS", Some((booking, details))) = (tag, &mut self.latest) {
            details.extend(text.split('\n'));
            return check_size(booking.line, details.len());
        }
        if let Some((mut booking, details)) = self.latest.take() {
            add_details(&mut booking, &details);
            booking.emit(visit)?;
        }
        match tag {
            "34F" | "90C" | "90D" => {
                return Err(invalid(line, "this is an MT942 interim report: export the MT940 statement"));
            }
            "20" if self.is_open => return Err(truncated(line, "the closing balance `:62F:`")),
            "20" => self.is_open = true,
            "60F" | "60M" if self.opening.is_some() => return Err(truncated(line, "the closing balance `:62F:`")),
            "60F" | "60M" => {
                let (amount, currency) = balance(&text, line)?;
                self.is_open = true;
                self.opening = Some(amount);
                self.currency = currency;
            }
            "61" => {
                let expected = "a statement line such as `2603140314C12,50NTRFNONREF`";
                let booking = statement_line(&text).ok_or_else(|| unexpected(line, expected, &text))?;
                if self.opening.is_none() {
                    return Err(truncated(line, "the opening balance `:60F:`"));
                }
                self.sum.add(booking.amount);
                self.latest = Some((Booking { line, currency: self.currency.clone(), ..booking }, String::new()));
            }
            "62F" | "62M" => {
                let opening = self.opening.ok_or_else(|| truncated(line, "the opening balance `:60F:`"))?;
                check_balance(line, opening, self.sum, balance(&text, line)?.0)?;
                let final_day = if tag == "62F" { text.trim().get(1..7) } else { None };
                period.closes(final_day.and_then(|day| booking_date(day, None)));
                *self = Statement { continues: tag == "62M", ..Statement::default() };
            }
            _ => {}
        }
        Ok(())
    }
}

/// Parses a balance such as `C260314EUR1250,50`.
fn balance(text: &str, line: u64) -> Result<(Amount, String), Stop> {
    let text = text.lines().next().unwrap_or_default().trim();
    let parse = || {
        let rest = text.strip_prefix(['C', 'D'])?.get(6..)?;
        let amount = rest.trim_start_matches(|character: char| character.is_ascii_alphabetic());
        Some((Amount::parse(amount)?.negated_if(text.starts_with('D')), rest.strip_suffix(amount)?.to_owned()))
    };
    parse().ok_or_else(|| unexpected(line, "a balance such as `C260314EUR1250,50`", text))
}

/// Returns the booking date. The `entry` date has no year, so it gets the year that puts it nearest to the value date.
fn booking_date(value: &str, entry: Option<&str>) -> Option<Date> {
    let pair = |text: &str, at: usize| text.get(at..at + 2)?.parse::<i8>().ok();
    let year = i16::from(pair(value, 0)?);
    let year = year + if year < 80 { 2_000 } else { 1_900 };
    let month = pair(value, 2)?;
    let day = pair(value, 4)?;
    // Banks use 30 February as the value date of interest, so clamp it to the end of the month.
    let last = Date::new(year, month, 1).ok()?.days_in_month();
    let value = Date::new(year, month, if month == 2 && day <= 30 { day.min(last) } else { day }).ok()?;
    let Some(entry) = entry else { return Some(value) };
    let month = pair(entry, 0)?;
    let day = pair(entry, 2)?;
    let dates = (year - 1..=year + 1).filter_map(|year| Date::new(year, month, day).ok());
    dates.min_by_key(|date| date.duration_since(value).abs())
}

/// Parses a `:61:`: dates, direction, funds code, amount, type, references, and a second line of details.
fn statement_line(text: &str) -> Option<Booking> {
    let (first, details) = text.split_once('\n').unwrap_or((text, ""));
    let (value, rest) = first.trim_start().split_at_checked(6)?;
    let entry = rest.get(..4).filter(|entry| entry.bytes().all(|byte| byte.is_ascii_digit()));
    let rest = rest[entry.map_or(0, str::len)..].trim_start();
    let is_reversal = rest.starts_with('R');
    let directions = [("RC", true), ("RD", false), ("C", false), ("D", true)];
    let (rest, is_debit) =
        directions.iter().find_map(|(code, is_debit)| Some((rest.strip_prefix(*code)?, *is_debit)))?;
    let rest = rest.strip_prefix(|funds: char| funds.is_ascii_alphabetic()).unwrap_or(rest);
    let (amount, rest) = rest.split_at(rest.find(|character: char| character.is_ascii_alphabetic())?);
    let (kind, references) = rest.split_at_checked(4)?;
    let (customer, bank) = references.split_once("//").unwrap_or((references, ""));
    // These values are not references. They only announce which kind of reference the `:86:` field holds.
    let is_pointer = ["EREF", "KREF+", "EREF+", "PREF", "MARF"].contains(&customer.trim());
    Some(Booking {
        date: booking_date(value, entry)?.to_string(),
        amount: Amount::parse(amount)?.negated_if(is_debit),
        is_fee: matches!(kind.get(1..), Some("CHG" | "COM" | "INT" | "BRF" | "ODC")),
        is_reversal,
        original: original(details),
        reference: if is_pointer { "" } else { customer }.to_owned(),
        texts: vec![bank.to_owned(), details.to_owned()],
        ..Booking::default()
    })
}

/// Finds the amount before a conversion, such as `/OCMT/USD31,16/`.
fn original(text: &str) -> Option<(Amount, String)> {
    let (currency, rest) = text.split_once("/OCMT/")?.1.split_at_checked(3)?;
    let amount = rest.split(|character: char| !character.is_ascii_digit() && character != ',').next()?;
    Some((Amount::parse(amount)?, currency.to_owned()))
}

/// Splits a structured `:86:` such as `166?00GUTSCHRIFT?20..` into its numbered subfields.
fn subfields(details: &str) -> Option<Vec<(u8, String)>> {
    let is_number = |text: &&str| text.bytes().all(|byte| byte.is_ascii_digit());
    let rest = details.get(..3).filter(is_number).map_or(details, |_| &details[3..]);
    let separator = rest.chars().next().filter(|separator| "?>~^<".contains(*separator))?;
    let mut fields: Vec<(u8, String)> = Vec::new();
    for piece in rest.split(separator).skip(1) {
        match piece.get(..2).filter(is_number).and_then(|number| number.parse().ok()) {
            Some(number) => fields.push((number, piece[2..].to_owned())),
            None => fields.last_mut()?.1.extend(std::iter::once(separator).chain(piece.chars())),
        }
    }
    Some(fields)
}

fn add_details(booking: &mut Booking, details: &str) {
    booking.original = booking.original.take().or_else(|| original(details));
    let (mut texts, reference);
    if let Some(fields) = subfields(details.trim_start()) {
        // German business transaction codes: account closing, fees, commission and interest.
        let fee_codes = ["805?", "806?", "807?", "808?", "809?", "810?", "811?", "814?"];
        booking.is_fee |= fee_codes.iter().any(|code| details.starts_with(code));
        let mut remittance = String::new();
        let mut others = Vec::<String>::new();
        for (number, text) in fields {
            match (number, others.last_mut()) {
                (20..=29 | 60..=63, _) => remittance.push_str(&text),
                (33 | 71, Some(name)) => name.push_str(&text),
                _ => others.push(text),
            }
        }
        let remittance =
            KEYWORDS.iter().fold(remittance, |text, keyword| text.replace(keyword, &format!("\n{keyword}")));
        texts = remittance.lines().map(str::to_owned).collect::<Vec<_>>();
        reference = texts.iter().find_map(|text| text.strip_prefix("EREF+")).map(str::to_owned);
        texts.extend(others);
    } else {
        reference = details.split_once("/EREF/").map(|(_, rest)| {
            let end = CODES.iter().filter_map(|code| rest.find(code)).min().unwrap_or(rest.len());
            rest[..end].trim_end_matches('/').to_owned()
        });
        texts = vec![details.to_owned()];
    }
    if let Some(reference) = reference.filter(|reference| is_given(reference)) {
        texts.push(std::mem::replace(&mut booking.reference, reference));
    }
    texts.append(&mut booking.texts);
    booking.texts = texts;
}

/// Splits a line such as `:20:STARTUMS` into its tag and the rest. Returns `None` if it starts with no known tag.
fn split_tag(line: &str) -> Option<(&'static str, &str)> {
    // The first field can share its line with the SWIFT envelope, or with the end of the previous message.
    let start = line.split_once("{4:").map_or(line, |(_, rest)| rest);
    let start = start.strip_prefix('-').filter(|rest| rest.starts_with(":20:")).unwrap_or(start);
    let (tag, rest) = start.strip_prefix(':')?.split_once(':')?;
    let tag = TAGS.into_iter().find(|known| *known == tag)?;
    Some((tag, rest))
}

pub(super) fn read(text: impl Read, visit: Visit<'_>, period: &mut Period) -> Result<(), Stop> {
    let mut text = Metered::new(text);
    let mut buffer = String::new();
    let mut line = 0;
    let mut statement = Statement::default();
    let mut field = None::<Field>;
    loop {
        buffer.clear();
        text.reset();
        match text.read_line(&mut buffer) {
            Ok(0) => break,
            Ok(_) => line += 1,
            Err(_) if text.is_exceeded() => return Err(invalid(line + 1, "the line exceeds the limit of 1 MiB")),
            Err(error) => return Err(Error::file(error).into()),
        }
        let content = buffer.trim_matches(|character: char| character.is_control() || character == '\u{feff}');
        let is_in_details = statement.is_open && field.as_ref().is_some_and(|field| field.tag == "86");
        // A time such as `10:20:30` looks like the tag `:20:` if the line is wrapped after the hour.
        let is_wrapped_time = |tag: &str| is_in_details && ["20", "21", "25", "28"].contains(&tag);
        if let Some((tag, rest)) = split_tag(content)
            && !is_wrapped_time(tag)
        {
            if let Some(field) = field.replace(Field { tag, line, text: rest.to_owned() }) {
                statement.read_field(field, visit, period)?;
            }
        } else if let Some(field) = &mut field {
            field.text.extend(["\n", content]);
            check_size(field.line, field.text.len())?;
        }
    }
    if let Some(field) = field {
        statement.read_field(field, visit, period)?;
    }
    match statement {
        Statement { is_open: true, .. } => Err(truncated(line, "the closing balance `:62F:`")),
        Statement { continues: true, .. } => Err(truncated(line, "the page after the intermediate balance `:62M:`")),
        _ => Ok(()),
    }
}
