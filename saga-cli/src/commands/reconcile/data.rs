//! Prints a reconciliation for programs and spreadsheets. JSON and CSV have all findings, and are written piece by
//! piece.

use crate::exit::Exit;
use crate::screen::{Form, Screen, json as encoded, write_csv};
use saga_core::operator::Effect;
use saga_reconcile::{Error, Finding, Matched, Money, Place, Reconciliation, Reviews, Summary};
use serde::Serialize;
use std::io::{BufWriter, Write};

/// What `--open-reviews` has done, or would do.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Opening {
    Would { dry_run: bool, count: u64, refused: Option<String> },
    Done(Reviews),
}

impl Opening {
    pub(super) fn words(&self) -> String {
        match self {
            Opening::Would { count, .. } => {
                format!("This would open reviews for {count} findings, except those that have one.")
            }
            Opening::Done(Reviews { opened, already, .. }) => {
                format!("Reviews opened: {opened}. Findings that had one already: {already}.")
            }
        }
    }
}

const CSV_HEADER: [&str; 14] = [
    "finding",
    "key",
    "run",
    "run_key",
    "lines",
    "statement",
    "journal",
    "difference",
    "date",
    "statement_amount",
    "statement_currency",
    "journal_amount",
    "journal_currency",
    "source",
];

/// One row under [`CSV_HEADER`].
fn csv_row(
    kind: &str,
    key: &str,
    effect: Option<&Effect>,
    places: &[Place],
    sums: &[Money],
    words: &str,
) -> Vec<String> {
    let journal = effect.and_then(|effect| effect.amount.as_ref()).map(|it| Money::new(it.units.into(), &it.currency));
    // Sums in several currencies do not fit one cell.
    let sum = sums.first().filter(|_| sums.len() == 1);
    let mut sources: Vec<&str> = places.iter().filter_map(|place| place.source.as_deref()).collect();
    sources.dedup();
    vec![
        kind.to_owned(),
        key.to_owned(),
        effect.map(|effect| effect.run.to_string()).unwrap_or_default(),
        effect.map(|effect| effect.run_key.clone()).unwrap_or_default(),
        places.iter().map(|place| place.line.to_string()).collect::<Vec<_>>().join(" "),
        sums.iter().map(Money::to_string).collect::<Vec<_>>().join(", "),
        journal.as_ref().map(Money::to_string).unwrap_or_default(),
        words.to_owned(),
        (places.iter().find_map(|place| place.date.clone()))
            .or_else(|| effect.map(|effect| format!("{:.10}", effect.at.to_string())))
            .unwrap_or_default(),
        sum.map(Money::number).unwrap_or_default(),
        sum.map(|sum| sum.currency.clone()).unwrap_or_default(),
        journal.as_ref().map(Money::number).unwrap_or_default(),
        journal.map(|journal| journal.currency).unwrap_or_default(),
        sources.join(", "),
    ]
}

pub(super) fn csv(found: &Reconciliation, with_matched: bool) -> Result<(), Exit> {
    let findings = found.findings().map(|finding| {
        let Finding { kind, key, effect, places, statement, words, .. } = finding?;
        Ok(csv_row(kind.words(), &key, effect.as_ref(), &places, &statement, &words))
    });
    let matched = with_matched.then(|| found.matched()).into_iter().flatten().map(|matched| {
        let Matched { place, amount, effect, .. } = matched?;
        Ok(csv_row("matched", &effect.key, Some(&effect), &[place], amount.as_slice(), ""))
    });
    let amounts: Vec<usize> = (0..CSV_HEADER.len()).filter(|column| CSV_HEADER[*column].ends_with("_amount")).collect();
    write_csv([Ok(CSV_HEADER.map(str::to_owned).to_vec())].into_iter().chain(findings).chain(matched), &amounts)
}

/// One line of JSON lines.
#[derive(Serialize)]
struct Typed<'a, T> {
    r#type: &'static str,
    #[serde(flatten)]
    value: &'a T,
}

#[derive(Serialize)]
struct Head<'a> {
    agrees: bool,
    #[serde(flatten)]
    summary: &'a Summary,
    reviews: Option<&'a Opening>,
}

pub(super) fn json(
    screen: Screen,
    found: &Reconciliation,
    reviews: Option<&Opening>,
    with_matched: bool,
) -> Result<(), Exit> {
    let (head, mut out) = (
        Head { agrees: found.summary().agrees(), summary: found.summary(), reviews },
        BufWriter::new(std::io::stdout().lock()),
    );
    if screen.form == Form::Jsonl {
        lines(&mut out, "finding", found.findings())?;
        lines(&mut out, "passed_over", found.passed_over())?;
        lines(&mut out, "matched", with_matched.then(|| found.matched()).into_iter().flatten())?;
        lines(&mut out, "summary", [Ok(head)].into_iter())?;
    } else {
        let head = encoded(&head)?;
        write!(out, "{}", head.strip_suffix('}').unwrap_or(&head))?;
        field(&mut out, "findings", found.findings())?;
        field(&mut out, "passed_over", found.passed_over())?;
        if with_matched {
            field(&mut out, "matched", found.matched())?;
        }
        writeln!(out, "}}")?;
    }
    Ok(out.flush()?)
}

fn lines<T: Serialize>(
    out: &mut impl Write,
    r#type: &'static str,
    mut values: impl Iterator<Item = Result<T, Error>>,
) -> Result<(), Exit> {
    values.try_for_each(|value| Ok(writeln!(out, "{}", encoded(&Typed { r#type, value: &value? })?)?))
}

fn field<T: Serialize>(
    out: &mut impl Write,
    name: &str,
    values: impl Iterator<Item = Result<T, Error>>,
) -> Result<(), Exit> {
    write!(out, ",\"{name}\":[")?;
    for (place, value) in values.enumerate() {
        write!(out, "{}{}", if place == 0 { "" } else { "," }, encoded(&value?)?)?;
    }
    Ok(write!(out, "]")?)
}
