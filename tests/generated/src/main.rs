//! Searches every family of this build, replays one schedule, or prints a trace. `cargo xtask bodies` runs it.
#![allow(clippy::print_stdout, reason = "the report is the program's output")]

use saga_generated::{FAMILIES, Family, Traces, trace_text};
use std::collections::BTreeMap;
use std::process::ExitCode;

fn search(walks: u64) -> Result<(), String> {
    let (mut played, mut findings, mut events) = (0, 0, BTreeMap::<&str, usize>::new());
    let mut traces = Traces::default();
    for family in FAMILIES {
        match family.search(walks, None) {
            Ok(summary) => {
                traces.add(family.number, walks, &summary);
                played += summary.played;
                summary.events.into_iter().for_each(|(event, count)| *events.entry(event).or_default() += count);
            }
            Err(finding) => {
                println!("{finding}");
                findings += 1;
            }
        }
    }
    let events: Vec<String> = events.iter().map(|(event, count)| format!("{event} {count}")).collect();
    let sagas: usize = FAMILIES.iter().map(|family| family.source.matches("#[saga(").count()).sum();
    println!("  {} families with {sagas} sagas: {played} schedules, {findings} findings", FAMILIES.len());
    println!("  schedules with each event: {}", events.join(", "));
    if findings > 0 {
        return Err(format!("{findings} families break an invariant"));
    }
    println!("  the golden trace has {} of these searches, and agrees with them", traces.check()?);
    Ok(())
}

fn find_family(number: &str) -> Result<&'static Family, String> {
    let family = FAMILIES.iter().find(|family| family.number.to_string() == number);
    family.ok_or_else(|| format!("this build has no family {number}: set SAGA_FIRST_FAMILY"))
}

fn replay(number: &str, schedule: &str) -> Result<(), String> {
    println!("{}", find_family(number)?.replay(schedule).map_err(|finding| finding.to_string())?);
    Ok(())
}

fn print_trace(number: &str, walks: u64) -> Result<(), String> {
    let summary = find_family(number)?.search(walks, None).map_err(|finding| finding.to_string())?;
    print!("{}", trace_text(&summary));
    Ok(())
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [walks] if let Ok(walks) = walks.parse() => search(walks),
        [family, schedule] => replay(family, schedule),
        [command, family, walks]
            if command == "trace"
                && let Ok(walks) = walks.parse() =>
        {
            print_trace(family, walks)
        }
        _ => Err("expected `WALKS`, `FAMILY SCHEDULE` or `trace FAMILY WALKS`".to_owned()),
    };
    result.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}
