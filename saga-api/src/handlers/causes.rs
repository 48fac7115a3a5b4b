//! Reading what is failing.

use crate::bodies::causes::{Cause, CauseList};
use crate::bodies::queries::CauseParameters;
use crate::call::Call;
use crate::problem::Problem;

pub(super) async fn list(call: Call, CauseParameters { saga, tenant }: CauseParameters) -> Result<CauseList, Problem> {
    let failing = call.operator.failing_runs(saga, tenant).await?;
    Ok(CauseList {
        retrying: failing.retrying.len() as u64,
        causes: failing.causes.into_iter().map(Cause::from).collect(),
    })
}
