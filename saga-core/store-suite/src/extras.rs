//! Claims and register changes that are part of a write, and the reads that save round trips. Every store that is built
//! on the kernel supports them.

use super::bench::{Bench, LEASE, Lines, Result};
use super::format::{self, join};
use super::requests::{append, entry, head_in, new_run, signal, transition, worker_id};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{Operation, Outcome};
use saga_store::{
    Append, Delivery, DirectClaim, Extras, NewRun, PausedRow, RegisterChange, RelatedWrite, TenantLimits, Write,
};
use std::collections::BTreeSet;

super::cases! {
    "a child is leased in the commit that starts it", claims_child =>
        ["appended; claimed with fence 1, 1 entries, items []", "running length 1 fence 1 leased due later claims 1",
         "nothing claimed"];
    "a suspended run is leased in the commit of its signal", claims_recipient =>
        ["posted 1; claimed with fence 2, 0 entries, items [1]", "posted 2; held, 0 entries, items [2]", "posted 3",
         "waiting length 2 fence 2 leased due later claims 1 inbox 3 signals 3"];
    "a write claims no run that is paused, limited, quarantined, ended or beyond its capacity", unclaimable =>
        ["posted 1", "posted 1", "posted 1", "already completed", "posted 2", "3 claimable"];
    "a register is added only with a new run, and only if no name starts with its name", adds_register =>
        ["created", "rejected", "existing a", "rejected", "no run", "~k=a ~q 1=waiter"];
    "only one of several concurrent writes adds a register", concurrent_registers => ["1 created, 1 runs"];
    "a register is deleted only with an accepted write, and only if it has the value", deletes_register =>
        ["wrong length 7, found 1", "~k=a", "appended", "~k=a", "appended", ""];
    "each write of a batch adds or deletes its own register", batched_registers =>
        ["created, created, rejected, rejected, appended, wrong length 7, found 1", "~b=b ~c=c ~d=d"];
    "a register that one batch adds and then deletes is gone", short_lived_register => ["2 accepted", ""];
    "`recent_open_runs` returns a saga's new open runs, whether it has few or many", recent_open_runs =>
        ["b c", "", "", "302"];
    "`last_entries` returns each run's last entry and its error", last_entries => ["3 last Some(\"no\")", "2 {} None"];
}

/// Sorts after the names that other cases use.
const PREFIX: &str = "~";

fn claim(bench: &Bench, worker: &str, run: RunId) -> DirectClaim {
    let (worker, lease) = (worker_id(worker), bench.ticks(LEASE));
    DirectClaim { worker, lease, runs: vec![run], capacity: 1, limits: TenantLimits::none(), paused: Vec::new() }
}

fn describe(Delivery { claimed, journal, items, .. }: &Delivery) -> String {
    let lease =
        claimed.as_ref().map_or("held".to_owned(), |claimed| format!("claimed with fence {}", claimed.row.fence));
    format!("; {lease}, {} entries, items [{}]", journal.len(), join(items.iter().map(|item| item.number), ", "))
}

async fn commit(bench: &Bench, write: Write, extras: Extras) -> Result<String> {
    let Some(store) = bench.store.operations() else { return Ok(String::new()) };
    let results = store.commit_operations(vec![Operation::with_extras(write, extras)]).await?;
    let describe = |result: std::result::Result<Outcome, _>| match result {
        Ok(Outcome::Delivered(written, deliveries)) => {
            format::written(&Ok(written)) + &join(deliveries.iter().map(describe), "")
        }
        other => format::written(&other.and_then(Outcome::into_written)),
    };
    Ok(join(results.into_iter().map(describe), "\n"))
}

async fn claiming(bench: &Bench, write: Write, claim: DirectClaim) -> Result<String> {
    commit(bench, write, Extras { claim: Some(claim), register: None }).await
}

