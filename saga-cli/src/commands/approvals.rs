//! `saga review list --to-approve`: the proposals of other people, each with the command that approves it.

use crate::escape::key;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::RunId;
use saga_core::operator::{Operator, ReviewView, RewindPreview};
use saga_core::store::{ReviewQuery, RunRow};
use serde::Serialize;
use std::collections::HashMap;

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Proposal {
    Review(Box<ReviewView>),
    #[serde(rename = "way_back")]
    Rewind {
        tenant: String,
        key: String,
        saga: String,
        #[serde(flatten)]
        preview: Box<RewindPreview>,
    },
}

/// The names of the proposed decisions in a list, by run and review.
pub(super) struct ProposalNames(HashMap<(RunId, u32), &'static str>);

impl ProposalNames {
    pub(super) fn of(&self, review: &ReviewView) -> &'static str {
        self.0.get(&(review.run, review.review)).copied().unwrap_or_default()
    }
}

pub(super) async fn proposal_names(operator: &Operator, reviews: &[ReviewView]) -> Result<ProposalNames, Exit> {
    let mut names = HashMap::new();
    for review in reviews {
        if let Some(name) = operator.proposal_name(review).await? {
            names.insert((review.run, review.review), name);
        }
    }
    Ok(ProposalNames(names))
}

pub(super) async fn list(operator: &Operator, filter: ReviewQuery, limit: u32, screen: Screen) -> Result<(), Exit> {
    let reviews = operator.query_reviews_awaiting_approval(filter.clone(), limit.saturating_add(1)).await?;
    let proposals = proposal_names(operator, &reviews).await?;
    let mut rows: Vec<Proposal> = reviews.into_iter().map(|review| Proposal::Review(Box::new(review))).collect();
    let rewinds = operator.rewinds_awaiting_approval(&filter.filter).await?;
    for (run, preview) in rewinds.into_iter().filter(|(run, _)| filter.access.allows_tenant(&run.tenant)) {
        let RunRow { tenant, key, definition, .. } = run;
        rows.push(Proposal::Rewind { tenant, key, saga: definition.saga, preview: Box::new(preview) });
    }
    let has_more = rows.len() > limit as usize;
    rows.truncate(limit as usize);
    let keys = Vec::from_iter(rows.iter().map(|row| match row {
        Proposal::Review(review) => review.key.as_str(),
        Proposal::Rewind { key, .. } => key.as_str(),
    }));
    let runs = operator.run_names(keys).await?;
    let names = ["KEY", "PROPOSED", "BY", "AT", "REASON", "TO AGREE"];
    screen.list(&rows, &names, "nothing awaits your approval", |row| {
        let (key, summary, proposed, command) = match row {
            Proposal::Review(review) => {
                let proposed = review.proposed.as_ref();
                let summary = proposals.of(review).replace('_', " ");
                (
                    key(&review.tenant, &runs.of(&review.tenant, &review.key)),
                    format!("{}: {summary}", review.step.as_deref().unwrap_or("the run")),
                    proposed.map(|proposed| (&proposed.by, proposed.at, &proposed.why)),
                    format!("saga review approve {} {}", review.run, review.review),
                )
            }
            Proposal::Rewind { tenant, key: name, preview, .. } => (
                key(tenant, &runs.of(tenant, name)),
                format!("back to {}", preview.step),
                preview.proposed.as_ref().map(|proposed| (&proposed.by, proposed.at, &proposed.why)),
                format!("saga run rewind {} --to {} --approve", preview.run, preview.to),
            ),
        };
        let (by, at, reason) =
            proposed.map(|(by, at, reason)| (by.clone(), at.to_string(), screen.cell(reason, 120))).unwrap_or_default();
        vec![key, summary, by, at, reason, command]
    })?;
    if has_more {
        eprintln!("there are more: raise `--limit`");
    }
    Ok(())
}
