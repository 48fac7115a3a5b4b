//! Operators: what they do is written down in the same commit, and what they arrange does not get in the way of runs.

use super::bench::{Bench, append, definition, head_in, new_run, post, worker_id};
use super::format;
use super::requests::question;
use saga_model::decide::State;
use saga_model::journal::{Action, Reason};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{Actor, ActorKind, AuditEntry, AuditFilter, AuditRecord};
use saga_store::{
    Append, BatchRow, Change, Changed, ClaimFigures, DefinitionRow, InboxKind, InboxPost, ListedReview, NewBatch,
    NewRun, Page, Proposal, QuarantineDecision, QuarantineRequest, ReviewChange, ReviewFilter, RunFilter, StoreError,
    Write,
};
use std::time::Duration;
use uuid::Uuid;

type Lines = Result<Vec<String>, StoreError>;

super::cases! {
    "what somebody does is written down with who, what and why", written_down =>
        ["done", "posted", "1 anna cancel: too late", "the run has a cancel true"];
    "what is refused is written down too, and leaves no other trace", refused =>
        ["already completed", "1 anna cancel: too late, refused", "completed length 2 fence 1 free never due claims 0"];
    "what was refused before it came to the store is written down", before => ["done", "1 anna cancel: too late, refused"];
    "every entry of the record holds on to the one before it", chain => ["1 true 2 true 3 true", "texts as they were written true"];
    "the record is read by run, by batch, by actor and by action, from a number on, and backwards", audit =>
        ["all 1 2 3 4", "of the run 1 3", "of the batch 3", "by bert 4", "notes 1 4", "behind 2 3 4", "one 1",
         "newest first 4 3 2 1", "newest note before 4 1"];
    "a deed whose texts are too long, or no texts, is refused at the door", limits =>
        ["an actor: bad text", "the reason: 8193 bytes over 8192", "0 entries"];
    "who decides must have seen the run as it is", as_seen => ["wrong length 1, found 2", "done", "1 requested by anna"];
    "of two that decide a question, the second is told who was first", two => ["done", "review 1 already requested by anna"];
    "a question is given to somebody, to somebody else, and to nobody", assign =>
        ["done", "1 for ops with bert", "done", "1 for ops with carl", "done", "1 for ops", "review 2 not open", "no such run"];
    "a question that is decided can be given to somebody", assign_decided => ["done", "done", "1 for ops with bert"];
    "one decision at a time waits for a second person", propose =>
        ["done", "1 for ops, abandon proposed by anna", "review 1 already requested by anna", "done", "1 for ops",
         "review 1 has nothing proposed", "done"];
    "a decision ends the proposal about its question", decided =>
        ["done", "done", "1 for ops", "review 1 already requested by anna"];
    "what was arranged about a run that was set aside is forgotten when it is asked about anew", anew =>
        ["done", "0 for editors with bert", "0 for editors"];
    "questions are listed by what they are about and who has them", questions =>
        ["open 1 2", "with settled 0 1 2", "of the run 1 2", "none of refund", "for boss 2", "as undo_failed 1 2", "with bert 1"];
    "runs are counted as they are listed", counted =>
        ["2 running, 1 waiting, 1 completed", "1 waiting", "", "every list has its count true"];
    "runs are found by what is known of them", found =>
        ["key b: b", "step charge: c", "words: c", "capitals: c", "a letter of no alphabet: ", "version 2: d", "from then on: d", "before: c b a",
         "still: c b a", "asked why: b", "reference: b", "all at once: c"];
    "a saga is paused once and resumed", pause => ["done", "done", "approval v1 by anna", "done", "done", "nothing paused"];
    "machines are kept as they are described, with their open runs", machines =>
        ["approval v1: two, 1 open", "approval v2: other, 0 open", "one by itself true"];
    "a batch counts what became of its items", batch =>
        ["0 done, 0 refused, 3 left", "1 done, 1 refused, 1 left", "1 done, 1 refused, 0 left, stopped by anna",
         "newest first true", "rejected", "none"];
    "a deed of a batch about a run is done and written down once", once =>
        ["done", "done", "already completed", "rejected", "2 entries, 1 done, 1 refused, 0 left"];
    #[clock] "what ended long ago is removed whole, oldest first, and nothing else", purge =>
        ["a b", "d", "", "waiting running", "a: no run, 0 entries, 0 questions", "the key is free: created", "the record stays: 3 entries"];
    "a run that an operator begins is due, and begins once", begin =>
        ["done", "running length 1 fence 0 free due claims 0", "key taken, other beginning", "1 anna adopt: too late; 2 anna adopt: too late, refused"];
    "what a worker says of its claims stands beside it, and takes the place of what it said before", reported =>
        ["taken over 0, waited 0ns", "taken over 3, waited 1.000002s", "taken over 4, waited 0ns", "taken over 4, waited 0ns"];
    "texts are kept exactly", exact => ["true", "true"];
}

