//! Reads dates as people write them. Says which days a text can mean, and leaves the choice to the caller.

use crate::options::DateOrder;
use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

/// The names of the months in English, German, French, Spanish, Italian and Dutch. Three letters of one are enough.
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

/// What a cell can mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Day {
    /// One day, whatever the order of the file.
    Certain(Date),
    /// A day for each of [`DateOrder::ALL`] that gives one.
    ByOrder([Option<Date>; 3]),
}

impl Day {
    pub(super) fn by(self, order: DateOrder) -> Option<Date> {
        match self {
            Day::Certain(day) => Some(day),
            Day::ByOrder(days) => days[order as usize],
        }
    }

    /// The day, if all these orders that give one give the same.
    pub(super) fn among(self, orders: &[DateOrder]) -> Option<Date> {
        let mut days = orders.iter().filter_map(|order| self.by(*order));
        days.next().filter(|first| days.all(|day| day == *first))
    }
}

fn month_named(word: &str) -> Option<i8> {
    let word = word.to_lowercase();
    let fits = |names: &str| word.chars().count() >= 3 && names.split(' ').any(|name| name.starts_with(&word));
    let mut months = (1..).zip(MONTHS).filter(|(_, names)| fits(names));
    months.next().filter(|_| months.next().is_none()).map(|(month, _)| month)
}

fn day_of(year: &str, month: i8, day: &str) -> Option<Date> {
    let year = match year.len() {
        2 => 2000 + year.parse::<i16>().ok()?,
        4 => year.parse().ok().filter(|year| (1970..2200).contains(year))?,
        _ => return None,
    };
    Date::new(year, month, day.parse().ok().filter(|_| day.len() <= 2)?).ok()
}

/// A date that is written with marks or words between its parts. An instant with an offset counts for its day in `zone`.
pub(super) fn written(cell: &str, zone: &TimeZone) -> Option<Day> {
    if cell.len() > 48 {
        return None;
    }
    let mut text = cell;
    if let Some(colon) = cell.find(':') {
        let instant = cell
            .strip_suffix(" UTC")
            .map_or_else(|| cell.replace(" +", "+").replace(" -", "-"), |rest| format!("{rest}Z"));
        if let Ok(instant) = instant.parse::<Timestamp>() {
            return Some(Day::Certain(zone.to_datetime(instant).date()));
        }
        text = cell[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit()).strip_suffix([' ', 'T'])?;
    }
    let (mut numbers, mut months) = (Vec::new(), Vec::new());
    for word in
        text.split([' ', '.', ',', '/', '-', '\u{5e74}', '\u{6708}', '\u{65e5}']).filter(|word| !word.is_empty())
    {
        let number = ["st", "nd", "rd", "th", "er"].iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word);
        if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) {
            numbers.push(number);
        } else if let Some(month) = month_named(word) {
            months.push(month);
        } else if word != "de" && !(numbers.is_empty() && months.is_empty() && is_weekday(word)) {
            return None;
        }
    }
    match (numbers.as_slice(), months.as_slice()) {
        ([year, day], [month]) if year.len() == 4 => day_of(year, *month, day).map(Day::Certain),
        ([day, year], [month]) => day_of(year, *month, day).map(Day::Certain),
        // With a comma, it is an amount.
        ([one, two, three], [])
            if !text.trim_end_matches([',', ' ']).contains(',')
                || text.contains('/')
                || text.matches('.').count() == 2 =>
        {
            let of = |year, month: &str, day| day_of(year, month.parse().ok().filter(|_| month.len() <= 2)?, day);
            let days = [of(three, two, one), of(three, one, two), of(one, two, three)];
            match days {
                [None, None, None] => None,
                [.., Some(day)] if one.len() == 4 => Some(Day::Certain(day)),
                // Those who write points put the day first.
                [Some(day), ..] if text.contains('.') && three.len() == 4 => Some(Day::Certain(day)),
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

/// The same, and for a column that is known to hold dates also a bare number: `20260301`, the serial number of a spreadsheet, or Unix time.
pub(super) fn in_date_column(cell: &str, zone: &TimeZone) -> Option<Day> {
    written(cell, zone).or_else(|| {
        let (whole, fraction) = cell.split_once(['.', ',']).unwrap_or((cell, ""));
        if !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let number: i64 = whole.parse().ok()?;
        let day = match whole.len() {
            5 if number >= 36_526 => date(1899, 12, 30).checked_add(Span::new().try_days(number).ok()?).ok()?,
            8 => day_of(&whole[..4], whole[4..6].parse().ok()?, &whole[6..])?,
            10 => zone.to_datetime(Timestamp::from_second(number).ok()?).date(),
            13 => zone.to_datetime(Timestamp::from_millisecond(number).ok()?).date(),
            _ => return None,
        };
        Some(Day::Certain(day))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(cell: &str) -> Option<Date> {
        in_date_column(cell, &TimeZone::get("Europe/Berlin").unwrap())?.among(&DateOrder::ALL)
    }

    #[test]
    fn dates_are_read_as_people_write_them() {
        let cells = "2026-03-14|2026/3/14|14.03.2026|14.3.2026, 09:30|14/03/2026|3/14/2026 9:30 PM|14 Mar 2026|14-MAR-26|March 14th, 2026|\
                     Sa, 14. M\u{e4}rz 2026|14 de marzo de 2026|2026\u{5e74}3\u{6708}14\u{65e5}|20260314|46095|46095.5|1773480000|\
                     2026-03-14T23:59:00|2026-03-13T23:30:00Z|2026-03-13 23:30:00 UTC|2026-03-13 18:30:00 -0500";
        for cell in cells.split('|') {
            assert_eq!(day(cell), Some(date(2026, 3, 14)), "{cell}");
        }
        for cell in ["", "30.02.2026", "03/04/2026", "14/03/26", "12.50", "1.234,50", "March 2026", "Total 14.03.2026"]
        {
            assert_eq!(day(cell), None, "{cell}");
        }
    }
}
