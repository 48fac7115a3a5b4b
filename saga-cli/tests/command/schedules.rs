//! The `saga schedule` commands.

use saga_core::{Client, cron};
use saga_faults::shop::order;
use saga_sqlite::SqliteStore;
use std::process::Command;
use std::sync::Arc;

#[tokio::test]
async fn a_schedule_is_listed_paused_backfilled_and_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let times = cron!("30 2 * * *", "Asia/Tokyo", skipped = Skip, repeated = First);
    Client::new(Arc::new(SqliteStore::open(&path).unwrap())).schedule("night", times, order(1, vec![])).await.unwrap();
    for (line, code, fragment, count) in [
        ("schedule list", 0, "T02:30:00+09:00", 5),
        ("schedule list --after night", 0, "no schedules", 1),
        ("schedule show day", 3, "there is no schedule with this name", 1),
        ("schedule pause night", 3, "say why", 1),
        ("schedule pause night --reason x --role operator", 3, "takes the role admin", 1),
        ("schedule pause night --reason stocktaking", 0, "done", 1),
        (
            "schedule run-now night --reason x --role operator",
            0,
            "done: the run is queued, and held up because no running worker has the saga order",
            1,
        ),
        ("schedule show night", 0, "At 02:30 (Asia/Tokyo)", 1),
        ("schedule backfill night --reason x --from 1.3. --to 2020-03-03", 2, "write 2026-03-01", 1),
        ("schedule backfill night --reason x --from 2020-03-01 --to 2020-03-03", 2, "backfill 3 occurrences", 1),
        ("schedule backfill night --reason x --from 2020-03-01 --to 2020-03-03 --yes", 0, "done", 1),
        ("schedule delete night --reason x --dry-run", 0, "This would delete", 1),
        ("schedule show night", 0, "paused by anna: stocktaking; 4 runs are overdue", 1),
        ("schedule resume night --reason x", 0, "done", 1),
        ("schedule list", 0, "held up because no running worker has the saga order; 4 runs are overdue", 1),
        ("schedule show night --output json", 0, r#""paused":null"#, 1),
        ("schedule delete night --reason x --yes", 0, "done", 1),
        ("schedule list", 0, "no schedules", 1),
        ("audit list --output jsonl", 0, r#"_schedule""#, 7),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_saga"))
            .args(line.split(' '))
            .env("SAGA_STORE", &path)
            .env("SAGA_ACTOR", "anna")
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!((output.status.code(), printed.matches(fragment).count()), (Some(code), count), "{line}: {printed}");
    }
}