pub(crate) fn deed(action: &str, run: Option<RunId>) -> AuditRecord {
    AuditRecord {
        actor: Actor { id: "anna".to_owned(), name: "Anna \u{1F980}".to_owned(), kind: ActorKind::Person },
        role: "operator".to_owned(),
        origin: "a test".to_owned(),
        action: action.to_owned(),
        run,
        review: None,
        saga: None,
        seen: None,
        why: "too late".to_owned(),
        detail: String::new(),
        batch: None,
    }
}

pub(crate) async fn act(bench: &Bench, change: Change, deed: AuditRecord) -> Result<String, StoreError> {
    Ok(match bench.desk()?.act(change, deed).await? {
        Ok(Changed::Done { .. }) => "done".to_owned(),
        Ok(Changed::Purged(runs)) => format!("{} removed", runs.len()),
        Err(refused) => format::refusal(&refused),
    })
}

fn entry(entry: &AuditEntry) -> String {
    let AuditEntry { recorded, .. } = entry;
    let refused = if recorded.refused.is_some() { ", refused" } else { "" };
    let deed = &recorded.deed;
    format!("{} {} {}: {}{refused}", recorded.number, deed.actor.id, deed.action, deed.why)
}

async fn record(bench: &Bench) -> Lines {
    Ok(bench.desk()?.audit(AuditFilter::default(), 0, 100).await?.iter().map(entry).collect())
}

fn cancel(run: RunId) -> Change {
    Change::Post(post(run, InboxKind::Cancel))
}

fn decision(run: RunId, review: u32) -> Change {
    Change::Post(post(run, InboxKind::Decision { review }))
}

async fn asked(bench: &Bench, row: &ReviewFilter) -> Result<String, StoreError> {
    let rows = bench.desk()?.questions(row.clone(), Page::first(100)).await?;
    Ok(rows.iter().map(arranged).collect::<Vec<_>>().join("; "))
}

fn arranged(row: &ListedReview) -> String {
    let with = row.assignee.as_ref().map_or_else(String::new, |assignee| format!(" with {assignee}"));
    let proposed = |proposal: &Proposal| format!(", {} proposed by {}", proposal.action, proposal.by);
    let proposed = row.proposal.as_ref().map_or_else(String::new, proposed);
    format!("{} for {}{with}{proposed}", row.review.review, row.review.owner)
}

/// A leased run of length 2 with these questions open.
async fn with_questions(bench: &Bench, key: &str, reviews: &[u32]) -> Result<RunId, StoreError> {
    let run = bench.leased(key, "w1").await?;
    let open = |review: &u32| ReviewChange::Open(Box::new(question(*review)));
    bench.write(Write::Append(Append { reviews: reviews.iter().map(open).collect(), ..append(run, 1) })).await?;
    Ok(run)
}

async fn written_down(bench: &Bench) -> Lines {
    let run = bench.resting("a").await?;
    let mut lines = vec![act(bench, cancel(run), deed("cancel", Some(run))).await?];
    let inbox = bench.store.inbox(run, 0, 10).await?;
    lines.push(if inbox.len() == 1 { "posted" } else { "not posted" }.to_owned());
    lines.extend(record(bench).await?);
    let cancelled = bench.store.run(run).await?.is_some_and(|row| row.cancel_requested);
    lines.push(format!("the run has a cancel {cancelled}"));
    Ok(lines)
}

async fn refused(bench: &Bench) -> Lines {
    let run = bench.ended("a").await?;
    let mut lines = vec![act(bench, cancel(run), deed("cancel", Some(run))).await?];
    lines.extend(record(bench).await?);
    lines.push(bench.head(run).await?);
    Ok(lines)
}

