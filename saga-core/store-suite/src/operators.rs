//! Operator actions and queries. Every action is committed together with its audit record.

use super::bench::{Bench, Lines, Result};
use super::format::join;
use super::requests::{
    append, audit_record, definition, head_in, new_run, post, review_opening, transition, worker_id,
};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::{Action, Reason};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{Actor, ActorKind, AuditEntry, AuditFilter, AuditRecord};
use saga_store::{
    Append, BatchRow, Change, Changed, ClaimFigures, DefinitionRow, DescriptionRow, InboxKind, InboxPost, ListedReview,
    NewBatch, NewRun, Page, Proposal, QuarantineDecision, ReviewChange, ReviewFilter, ReviewRow, RunFilter, Write,
};
use std::time::Duration;
use uuid::Uuid;

super::cases! {
    "an action is audited with its actor, name and reason", audited =>
        ["done", "posted", "1 anna cancel: too late", "cancel requested true"];
    "a refused action is audited and changes nothing else", refused =>
        ["already completed", "1 anna cancel: too late, refused", "completed length 2 fence 1 free never due claims 0"];
    "an action that the caller has already refused is audited", refused_by_caller =>
        ["done", "1 anna cancel: too late, refused"];
    "each audit record is chained to the hash of the previous one", chain =>
        ["1 true 2 true 3 true", "texts unchanged true"];
    "audit records can be filtered by run, batch, actor and action, and paged in both directions", audit_filters =>
        ["all 1 2 3 4", "of the run 1 3", "of the batch 3", "by bert 4", "notes 1 4", "after 2: 3 4", "one 1",
         "newest first 4 3 2 1", "newest note before 4: 1"];
    "an audit record with an empty actor or an oversized reason is refused and not stored", limits =>
        ["an actor: bad text", "the reason: 8193 bytes over 8192", "0 audit records"];
    "a decision is refused if the journal has grown since the operator read it", stale_decision =>
        ["wrong length 1, found 2", "done", "1 requested by anna"];
    "an operator's second decision on a review is refused with the author of the first", second_decision =>
        ["done", "review 1 already requested by anna"];
    "a review can be assigned, reassigned and unassigned", assign =>
        ["done", "1 for ops with bert", "done", "1 for ops with carl", "done", "1 for ops", "review 2 not open",
         "no such run"];
    "a review with a pending decision can be assigned", assign_decided => ["done", "done", "1 for ops with bert"];
    "a review has at most one proposal at a time", propose =>
        ["done", "1 for ops, abandon proposed by anna", "review 1 already requested by anna", "done", "1 for ops",
         "review 1 has nothing proposed", "done"];
    "an assignee or a proposal takes its own review, until it is removed", taken =>
        ["assigned true", "others as before true", "unassigned as before true", "proposed true",
         "withdrawn as before true"];
    "a decision removes its review's proposal", decided =>
        ["done", "done", "1 for ops", "review 1 already requested by anna"];
    "a quarantine review loses its assignee when it is reopened", quarantined_again =>
        ["done", "0 for editors with bert", "0 for editors"];
    "reviews can be filtered by state, run, saga, owner, reason and assignee", review_filters =>
        ["open 1 2", "with settled 0 1 2", "of the run 1 2", "none of refund", "for boss 2", "as undo_failed 1 2",
         "with bert 1"];
    "counts agree with lists", counted =>
        ["2 running, 1 waiting, 1 completed", "1 waiting", "", "every count equals its list's length true"];
    "runs can be filtered by key, step, text, version, time, reason and reference", run_filters =>
        ["key b: b", "step charge: c", "text: c", "ASCII case is ignored: c", "non-ASCII case matters: ",
         "version 2: d", "created from: d", "created before: c b a", "unchanged since: c b a", "review reason: b",
         "reference: b", "all conditions: c"];
    "pausing and resuming a saga are idempotent", pause =>
        ["done", "done", "approval v1 by anna", "done", "done", "nothing paused"];
    "the latest description of each definition is listed with its number of open runs", descriptions =>
        ["approval v1: two, 1 open", "approval v2: other, 0 open", "single lookup agrees true"];
    "a batch counts its done, refused and remaining items, and its ID cannot be reused", batch =>
        ["0 done, 0 refused, 3 left", "1 done, 1 refused, 1 left", "1 done, 1 refused, 0 left, stopped by anna",
         "rejected", "newest first true", "rejected", "no such batch"];
    "a batch's action on a run is performed and audited only once", batch_item_once =>
        ["done", "done", "already completed", "rejected", "2 audit records, 1 done, 1 refused, 0 left"];
    #[clock] "a purge removes only runs that ended long enough ago, oldest first, with their data", purge =>
        ["a b", "d", "", "waiting running", "a: no run, 0 entries, 0 reviews", "the key is free: created",
         "the audit log stays: 3 records"];
    "a run that an operator starts is due, and cannot be started twice", start =>
        ["done", "running length 1 fence 0 free due claims 0", "key taken, other beginning",
         "1 anna adopt: too late; 2 anna adopt: too late, refused"];
    "a worker is listed with the claim figures that it reported last", claim_figures =>
        ["taken over 0, waited 0ns", "taken over 3, waited 1.000002s", "taken over 4, waited 0ns",
         "taken over 4, waited 0ns"];
    "proposals, assignees and audit details are stored exactly", exact =>
        ["proposal and assignee true", "audit detail true"];
}

