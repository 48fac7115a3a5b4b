//! Authorizes and stores the adoption of a run that started in another system. The engine builds its journal.

use crate::{Answer, Operator, Refusal, Right};
use saga_engine::{Adopter, ClientFuture};
use saga_model::run::RunId;
use saga_store::audit::AuditRecord;
use saga_store::{Change, NewRun};

impl Adopter for Operator {
    type Refusal = Answer;

    fn store_adopted<'a>(
        &'a self,
        run: NewRun,
        evidence: String,
        reason: &'a str,
    ) -> ClientFuture<'a, Result<RunId, Answer>> {
        Box::pin(async move {
            let id = run.run;
            let record = AuditRecord { detail: evidence, ..self.audit_record("adopt", Some(id), reason) };
            let missing_reason = if reason.trim().is_empty() { Some(Refusal::ReasonRequired) } else { None };
            let allowed = self.require(Right::Adopt).and_then(|()| self.check_new_run(&run.tenant, &run.owner));
            if let Some(refusal) = allowed.err().or(missing_reason) {
                return Ok(Err(self.record_refusal(record, refusal).await?.into()));
            }
            let written = self.write(Change::Begin(Box::new(run)), record).await?;
            Ok(written.map(|_| id).map_err(|refused| Refusal::from(refused).into()))
        })
    }
}