async fn before(bench: &Bench) -> Lines {
    let mut lines = vec![act(bench, Change::Refuse("a viewer may not".to_owned()), deed("cancel", None)).await?];
    lines.extend(record(bench).await?);
    Ok(lines)
}

async fn chain(bench: &Bench) -> Lines {
    for why in ["one", "two\u{0}\n\"\\u0000\" \u{1F980}", "three"] {
        act(bench, Change::Record, AuditRecord { why: why.to_owned(), ..deed("note", None) }).await?;
    }
    let entries = bench.desk()?.audit(AuditFilter::default(), 0, 100).await?;
    let (mut before, mut links, mut exact) = (String::new(), Vec::new(), true);
    for entry in &entries {
        links.push(format!("{} {}", entry.recorded.number, entry.follows(&before)));
        exact &= AuditEntry::kept(entry.text.clone(), entry.hash.clone()).is_ok_and(|kept| kept == *entry);
        before.clone_from(&entry.hash);
    }
    exact &= entries.get(1).is_some_and(|entry| entry.recorded.deed.why == "two\u{0}\n\"\\u0000\" \u{1F980}");
    Ok(vec![links.join(" "), format!("texts as they were written {exact}")])
}

async fn audit(bench: &Bench) -> Lines {
    let (run, batch) = (bench.resting("a").await?, Uuid::now_v7());
    act(bench, Change::Record, deed("note", Some(run))).await?;
    act(bench, Change::Record, deed("export", None)).await?;
    act(bench, cancel(run), AuditRecord { batch: Some(batch), ..deed("cancel", Some(run)) }).await?;
    let bert = Actor { id: "bert".to_owned(), name: String::new(), kind: ActorKind::Key };
    act(bench, Change::Record, AuditRecord { actor: bert, ..deed("note", None) }).await?;
    let all = AuditFilter::default;
    let asked = [
        ("all", all(), 0, 100),
        ("of the run", AuditFilter { run: Some(run), ..all() }, 0, 100),
        ("of the batch", AuditFilter { batch: Some(batch), ..all() }, 0, 100),
        ("by bert", AuditFilter { actor: Some("bert".to_owned()), ..all() }, 0, 100),
        ("notes", AuditFilter { action: Some("note".to_owned()), ..all() }, 0, 100),
        ("behind 2", all(), 2, 100),
        ("one", all(), 0, 1),
        ("newest first", AuditFilter { newest_first: true, ..all() }, 0, 100),
        ("newest note before 4", AuditFilter { newest_first: true, action: Some("note".to_owned()), ..all() }, 4, 1),
    ];
    let mut lines = Vec::new();
    for (name, filter, after, limit) in asked {
        let entries = bench.desk()?.audit(filter, after, limit).await?;
        let numbers: Vec<String> = entries.iter().map(|entry| entry.recorded.number.to_string()).collect();
        lines.push(format!("{name} {}", numbers.join(" ")));
    }
    Ok(lines)
}

async fn limits(bench: &Bench) -> Lines {
    let nobody = Actor { id: String::new(), name: String::new(), kind: ActorKind::System };
    let long = AuditRecord { why: "x".repeat(8_193), ..deed("note", None) };
    Ok(vec![
        act(bench, Change::Record, AuditRecord { actor: nobody, ..deed("note", None) }).await?,
        act(bench, Change::Record, long).await?,
        format!("{} entries", record(bench).await?.len()),
    ])
}

async fn as_seen(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    let seen = |length| AuditRecord { seen: Some(length), ..deed("retry", Some(run)) };
    let lines = vec![act(bench, decision(run, 1), seen(1)).await?, act(bench, decision(run, 1), seen(2)).await?];
    let rows = bench.store.reviews(true, Page::first(9)).await?;
    let requested = |row: &saga_store::ReviewRow| row.requested.as_ref().map(|(by, _)| format!("1 requested by {by}"));
    Ok([lines, rows.iter().filter_map(requested).collect()].concat())
}

async fn two(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    let bert = Change::Post(InboxPost { by: "bert".to_owned(), ..post(run, InboxKind::Decision { review: 1 }) });
    Ok(vec![
        act(bench, decision(run, 1), deed("retry", Some(run))).await?,
        act(bench, bert, deed("retry", Some(run))).await?,
    ])
}

