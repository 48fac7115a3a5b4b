//! Tracks section titles such as `Pending transactions`, which apply to the lines below them.

use super::text::{has_any, is_listed, normalize};
use super::values::{BOOKED, FAILED};
use crate::meaning::Meaning;
use crate::options::Options;

/// Words that mark a line as a note, a summary or a company name, rather than a title.
const NOT_IN_TITLES: &str = "no|not|none|are|is|excl*|incl*|without|keine|nicht|ohne|inkl*|balance|total|amount|saldo|summe|\
                             policy|ltd|inc|gmbh";

pub(super) struct Sections<'a> {
    options: &'a Options,
    /// The meaning of the sheet name.
    sheet: Option<Meaning>,
    /// The meaning of the latest title.
    current: Option<Meaning>,
    has_bookings: bool,
}

impl<'a> Sections<'a> {
    pub(super) fn new(sheet: Option<&str>, options: &'a Options) -> Sections<'a> {
        Sections { options, sheet: sheet.and_then(|name| meaning(name, options)), current: None, has_bookings: false }
    }

    /// Processes a line that may be a title. A page number, or an address below a title, does not end the section.
    pub(super) fn note_title(&mut self, line: &str) {
        let meaning = meaning(line, self.options);
        let text = normalize(line);
        let names_bookings = has_any(BOOKED, &text)
            || has_any("transactions|payments|transfers|charges|payouts|umsätze|zahlungen", &text);
        let is_page_number = text.split(' ').all(|word| {
            is_listed("page|of|seite|von", word) || word.chars().all(|character| character.is_ascii_digit())
        });
        let ends_section = self.has_bookings && !is_page_number;
        if meaning.is_some() || names_bookings || ends_section {
            self.current = meaning;
            self.has_bookings = false;
        }
    }

    pub(super) fn note_booking(&mut self) {
        self.has_bookings = true;
    }

    /// Returns the meaning that the current section gives its lines.
    pub(super) fn meaning(&self) -> Option<Meaning> {
        self.current.or(self.sheet)
    }
}

fn meaning(title: &str, options: &Options) -> Option<Meaning> {
    if let Some(meaning) = options.meaning(title) {
        return Some(meaning);
    }
    let is_count =
        title.split_once(':').is_some_and(|(_, rest)| !rest.is_empty() && !rest.contains(char::is_alphabetic));
    if is_count || has_any(NOT_IN_TITLES, &normalize(title)) {
        return None;
    }
    // A title such as `Payments & Refunds` has a meaning only if each part has one. Ignore the numeric parts of dates.
    let parts = title.to_lowercase().replace(" and ", "&").replace(" und ", "&");
    let parts = parts.split(['&', '+', '/']).filter(|part| part.contains(char::is_alphabetic));
    let meanings = parts.map(|part| normalize(part).split(' ').take(2).find_map(word_meaning));
    meanings.collect::<Option<Vec<_>>>()?.into_iter().next()
}

fn word_meaning(word: &str) -> Option<Meaning> {
    let lists = [
        (FAILED, Meaning::Failed),
        ("declines|failures|fehlgeschlagen*|abgelehnt*|refusé*", Meaning::Failed),
        ("pending|vorgemerkt*|ausstehend*|authorizations|authorisations", Meaning::Pending),
        ("refunds|chargebacks|disputes|returns|*erstattungen|rücklastschriften", Meaning::Refund),
        ("returned|refunded|reversed", Meaning::Reversed),
    ];
    lists.into_iter().find(|(list, _)| is_listed(list, word)).map(|(_, meaning)| meaning)
}
