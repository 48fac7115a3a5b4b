//! Schedules: a change counts only if nobody was faster, and its runs come with it.

use super::bench::{Bench, new_run};
use saga_model::run::Timestamp;
use saga_store::{ScheduleRow, ScheduleWrite, StoreError};

super::cases! {
    "a schedule changes only from the plan that was read, together with its runs", compared => [
        "written true, run true", "written false, run false", "written true, run true", "written false, run false", "written true, run true", "0 left"
    ];
    "schedules are due by their time, or by the end of a run", due => ["ended early", "ended other early", "late open"];
}

fn row(name: &str, plan: &str) -> ScheduleRow {
    ScheduleRow { name: name.to_owned(), saga: "s".to_owned(), due: None, waits_for: None, plan: plan.to_owned() }
}

async fn compared(bench: &Bench) -> Result<Vec<String>, StoreError> {
    let (Some(table), mut lines) = (bench.store.schedules(), Vec::new()) else { return Ok(Vec::new()) };
    for (expected, plan, key) in [
        (None, Some("1"), "a"),
        (None, Some("2"), "b"),
        (Some("1"), Some("2"), "a"),
        (Some("1"), None, "b"),
        (Some("2"), None, "b"),
    ] {
        let (expected, row) = (expected.map(str::to_owned), plan.map(|plan| row("n", plan)));
        let written = table
            .write_schedule(ScheduleWrite {
                name: "n".to_owned(),
                expected,
                row,
                starts: vec![new_run(key)],
                record: None,
            })
            .await?;
        lines.push(format!("written {written}, run {}", bench.store.find("", key).await?.is_some()));
    }
    lines.push(format!("{} left", table.schedules_from("", 9).await?.len()));
    Ok(lines)
}

async fn due(bench: &Bench) -> Result<Vec<String>, StoreError> {
    let Some(table) = bench.store.schedules() else { return Ok(Vec::new()) };
    for row in [
        ScheduleRow { due: Some(Timestamp(5)), ..row("early", "") },
        ScheduleRow { due: Some(Timestamp(6)), ..row("late", "") },
        ScheduleRow { due: Some(Timestamp(4)), saga: "t".to_owned(), ..row("other", "") },
        ScheduleRow { waits_for: Some(bench.ended("a").await?), ..row("ended", "") },
        ScheduleRow { waits_for: Some(bench.resting("b").await?), ..row("open", "") },
    ] {
        table
            .write_schedule(ScheduleWrite {
                name: row.name.clone(),
                expected: None,
                row: Some(row),
                starts: Vec::new(),
                record: None,
            })
            .await?;
    }
    let lists = [
        table.due_schedules(Some(vec!["s".to_owned()]), Timestamp(5), 9).await?,
        table.due_schedules(None, Timestamp(5), 9).await?,
        table.schedules_from("late", 2).await?,
    ];
    Ok(lists.map(|rows| rows.into_iter().map(|row| row.name).collect::<Vec<_>>().join(" ")).to_vec())
}
