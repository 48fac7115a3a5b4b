//! Reading the circuit breakers.

use crate::bodies::breakers::{Breaker, BreakerList};
use crate::bodies::queries::NoParameters;
use crate::call::Call;
use crate::problem::Problem;

pub(super) async fn list(call: Call, _: NoParameters) -> Result<BreakerList, Problem> {
    Ok(BreakerList { breakers: call.operator.breakers().await?.into_iter().map(Breaker::from).collect() })
}
