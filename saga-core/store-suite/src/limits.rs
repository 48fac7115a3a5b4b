//! Size limits: a value at the limit is accepted, and a larger one is refused before anything is stored.

use super::bench::{Bench, Lines};
use super::requests::{append, definition, entry, new_run, signal};
use saga_store::limits::{LARGEST_ENTRY, LARGEST_PAYLOAD, LONGEST_BATCH, LONGEST_NAME, LONGEST_NOTE};
use saga_store::{Append, DefinitionRow, InboxPost, NewRun, Write};

super::cases! {
    "a key has 1 to 255 bytes and no control characters", keys =>
        ["created", "a key: bad text", "a key: bad text", "a key: bad text", "a key: bad text", "1 runs"];
    "a saga's name has at most 255 bytes", names => ["created", "a saga's name: bad text"];
    "an input is accepted up to the size limit and refused above it", inputs =>
        ["created", "the input: 1048577 bytes over 1048576", "the input: 10485760 bytes over 1048576", "1 runs"];
    "an entry is accepted up to the size limit and refused above it", entries =>
        ["appended", "an entry: 8388609 bytes over 8388608", "an entry: 83886080 bytes over 8388608",
         "running length 2 fence 1 leased due later claims 0", "as written true"];
    "an append has at most 1000 entries", many_entries =>
        ["one write: 1001 entries over 1000", "appended", "running length 1001 fence 1 leased due later claims 0"];
    "a post with an oversized message or note, or without a sender, is refused", messages =>
        ["posted 1", "the note: 8193 bytes over 8192", "the message: 8388609 bytes over 8388608",
         "the sender: bad text", "1 items"];
    "a deduplication ID has 1 to 255 bytes and no control characters", deduplication_ids =>
        ["posted 1", "a deduplication ID: bad text", "a deduplication ID: bad text", "a deduplication ID: bad text",
         "1 items"];
    "a run with entries of the maximum size can still be cancelled and listed", still_usable =>
        ["appended", "posted 1", "1 runs"];
    "an oversized write does not affect the other writes of its commit", other_writes =>
        ["created", "the input: 10485760 bytes over 1048576", "created", "2 runs"];
}

async fn keys(bench: &Bench) -> Lines {
    let longest = "k".repeat(LONGEST_NAME);
    let runs = [longest.as_str(), &format!("{longest}k"), "", "a\0b", "a\nb"].map(new_run);
    let mut lines = bench.write_each(runs.map(Write::Create)).await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}

async fn names(bench: &Bench) -> Lines {
    let named =
        |key, length| NewRun { definition: DefinitionRow { saga: "s".repeat(length), ..definition() }, ..new_run(key) };
    bench.write_each([named("a", LONGEST_NAME), named("b", LONGEST_NAME + 1)].map(Write::Create)).await
}

fn sized(key: &str, input_size: usize) -> Write {
    Write::Create(NewRun { input_size, ..new_run(key) })
}

async fn inputs(bench: &Bench) -> Lines {
    let writes = [sized("a", LARGEST_PAYLOAD), sized("b", LARGEST_PAYLOAD + 1), sized("c", 10 * LARGEST_PAYLOAD)];
    let mut lines = bench.write_each(writes).await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}

async fn entries(bench: &Bench) -> Lines {
    let run = bench.leased_for("a", "w1", 500).await?;
    let mut lines = Vec::new();
    for (length, size) in [(1, LARGEST_ENTRY), (2, LARGEST_ENTRY + 1), (2, 10 * LARGEST_ENTRY)] {
        let large = Append { entries: vec![entry(vec![b'x'; size])], ..append(run, length) };
        lines.push(bench.append(large).await?);
    }
    lines.push(bench.summary(run).await?);
    let read = bench.store.journal(run, 1, 9).await?;
    let same = read.len() == 1 && read[0].body.len() == LARGEST_ENTRY && read[0].body.iter().all(|byte| *byte == b'x');
    lines.push(format!("as written {same}"));
    Ok(lines)
}

async fn many_entries(bench: &Bench) -> Lines {
    let run = bench.leased_for("a", "w1", 500).await?;
    let many = |count: usize| Append { entries: vec![entry("{}"); count], ..append(run, 1) };
    let limit = LONGEST_BATCH as usize;
    let over = bench.append(many(limit + 1)).await?;
    Ok(vec![over, bench.append(many(limit)).await?, bench.summary(run).await?])
}

async fn messages(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let note = |length| InboxPost { note: "n".repeat(length), ..signal(run) };
    let posts = [
        InboxPost { body: vec![b'x'; LARGEST_ENTRY], ..note(LONGEST_NOTE) },
        note(LONGEST_NOTE + 1),
        InboxPost { body: vec![b'x'; LARGEST_ENTRY + 1], ..signal(run) },
        InboxPost { by: String::new(), ..signal(run) },
    ];
    let mut lines = bench.write_each(posts.map(Write::Post)).await?;
    lines.push(bench.item_count(run).await?);
    Ok(lines)
}

async fn deduplication_ids(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let ids = ["m".repeat(LONGEST_NAME), "m".repeat(LONGEST_NAME + 1), String::new(), "a\0b".to_owned()];
    let mut lines = bench.write_each(ids.map(|id| Write::Post(InboxPost { once: Some(id), ..signal(run) }))).await?;
    lines.push(bench.item_count(run).await?);
    Ok(lines)
}

async fn still_usable(bench: &Bench) -> Lines {
    let run = bench.leased_for("a", "w1", 500).await?;
    let large = Append { entries: vec![entry(vec![b'x'; LARGEST_ENTRY]); 3], ..append(run, 1) };
    Ok(vec![bench.append(large).await?, bench.cancel(run).await?, bench.run_count().await?])
}

async fn other_writes(bench: &Bench) -> Lines {
    let writes = vec![sized("a", 1), sized("b", 10 * LARGEST_PAYLOAD), sized("c", 1)];
    let mut lines = bench.commit(writes).await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}
