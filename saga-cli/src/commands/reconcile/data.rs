//! JSON and CSV output of a reconciliation. Both formats stream all findings.

use crate::exit::Exit;
use crate::screen::{Format, Screen, json as to_json, write_csv};
use saga_core::operator::Effect;
use saga_operator::text::counted;
use saga_reconcile::{Error, Finding, Matched, Money, Place, Reconciliation, Reviews, Summary};
use serde::Serialize;
use std::io::{BufWriter, Write};

/// The result of `--open-reviews`, or of its dry run.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum OpenedReviews {
    DryRun { dry_run: bool, count: u64, refused: Option<String> },
    Done(Reviews),
}

impl OpenedReviews {
    pub(super) fn message(&self) -> String {
        match self {
            OpenedReviews::DryRun { count, .. } => {
                format!(
                    "This would open reviews for {}, except those that already have one.",
                    counted(count, "finding")
                )
            }
            OpenedReviews::Done(Reviews { opened, already, noted, .. }) => {
                let notes =
                    if *noted > 0 { format!(" Reviews in doubt that got a note: {noted}.") } else { String::new() };
                format!("Reviews opened: {opened}. Findings that already had one: {already}.{notes}")
            }
        }
    }
}

const CSV_HEADER: [&str; 15] = [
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
    "reference",
];

/// Returns the cells of one row, in the order of [`CSV_HEADER`].
fn csv_row(
    kind: &str,
    key: &str,
    effect: Option<&Effect>,
    places: &[Place],
    sums: &[Money],
    description: &str,
    reference: &str,
) -> Vec<String> {
    let journal = effect
        .and_then(|effect| effect.amount.as_ref())
        .map(|amount| Money::new(amount.units.into(), &amount.currency));
    // Sums in several currencies do not fit one cell.
    let sum = if sums.len() == 1 { sums.first() } else { None };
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
        description.to_owned(),
        (places.iter().find_map(|place| place.date.clone()))
            .or_else(|| effect.map(|effect| format!("{:.10}", effect.at.to_string())))
            .unwrap_or_default(),
        sum.map(Money::number).unwrap_or_default(),
        sum.map(|sum| sum.currency.clone()).unwrap_or_default(),
        journal.as_ref().map(Money::number).unwrap_or_default(),
        journal.map(|journal| journal.currency).unwrap_or_default(),
        sources.join(", "),
        reference.to_owned(),
    ]
}

pub(super) fn csv(reconciliation: &Reconciliation, with_matched: bool) -> Result<(), Exit> {
    let findings = reconciliation.findings().map(|finding| {
        let Finding { kind, key, reference, effect, places, statement, words, .. } = finding?;
        Ok(csv_row(kind.words(), &key, effect.as_ref(), &places, &statement, &words, &reference.unwrap_or_default()))
    });
    let matched = if with_matched { Some(reconciliation.matched()) } else { None };
    let matched = matched.into_iter().flatten().map(|matched| {
        let Matched { place, amount, effect, .. } = matched?;
        Ok(csv_row("matched", &effect.key, Some(&effect), &[place], amount.as_slice(), "", ""))
    });
    let amounts: Vec<usize> = (0..CSV_HEADER.len()).filter(|column| CSV_HEADER[*column].ends_with("_amount")).collect();
    write_csv([Ok(CSV_HEADER.map(str::to_owned).to_vec())].into_iter().chain(findings).chain(matched), &amounts)
}

/// A JSON line, tagged with its type.
#[derive(Serialize)]
struct Tagged<'a, T> {
    r#type: &'static str,
    #[serde(flatten)]
    value: &'a T,
}

#[derive(Serialize)]
struct Overview<'a> {
    agrees: bool,
    #[serde(flatten)]
    summary: &'a Summary,
    reviews: Option<&'a OpenedReviews>,
}

pub(super) fn json(
    screen: Screen,
    reconciliation: &Reconciliation,
    reviews: Option<&OpenedReviews>,
    with_matched: bool,
) -> Result<(), Exit> {
    let overview = Overview { agrees: reconciliation.summary().agrees(), summary: reconciliation.summary(), reviews };
    let mut out = BufWriter::new(std::io::stdout().lock());
    if screen.format == Format::Jsonl {
        write_lines(&mut out, "finding", reconciliation.findings())?;
        write_lines(&mut out, "passed_over", reconciliation.passed_over())?;
        if with_matched {
            write_lines(&mut out, "matched", reconciliation.matched())?;
        }
        write_lines(&mut out, "summary", [Ok(overview)].into_iter())?;
    } else {
        // Leave the object open, so that the lists can be streamed into it as further fields.
        let overview = to_json(&overview)?;
        write!(out, "{}", overview.strip_suffix('}').unwrap_or(&overview))?;
        write_field(&mut out, "findings", reconciliation.findings())?;
        write_field(&mut out, "passed_over", reconciliation.passed_over())?;
        if with_matched {
            write_field(&mut out, "matched", reconciliation.matched())?;
        }
        writeln!(out, "}}")?;
    }
    Ok(out.flush()?)
}

fn write_lines<T: Serialize>(
    out: &mut impl Write,
    r#type: &'static str,
    mut values: impl Iterator<Item = Result<T, Error>>,
) -> Result<(), Exit> {
    values.try_for_each(|value| Ok(writeln!(out, "{}", to_json(&Tagged { r#type, value: &value? })?)?))
}

fn write_field<T: Serialize>(
    out: &mut impl Write,
    name: &str,
    values: impl Iterator<Item = Result<T, Error>>,
) -> Result<(), Exit> {
    write!(out, ",\"{name}\":[")?;
    for (index, value) in values.enumerate() {
        write!(out, "{}{}", if index == 0 { "" } else { "," }, to_json(&value?)?)?;
    }
    Ok(write!(out, "]")?)
}