async fn claims_child(bench: &Bench) -> Lines {
    let (parent, child) = (bench.leased("a", "w1").await?, new_run("b"));
    let run = child.run;
    let begin = Append { relatives: vec![RelatedWrite::Begin(Box::new(child))], ..append(parent, 1) };
    let started = claiming(bench, Write::Append(begin), claim(bench, "w1", run)).await?;
    Ok(vec![started, bench.summary(run).await?, bench.claim_all("w2").await?])
}

async fn claims_recipient(bench: &Bench) -> Lines {
    let (run, mut lines) = (bench.suspended("a").await?, Vec::new());
    for worker in ["w1", "w1", "w2"] {
        lines.push(claiming(bench, Write::Post(signal(run)), claim(bench, worker, run)).await?);
    }
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn unclaimable(bench: &Bench) -> Lines {
    let (paused, quarantined) = (bench.suspended("a").await?, bench.suspended("b").await?);
    let (limited, ended) =
        (bench.insert(NewRun { tenant: "t".to_owned(), ..new_run("c") }).await?, bench.ended("d").await?);
    bench.quarantine(quarantined, None, Reason::JournalBroken, "broken", 9).await?;
    let (by, why, at) = ("anna".to_owned(), "a test".to_owned(), bench.store.now().await?);
    let pause = PausedRow { saga: "approval".to_owned(), version: 1, by, why, at };
    let mut lines = Vec::new();
    for claim in [
        DirectClaim { paused: vec![pause], ..claim(bench, "w1", paused) },
        DirectClaim { limits: TenantLimits::each(9), ..claim(bench, "w1", limited) },
        claim(bench, "w1", quarantined),
        claim(bench, "w1", ended),
        DirectClaim { capacity: 0, ..claim(bench, "w1", paused) },
    ] {
        lines.push(claiming(bench, Write::Post(signal(claim.runs[0])), claim).await?);
    }
    lines.push(format!("{} claimable", bench.claim("w2", 9).await?.len()));
    Ok(lines)
}

async fn add(bench: &Bench, new: NewRun, name: &str) -> Result<String> {
    let register = Some(RegisterChange::Add { name: name.to_owned(), value: new.key.clone() });
    commit(bench, Write::Create(new), Extras { claim: None, register }).await
}

async fn registers(bench: &Bench) -> Result<String> {
    let Some(registers) = bench.store.registers() else { return Ok(String::new()) };
    Ok(join(registers.registers_from(PREFIX, 9).await?.iter().map(|(name, value)| format!("{name}={value}")), " "))
}

/// Deletes the case's registers, for tests that reuse one database and do not clear them.
async fn clean_up(bench: &Bench, lines: Vec<String>) -> Lines {
    let Some(registers) = bench.store.registers() else { return Ok(lines) };
    for (name, value) in registers.registers_from(PREFIX, 9).await? {
        registers.swap_register(&name, Some(value), None).await?;
    }
    Ok(lines)
}

async fn adds_register(bench: &Bench) -> Lines {
    if let Some(registers) = bench.store.registers() {
        registers.swap_register("~q 1", None, Some("waiter".to_owned())).await?;
    }
    let refused = new_run("b");
    let lines = vec![
        add(bench, new_run("a"), "~k").await?,
        add(bench, refused.clone(), "~k").await?,
        add(bench, new_run("a"), "~l").await?,
        add(bench, refused.clone(), "~q").await?,
        bench.summary(refused.run).await?,
        registers(bench).await?,
    ];
    clean_up(bench, lines).await
}

async fn concurrent_registers(bench: &Bench) -> Lines {
    let start = |bench: Bench, number: u32| async move { add(&bench, new_run(&number.to_string()), "~k").await };
    let created = bench.concurrently(8, start).await?.into_iter().filter(|result| result == "created").count();
    clean_up(bench, vec![format!("{created} created, {}", bench.run_count().await?)]).await
}

async fn deletes_register(bench: &Bench) -> Lines {
    let (new, mut lines) = (bench.new_leased("a", "w1", LEASE), Vec::new());
    let run = new.run;
    add(bench, new, "~k").await?;
    for (length, value) in [(7, "a"), (1, "b"), (2, "a")] {
        let register = Some(RegisterChange::Delete { name: "~k".to_owned(), value: value.to_owned() });
        lines.push(commit(bench, Write::Append(append(run, length)), Extras { claim: None, register }).await?);
        lines.push(registers(bench).await?);
    }
    Ok(lines)
}

async fn batched_registers(bench: &Bench) -> Lines {
    let Some(store) = bench.store.operations() else { return Ok(Vec::new()) };
    let [a, b] = ["a", "b"].map(|key| bench.new_leased(key, "w1", LEASE));
    let with = |write, change| Operation::with_extras(write, Extras { claim: None, register: Some(change) });
    let create = |key: &str, name: &str| {
        with(Write::Create(new_run(key)), RegisterChange::Add { name: name.to_owned(), value: key.to_owned() })
    };
    let end = |new: &NewRun, length| {
        let change = RegisterChange::Delete { name: format!("~{}", new.key), value: new.key.clone() };
        with(Write::Append(append(new.run, length)), change)
    };
    let batch = vec![create("c", "~c"), create("d", "~d"), create("e", "~d"), create("f", "~"), end(&a, 1), end(&b, 7)];
    add(bench, a, "~a").await?;
    add(bench, b, "~b").await?;
    let results = store.commit_operations(batch).await?;
    let results =
        join(results.into_iter().map(|result| format::written(&result.and_then(Outcome::into_written))), ", ");
    clean_up(bench, vec![results, registers(bench).await?]).await
}

async fn short_lived_register(bench: &Bench) -> Lines {
    let Some(store) = bench.store.operations() else { return Ok(Vec::new()) };
    let (new, name, value) = (bench.new_leased("a", "w1", LEASE), format!("{PREFIX}k"), "a".to_owned());
    let with = |write, change| Operation::with_extras(write, Extras { claim: None, register: Some(change) });
    let delete =
        with(Write::Append(append(new.run, 1)), RegisterChange::Delete { name: name.clone(), value: value.clone() });
    let results =
        store.commit_operations(vec![with(Write::Create(new), RegisterChange::Add { name, value }), delete]).await?;
    clean_up(bench, vec![format!("{} accepted", results.iter().flatten().count()), registers(bench).await?]).await
}

async fn recent_open_runs(bench: &Bench) -> Lines {
    let first = bench.insert(new_run("b")).await?;
    bench.suspended("c").await?;
    bench.ended("d").await?;
    let created = bench.store.run(first).await?.map_or(Timestamp(0), |row| row.created);
    let keys = async |saga: &str, from| {
        let rows = bench.store.recent_open_runs(saga.to_owned(), from).await?;
        Result::Ok(BTreeSet::from_iter(rows.into_iter().map(|row| row.key)))
    };
    let later = Timestamp(bench.store.now().await?.0 + 1);
    let few = [keys("approval", created).await?, keys("other", created).await?, keys("approval", later).await?];
    bench.store.commit((0..300).map(|number| Write::Create(new_run(&number.to_string()))).collect()).await?;
    let many = keys("approval", created).await?.len().to_string();
    Ok(few.iter().map(|keys| join(keys, " ")).chain([many]).collect())
}

async fn last_entries(bench: &Bench) -> Lines {
    let (refused, completed) = (bench.leased("a", "w1").await?, bench.ended("b").await?);
    let head = RunSummary { error: Some("no".to_owned()), ..head_in(State::Refused) };
    bench
        .append(Append { entries: vec![entry("{}"), entry("last")], head, ..transition(refused, State::Refused) })
        .await?;
    let mut found = bench.store.last_entries(vec![completed, RunId::fresh(), refused]).await?;
    found.sort_by_key(|(run, ..)| *run != refused);
    let describe = |(_, entry, error): &(_, saga_store::StoredEntry, _)| {
        format!("{} {} {error:?}", entry.sequence, String::from_utf8_lossy(&entry.body))
    };
    Ok(found.iter().map(describe).collect())
}
