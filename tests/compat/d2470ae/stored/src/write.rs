//! Writes the data: `write FOLDER`, with the library of commit d2470ae. It was run once.

use saga_cluster::Cluster;
use saga_core::journal::Decision;
use saga_core::operator::{Answer, Report};
use saga_core::store::audit::ActorKind;
use saga_core::store::{Page, QuestionFilter};
use saga_core::time::{millis, seconds};
use saga_core::{CancelAnswer, RunOutcome};
use saga_postgres::PgOptions;
use saga_sqlite::{SqliteOptions, rusqlite::Connection};
use std::{fs, path::Path};
use stored_runs::sagas::*;
use stored_runs::{Database, Fault, SetClock, WRITTEN};

/// The kinds of entries that format 4 adds.
const KINDS: &str = "step_queued first_turn state_carried_over uses_blobs paused_with_family pause_ended \
                     failure_identified deadline_set";

/// The new directives that are left in an inbox.
const DIRECTIVES: &str = "pause_with_family end_pauses cancel_paused continued";

#[tokio::main]
async fn main() -> Result<(), Fault> {
    let folder = std::env::args().nth(1).ok_or("write FOLDER")?;
    let (on_sqlite, on_postgres) = (Path::new(&folder).join("sqlite"), Path::new(&folder).join("postgres"));
    // Fails if the data exists already.
    for new in [Path::new(&folder), &on_sqlite, &on_postgres] {
        fs::create_dir(new)?;
    }

    let live = std::env::temp_dir().join(format!("stored-runs-{}.sqlite", std::process::id()));
    leave(SqliteOptions::file(&live).clock(SetClock::to(WRITTEN)).open()?, &on_sqlite).await?;
    Connection::open(&live)?.execute("VACUUM INTO ?1", [on_sqlite.join("sagas.sqlite").to_str()])?;

    let server = Cluster::start()?;
    leave(PgOptions::url(&server.url()).clock(SetClock::to(WRITTEN)).open().await?, &on_postgres).await?;
    let dumped = server.shell(&format!("pg_dump --no-owner --no-privileges '{}'", server.url())).output()?;
    if !dumped.status.success() {
        return Err(String::from_utf8_lossy(&dumped.stderr).into());
    }
    // Older versions of `psql` do not know these commands.
    let is_sql = |line: &&str| !line.starts_with("\\restrict") && !line.starts_with("\\unrestrict");
    let dump: Vec<&str> = std::str::from_utf8(&dumped.stdout)?.lines().filter(is_sql).collect();
    Ok(fs::write(on_postgres.join("sagas.sql"), dump.join("\n") + "\n")?)
}

fn accepted(answer: Answer) -> Result<(), Fault> {
    if answer.is_accepted() { Ok(()) } else { Err(answer.to_string().into()) }
}

async fn leave(store: impl Database, folder: &Path) -> Result<(), Fault> {
    let (client, anna, bank) = (store.client(), store.operator(ActorKind::Person), store.operator(ActorKind::Key));
    let remote = Remote { is_stalled: true, ..Remote::default() };
    let a_while = || tokio::time::sleep(millis(2_500));

    let worker = store.worker(&remote).saga::<v1::rental>().start().await?;
    client.start(v1::rental()).key("overdue").await?;
    client.start(notice()).key("queued").await?;
    client.start(membership(1)).key("member").await?.send(Go).await?;
    let family = client.start(batch()).key("family").await?.run();
    let declined = client.start(payment()).key("declined").await?.run();
    let missing = client.start(booking()).key("missing").await?.run();
    let unwinding = client.start(booking()).key("unwinding").await?;
    let RunOutcome::Completed(file) = client.start(author()).key("author").await?.outcome().await? else {
        return Err("the blob was not written".into());
    };
    client.start(reader()).key("reader").await?.send(Attachment(file)).await?;
    a_while().await;
    client.start(posting(1)).key("stranger").await?;
    accepted(anna.pause_run(family, "to look at it").await?)?;
    bank.report(Report::not_applied::<charge>(format!("{declined}:0:charge")).evidence("event 7")).await?;
    bank.report(Report::not_applied::<reserve>(format!("{missing}:0:reserve"))).await?;
    a_while().await;
    accepted(anna.resume_run(family, "").await?)?;
    let of_missing = QuestionFilter { run: Some(missing), ..QuestionFilter::default() };
    let review = anna.questions(of_missing, Page::first(1)).await?.pop().ok_or("the report opened no review")?;
    accepted(anna.decide(missing, review.review, Decision::MarkUndone, "reserved by phone", None).await?)?;
    assert_eq!(unwinding.cancel("anna", "a mistake").await?, CancelAnswer::Accepted);
    a_while().await;
    accepted(anna.pause_run(unwinding.run(), "the undo times out").await?)?;
    a_while().await;
    worker.stop(seconds(5)).await;

    // Version 2 gives the first rental a deadline. It only wakes the second one, because the saga is paused by then.
    let worker = store.worker(&remote).saga::<v2::rental>().start().await?;
    a_while().await;
    worker.stop(seconds(5)).await;
    let worker = store.worker(&remote).saga::<v1::rental>().start().await?;
    worker.start(v1::rental()).key("woken").await?;
    a_while().await;
    worker.stop(seconds(5)).await;
    accepted(anna.pause("rental", 1, "during the deploy").await?)?;
    let worker = store.worker(&remote).saga::<v2::rental>().start().await?;
    a_while().await;
    worker.stop(seconds(5)).await;

    // No worker takes these requests.
    accepted(anna.pause_run(family, "once more").await?)?;
    accepted(anna.resume_run(missing, "").await?)?;
    assert_eq!(unwinding.cancel("anna", "go on with the undo").await?, CancelAnswer::Accepted);

    let lines = store.contents().await?;
    fs::write(folder.join("told.txt"), lines.join("\n") + "\n")?;
    let has = |start: &str, part: String| lines.iter().any(|line| line.starts_with(start) && line.contains(&part));
    let kinds = KINDS.split_whitespace().filter(|kind| !has("entry", format!("Z {kind} ")));
    let directives = DIRECTIVES.split_whitespace().filter(|name| !has("item", format!("\"{name}\\")));
    let absent: Vec<&str> = kinds.chain(directives).collect();
    if absent.is_empty() { Ok(()) } else { Err(format!("the store lacks {absent:?}").into()) }
}