/// Returns one line per audit record.
async fn audit_log(bench: &Bench) -> Lines {
    let describe = |AuditEntry { recorded, .. }: &AuditEntry| {
        let AuditRecord { actor, action, why, .. } = &recorded.deed;
        let refused = if recorded.refused.is_some() { ", refused" } else { "" };
        format!("{} {} {action}: {why}{refused}", recorded.number, actor.id)
    };
    Ok(bench.operators()?.audit(AuditFilter::default(), 0, 100).await?.iter().map(describe).collect())
}

/// Describes the open reviews, with their assignees and proposals.
async fn open_reviews(bench: &Bench) -> Result<String> {
    let describe = |row: &ListedReview| {
        let with = row.assignee.as_ref().map_or_else(String::new, |assignee| format!(" with {assignee}"));
        let proposed = |proposal: &Proposal| format!(", {} proposed by {}", proposal.action, proposal.by);
        let proposed = row.proposal.as_ref().map_or_else(String::new, proposed);
        format!("{} for {}{with}{proposed}", row.review.review, row.review.owner)
    };
    let rows = bench.operators()?.questions(ReviewFilter::default(), Page::first(100)).await?;
    Ok(join(rows.iter().map(describe), "; "))
}

fn cancel(run: RunId) -> Change {
    Change::Post(post(run, InboxKind::Cancel))
}

fn decision(run: RunId, review: u32) -> Change {
    Change::Post(post(run, InboxKind::Decision { review }))
}

async fn audited(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let mut lines = vec![bench.act(cancel(run), audit_record("cancel", Some(run))).await?];
    let inbox = bench.store.inbox(run, 0, 10).await?;
    lines.push(if inbox.len() == 1 { "posted" } else { "not posted" }.to_owned());
    lines.extend(audit_log(bench).await?);
    let cancelled = bench.store.run(run).await?.is_some_and(|row| row.cancel_requested);
    lines.push(format!("cancel requested {cancelled}"));
    Ok(lines)
}

