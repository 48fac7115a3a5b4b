//! Parses dates in common formats. For an ambiguous date, the caller chooses among the candidates.

use crate::options::DateOrder;
use jiff::civil::{Date, Time, date};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

/// Month names in English, German, French, Spanish, Italian and Dutch. A unique prefix of 3 or more characters matches.
const MONTHS: [&str; 12] = [
    "january januar j\u{e4}nner janvier enero gennaio januari",
    "february februar f\u{e9}vrier fevrier febrero febbraio februari",
    "march m\u{e4}rz maerz mrz mars marzo maart mrt",
    "april avril abril aprile",
    "may mai mayo maggio mei",
    "june juni juin junio giugno",
    "july juli juillet julio luglio",
    "august ao\u{fb}t aout agosto augustus",
    "september septembre septiembre settembre",
    "october oktober octobre octubre ottobre",
    "november novembre noviembre",
    "december dezember d\u{e9}cembre decembre diciembre dicembre",
];

/// The dates that a cell can mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Day {
    Certain(Date),
    /// The date under each order of [`DateOrder::ALL`], where that is valid.
    ByOrder([Option<Date>; 3]),
}

pub(super) struct ParsedDate<'a> {
    pub(super) day: Day,
    /// The time of day, and the zone or offset after it.
    pub(super) time: Option<(Time, &'a str)>,
}

impl Day {
    pub(super) fn by(self, order: DateOrder) -> Option<Date> {
        match self {
            Day::Certain(day) => Some(day),
            Day::ByOrder(days) => days[order as usize],
        }
    }

    /// Returns the date if all of the `orders` in which it is valid agree on it.
    pub(super) fn among(self, orders: &[DateOrder]) -> Option<Date> {
        let mut days = orders.iter().filter_map(|order| self.by(*order));
        days.next().filter(|first| days.all(|day| day == *first))
    }
}

fn month_named(word: &str) -> Option<i8> {
    let word = word.to_lowercase();
    let fits = |names: &str| word.chars().count() >= 3 && names.split(' ').any(|name| name.starts_with(&word));
    let mut months = (1..).zip(MONTHS).filter(|(_, names)| fits(names));
    let (month, _) = months.next()?;
    let is_ambiguous = months.next().is_some();
    if is_ambiguous { None } else { Some(month) }
}

fn day_of(year: &str, month: i8, day: &str) -> Option<Date> {
    let year = match year.len() {
        2 => 2000 + year.parse::<i16>().ok()?,
        4 => year.parse().ok().filter(|year| (1970..2200).contains(year))?,
        _ => return None,
    };
    Date::new(year, month, day_or_month(day)?).ok()
}

/// Parses the number of a day or a month, which has at most two digits.
fn day_or_month(text: &str) -> Option<i8> {
    if text.len() > 2 {
        return None;
    }
    text.parse().ok()
}

/// Parses `9:30`, `09:30:15.250` or `9:30 PM`. Returns the time and the zone that follows it.
pub(super) fn time(text: &str) -> Option<(Time, &str)> {
    let end = text.find(|character: char| !character.is_ascii_digit() && !":.,".contains(character));
    let (clock, rest) = text.split_at(end.unwrap_or(text.len()));
    let mut numbers = clock.split([':', '.', ',']).map(|number| number.parse::<i8>().ok());
    let hour = numbers.next()??;
    let minute = numbers.next()??;
    let rest = rest.trim_start();
    let after = |suffix: &str| {
        let (start, rest) = rest.split_at_checked(suffix.len())?;
        if start.eq_ignore_ascii_case(suffix) { Some(rest) } else { None }
    };
    let (hour, rest) = match (after("am").or(after("a.m.")), after("pm").or(after("p.m."))) {
        (Some(rest), _) => (hour % 12, rest),
        (_, Some(rest)) => (hour % 12 + 12, rest),
        _ => (hour, after("uhr").unwrap_or(rest)),
    };
    // An offset may be followed by the name of its zone.
    let zone = rest.trim_start().split(['[', '(']).next().unwrap_or_default().trim();
    let zone = if zone.starts_with(['+', '-']) { zone.split(' ').next().unwrap_or(zone) } else { zone };
    Some((Time::new(hour, minute, 0, 0).ok()?, zone))
}

/// Parses a date with separators or a month name, and an optional time.
pub(super) fn parse(cell: &str) -> Option<ParsedDate<'_>> {
    if cell.len() > 64 {
        return None;
    }
    let Some(colon) = cell.find(':') else { return Some(ParsedDate { day: day(cell)?, time: None }) };
    let before = cell[..colon].trim_end_matches(|character: char| character.is_ascii_digit());
    let day = day(before.strip_suffix([' ', 'T'])?)?;
    let time = time(&cell[before.len()..])?;
    Some(ParsedDate { day, time: Some(time) })
}

pub(super) fn is_date(cell: &str) -> bool {
    parse(cell).is_some()
}

