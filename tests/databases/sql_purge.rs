//! The documented SQL for purging keeps exactly the runs that the kernel keeps. MySQL has no such SQL.

use crate::database::Database;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::conformance::requests::{append, entry, head_in, new_run, question, signal};
use saga_core::store::{Append, InboxPost, NewEntry, NewRun, OperatorStore, ReviewChange, RunRow};
use saga_core::store::{Store, WorkerId, Write};
use saga_core::{RunId, Timestamp};
use saga_model::recovery::{PROPAGATION, Recovery};
use std::time::Duration;

const TICK: Duration = Duration::from_micros(1);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fate {
    Kept,
    Purged,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sql_purge_keeps_the_same_runs_as_the_kernel() {
    let mut cases = Cases { db: Database::open().await, mismatches: Vec::new() };
    reviews(&mut cases).await;
    families(&mut cases).await;
    blobs(&mut cases).await;
    turns(&mut cases).await;
    recoveries(&mut cases).await;
    assert!(cases.mismatches.is_empty(), "{:#?}", cases.mismatches);
}

async fn reviews(cases: &mut Cases) {
    for reason in Reason::every().map(Reason::name).chain(["of_a_later_release"]) {
        let run = cases.create(new_run(reason)).await;
        let reviews = vec![ReviewChange::Open(Box::new(question(1)))];
        cases.commit(Write::Append(Append { reviews, ..append(run, 1) })).await;
        cases.end(run).await;
        let reopen = format!("UPDATE saga_reviews SET reason = '{reason}', settled_at = NULL WHERE run = '{run}'");
        cases.db.change(&reopen).await;
        let fate = if matches!(reason, "discrepancy" | "of_a_later_release") { Fate::Kept } else { Fate::Purged };
        cases.check(&format!("an open review with the reason {reason}"), run, fate).await;
    }
}

async fn families(cases: &mut Cases) {
    let child_of = |parent: RunId, call: u32| {
        let started = named_entry("started", &format!(r#"{{"started":{{"parent":{{"run":"{parent}"}}}}}}"#));
        NewRun { entries: vec![started], ..new_run(&format!("{parent}:{call}:approval")) }
    };
    let root = cases.create(new_run("root")).await;
    let child = cases.create(child_of(root, 0)).await;
    let early = cases.create(child_of(child, 0)).await;
    let late = cases.create(child_of(child, 1)).await;
    let detached = cases.create(new_run(&format!("{root}:1:approval"))).await;
    cases.check("an open run", root, Fate::Kept).await;
    cases.end(detached).await;
    cases.check("a detached run of an open run", detached, Fate::Purged).await;
    cases.end(early).await;
    cases.end(child).await;
    cases.check("a grandchild of an open run", early, Fate::Kept).await;
    cases.end(root).await;
    cases.check("a run with an open grandchild", root, Fate::Kept).await;
    cases.end(late).await;
    cases.check("the root of an ended family", root, Fate::Purged).await;
}

async fn blobs(cases: &mut Cases) {
    let owner = cases.create(new_run("owner")).await;
    let mut user = new_run("user");
    user.entries.push(named_entry("uses_blobs", &format!(r#"{{"uses_blobs":{{"owners":["{owner}"]}}}}"#)));
    let user = cases.create(user).await;
    cases.end(owner).await;
    cases.check("a run whose blob an open run uses", owner, Fate::Kept).await;
    cases.end(user).await;
    cases.check("a run whose blob an ended run used", owner, Fate::Purged).await;
}

async fn turns(cases: &mut Cases) {
    let first = cases.create(new_run("endless")).await;
    let second = cases.next_turn(first, entry("{}")).await;
    cases.check("the first turn of an open saga", first, Fate::Kept).await;
    let third = cases.next_turn(second, entry("{}")).await;
    cases.check("a later turn of an open saga", second, Fate::Purged).await;
    cases.commit(Write::Post(InboxPost { once: Some("request".to_owned()), ..signal(third) })).await;
    let last = cases.next_turn(third, named_entry("request_answered", "{}")).await;
    cases.check("a turn with an answer for `ask_once`", third, Fate::Kept).await;
    cases.end(last).await;
    cases.check("the first turn of an ended saga", first, Fate::Purged).await;
}

async fn recoveries(cases: &mut Cases) {
    let row = cases.ended("changed in the lost period").await;
    let mut recovery = recovery_of(row.updated.minus(TICK), row.updated);
    cases.set_recovery(&recovery).await;
    cases.check("a run that changed in the lost period", row.run, Fate::Kept).await;
    recovery.finished = Some(row.updated);
    cases.set_recovery(&recovery).await;
    cases.check("the same run after the finish", row.run, Fate::Purged).await;

    let row = cases.ended("ended earlier").await;
    cases.set_recovery(&recovery_of(row.updated, row.updated)).await;
    cases.check("a run that ended before the lost period", row.run, Fate::Purged).await;

    let row = cases.ended("started soon after").await;
    cases.set_recovery(&recovery_of(Timestamp(0), row.created.minus(PROPAGATION))).await;
    cases.check("a run that started before every worker knew of the loss", row.run, Fate::Kept).await;

    let row = cases.ended("started later").await;
    cases.set_recovery(&recovery_of(Timestamp(0), row.created.minus(PROPAGATION + TICK))).await;
    cases.check("a run that started after that", row.run, Fate::Purged).await;
}

/// The reason has a NUL, which PostgreSQL's JSON types reject.
fn recovery_of(since: Timestamp, until: Timestamp) -> Recovery {
    Recovery::new(None, since, until, "anna", "restored \0 from C:\\u0000")
}

fn named_entry(kind: &'static str, body: &str) -> NewEntry {
    NewEntry { kind, ..entry(body) }
}

struct Cases {
    db: Database,
    mismatches: Vec<String>,
}

impl Cases {
    /// Asks the kernel about the run, and then purges the whole store with SQL.
    async fn check(&mut self, case: &str, run: RunId, expected: Fate) {
        let removable = self.db.store.removable(vec![run]).await.unwrap();
        let by_kernel = if removable.is_empty() { Fate::Kept } else { Fate::Purged };
        self.db.purge_with_sql().await;
        let by_sql = if self.db.store.run(run).await.unwrap().is_some() { Fate::Kept } else { Fate::Purged };
        if by_kernel != expected || by_sql != expected {
            self.mismatches.push(format!("{case}: expected {expected:?}, kernel {by_kernel:?}, SQL {by_sql:?}"));
        }
    }

    async fn commit(&self, write: Write) {
        self.db.store.commit(vec![write]).await.unwrap().remove(0).unwrap();
    }

    async fn create(&self, new: NewRun) -> RunId {
        let run = new.run;
        self.commit(Write::Create(leased(new))).await;
        run
    }

    async fn row(&self, run: RunId) -> RunRow {
        self.db.store.run(run).await.unwrap().unwrap()
    }

    /// Returns an append that consumes the run's inbox and ends the run.
    async fn last_append(&self, run: RunId, last: NewEntry) -> Append {
        let row = self.row(run).await;
        let inbox_taken = (1..=row.inbox_last).collect();
        Append { entries: vec![last], head: head_in(State::Completed), inbox_taken, ..append(run, row.length) }
    }

    async fn end(&self, run: RunId) {
        self.commit(Write::Append(self.last_append(run, entry("{}")).await)).await;
    }

    async fn ended(&self, start_key: &str) -> RunRow {
        let run = self.create(new_run(start_key)).await;
        self.end(run).await;
        self.row(run).await
    }

    async fn next_turn(&self, run: RunId, last: NewEntry) -> RunId {
        let mut next = leased(new_run("next"));
        next.entries.push(named_entry("turn_began", "{}"));
        let id = next.run;
        self.db.store.begin_again(self.last_append(run, last).await, next).await.unwrap().unwrap();
        id
    }

    async fn set_recovery(&self, recovery: &Recovery) {
        saga_store::recovery::update(&self.db.store, |_| recovery.clone()).await.unwrap();
    }
}

fn leased(new: NewRun) -> NewRun {
    NewRun { claim: Some((WorkerId("w0".to_owned()), Duration::from_secs(600))), ..new }
}
