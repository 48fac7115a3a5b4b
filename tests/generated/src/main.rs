//! Searches every family of this build, or replays one schedule. `cargo xtask bodies` runs it.
#![allow(clippy::print_stdout, reason = "the report is the program's output")]

use saga_generated::FAMILIES;
use std::collections::BTreeMap;
use std::process::ExitCode;

fn search(walks: u64) -> Result<(), String> {
    let (mut played, mut findings, mut events) = (0, 0, BTreeMap::<&str, usize>::new());
    for family in FAMILIES {
        match family.search(walks, None) {
            Ok(summary) => {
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
    if findings == 0 { Ok(()) } else { Err(format!("{findings} families break an invariant")) }
}

fn replay(number: &str, schedule: &str) -> Result<(), String> {
    let family = FAMILIES.iter().find(|family| family.number.to_string() == number);
    let family = family.ok_or_else(|| format!("this build has no family {number}: set SAGA_FIRST_FAMILY"))?;
    println!("{}", family.replay(schedule).map_err(|finding| finding.to_string())?);
    Ok(())
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [walks] if let Ok(walks) = walks.parse() => search(walks),
        [family, schedule] => replay(family, schedule),
        _ => {
            Err("expected the number of schedules for each family, or the number of a family and a schedule".to_owned())
        }
    };
    result.map_or_else(
        |error| {
            eprintln!("{error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}
