//! Reads the bank and credit card transactions of OFX 1 (SGML) and OFX 2 (XML).

use super::booking::{Amount, Booking, Period, Status, Stop, check_size, invalid, truncated, unexpected};
use super::markup::{Markup, Tag, Token};
use super::row::Visit;
use jiff::civil::{Date, Time};
use std::io::Read;

#[derive(Default)]
struct Transaction {
    booking: Booking,
    amount: Option<Amount>,
    /// Whether the amount is in the currency that `CURSYM` names. True for `CURRENCY`, false for `ORIGCURRENCY`.
    is_foreign: bool,
    /// Some banks leave out the minus of a `DEBIT`.
    is_debit: bool,
    size: usize,
}

impl Transaction {
    fn read_field(&mut self, name: &str, value: &str, line: u64) -> Result<(), Stop> {
        let booking = &mut self.booking;
        match name {
            "CURRENCY" | "ORIGCURRENCY" => self.is_foreign = name == "CURRENCY",
            _ if value.is_empty() => {}
            "CURSYM" if self.is_foreign => booking.currency = value.to_owned(),
            "TRNTYPE" if value.eq_ignore_ascii_case("HOLD") => booking.status = Status::Pending,
            "TRNTYPE" if value.eq_ignore_ascii_case("DEBIT") => self.is_debit = true,
            "TRNTYPE" => booking.is_fee = ["FEE", "SRVCHG", "INT"].iter().any(|code| value.eq_ignore_ascii_case(code)),
            "DTPOSTED" | "DTTRAN" => {
                booking.date = date(value).ok_or_else(|| unexpected(line, "a date such as 20260314", value))?;
            }
            "TRNAMT" if self.amount.is_some() => return Err(truncated(line, "`</STMTTRN>`")),
            "TRNAMT" => {
                let amount = Amount::parse(value.strip_prefix(['+', '-']).unwrap_or(value));
                let amount = amount.ok_or_else(|| unexpected(line, "an amount such as -1250.50", value))?;
                self.amount = Some(amount.negated_if(value.starts_with('-') || self.is_debit));
            }
            "CORRECTFITID" => {
                let reason = "this transaction corrects another one (`CORRECTFITID`), which is not supported: export the period again";
                return Err(invalid(line, reason));
            }
            "REFNUM" => booking.reference = value.to_owned(),
            "NAME" | "EXTDNAME" | "MEMO" | "CHECKNUM" | "FITID" | "SRVRTID" => {
                self.size += value.len() + 1;
                check_size(line, self.size)?;
                booking.texts.push(value.to_owned());
            }
            _ => {}
        }
        Ok(())
    }
}

/// Parses `YYYYMMDD[HHMM[SS[.XXX]]][[offset[:zone]]]`. The offset is in hours, and may have a fraction.
fn date(text: &str) -> Option<String> {
    let (local, zone) = text.split_once('[').unwrap_or((text, ""));
    let digits = local.trim().split('.').next()?;
    if ![8, 12, 14].contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let day: Date = digits[..8].parse().ok()?;
    let hours = zone.split([':', ']']).next()?.trim();
    if hours.is_empty() || digits.len() == 8 {
        return Some(day.to_string());
    }
    let time = Time::strptime("%H%M%S", format!("{:0<6}", &digits[8..])).ok()?;
    let unsigned = hours.trim_start_matches(['+', '-']);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    // Banks write half an hour as `.5` or as `.30`.
    let minutes = match fraction.trim_end_matches('0') {
        "" => 0,
        "5" | "3" => 30,
        "75" | "45" => 45,
        _ => return None,
    };
    let sign = if hours.starts_with('-') { '-' } else { '+' };
    let whole = whole.parse::<u8>().ok().filter(|hours| *hours < 24)?;
    Some(format!("{day}T{time}{sign}{whole:02}:{minutes:02}"))
}

pub(super) fn read(text: impl Read, visit: Visit<'_>, period: &mut Period) -> Result<(), Stop> {
    let mut markup = Markup::new(text, true);
    let mut transaction = None::<Transaction>;
    // The value of an element is the text before the next tag, whether or not that is its end tag.
    let mut element = None::<(String, u64)>;
    let mut currency = String::new();
    let mut is_complete = false;
    // The total length of the start tags since the last end tag. The parser keeps those tags in memory.
    let mut unclosed = 0;
    loop {
        let Token { text, tag, line } = markup.next()?;
        if let Some((name, line)) = element.take() {
            match (name.as_str(), text.trim(), &mut transaction) {
                (name, value, Some(transaction)) => transaction.read_field(name, value, line)?,
                ("CURDEF", value, None) => currency = value.to_owned(),
                ("DTSTART", value, None) => period.starts(value),
                ("DTEND", value, None) => period.ends(value),
                ("TRNAMT", _, None) => return Err(truncated(line, "`<STMTTRN>`")),
                ("SEVERITY", "ERROR", None) => {
                    return Err(invalid(line, "the bank reports an error in this OFX file: download it again"));
                }
                _ => {}
            }
        }
        match tag {
            Tag::Open(name, _) => {
                unclosed += name.len() + 2;
                check_size(line, unclosed)?;
                let name = name.to_uppercase();
                match name.as_str() {
                    "OFX" => is_complete = false,
                    "STMTRS" | "CCSTMTRS" => currency.clear(),
                    "INVSTMTRS" | "LOANSTMTRS" => {
                        let reason =
                            "this is an OFX investment or loan statement; expected a bank or credit card statement";
                        return Err(invalid(line, reason));
                    }
                    "STMTTRN" | "STMTTRNP" if transaction.is_some() => return Err(truncated(line, "`</STMTTRN>`")),
                    "STMTTRN" | "STMTTRNP" => {
                        let status = if name == "STMTTRN" { Status::Booked } else { Status::Pending };
                        let booking = Booking { line, status, currency: currency.clone(), ..Booking::default() };
                        transaction = Some(Transaction { booking, ..Transaction::default() });
                    }
                    _ => {}
                }
                element = Some((name, line));
            }
            Tag::Close(name) => {
                let name = name.to_uppercase();
                is_complete |= name == "OFX";
                let is_transaction = name == "STMTTRN" || name == "STMTTRNP";
                if is_transaction && let Some(Transaction { booking, amount, .. }) = transaction.take() {
                    let amount = amount.ok_or_else(|| invalid(booking.line, "the transaction has no `TRNAMT`"))?;
                    Booking { amount, ..booking }.emit(visit)?;
                }
                unclosed = 0;
                markup = markup.forget_open_tags();
            }
            Tag::End if transaction.is_some() => return Err(truncated(line, "`</STMTTRN>`")),
            Tag::End if is_complete => return Ok(()),
            Tag::End => return Err(truncated(line, "`</OFX>`")),
        }
    }
}
