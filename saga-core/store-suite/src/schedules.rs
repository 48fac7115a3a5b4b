//! Schedules: compare-and-set changes that start runs atomically, and due times.

use super::bench::{Bench, Lines};
use super::format::join;
use super::requests::new_run;
use saga_model::run::Timestamp;
use saga_store::{ScheduleRow, ScheduleWrite};

super::cases! {
    "a schedule changes only from the expected plan, atomically with the runs that it starts", compare_and_set =>
        ["written true, run true", "written false, run false", "written true, run true", "written false, run false",
         "written true, run true", "0 left"];
    "a schedule is due at its time, or when the run that it waits for has ended", due =>
        ["ended early", "ended other early", "late open"];
}

fn row(name: &str, plan: &str) -> ScheduleRow {
    ScheduleRow { name: name.to_owned(), saga: "s".to_owned(), due: None, waits_for: None, plan: plan.to_owned() }
}

async fn compare_and_set(bench: &Bench) -> Lines {
    let (Some(schedules), mut lines) = (bench.store.schedules(), Vec::new()) else { return Ok(Vec::new()) };
    for (expected, plan, key) in [
        (None, Some("1"), "a"),
        (None, Some("2"), "b"),
        (Some("1"), Some("2"), "a"),
        (Some("1"), None, "b"),
        (Some("2"), None, "b"),
    ] {
        let (expected, row) = (expected.map(str::to_owned), plan.map(|plan| row("n", plan)));
        let write = ScheduleWrite { name: "n".to_owned(), expected, row, starts: vec![new_run(key)], record: None };
        let written = schedules.write_schedule(write).await?;
        lines.push(format!("written {written}, run {}", bench.store.find("", key).await?.is_some()));
    }
    lines.push(format!("{} left", schedules.schedules_from("", 9).await?.len()));
    Ok(lines)
}

async fn due(bench: &Bench) -> Lines {
    let Some(schedules) = bench.store.schedules() else { return Ok(Vec::new()) };
    for row in [
        ScheduleRow { due: Some(Timestamp(5)), ..row("early", "") },
        ScheduleRow { due: Some(Timestamp(6)), ..row("late", "") },
        ScheduleRow { due: Some(Timestamp(4)), saga: "t".to_owned(), ..row("other", "") },
        ScheduleRow { waits_for: Some(bench.ended("a").await?), ..row("ended", "") },
        ScheduleRow { waits_for: Some(bench.suspended("b").await?), ..row("open", "") },
    ] {
        let (name, row) = (row.name.clone(), Some(row));
        schedules.write_schedule(ScheduleWrite { name, expected: None, row, starts: Vec::new(), record: None }).await?;
    }
    let lists = [
        schedules.due_schedules(Some(vec!["s".to_owned(), "t\0".to_owned()]), Timestamp(5), 9).await?,
        schedules.due_schedules(None, Timestamp(5), 9).await?,
        schedules.schedules_from("late", 2).await?,
    ];
    Ok(lists.map(|rows| join(rows.iter().map(|row| &row.name), " ")).to_vec())
}