fn assigned(run: RunId, review: u32, to: Option<&str>) -> Change {
    Change::Assign { run, review, to: to.map(str::to_owned) }
}

async fn assign(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    let mut lines = Vec::new();
    for to in [Some("bert"), Some("carl"), None] {
        lines.push(act(bench, assigned(run, 1, to), deed("assign", Some(run))).await?);
        lines.push(asked(bench, &ReviewFilter::default()).await?);
    }
    lines.push(act(bench, assigned(run, 2, None), deed("assign", Some(run))).await?);
    lines.push(act(bench, assigned(RunId::fresh(), 1, None), deed("assign", None)).await?);
    Ok(lines)
}

async fn assign_decided(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    Ok(vec![
        act(bench, decision(run, 1), deed("retry", Some(run))).await?,
        act(bench, assigned(run, 1, Some("bert")), deed("assign", Some(run))).await?,
        asked(bench, &ReviewFilter::default()).await?,
    ])
}

fn proposed(run: RunId) -> Change {
    let body = b"\x00{}".to_vec();
    let proposal =
        Proposal { by: "anna".to_owned(), at: Timestamp(0), action: Action::Abandon, note: "gone".to_owned(), body };
    Change::Propose { run, review: 1, proposal }
}

async fn propose(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    let withdrawn = Change::Withdraw { run, review: 1 };
    let by = deed("propose", Some(run));
    let all = ReviewFilter::default();
    Ok(vec![
        act(bench, proposed(run), by.clone()).await?,
        asked(bench, &all).await?,
        act(bench, proposed(run), by.clone()).await?,
        act(bench, withdrawn.clone(), by.clone()).await?,
        asked(bench, &all).await?,
        act(bench, withdrawn, by.clone()).await?,
        act(bench, proposed(run), by).await?,
    ])
}

async fn decided(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1]).await?;
    Ok(vec![
        act(bench, proposed(run), deed("propose", Some(run))).await?,
        act(bench, decision(run, 1), deed("abandon", Some(run))).await?,
        asked(bench, &ReviewFilter::default()).await?,
        act(bench, proposed(run), deed("propose", Some(run))).await?,
    ])
}

async fn anew(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let aside = QuarantineRequest { run, fence: None, reason: Reason::JournalBroken, cause: "a gap".to_owned() };
    let _ = bench.store.quarantine(aside.clone(), bench.ticks(1)).await?;
    let mut lines = vec![act(bench, assigned(run, 0, Some("bert")), deed("assign", Some(run))).await?];
    lines.push(asked(bench, &ReviewFilter::default()).await?);
    bench.pass(2).await;
    let claimed = bench.claim("w2", 1).await?;
    let fence = claimed.first().map_or(0, |claimed| claimed.row.fence);
    bench.write(Write::Append(Append { fence, ..append(run, 1) })).await?;
    let _ = bench.store.quarantine(aside, bench.ticks(1)).await?;
    lines.push(asked(bench, &ReviewFilter::default()).await?);
    Ok(lines)
}

async fn reported(bench: &Bench) -> Lines {
    let worker = worker_id("w1");
    let mut lines = Vec::new();
    let seconds = Duration::from_micros(1_000_002);
    let said = [None, Some((3, seconds)), Some((4, Duration::ZERO)), None];
    for said in said {
        match said {
            Some((taken_over, waited)) => bench.store.report(&worker, ClaimFigures { taken_over, waited }).await?,
            None => drop(bench.store.enroll(&worker, vec![definition()], bench.ticks(9)).await?),
        }
        let listed = bench.store.workers().await?;
        lines.extend(listed.iter().map(|row| {
            let ClaimFigures { taken_over, waited } = row.claims;
            format!("taken over {taken_over}, waited {waited:?}")
        }));
    }
    Ok(lines)
}

