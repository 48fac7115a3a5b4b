//! Reading runs, sagas and the caller.

use crate::bodies::queries::{NoParameters, RunParameters, SearchParameters, WaitParameters};
use crate::bodies::runs::{
    Caller, Money, Outcome, Payload, Run, RunDetails, RunList, Saga, SagaList, SearchResult, Step,
};
use crate::bodies::scalars::{Cursor, PageSize, Time};
use crate::call::Call;
use crate::limits::MAX_LABELS;
use crate::problem::{Kind, Problem};
use saga_core::operator::StepPage;
use saga_core::store::{Page, RunFilter, RunQuery};
use saga_operator::Code;
use saga_operator::details::Relation;

pub(super) async fn caller(call: Call, _: NoParameters) -> Result<Caller, Problem> {
    let principal = call.operator.principal();
    let access = call.operator.access();
    Ok(Caller {
        id: principal.actor.id.clone(),
        name: principal.actor.name.clone(),
        role: call.operator.role().name(),
        payloads: principal.payloads,
        tenants: access.tenants().cloned().map(Vec::from_iter),
        owners: access.owners().cloned().map(Vec::from_iter),
    })
}

pub(super) async fn sagas(call: Call, _: NoParameters) -> Result<SagaList, Problem> {
    let mut sagas = Vec::new();
    for (row, _) in call.operator.definitions().await? {
        let signals = call.operator.signal_schemas(&row.definition).await?.into_keys().collect();
        sagas.push(Saga { saga: row.definition.saga, version: row.definition.version, open_runs: row.open, signals });
    }
    Ok(SagaList { sagas })
}

pub(super) async fn list(call: Call, parameters: RunParameters) -> Result<RunList, Problem> {
    let RunParameters { state, saga, tenant, key, step, code, label, created_from, created_before, limit, cursor } =
        parameters;
    if label.len() > MAX_LABELS {
        return Err(Problem::new(Kind::MALFORMED, format!("expected at most {MAX_LABELS} conditions on labels")));
    }
    let created_from = created_from.map(|at| at.0);
    let created_before = created_before.map(|at| at.0);
    let filter = RunFilter { saga, tenant, key, step, created_from, created_before, ..RunFilter::default() };
    let mut query = RunQuery::from(filter).in_states(state.into_iter().map(|state| state.0));
    if code.is_some() && query.filter.states.is_empty() {
        query.filter.states = saga_core::operator::open_states();
    }
    query.code = code;
    query.labels = label.into_iter().map(|label| label.0).collect();
    query.after = cursor.map(|Cursor((created, run, _))| (created, run));
    let limit = PageSize::or_default(limit);
    let mut runs = call.operator.query_runs(query, Page::first(limit + 1)).await?;
    let has_more = runs.len() > limit as usize;
    runs.truncate(limit as usize);
    let next = if has_more { runs.last().map(|last| Cursor((last.created, last.run, 0))) } else { None };
    let restarts = call.operator.restarts_of(&runs).await?;
    let listed = |status: saga_core::Status| {
        let restart = restarts.get(&status.run).copied();
        let mut run = Run::from(status);
        run.restarted_as = restart.map(Into::into);
        run
    };
    Ok(RunList { runs: runs.into_iter().map(listed).collect(), next })
}

pub(super) async fn search(call: Call, query: SearchParameters) -> Result<SearchResult, Problem> {
    let found = call.operator.search(&query.text).await?;
    Ok(SearchResult {
        runs: found.runs.into_iter().map(Run::from).collect(),
        text_searched_since: found.since.map(Time),
    })
}

pub(super) async fn show(call: Call, _: NoParameters) -> Result<RunDetails, Problem> {
    let saga_core::operator::RunDetails { page, step_facts, progress, context, related, .. } =
        call.operator.run_details(call.run()?, true).await?;
    let step = |StepPage { view, key, .. }: StepPage| Step {
        call: view.call.0,
        child: view.child.map(Into::into),
        state: view.state.to_string(),
        amount: step_facts.get(&view.call).and_then(|facts| facts.amount.as_ref()).map(Money::from),
        progress: progress.get(&view.call).map(|progress| progress.text.clone()),
        step: view.step,
        key,
        output: view.output.map(Payload::of),
    };
    let open = || page.questions.iter().filter(|view| !view.offers.is_empty());
    let unreadable = open().filter(|view| Code::of(&view.last) == Some(Code::UnreadableSignal));
    Ok(RunDetails {
        labels: page.labels().map(str::to_owned).collect(),
        published_state: page.published_state().map(|state| Payload::of(state.to_owned())),
        unreadable_signals: unreadable.map(|view| view.last.message.clone()).collect(),
        open_reviews: open().map(|view| view.review).collect(),
        discarded_signals: page
            .moments
            .iter()
            .filter(|entry| entry.kind == "signal_discarded")
            .map(|entry| entry.words.clone())
            .collect(),
        summary: page.status.into(),
        next_turn: related.iter().find(|(relation, _)| *relation == Relation::NextTurn).map(|(_, run)| (*run).into()),
        owner: page.owner,
        parent: page.parent.map(Into::into),
        input: page.inputs.map(Payload::of),
        context: context.map(Payload::of),
        result: page.result.map(Payload::of),
        steps: page.steps.into_iter().map(step).collect(),
        journal_error: page.broken,
    })
}

pub(super) async fn outcome(call: Call, query: WaitParameters) -> Result<Outcome, Problem> {
    let status = call.operator.wait_for_end(call.run()?, query.wait.map(|wait| wait.0).unwrap_or_default()).await?;
    let result = if status.state.is_terminal() { call.operator.run(status.run, true).await?.result } else { None };
    Ok(Outcome { summary: status.into(), result: result.map(Payload::of) })
}
