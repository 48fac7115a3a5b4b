//! A due run keeps its position in the queue. Only stores that are built on the kernel must guarantee this, because the
//! released contract of `Store` does not require it.

use super::bench::{Bench, Lines};
use super::requests::{append, new_run, post};
use saga_store::{Append, InboxKind, RelatedWrite};

super::cases! {
    "a signal does not move a due run back in the queue", first_in_queue(InboxKind::Signal { name: "Go".to_owned() }) =>
        ["posted 1", "claimed a fence 1, b fence 1"];
    "a cancel does not move a due run back in the queue", first_in_queue(InboxKind::Cancel) =>
        ["posted 1", "claimed a fence 1, b fence 1"];
    "a child's report does not move a due run back in the queue", first_in_queue(InboxKind::Child) =>
        ["1 items", "claimed a fence 1, b fence 1"];
}

async fn first_in_queue(bench: &Bench, kind: InboxKind) -> Lines {
    let first = new_run("a");
    let (run, item) = (first.run, post(first.run, kind));
    bench.create_in_order([first, new_run("b")]).await?;
    bench.advance(1).await;
    let posted = if matches!(item.kind, InboxKind::Child) {
        let child = bench.leased("child", "w1").await?;
        bench.append(Append { relatives: vec![RelatedWrite::Tell(Box::new(item))], ..append(child, 1) }).await?;
        format!("{} items", bench.store.inbox(run, 0, 9).await?.len())
    } else {
        bench.post(item).await?
    };
    Ok(vec![posted, bench.claim_all("w1").await?])
}
