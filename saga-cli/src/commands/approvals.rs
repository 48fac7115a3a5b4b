//! `saga review list --to-approve`: what others have proposed, and what a second person types to agree.

use crate::escape::key;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::{Operator, ReviewView, RewindPreview};
use saga_core::store::ReviewFilter;
use saga_operator::text::decision_name;
use serde::Serialize;

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Waiting {
    Review(Box<ReviewView>),
    #[serde(rename = "way_back")]
    Rewind {
        tenant: String,
        key: String,
        saga: String,
        #[serde(flatten)]
        way: Box<RewindPreview>,
    },
}

pub(super) async fn list(operator: &Operator, filter: ReviewFilter, limit: u32, screen: Screen) -> Result<(), Exit> {
    let reviews = operator.reviews_awaiting_approval(filter.clone(), limit.saturating_add(1)).await?;
    let mut rows: Vec<Waiting> = reviews.into_iter().map(|review| Waiting::Review(Box::new(review))).collect();
    for (run, way) in operator.rewinds_awaiting_approval(&filter).await? {
        rows.push(Waiting::Rewind { tenant: run.tenant, key: run.key, saga: run.definition.saga, way: Box::new(way) });
    }
    let has_more = rows.len() > limit as usize;
    rows.truncate(limit as usize);
    let names = ["KEY", "PROPOSED", "BY", "AT", "REASON", "TO AGREE"];
    screen.list(&rows, &names, "nothing waits for your agreement", |row| {
        let (key, what, proposed, command) = match row {
            Waiting::Review(review) => {
                let proposed = review.proposed.as_ref();
                let what = proposed
                    .map(|proposed| decision_name(review, proposed.action).replace('_', " "))
                    .unwrap_or_default();
                (
                    key(&review.tenant, &review.key),
                    format!("{}: {what}", review.step.as_deref().unwrap_or("the run")),
                    proposed.map(|proposed| (&proposed.by, proposed.at, &proposed.why)),
                    format!("saga review approve {} {}", review.run, review.review),
                )
            }
            Waiting::Rewind { tenant, key: name, way, .. } => (
                key(tenant, name),
                format!("back to {}", way.step),
                way.proposed.as_ref().map(|proposed| (&proposed.by, proposed.at, &proposed.why)),
                format!("saga run back {} --to {}", way.run, way.to),
            ),
        };
        let (by, at, why) =
            proposed.map(|(by, at, why)| (by.clone(), at.to_string(), screen.cell(why, 120))).unwrap_or_default();
        vec![key, what, by, at, why, command]
    })?;
    if has_more {
        eprintln!("there are more: raise `--limit`");
    }
    Ok(())
}