async fn refused(bench: &Bench) -> Lines {
    let run = bench.ended("a").await?;
    let mut lines = vec![bench.act(cancel(run), audit_record("cancel", Some(run))).await?];
    lines.extend(audit_log(bench).await?);
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn refused_by_caller(bench: &Bench) -> Lines {
    let mut lines =
        vec![bench.act(Change::Refuse("the role is too low".to_owned()), audit_record("cancel", None)).await?];
    lines.extend(audit_log(bench).await?);
    Ok(lines)
}

async fn chain(bench: &Bench) -> Lines {
    for why in ["one", "two\u{0}\n\"\\u0000\" \u{1F980}", "three"] {
        bench.act(Change::Record, AuditRecord { why: why.to_owned(), ..audit_record("note", None) }).await?;
    }
    let entries = bench.operators()?.audit(AuditFilter::default(), 0, 100).await?;
    let (mut before, mut links, mut exact) = (String::new(), Vec::new(), true);
    for entry in &entries {
        links.push(format!("{} {}", entry.recorded.number, entry.follows(&before)));
        exact &= AuditEntry::kept(entry.text.clone(), entry.hash.clone()).is_ok_and(|parsed| parsed == *entry);
        before.clone_from(&entry.hash);
    }
    exact &= entries.get(1).is_some_and(|entry| entry.recorded.deed.why == "two\u{0}\n\"\\u0000\" \u{1F980}");
    Ok(vec![links.join(" "), format!("texts unchanged {exact}")])
}

async fn audit_filters(bench: &Bench) -> Lines {
    let (run, batch) = (bench.suspended("a").await?, Uuid::now_v7());
    bench.act(Change::Record, audit_record("note", Some(run))).await?;
    bench.act(Change::Record, audit_record("export", None)).await?;
    bench.act(cancel(run), AuditRecord { batch: Some(batch), ..audit_record("cancel", Some(run)) }).await?;
    let bert = Actor { id: "bert".to_owned(), name: String::new(), kind: ActorKind::Key };
    bench.act(Change::Record, AuditRecord { actor: bert, ..audit_record("note", None) }).await?;
    let all = AuditFilter::default;
    let queries = [
        ("all", all(), 0, 100),
        ("of the run", AuditFilter { run: Some(run), ..all() }, 0, 100),
        ("of the batch", AuditFilter { batch: Some(batch), ..all() }, 0, 100),
        ("by bert", AuditFilter { actor: Some("bert".to_owned()), ..all() }, 0, 100),
        ("notes", AuditFilter { action: Some("note".to_owned()), ..all() }, 0, 100),
        ("after 2:", all(), 2, 100),
        ("one", all(), 0, 1),
        ("newest first", AuditFilter { newest_first: true, ..all() }, 0, 100),
        ("newest note before 4:", AuditFilter { newest_first: true, action: Some("note".to_owned()), ..all() }, 4, 1),
    ];
    let mut lines = Vec::new();
    for (name, filter, after, limit) in queries {
        let entries = bench.operators()?.audit(filter, after, limit).await?;
        lines.push(format!("{name} {}", join(entries.iter().map(|entry| entry.recorded.number), " ")));
    }
    Ok(lines)
}

async fn limits(bench: &Bench) -> Lines {
    let nobody = Actor { id: String::new(), name: String::new(), kind: ActorKind::System };
    let long = AuditRecord { why: "x".repeat(8_193), ..audit_record("note", None) };
    Ok(vec![
        bench.act(Change::Record, AuditRecord { actor: nobody, ..audit_record("note", None) }).await?,
        bench.act(Change::Record, long).await?,
        format!("{} audit records", audit_log(bench).await?.len()),
    ])
}

async fn stale_decision(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let seen = |length| AuditRecord { seen: Some(length), ..audit_record("retry", Some(run)) };
    let lines = vec![bench.act(decision(run, 1), seen(1)).await?, bench.act(decision(run, 1), seen(2)).await?];
    let rows = bench.store.reviews(true, Page::first(9)).await?;
    let requested = |row: &ReviewRow| row.requested.as_ref().map(|(by, _)| format!("1 requested by {by}"));
    Ok([lines, rows.iter().filter_map(requested).collect()].concat())
}

async fn second_decision(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let bert = Change::Post(InboxPost { by: "bert".to_owned(), ..post(run, InboxKind::Decision { review: 1 }) });
    Ok(vec![
        bench.act(decision(run, 1), audit_record("retry", Some(run))).await?,
        bench.act(bert, audit_record("retry", Some(run))).await?,
    ])
}

async fn assign_to(bench: &Bench, run: RunId, review: u32, to: Option<&str>) -> Result<String> {
    bench.act(Change::Assign { run, review, to: to.map(str::to_owned) }, audit_record("assign", Some(run))).await
}

async fn assign(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let mut lines = Vec::new();
    for to in [Some("bert"), Some("carl"), None] {
        lines.push(assign_to(bench, run, 1, to).await?);
        lines.push(open_reviews(bench).await?);
    }
    lines.push(assign_to(bench, run, 2, None).await?);
    let unknown_run = Change::Assign { run: RunId::fresh(), review: 1, to: None };
    lines.push(bench.act(unknown_run, audit_record("assign", None)).await?);
    Ok(lines)
}

async fn assign_decided(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    Ok(vec![
        bench.act(decision(run, 1), audit_record("retry", Some(run))).await?,
        assign_to(bench, run, 1, Some("bert")).await?,
        open_reviews(bench).await?,
    ])
}

fn proposal(run: RunId) -> Change {
    let body = b"\x00{}".to_vec();
    let proposal =
        Proposal { by: "anna".to_owned(), at: Timestamp(0), action: Action::Abandon, note: "gone".to_owned(), body };
    Change::Propose { run, review: 1, proposal }
}

async fn propose(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let withdrawal = Change::Withdraw { run, review: 1 };
    let record = audit_record("propose", Some(run));
    Ok(vec![
        bench.act(proposal(run), record.clone()).await?,
        open_reviews(bench).await?,
        bench.act(proposal(run), record.clone()).await?,
        bench.act(withdrawal.clone(), record.clone()).await?,
        open_reviews(bench).await?,
        bench.act(withdrawal, record.clone()).await?,
        bench.act(proposal(run), record).await?,
    ])
}

/// A store may count every review as taken, as the default of `Store::is_review_taken` does.
async fn taken(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1, 2]).await?;
    let other = bench.with_reviews("b", &[1]).await?;
    let is_taken = |run, review| bench.store.is_review_taken(run, review);
    let before = is_taken(run, 1).await?;
    assign_to(bench, run, 1, Some("bert")).await?;
    let mut lines = vec![format!("assigned {}", is_taken(run, 1).await?)];
    let others = [is_taken(run, 2).await?, is_taken(other, 1).await?];
    lines.push(format!("others as before {}", others == [before; 2]));
    assign_to(bench, run, 1, None).await?;
    lines.push(format!("unassigned as before {}", is_taken(run, 1).await? == before));
    bench.act(proposal(run), audit_record("propose", Some(run))).await?;
    lines.push(format!("proposed {}", is_taken(run, 1).await?));
    bench.act(Change::Withdraw { run, review: 1 }, audit_record("withdraw", Some(run))).await?;
    lines.push(format!("withdrawn as before {}", is_taken(run, 1).await? == before));
    Ok(lines)
}