async fn questions(bench: &Bench) -> Lines {
    let run = with_questions(bench, "a", &[1, 2]).await?;
    bench
        .write(Write::Append(Append {
            reviews: vec![ReviewChange::Escalate { review: 2, owner: "boss".to_owned() }],
            ..append(run, 2)
        }))
        .await?;
    let other = bench.leased("b", "w1").await?;
    let aside =
        QuarantineRequest { run: other, fence: None, reason: Reason::CrashLoop, cause: "it crashed".to_owned() };
    let _ = bench.store.quarantine(aside, bench.ticks(1)).await?;
    bench.write(Write::Post(post(other, InboxKind::Aside(QuarantineDecision::Retry)))).await?;
    act(bench, assigned(run, 1, Some("bert")), deed("assign", Some(run))).await?;
    let all = ReviewFilter::default;
    let named = |name: &str| Some(name.to_owned());
    let asked = [
        ("open", all()),
        ("with settled", ReviewFilter { settled: true, ..all() }),
        ("of the run", ReviewFilter { run: Some(run), ..all() }),
        ("none of refund", ReviewFilter { saga: named("refund"), ..all() }),
        ("for boss", ReviewFilter { owner: named("boss"), ..all() }),
        ("as undo_failed", ReviewFilter { reason: Some(Reason::UndoFailed), ..all() }),
        ("with bert", ReviewFilter { assignee: named("bert"), ..all() }),
    ];
    let mut lines = Vec::new();
    for (name, filter) in asked {
        let rows = bench.desk()?.questions(filter, Page::first(100)).await?;
        let mut numbers: Vec<String> = rows.iter().map(|row| row.review.review.to_string()).collect();
        numbers.sort();
        lines.push(format!("{name} {}", numbers.join(" ")).trim_end().to_owned());
    }
    Ok(lines)
}

async fn counted(bench: &Bench) -> Lines {
    for key in ["a", "b"] {
        bench.write(Write::Create(new_run(key))).await?;
    }
    bench.resting("c").await?;
    bench.ended("d").await?;
    let of = |states: &[State]| RunFilter { states: states.to_vec(), ..RunFilter::default() };
    let refund = RunFilter { saga: Some("refund".to_owned()), ..RunFilter::default() };
    let (mut lines, mut agree) = (Vec::new(), true);
    for filter in [of(&[]), of(&[State::Waiting, State::Refused]), refund] {
        let counts = bench.desk()?.count(filter.clone()).await?;
        let listed = bench.store.list(filter, Page::first(100)).await?.len() as u64;
        agree &= counts.iter().map(|(_, count)| count).sum::<u64>() == listed;
        let counts: Vec<String> = counts.iter().map(|(state, count)| format!("{count} {state}")).collect();
        lines.push(counts.join(", "));
    }
    lines.push(format!("every list has its count {agree}"));
    Ok(lines)
}

async fn found(bench: &Bench) -> Lines {
    bench.write(Write::Create(new_run("a"))).await?;
    with_questions(bench, "b", &[1]).await?;
    let at_charge = saga_model::decide::RunSummary {
        step: Some("charge".to_owned()),
        error: Some("Card Refused \u{c4}".to_owned()),
        ..head_in(State::Running)
    };
    bench.write(Write::Create(NewRun { head: at_charge, ..new_run("c") })).await?;
    bench.pass(2).await;
    let later = bench.store.now().await?;
    let definition = DefinitionRow { version: 2, ..definition() };
    bench.write(Write::Create(NewRun { definition, ..new_run("d") })).await?;
    let (all, named) = (RunFilter::default, |name: &str| Some(name.to_owned()));
    let asked = [
        ("key b", RunFilter { key: named("b"), ..all() }),
        ("step charge", RunFilter { step: named("charge"), ..all() }),
        ("words", RunFilter { text: named("Refused"), ..all() }),
        ("capitals", RunFilter { text: named("card REFUSED"), ..all() }),
        ("a letter of no alphabet", RunFilter { text: named("refused \u{e4}"), ..all() }),
        ("version 2", RunFilter { version: Some(2), ..all() }),
        ("from then on", RunFilter { created_from: Some(later), ..all() }),
        ("before", RunFilter { created_before: Some(later), ..all() }),
        ("still", RunFilter { still_since: Some(later), ..all() }),
        ("asked why", RunFilter { reason: Some(Reason::UndoFailed), ..all() }),
        ("reference", RunFilter { reference: named("ch_1"), ..all() }),
        (
            "all at once",
            RunFilter {
                states: vec![State::Running],
                saga: named("approval"),
                tenant: named(""),
                key: named("c"),
                step: named("charge"),
                text: named("card"),
                created_before: Some(later),
                ..all()
            },
        ),
    ];
    let mut lines = Vec::new();
    for (name, filter) in asked {
        let rows = bench.store.list(filter, Page::first(100)).await?;
        let keys: Vec<String> = rows.into_iter().map(|row| row.key).collect();
        lines.push(format!("{name}: {}", keys.join(" ")));
    }
    Ok(lines)
}