pub(super) fn fits_date_column(cell: &str) -> bool {
    in_date_column(cell).is_some()
}

fn day(text: &str) -> Option<Day> {
    let mut numbers = Vec::new();
    let mut months = Vec::new();
    let separators = [' ', '.', ',', '/', '-', '\u{5e74}', '\u{6708}', '\u{65e5}'];
    for word in text.split(separators).filter(|word| !word.is_empty()) {
        let number = ["st", "nd", "rd", "th", "er"].iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word);
        if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) {
            numbers.push(number);
        } else if let Some(month) = month_named(word) {
            months.push(month);
        } else {
            // Two other words are allowed: a leading weekday, and `de` as in `1 de marzo de 2026`.
            let is_leading_weekday = || numbers.is_empty() && months.is_empty() && is_weekday(word);
            if word != "de" && !is_leading_weekday() {
                return None;
            }
        }
    }
    // Text with a comma is an amount, unless a slash or two dots show that it is a date.
    let is_amount =
        text.trim_end_matches([',', ' ']).contains(',') && !text.contains('/') && text.matches('.').count() != 2;
    match (numbers.as_slice(), months.as_slice()) {
        ([year, day], [month]) if year.len() == 4 => day_of(year, *month, day).map(Day::Certain),
        ([day, year], [month]) => day_of(year, *month, day).map(Day::Certain),
        ([first, second, third], []) if !is_amount => {
            let to_date = |year, month: &str, day| day_of(year, day_or_month(month)?, day);
            // The date in each order: day first, month first and year first.
            let days = [to_date(third, second, first), to_date(third, first, second), to_date(first, second, third)];
            match days {
                [None, None, None] => None,
                [.., Some(day)] if first.len() == 4 => Some(Day::Certain(day)),
                // Locales that separate with dots put the day first.
                [Some(day), ..] if text.contains('.') && third.len() == 4 => Some(Day::Certain(day)),
                [day_first @ Some(_), _, year_first] if text.contains('.') => {
                    Some(Day::ByOrder([day_first, None, year_first]))
                }
                _ => Some(Day::ByOrder(days)),
            }
        }
        _ => None,
    }
}

fn is_weekday(word: &str) -> bool {
    let word = word.to_lowercase();
    let names = "monday tuesday wednesday thursday friday saturday sunday montag dienstag mittwoch donnerstag freitag samstag sonntag";
    word.len() >= 2 && names.split(' ').any(|name| name.starts_with(&word))
}

/// Parses a cell of a known date column. Unlike [`parse`], it also accepts a bare number: `20260301`, a spreadsheet
/// serial number, or Unix time.
pub(super) fn in_date_column(cell: &str) -> Option<ParsedDate<'_>> {
    parse(cell).or_else(|| parse_number(cell))
}

fn parse_number(cell: &str) -> Option<ParsedDate<'static>> {
    let (whole, fraction) = cell.split_once(['.', ',']).unwrap_or((cell, ""));
    if !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let number: i64 = whole.parse().ok()?;
    let instant = |at: Timestamp| {
        let at = TimeZone::UTC.to_datetime(at);
        (at.date(), Some((at.time(), "UTC")))
    };
    let (day, time) = match whole.len() {
        // A spreadsheet counts days from 1899-12-30, so 36,526 is 2000-01-01.
        5 if number >= 36_526 => (date(1899, 12, 30).checked_add(Span::new().try_days(number).ok()?).ok()?, None),
        8 => (day_of(&whole[..4], whole[4..6].parse().ok()?, &whole[6..])?, None),
        10 => instant(Timestamp::from_second(number).ok()?),
        13 => instant(Timestamp::from_millisecond(number).ok()?),
        _ => return None,
    };
    Some(ParsedDate { day: Day::Certain(day), time })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(cell: &str) -> Option<Date> {
        in_date_column(cell)?.day.among(&DateOrder::ALL)
    }

    #[test]
    fn common_date_formats_are_parsed() {
        let cells = "2026-03-14|2026/3/14|14.03.2026|14.3.2026, 09:30|14/03/2026|3/14/2026 9:30 PM|14 Mar 2026|14-MAR-26|March 14th, 2026|\
                     Sa, 14. M\u{e4}rz 2026|14 de marzo de 2026|2026\u{5e74}3\u{6708}14\u{65e5}|20260314|46095|46095.5|1773480000|\
                     2026-03-14T23:59:00|2026-03-14T23:30:00Z|2026/03/14 18:30:00 -0500";
        for cell in cells.split('|') {
            assert_eq!(day(cell), Some(date(2026, 3, 14)), "{cell}");
        }
        for cell in ["", "30.02.2026", "03/04/2026", "14/03/26", "12.50", "1.234,50", "March 2026", "Total 14.03.2026"]
        {
            assert_eq!(day(cell), None, "{cell}");
        }
    }
}
