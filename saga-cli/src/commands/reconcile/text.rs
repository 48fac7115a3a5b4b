//! Text output of a reconciliation: the detected format, the first findings of each kind, and the totals.

use crate::arguments::Reconcile;
use crate::escape::one_line;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_operator::text::counted;
use saga_reconcile::{Decimal, Finding, Layout, Money, Place, Reconciliation, Summary};

pub(super) fn print(screen: Screen, reconciliation: &Reconciliation, command: &Reconcile) -> Result<(), Exit> {
    let summary = reconciliation.summary();
    let limit = command.limit as usize;
    let Layout { from, to, time_zone, .. } = &summary.layout;
    let tenant = summary.tenant.as_ref().map(|tenant| format!(" of tenant `{tenant}`")).unwrap_or_default();
    let print_line = |text: &str| screen.print(&one_line(text, 1_000));
    print_line(&format!("Step `{}`{tenant}, {from} to {to} ({time_zone})", summary.step))?;
    for layout in [&summary.layout].into_iter().chain(&summary.more_layouts) {
        let source = if summary.more_layouts.is_empty() { String::new() } else { format!(" {}", layout.source) };
        print_line(&format!("Read{source} as: {}", describe_layout(layout)))?;
        for (heading, is_used) in [("used", true), ("ignored", false)] {
            let columns = layout.columns.iter().filter(|column| column.role.is_some() == is_used).map(|column| {
                let role = column.role.map(|role| format!(" ({})", role.name())).unwrap_or_default();
                format!("`{}`{role}", one_line(&column.name, 80))
            });
            let columns = columns.collect::<Vec<_>>().join(", ");
            if !columns.is_empty() {
                screen.print(&format!("Columns {heading}: {columns}"))?;
            }
        }
    }
    print_line(&format!("Lines compared: {}. Keys that agree: {}.", summary.lines, summary.agreeing))?;
    let heading = |name: &str, count: u64| {
        let part =
            if count > limit as u64 { format!(", the first {limit}; `--output jsonl` has all") } else { String::new() };
        screen.print(&format!("\n{name} ({count}{part})"))
    };
    let mut findings = reconciliation.findings();
    let mut skip = 0;
    for (kind, count) in &summary.counts {
        heading(kind.words(), *count)?;
        let shown: Vec<Finding> =
            findings.by_ref().skip(skip).take(limit.min(*count as usize)).collect::<Result<_, _>>()?;
        skip = *count as usize - shown.len();
        shown.iter().try_for_each(|finding| screen.print(&describe_finding(finding)))?;
    }
    if summary.lines_passed_over > 0 {
        heading("passed over", summary.lines_passed_over)?;
        for passed in reconciliation.passed_over().take(limit) {
            let passed = passed?;
            let source = passed.source.map(|source| format!(" of {source}")).unwrap_or_default();
            print_line(&format!("  line {}{source}, {}: {}", passed.line, passed.why.words(), passed.text))?;
        }
    }
    if command.matched {
        screen.print("\nmatched")?;
        for matched in reconciliation.matched() {
            let matched = matched?;
            let amount = matched.amount.map(|amount| format!("  {amount}")).unwrap_or_default();
            print_line(&format!("  {}  run {}{amount}", matched.place, matched.effect.run_key))?;
        }
    }
    totals(screen, summary)
}

fn describe_finding(finding: &Finding) -> String {
    let lines: Vec<String> = finding.lines.iter().map(u64::to_string).collect();
    let place = match lines.len() {
        0 => None,
        _ if finding.places.iter().any(|place| place.source.is_some()) => {
            Some(finding.places.iter().map(Place::to_string).collect::<Vec<_>>().join(", "))
        }
        1 => Some(format!("line {}", lines[0])),
        _ => Some(format!("lines {}", lines.join(", "))),
    };
    // A run without a key uses its ID as the key. Omit that ID, because the effect key already contains it.
    let about = match &finding.effect {
        Some(effect) if effect.run_key == effect.run.to_string() => None,
        Some(effect) => Some(format!("run {}", effect.run_key)),
        None => finding.statement.first().map(Money::to_string),
    };
    let names: Vec<String> = place.into_iter().chain(about).chain([finding.key.clone()]).collect();
    let mut text = format!("  {}", one_line(names.join("  ").trim_end(), 300));
    for detail in finding.reference.iter().chain([&finding.words]) {
        text += &format!("\n    {}", one_line(detail, 300));
    }
    text
}

fn describe_layout(layout: &Layout) -> String {
    let named = |label: &str, name: Option<&String>| name.map(|name| format!("{label} `{name}`"));
    let note_if = |applies: bool, note: &str| if applies { Some(note.to_owned()) } else { None };
    let parts = [
        Some(layout.format.clone()),
        layout.profile.clone(),
        layout.encoding.clone(),
        named("separator", layout.separator.as_ref()),
        named("sheet", layout.sheet.as_ref()),
        layout.header_line.map(|line| format!("header in line {line}")),
        note_if(layout.amount_column.is_none(), "no amounts"),
        note_if(layout.negative, "effects are negative"),
        layout.decimal.map(|mark| if mark == Decimal::Comma { "decimal comma" } else { "decimal point" }.to_owned()),
        layout.date_order.map(|order| format!("dates as {}", order.name())),
        note_if(layout.minor_units, "amounts in the smallest unit"),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn totals(screen: Screen, summary: &Summary) -> Result<(), Exit> {
    screen.print("")?;
    let totals: Vec<_> = summary.totals.iter().collect();
    if !totals.is_empty() {
        let names = ["CURRENCY", "STATEMENT", "JOURNALS", "DIFFERENCE", "IN DOUBT"];
        screen.list(&totals, &names, "", |(currency, total)| {
            let sums = [total.statement, total.journals, total.difference, total.in_doubt];
            let sums = sums.map(|units| Money::new(units, currency).number());
            [(*currency).clone()].into_iter().chain(sums).collect()
        })?;
    }
    for (reason, sums) in &summary.passed_over_totals {
        let sums: Vec<String> = sums.iter().map(|(currency, units)| Money::new(*units, currency).to_string()).collect();
        screen.print(&one_line(&format!("Skipped as {}: {}", reason.words(), sums.join(", ")), 1_000))?;
    }
    if summary.in_other_currencies > 0 {
        screen.print(&format!(
            "Effects in other currencies, which were not compared: {}.",
            summary.in_other_currencies
        ))?;
    }
    if summary.sent_earlier > 0 {
        screen.print(&format!(
            "Effects sent before the statement's first day: {}. To rule out duplicates, add the previous statement.",
            summary.sent_earlier
        ))?;
    }
    let by_amounts = !totals.is_empty() && summary.without_amount == 0;
    if !totals.is_empty() && !by_amounts {
        let count = summary.without_amount;
        screen.print(&format!(
            "The journals have no amount for {}: only the keys were compared.",
            counted(count, "effect")
        ))?;
    }
    match (summary.agrees(), by_amounts) {
        (true, true) => screen.print("The statement agrees with the journals to the cent."),
        (true, false) => screen.print("The keys of the statement agree with the journals."),
        (false, _) => Ok(()),
    }
}
