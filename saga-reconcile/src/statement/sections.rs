//! Follows the titles within a table, such as `Pending transactions`, and decides what they say about the lines below them.

use super::text::{has_any, is_among, plain};
use super::words::{BOOKED, FAILED};
use crate::meaning::Meaning;
use crate::options::Options;

/// Words of a note, of a summary, or of a company's name.
const NOT_IN_TITLES: &str = "no|not|none|are|is|excl*|incl*|without|keine|nicht|ohne|inkl*|balance|total|amount|saldo|summe|\
                             policy|ltd|inc|gmbh";

pub(super) struct Sections<'a> {
    options: &'a Options,
    /// What the name of the sheet says.
    sheet: Option<Meaning>,
    /// What the latest title says.
    current: Option<Meaning>,
    has_bookings: bool,
}

impl<'a> Sections<'a> {
    pub(super) fn new(sheet: Option<&str>, options: &'a Options) -> Sections<'a> {
        Sections { options, sheet: sheet.and_then(|name| meaning(name, options)), current: None, has_bookings: false }
    }

    /// Takes a line that may be a title. A page number, or an address below a title, does not end its section.
    pub(super) fn take(&mut self, line: &str) {
        let (meaning, text) = (meaning(line, self.options), plain(line));
        let names_bookings = has_any(BOOKED, &text)
            || has_any("transactions|payments|transfers|charges|payouts|umsätze|zahlungen", &text);
        let is_a_page_number = text
            .split(' ')
            .all(|word| is_among("page|of|seite|von", word) || word.chars().all(|it| it.is_ascii_digit()));
        if meaning.is_some() || names_bookings || self.has_bookings && !is_a_page_number {
            (self.current, self.has_bookings) = (meaning, false);
        }
    }

    pub(super) fn note_booking(&mut self) {
        self.has_bookings = true;
    }

    /// What the next line is, by its section.
    pub(super) fn meaning(&self) -> Option<Meaning> {
        self.current.or(self.sheet)
    }
}

fn meaning(title: &str, options: &Options) -> Option<Meaning> {
    if let Some(meaning) = options.meaning(title) {
        return Some(meaning);
    }
    let is_a_count =
        title.split_once(':').is_some_and(|(_, rest)| !rest.is_empty() && !rest.contains(char::is_alphabetic));
    if is_a_count || has_any(NOT_IN_TITLES, &plain(title)) {
        return None;
    }
    // `Payments & Refunds` says nothing about a line. A date may have slashes too.
    let parts = title.to_lowercase().replace(" and ", "&").replace(" und ", "&");
    let parts = parts.split(['&', '+', '/']).filter(|part| part.contains(char::is_alphabetic));
    let meanings = parts.map(|part| plain(part).split(' ').take(2).find_map(of_word));
    meanings.collect::<Option<Vec<_>>>()?.into_iter().next()
}

fn of_word(word: &str) -> Option<Meaning> {
    let lists = [
        (FAILED, Meaning::Failed),
        ("declines|failures|fehlgeschlagen*|abgelehnt*|refusé*", Meaning::Failed),
        ("pending|vorgemerkt*|ausstehend*|authorizations|authorisations", Meaning::Pending),
        ("refunds|chargebacks|disputes|returns|*erstattungen|rücklastschriften", Meaning::Refund),
        ("returned|refunded|reversed", Meaning::Reversed),
    ];
    lists.into_iter().find(|(list, _)| is_among(list, word)).map(|(_, meaning)| meaning)
}
