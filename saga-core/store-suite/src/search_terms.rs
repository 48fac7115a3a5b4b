//! Search terms with characters that a database may have to escape.

use super::bench::{Bench, Lines};
use super::requests::{append, question};
use saga_store::audit::AuditFilter;
use saga_store::{Append, Page, ReviewChange, ReviewFilter, RunFilter};

super::cases! {
    "a step, text or reference with a control character matches only itself, and no name", exact =>
        ["p p p 0", "q q q 0", "r r r 0", "s s s 0", "t t t 0", "v v v 0", "w w w 0"];
}

async fn exact(bench: &Bench) -> Lines {
    let terms = ["\0a", "\u{1}a", "\u{1}0b", "\\u0000c", "\u{fffd}a", "0a", "1a"].map(|term| Some(term.to_owned()));
    for (key, term) in ["p", "q", "r", "s", "t", "v", "w"].into_iter().zip(&terms) {
        let (mut write, mut review) = (append(bench.leased(key, "w1").await?, 1), Box::new(question(1)));
        (write.head.step, write.head.error, review.last.reference) = (term.clone(), term.clone(), term.clone());
        bench.append(Append { reviews: vec![ReviewChange::Open(review)], ..write }).await?;
    }
    let (store, all, mut lines) = (bench.operators()?, RunFilter::default, Vec::new());
    for term in terms {
        let term = || term.clone();
        let by_step = bench.keys(RunFilter { step: term(), ..all() }).await?;
        let by_text = bench.keys(RunFilter { text: term(), ..all() }).await?;
        let by_reference = bench.keys(RunFilter { reference: term(), ..all() }).await?;
        let reviews = ReviewFilter { saga: term(), owner: term(), assignee: term(), ..ReviewFilter::default() };
        let by_name = store.count(RunFilter { saga: term(), tenant: term(), key: term(), ..all() }).await?.len()
            + store.questions(reviews, Page::first(9)).await?.len()
            + store.audit(AuditFilter { actor: term(), action: term(), ..AuditFilter::default() }, 0, 9).await?.len();
        lines.push(format!("{by_step} {by_text} {by_reference} {by_name}"));
    }
    Ok(lines)
}
