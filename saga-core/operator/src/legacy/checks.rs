//! Released methods that check a single action. [`Operator::plan`] checks any action.

#[cfg(feature = "schedules")]
use crate::OperatorAction;
use crate::refusal::Checked;
use crate::{NewStart, Operator};
use saga_engine::ClientError;
use saga_model::journal::Decision;
use saga_model::run::RunId;
#[cfg(feature = "schedules")]
use saga_model::schedule::ScheduleAction;
use saga_store::DefinitionRow;

fn message<T>(checked: Checked<T>) -> Result<Option<String>, ClientError> {
    Ok(checked?.err().map(|refusal| refusal.to_string()))
}

impl Operator {
    /// Returns the definition that [`Operator::start`] would use, or the reason why the start is invalid.
    #[doc(hidden)]
    pub async fn preview_start(&self, start: &NewStart) -> Result<Result<DefinitionRow, String>, ClientError> {
        Ok(self.check_start(start).await?.map(|(definition, _)| definition).map_err(|refusal| refusal.to_string()))
    }

    /// Returns the reason why this signal cannot be sent to the run, if any.
    #[doc(hidden)]
    pub async fn signal_refused(&self, run: RunId, signal: &str, value: &str) -> Result<Option<String>, ClientError> {
        message(self.check_signal(run, signal, value).await)
    }

    /// Returns the reason why a string is not a valid input of the run's saga, if any.
    #[doc(hidden)]
    pub async fn input_refused(&self, run: RunId, input: &str) -> Result<Option<String>, ClientError> {
        message(self.client.check_input(&self.definition_to_restart(run).await?, input).await)
    }

    /// Returns the reason why the output in a decision is invalid, if any.
    #[doc(hidden)]
    pub async fn output_refused(
        &self,
        run: RunId,
        review: u32,
        decision: &Decision,
    ) -> Result<Option<String>, ClientError> {
        let Some(row) = self.client.review(run, review).await? else { return Ok(None) };
        message(self.client.check_output(&row, decision).await)
    }

    /// Returns the message of the refusal if the principal's role does not allow this change to schedules.
    #[cfg(feature = "schedules")]
    #[doc(hidden)]
    pub fn may_not_change_schedule(&self, change: ScheduleAction) -> Option<String> {
        self.authorize(&OperatorAction::ChangeSchedule { name: String::new(), change })
            .err()
            .map(|refusal| refusal.to_string())
    }

    /// Returns the number of scheduled times that [`Operator::change_schedule`] would queue, or its refusal message.
    #[cfg(feature = "schedules")]
    #[doc(hidden)]
    pub async fn preview_schedule(
        &self,
        name: &str,
        change: ScheduleAction,
        why: &str,
    ) -> Result<Result<usize, String>, ClientError> {
        let plan = self.plan(OperatorAction::ChangeSchedule { name: name.to_owned(), change }).await?;
        Ok(plan.check(why).map(|()| plan.details.schedule_times).map_err(|refusal| refusal.to_string()))
    }
}
