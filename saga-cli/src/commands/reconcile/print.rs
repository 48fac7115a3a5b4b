//! Prints a reconciliation. The text has the first findings of each kind; JSON and CSV have all, and are written piece by piece.

use crate::arguments::Reconcile;
use crate::exit::Exit;
use crate::screen::{Form, Screen, write_csv};
use crate::words::{inert_json, line};
use saga_core::operator::Effect;
use saga_reconcile::{Decimal, Error, Finding, Layout, Money, Reconciliation, Reviews, Summary};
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

pub(super) fn text(screen: Screen, found: &Reconciliation, command: &Reconcile) -> Result<(), Exit> {
    let (summary, limit) = (found.summary(), command.limit as usize);
    let Layout { from, to, time_zone, .. } = &summary.layout;
    let tenant = summary.tenant.as_ref().map(|tenant| format!(" of tenant `{tenant}`")).unwrap_or_default();
    let say = |text: &str| screen.print(&line(text, 1_000));
    say(&format!("Step `{}`{tenant}, {from} to {to} ({time_zone})", summary.step))?;
    say(&format!("Read as: {}", reading(&summary.layout)))?;
    say(&format!("Lines compared: {}. Keys that agree: {}.", summary.lines, summary.agreeing))?;
    let heading = |name: &str, count: u64| {
        let part =
            if count > limit as u64 { format!(", the first {limit}; `--output jsonl` has all") } else { String::new() };
        screen.print(&format!("\n{name} ({count}{part})"))
    };
    let (mut findings, mut skip) = (found.findings(), 0);
    for (kind, count) in &summary.counts {
        heading(kind.words(), *count)?;
        let shown: Vec<Finding> =
            findings.by_ref().skip(skip).take(limit.min(*count as usize)).collect::<Result<_, _>>()?;
        skip = *count as usize - shown.len();
        shown.iter().try_for_each(|finding| screen.print(&described(finding)))?;
    }
    if summary.lines_passed_over > 0 {
        heading("passed over", summary.lines_passed_over)?;
        for passed in found.passed_over().take(limit) {
            let passed = passed?;
            say(&format!("  line {}, {}: {}", passed.line, passed.why.words(), passed.text))?;
        }
    }
    totals(screen, summary)
}

fn described(finding: &Finding) -> String {
    let lines: Vec<String> = finding.lines.iter().map(u64::to_string).collect();
    let place = match lines.len() {
        0 => None,
        1 => Some(format!("line {}", lines[0])),
        _ => Some(format!("lines {}", lines.join(", "))),
    };
    // A run that was given no key has its ID as one, which the effect key shows already.
    let about = match &finding.effect {
        Some(effect) => Some(format!("run {}", effect.run_key)).filter(|_| effect.run_key != effect.run.to_string()),
        None => finding.statement.first().map(Money::to_string),
    };
    let names: Vec<String> = place.into_iter().chain(about).chain([finding.key.clone()]).collect();
    format!("  {}\n    {}", line(names.join("  ").trim_end(), 300), line(&finding.words, 300))
}

fn reading(layout: &Layout) -> String {
    let named = |what: &str, name: Option<&String>| name.map(|name| format!("{what} `{name}`"));
    let parts = [
        layout.encoding.clone(),
        named("separator", layout.separator.as_ref()),
        named("sheet", layout.sheet.as_ref()),
        Some(layout.header_line.map_or_else(|| "no header".to_owned(), |line| format!("header in line {line}"))),
        named("keys in", Some(&layout.key_column)),
        named("amounts in", layout.amount_column.as_ref()).or_else(|| Some("no amounts".to_owned())),
        named("refunds in", layout.refund_column.as_ref()),
        named("dates in", layout.date_column.as_ref()),
        named("currencies in", layout.currency_column.as_ref()),
        layout.decimal.map(|mark| if mark == Decimal::Comma { "decimal comma" } else { "decimal point" }.to_owned()),
        layout.date_order.map(|order| format!("dates as {}", order.name())),
        layout.minor_units.then(|| "amounts in the smallest unit".to_owned()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn totals(screen: Screen, summary: &Summary) -> Result<(), Exit> {
    screen.print("")?;
    let totals: Vec<_> = summary.totals.iter().collect();
    if !totals.is_empty() {
        screen.list(
            &totals,
            &["CURRENCY", "STATEMENT", "JOURNALS", "DIFFERENCE", "IN DOUBT"],
            "",
            |(currency, total)| {
                let sums = [total.statement, total.journals, total.difference, total.in_doubt];
                [(*currency).clone()]
                    .into_iter()
                    .chain(sums.map(|units| Money::new(units, currency).number()))
                    .collect()
            },
        )?;
    }
    let by_amounts = !totals.is_empty() && summary.without_amount == 0;
    if !totals.is_empty() && !by_amounts {
        let count = summary.without_amount;
        screen.print(&format!("{count} effects have no amount in their journals: only their keys were compared."))?;
    }
    match (summary.agrees(), by_amounts) {
        (true, true) => screen.print("The statement agrees with the journals to the cent."),
        (true, false) => screen.print("The keys of the statement agree with the journals."),
        (false, _) => Ok(()),
    }
}

pub(super) fn csv(found: &Reconciliation) -> Result<(), Exit> {
    let names = ["finding", "key", "run", "run_key", "lines", "statement", "journal", "difference"];
    let row = |finding: Finding| {
        let of_effect = |cell: fn(&Effect) -> String| finding.effect.as_ref().map(cell).unwrap_or_default();
        vec![
            finding.kind.words().to_owned(),
            finding.key.clone(),
            of_effect(|effect| effect.run.to_string()),
            of_effect(|effect| effect.run_key.clone()),
            finding.lines.iter().map(u64::to_string).collect::<Vec<String>>().join(" "),
            finding.statement.iter().map(Money::to_string).collect::<Vec<String>>().join(", "),
            of_effect(|effect| effect.amount.as_ref().map(ToString::to_string).unwrap_or_default()),
            finding.words.clone(),
        ]
    };
    let rows = found.findings().map(|finding| Ok(row(finding?)));
    write_csv([Ok(names.map(str::to_owned).to_vec())].into_iter().chain(rows))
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

pub(super) fn json(screen: Screen, found: &Reconciliation, reviews: Option<&Opening>) -> Result<(), Exit> {
    let (head, mut out) = (
        Head { agrees: found.summary().agrees(), summary: found.summary(), reviews },
        BufWriter::new(std::io::stdout().lock()),
    );
    if screen.form == Form::Jsonl {
        lines(&mut out, "finding", found.findings())?;
        lines(&mut out, "passed_over", found.passed_over())?;
        lines(&mut out, "summary", [Ok(head)].into_iter())?;
    } else {
        let head = encoded(&head)?;
        write!(out, "{}", head.strip_suffix('}').unwrap_or(&head))?;
        field(&mut out, "findings", found.findings())?;
        field(&mut out, "passed_over", found.passed_over())?;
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

fn encoded(value: &impl Serialize) -> Result<String, Exit> {
    let text =
        serde_json::to_string(value).map_err(|error| Exit::Failed(format!("cannot write this as JSON: {error}")))?;
    // Most lines have nothing to escape, and there may be a million of them.
    Ok(if text.bytes().all(|byte| byte < 0x7f) { text } else { inert_json(&text) })
}