async fn pause(bench: &Bench) -> Lines {
    let (saga, version) = ("approval".to_owned(), 1);
    let (pause, resume) = (Change::Pause { saga: saga.clone(), version }, Change::Resume { saga, version });
    let mut lines = vec![
        act(bench, pause.clone(), deed("pause", None)).await?,
        act(bench, pause, AuditRecord { why: "again".to_owned(), ..deed("pause", None) }).await?,
    ];
    let paused = bench.store.paused().await?;
    let first = paused.iter().filter(|paused| paused.why == "too late");
    lines.extend(first.map(|paused| format!("{} v{} by {}", paused.saga, paused.version, paused.by)));
    lines.push(act(bench, resume.clone(), deed("resume", None)).await?);
    lines.push(act(bench, resume, deed("resume", None)).await?);
    lines.push(if bench.store.paused().await?.is_empty() { "nothing paused" } else { "paused" }.to_owned());
    Ok(lines)
}

async fn machines(bench: &Bench) -> Lines {
    bench.write(Write::Create(new_run("a"))).await?;
    bench.ended("b").await?;
    let second = DefinitionRow { version: 2, ..definition() };
    bench.store.describe(vec![(second, "other".to_owned()), (definition(), "one".to_owned())]).await?;
    bench.store.describe(vec![(definition(), "two".to_owned())]).await?;
    let rows = bench.desk()?.machines().await?;
    let line = |row: &saga_store::DescriptionRow| {
        format!("{} v{}: {}, {} open", row.definition.saga, row.definition.version, row.machine, row.open)
    };
    let mut lines: Vec<String> = rows.iter().map(line).collect();
    // A store may only have the list.
    let one = bench.store.described(&definition()).await?;
    lines.push(format!("one by itself {}", one.is_none_or(|text| text == "two")));
    Ok(lines)
}

fn progress(row: &BatchRow) -> String {
    let stopped = row.stopped.as_ref().map_or_else(String::new, |(by, _)| format!(", stopped by {by}"));
    format!("{} done, {} refused, {} left{stopped}", row.done, row.refused, row.left())
}

async fn batch(bench: &Bench) -> Lines {
    let (a, b, c) = (bench.resting("a").await?, bench.ended("b").await?, bench.resting("c").await?);
    let frozen = NewBatch {
        batch: Uuid::now_v7(),
        what: "\"cancel\"".to_owned(),
        items: vec![(a, None), (b, Some(1)), (c, None)],
    };
    let batch = frozen.batch;
    let part_of = |action: &str, run| AuditRecord { batch: Some(batch), ..deed(action, run) };
    let desk = bench.desk()?;
    let row = async || Ok::<_, StoreError>(desk.batch(batch).await?);
    act(bench, Change::Freeze(frozen.clone()), part_of("batch", None)).await?;
    let mut lines: Vec<String> = row().await?.iter().map(progress).collect();
    act(bench, cancel(a), part_of("cancel", Some(a))).await?;
    act(bench, cancel(b), part_of("cancel", Some(b))).await?;
    lines.extend(row().await?.iter().map(progress));
    act(bench, Change::Stop(batch), part_of("stop", None)).await?;
    lines.extend(row().await?.iter().map(progress));
    let second = NewBatch { batch: Uuid::now_v7(), items: Vec::new(), ..frozen.clone() };
    act(bench, Change::Freeze(second.clone()), deed("batch", None)).await?;
    let listed: Vec<NewBatch> = desk.batches(Page::first(9)).await?.into_iter().map(|row| row.frozen).collect();
    lines.push(format!("newest first {}", listed == [second, frozen]));
    lines.push(act(bench, Change::Stop(Uuid::nil()), deed("stop", None)).await?);
    lines.extend(desk.batch(Uuid::nil()).await?.is_none().then(|| "none".to_owned()));
    Ok(lines)
}

