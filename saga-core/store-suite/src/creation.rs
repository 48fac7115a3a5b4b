//! Creating runs: the stored state, and conflicts of keys and IDs.

use super::bench::{Bench, LEASE, Lines};
use super::requests::{definition, head_in, new_run};
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, Due, LeaseAction, NewRun};

super::cases! {
    "a new run is found by its ID and by its key", is_found =>
        ["created", "running length 1 fence 0 free due claims 0", "found true", "started 1",
         "unknown key found false, unknown ID found false"];
    "the same key with the same input returns the existing run", same_key =>
        ["created", "existing order-1", "running length 1 fence 0 free due claims 0", "no run"];
    "the same key with another input is a conflict", create_twice(|run| run.input_digest = "another".to_owned()) =>
        ["created", "key taken, other input"];
    "the same key with another version is a conflict", other_version => ["created", "key taken, other version"];
    "a key conflict names the saga if that differs, whatever else does", other_saga =>
        ["created", "key taken, other saga", "1 runs"];
    "the same key with another fingerprint is not a conflict",
        create_twice(|run| run.definition.fingerprint = Fingerprint(1)) => ["created", "existing order-1"];
    "a second run with the same ID is rejected", same_id =>
        ["created", "rejected", "found false", "running length 1 fence 0 free due claims 0"];
    "a run can be created with a lease", created_claimed =>
        ["created", "running length 1 fence 1 leased due later claims 1", "nothing claimed"];
    "a run can be created with a later due time", created_for_later =>
        ["created", "nothing claimed", "claimed order-1 fence 1"];
    "a run can be created suspended", created_waiting =>
        ["created", "waiting length 1 fence 0 free never due claims 0", "nothing claimed"];
    "a run that is created with `Keep` but without a lease is due immediately",
        create(NewRun { then: LeaseAction::Keep, ..new_run("order-1") }) =>
        ["created", "running length 1 fence 0 free due claims 0"];
    "a run that is created in a final state is never due", created_ended =>
        ["created", "completed length 1 fence 0 free never due claims 0", "nothing claimed"];
    "a run can be created without entries", create(NewRun { entries: Vec::new(), ..new_run("order-1") }) =>
        ["created", "running length 0 fence 0 free due claims 0"];
}

async fn is_found(bench: &Bench) -> Lines {
    let new = new_run("order-1");
    let run = new.run;
    let created = bench.create(new).await?;
    let found =
        bench.store.find("", "order-1").await?.is_some_and(|row| row.run == run && row.definition == definition());
    let journal = bench.store.journal(run, 0, 10).await?;
    let kinds: Vec<String> = journal.iter().map(|entry| format!("{} {}", entry.kind, entry.sequence)).collect();
    let (by_key, by_id) = (bench.store.find("", "order-2").await?, bench.store.run(RunId::fresh()).await?);
    let unknown = format!("unknown key found {}, unknown ID found {}", by_key.is_some(), by_id.is_some());
    Ok(vec![created, bench.summary(run).await?, format!("found {found}"), kinds.concat(), unknown])
}

/// Creates a run, and then tries to create a modified run with the same key.
async fn create_twice(bench: &Bench, change: impl FnOnce(&mut NewRun)) -> Lines {
    let created = bench.create(new_run("order-1")).await?;
    let mut other = new_run("order-1");
    change(&mut other);
    Ok(vec![created, bench.create(other).await?])
}

async fn same_key(bench: &Bench) -> Lines {
    let (first, second) = (new_run("order-1"), new_run("order-1"));
    let (run, other) = (first.run, second.run);
    let results = [bench.create(first).await?, bench.create(second).await?];
    Ok([results, [bench.summary(run).await?, bench.summary(other).await?]].concat())
}

async fn other_version(bench: &Bench) -> Lines {
    create_twice(bench, |run| {
        run.definition.version = 2;
        run.input_digest = "another".to_owned();
    })
    .await
}

async fn other_saga(bench: &Bench) -> Lines {
    let mut lines = create_twice(bench, |run| {
        run.definition = DefinitionRow { saga: "refund".to_owned(), version: 2, fingerprint: Fingerprint(1) };
        run.input_digest = "another".to_owned();
    })
    .await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}

async fn same_id(bench: &Bench) -> Lines {
    let first = new_run("order-1");
    let run = first.run;
    let second = NewRun { run, ..new_run("order-2") };
    let mut lines = vec![bench.create(first).await?, bench.create(second).await?];
    lines.push(format!("found {}", bench.store.find("", "order-2").await?.is_some()));
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn create(bench: &Bench, new: NewRun) -> Lines {
    let run = new.run;
    Ok(vec![bench.create(new).await?, bench.summary(run).await?])
}

async fn create_and_claim(bench: &Bench, new: NewRun, worker: &str) -> Lines {
    let mut lines = create(bench, new).await?;
    lines.push(bench.claim_all(worker).await?);
    Ok(lines)
}

async fn created_claimed(bench: &Bench) -> Lines {
    create_and_claim(bench, bench.new_leased("order-1", "w1", LEASE), "w2").await
}

async fn created_for_later(bench: &Bench) -> Lines {
    let then = LeaseAction::Release(Due::After(bench.ticks(3)));
    let written = bench.create(NewRun { then, ..new_run("order-1") }).await?;
    let early = bench.claim_all("w1").await?;
    Ok(vec![written, early, bench.wait_and_claim(3, "w1").await?])
}

async fn created_waiting(bench: &Bench) -> Lines {
    let (head, then) = (head_in(State::Waiting), LeaseAction::Release(Due::Never));
    create_and_claim(bench, NewRun { head, then, ..new_run("order-1") }, "w1").await
}

async fn created_ended(bench: &Bench) -> Lines {
    let new = NewRun { head: head_in(State::Completed), ..bench.new_leased("order-1", "w1", 300) };
    create_and_claim(bench, new, "w1").await
}