async fn decided(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    Ok(vec![
        bench.act(proposal(run), audit_record("propose", Some(run))).await?,
        bench.act(decision(run, 1), audit_record("abandon", Some(run))).await?,
        open_reviews(bench).await?,
        bench.act(proposal(run), audit_record("propose", Some(run))).await?,
    ])
}

async fn quarantined_again(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let quarantine = || bench.quarantine(run, None, Reason::JournalBroken, "a gap", 1);
    quarantine().await?;
    let mut lines = vec![assign_to(bench, run, 0, Some("bert")).await?, open_reviews(bench).await?];
    bench.advance(2).await;
    let claimed = bench.claim("w2", 1).await?;
    let fence = claimed.first().map_or(0, |claimed| claimed.row.fence);
    bench.append(Append { fence, ..append(run, 1) }).await?;
    quarantine().await?;
    lines.push(open_reviews(bench).await?);
    Ok(lines)
}

async fn claim_figures(bench: &Bench) -> Lines {
    let worker = worker_id("w1");
    let mut lines = Vec::new();
    for report in [None, Some((3, Duration::from_micros(1_000_002))), Some((4, Duration::ZERO)), None] {
        match report {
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

async fn review_filters(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1, 2]).await?;
    let reviews = vec![ReviewChange::Escalate { review: 2, owner: "boss".to_owned() }];
    bench.append(Append { reviews, ..append(run, 2) }).await?;
    let other = bench.leased("b", "w1").await?;
    bench.quarantine(other, None, Reason::CrashLoop, "it crashed", 1).await?;
    bench.decide_quarantine(other, QuarantineDecision::Retry, "").await?;
    assign_to(bench, run, 1, Some("bert")).await?;
    let all = ReviewFilter::default;
    let named = |name: &str| Some(name.to_owned());
    let queries = [
        ("open", all()),
        ("with settled", ReviewFilter { settled: true, ..all() }),
        ("of the run", ReviewFilter { run: Some(run), ..all() }),
        ("none of refund", ReviewFilter { saga: named("refund"), ..all() }),
        ("for boss", ReviewFilter { owner: named("boss"), ..all() }),
        ("as undo_failed", ReviewFilter { reason: Some(Reason::UndoFailed), ..all() }),
        ("with bert", ReviewFilter { assignee: named("bert"), ..all() }),
    ];
    let mut lines = Vec::new();
    for (name, filter) in queries {
        let rows = bench.operators()?.questions(filter, Page::first(100)).await?;
        let mut numbers: Vec<String> = rows.iter().map(|row| row.review.review.to_string()).collect();
        numbers.sort();
        lines.push(format!("{name} {}", numbers.join(" ")).trim_end().to_owned());
    }
    Ok(lines)
}

async fn counted(bench: &Bench) -> Lines {
    bench.write_each(["a", "b"].map(new_run).map(Write::Create)).await?;
    bench.suspended("c").await?;
    bench.ended("d").await?;
    let in_states = |states: &[State]| RunFilter { states: states.to_vec(), ..RunFilter::default() };
    let refund = RunFilter { saga: Some("refund".to_owned()), ..RunFilter::default() };
    let (mut lines, mut agree) = (Vec::new(), true);
    for filter in [in_states(&[]), in_states(&[State::Waiting, State::Refused]), refund] {
        let counts = bench.operators()?.count(filter.clone()).await?;
        let listed = bench.store.list(filter, Page::first(100)).await?.len() as u64;
        agree &= counts.iter().map(|(_, count)| count).sum::<u64>() == listed;
        lines.push(join(counts.iter().map(|(state, count)| format!("{count} {state}")), ", "));
    }
    lines.push(format!("every count equals its list's length {agree}"));
    Ok(lines)
}

async fn run_filters(bench: &Bench) -> Lines {
    bench.create(new_run("a")).await?;
    bench.with_reviews("b", &[1]).await?;
    let at_charge = RunSummary {
        step: Some("charge".to_owned()),
        error: Some("Card Refused \u{c4}".to_owned()),
        ..head_in(State::Running)
    };
    bench.create(NewRun { head: at_charge, ..new_run("c") }).await?;
    bench.advance(2).await;
    let later = bench.store.now().await?;
    let definition = DefinitionRow { version: 2, ..definition() };
    bench.create(NewRun { definition, ..new_run("d") }).await?;
    let (all, named) = (RunFilter::default, |name: &str| Some(name.to_owned()));
    let combined = RunFilter {
        states: vec![State::Running],
        saga: named("approval"),
        tenant: named(""),
        key: named("c"),
        step: named("charge"),
        text: named("card"),
        created_before: Some(later),
        ..all()
    };
    let queries = [
        ("key b", RunFilter { key: named("b"), ..all() }),
        ("step charge", RunFilter { step: named("charge"), ..all() }),
        ("text", RunFilter { text: named("Refused"), ..all() }),
        ("ASCII case is ignored", RunFilter { text: named("card REFUSED"), ..all() }),
        ("non-ASCII case matters", RunFilter { text: named("refused \u{e4}"), ..all() }),
        ("version 2", RunFilter { version: Some(2), ..all() }),
        ("created from", RunFilter { created_from: Some(later), ..all() }),
        ("created before", RunFilter { created_before: Some(later), ..all() }),
        ("unchanged since", RunFilter { still_since: Some(later), ..all() }),
        ("review reason", RunFilter { reason: Some(Reason::UndoFailed), ..all() }),
        ("reference", RunFilter { reference: named("ch_1"), ..all() }),
        ("all conditions", combined),
    ];
    let mut lines = Vec::new();
    for (name, filter) in queries {
        lines.push(format!("{name}: {}", bench.keys(filter).await?));
    }
    Ok(lines)
}

async fn pause(bench: &Bench) -> Lines {
    let (saga, version) = ("approval".to_owned(), 1);
    let (pause, resume) = (Change::Pause { saga: saga.clone(), version }, Change::Resume { saga, version });
    let mut lines = vec![
        bench.act(pause.clone(), audit_record("pause", None)).await?,
        bench.act(pause, AuditRecord { why: "again".to_owned(), ..audit_record("pause", None) }).await?,
    ];
    let paused = bench.store.paused().await?;
    let first = paused.iter().filter(|paused| paused.why == "too late");
    lines.extend(first.map(|paused| format!("{} v{} by {}", paused.saga, paused.version, paused.by)));
    lines.push(bench.act(resume.clone(), audit_record("resume", None)).await?);
    lines.push(bench.act(resume, audit_record("resume", None)).await?);
    lines.push(if bench.store.paused().await?.is_empty() { "nothing paused" } else { "paused" }.to_owned());
    Ok(lines)
}

async fn descriptions(bench: &Bench) -> Lines {
    bench.create(new_run("a")).await?;
    bench.ended("b").await?;
    let second = DefinitionRow { version: 2, ..definition() };
    bench.store.describe(vec![(second, "other".to_owned()), (definition(), "one".to_owned())]).await?;
    bench.store.describe(vec![(definition(), "two".to_owned())]).await?;
    let rows = bench.operators()?.machines().await?;
    let line = |row: &DescriptionRow| {
        format!("{} v{}: {}, {} open", row.definition.saga, row.definition.version, row.machine, row.open)
    };
    let mut lines: Vec<String> = rows.iter().map(line).collect();
    // The lookup is optional: a store may offer only the list.
    let one = bench.store.described(&definition()).await?;
    lines.push(format!("single lookup agrees {}", one.is_none_or(|description| description == "two")));
    Ok(lines)
}

fn progress(row: &BatchRow) -> String {
    let stopped = row.stopped.as_ref().map_or_else(String::new, |(by, _)| format!(", stopped by {by}"));
    format!("{} done, {} refused, {} left{stopped}", row.done, row.refused, row.left())
}

async fn batch(bench: &Bench) -> Lines {
    let (a, b, c) = (bench.suspended("a").await?, bench.ended("b").await?, bench.suspended("c").await?);
    let batch = Uuid::now_v7();
    let new = NewBatch { batch, what: "\"cancel\"".to_owned(), items: vec![(a, None), (b, Some(1)), (c, None)] };
    let part_of = |action: &str, run| AuditRecord { batch: Some(batch), ..audit_record(action, run) };
    let store = bench.operators()?;
    let row = || store.batch(batch);
    bench.act(Change::Freeze(new.clone()), part_of("batch", None)).await?;
    let mut lines: Vec<String> = row().await?.iter().map(progress).collect();
    bench.act(cancel(a), part_of("cancel", Some(a))).await?;
    bench.act(cancel(b), part_of("cancel", Some(b))).await?;
    lines.extend(row().await?.iter().map(progress));
    bench.act(Change::Stop(batch), part_of("stop", None)).await?;
    lines.extend(row().await?.iter().map(progress));
    let second = NewBatch { batch: Uuid::now_v7(), items: Vec::new(), ..new.clone() };
    bench.act(Change::Freeze(second.clone()), audit_record("batch", None)).await?;
    lines.push(bench.act(Change::Freeze(NewBatch { batch, ..second.clone() }), audit_record("batch", None)).await?);
    let listed: Vec<NewBatch> = store.batches(Page::first(9)).await?.into_iter().map(|row| row.frozen).collect();
    lines.push(format!("newest first {}", listed == [second, new]));
    lines.push(bench.act(Change::Stop(Uuid::nil()), audit_record("stop", None)).await?);
    lines.extend(store.batch(Uuid::nil()).await?.is_none().then(|| "no such batch".to_owned()));
    Ok(lines)
}

async fn batch_item_once(bench: &Bench) -> Lines {
    let (a, b) = (bench.suspended("a").await?, bench.ended("b").await?);
    let batch = Uuid::now_v7();
    let new = NewBatch { batch, what: String::new(), items: vec![(a, None), (b, None)] };
    bench.act(Change::Freeze(new), audit_record("batch", None)).await?;
    let mut lines = Vec::new();
    for run in [a, a, b, b] {
        lines.push(
            bench.act(cancel(run), AuditRecord { batch: Some(batch), ..audit_record("cancel", Some(run)) }).await?,
        );
    }
    let records = audit_log(bench).await?.len() - 1;
    let row = bench.operators()?.batch(batch).await?;
    lines.extend(row.iter().map(|row| format!("{records} audit records, {}", progress(row))));
    Ok(lines)
}

async fn purge(bench: &Bench) -> Lines {
    let a = bench.leased("a", "w0").await?;
    bench.append(Append { reviews: vec![review_opening(1)], ..transition(a, State::Completed) }).await?;
    let (b, _, d) = (bench.ended("b").await?, bench.suspended("c").await?, bench.ended("d").await?);
    bench.create(new_run("e")).await?;
    let keys = [(a, "a"), (b, "b"), (d, "d")];
    bench.advance(10).await;
    bench.ended("f").await?;
    let mut lines = Vec::new();
    for limit in [2, 9, 9] {
        let purge = Change::Purge { ended_for: bench.ticks(5), limit };
        let purged = match bench.operators()?.act(purge, audit_record("purge", None)).await? {
            Ok(Changed::Purged(runs)) => runs,
            _ => Vec::new(),
        };
        let key_of = |run: &RunId| keys.iter().find(|(known, _)| known == run).map_or("?", |(_, key)| *key);
        lines.push(join(purged.iter().map(key_of), " "));
    }
    let left = bench.store.list(RunFilter::default(), Page::first(9)).await?;
    let mut open: Vec<&str> = left.iter().map(|row| row.state.name()).filter(|state| *state != "completed").collect();
    open.sort_unstable_by(|left, right| right.cmp(left));
    lines.push(open.join(" "));
    let (entries, reviews) = (bench.store.journal(a, 0, 9).await?, bench.store.reviews(false, Page::first(9)).await?);
    lines.push(format!("a: {}, {} entries, {} reviews", bench.summary(a).await?, entries.len(), reviews.len()));
    lines.push(format!("the key is free: {}", bench.create(new_run("a")).await?));
    lines.push(format!("the audit log stays: {} records", audit_log(bench).await?.len()));
    Ok(lines)
}

async fn start(bench: &Bench) -> Lines {
    let (first, second) = (new_run("a"), new_run("a"));
    let run = first.run;
    Ok(vec![
        bench.act(Change::Begin(Box::new(first)), audit_record("adopt", Some(run))).await?,
        bench.summary(run).await?,
        bench.act(Change::Begin(Box::new(second)), audit_record("adopt", Some(run))).await?,
        audit_log(bench).await?.join("; "),
    ])
}

async fn exact(bench: &Bench) -> Lines {
    let text = "a\u{0}b \\u0000 \u{1F980} 'x' \"y\" 18446744073709551615";
    let run = bench.with_reviews("a", &[1]).await?;
    let proposal = Proposal {
        by: "anna".to_owned(),
        at: Timestamp(0),
        action: Action::MarkApplied,
        note: text.to_owned(),
        body: text.as_bytes().to_vec(),
    };
    let change = Change::Propose { run, review: 1, proposal: proposal.clone() };
    bench.act(change, AuditRecord { detail: text.to_owned(), ..audit_record("propose", Some(run)) }).await?;
    assign_to(bench, run, 1, Some(text)).await?;
    let rows = bench.operators()?.questions(ReviewFilter::default(), Page::first(9)).await?;
    let is_exact = |row: &ListedReview| {
        row.assignee.as_deref() == Some(text)
            && row.proposal.as_ref().is_some_and(|stored| Proposal { at: Timestamp(0), ..stored.clone() } == proposal)
    };
    let details = bench.operators()?.audit(AuditFilter::default(), 0, 1).await?;
    Ok(vec![
        format!("proposal and assignee {}", rows.first().is_some_and(is_exact)),
        format!("audit detail {}", details.first().is_some_and(|entry| entry.recorded.deed.detail == text)),
    ])
}