async fn once(bench: &Bench) -> Lines {
    let (a, b) = (bench.resting("a").await?, bench.ended("b").await?);
    let batch = Uuid::now_v7();
    let frozen = NewBatch { batch, what: String::new(), items: vec![(a, None), (b, None)] };
    act(bench, Change::Freeze(frozen), deed("batch", None)).await?;
    let mut lines = Vec::new();
    for run in [a, a, b, b] {
        lines.push(act(bench, cancel(run), AuditRecord { batch: Some(batch), ..deed("cancel", Some(run)) }).await?);
    }
    let entries = record(bench).await?.len() - 1;
    let row = bench.desk()?.batch(batch).await?;
    lines.extend(row.iter().map(|row| format!("{entries} entries, {}", progress(row))));
    Ok(lines)
}

async fn purge(bench: &Bench) -> Lines {
    let a = bench.leased("a", "w0").await?;
    let last = Append {
        reviews: vec![ReviewChange::Open(Box::new(question(1)))],
        head: head_in(State::Completed),
        ..append(a, 1)
    };
    bench.write(Write::Append(last)).await?;
    let (b, _, d) = (bench.ended("b").await?, bench.resting("c").await?, bench.ended("d").await?);
    bench.write(Write::Create(new_run("e"))).await?;
    let keys = [(a, "a"), (b, "b"), (d, "d")];
    bench.pass(10).await;
    bench.ended("f").await?;
    let mut lines = Vec::new();
    for limit in [2, 9, 9] {
        let purge = Change::Purge { ended_for: bench.ticks(5), limit };
        let gone = match bench.desk()?.act(purge, deed("purge", None)).await? {
            Ok(Changed::Purged(runs)) => runs,
            _ => Vec::new(),
        };
        let named = |run: &RunId| keys.iter().find(|(known, _)| known == run).map_or("?", |(_, key)| *key);
        lines.push(gone.iter().map(named).collect::<Vec<_>>().join(" "));
    }
    let left = bench.store.list(RunFilter { created_before: None, ..RunFilter::default() }, Page::first(9)).await?;
    let open: Vec<&str> = left.iter().map(|row| row.state.name()).filter(|state| *state != "completed").collect();
    let mut open = open;
    open.sort_unstable_by(|left, right| right.cmp(left));
    lines.push(open.join(" "));
    let (entries, asked) = (bench.store.journal(a, 0, 9).await?, bench.store.reviews(false, Page::first(9)).await?);
    let head = bench.head(a).await?;
    lines.push(format!("a: {head}, {} entries, {} questions", entries.len(), asked.len()));
    lines.push(format!("the key is free: {}", bench.write(Write::Create(new_run("a"))).await?));
    lines.push(format!("the record stays: {} entries", record(bench).await?.len()));
    Ok(lines)
}

async fn begin(bench: &Bench) -> Lines {
    let (first, second) = (new_run("a"), new_run("a"));
    let run = first.run;
    Ok(vec![
        act(bench, Change::Begin(Box::new(first)), deed("adopt", Some(run))).await?,
        bench.head(run).await?,
        act(bench, Change::Begin(Box::new(second)), deed("adopt", Some(run))).await?,
        record(bench).await?.join("; "),
    ])
}

async fn exact(bench: &Bench) -> Lines {
    let odd = "a\u{0}b \\u0000 \u{1F980} 'x' \"y\" 18446744073709551615";
    let run = with_questions(bench, "a", &[1]).await?;
    let proposal = Proposal {
        by: "anna".to_owned(),
        at: Timestamp(0),
        action: Action::MarkApplied,
        note: odd.to_owned(),
        body: odd.as_bytes().to_vec(),
    };
    let change = Change::Propose { run, review: 1, proposal: proposal.clone() };
    act(bench, change, AuditRecord { detail: odd.to_owned(), ..deed("propose", Some(run)) }).await?;
    act(bench, assigned(run, 1, Some(odd)), deed("assign", Some(run))).await?;
    let rows = bench.desk()?.questions(ReviewFilter::default(), Page::first(9)).await?;
    let kept = |row: &ListedReview| {
        row.assignee.as_deref() == Some(odd)
            && row.proposal.as_ref().is_some_and(|kept| Proposal { at: Timestamp(0), ..kept.clone() } == proposal)
    };
    let details = bench.desk()?.audit(AuditFilter::default(), 0, 1).await?;
    Ok(vec![
        rows.iter().all(kept).to_string(),
        details.iter().all(|entry| entry.recorded.deed.detail == odd).to_string(),
    ])
}
