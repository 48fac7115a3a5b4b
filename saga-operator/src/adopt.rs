//! Authorizes and stores the adoption of a run that began in another system. The engine builds its journal.

use crate::{Answer, Operator, Right};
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
            let deed = AuditRecord { detail: evidence, ..self.deed("adopt", Some(id), reason) };
            if let Some(why) = self.hindrance(Right::Adopt, reason) {
                return self.refuse(deed, why).await.map(Err);
            }
            Ok(match self.act(Change::Begin(Box::new(run)), deed).await? {
                Answer::Done { .. } => Ok(id),
                other => Err(other),
            })
        })
    }
}
