//! Operators list schedules and act on them. Decides which right each action needs, and what its audit record says.

use super::Operator;
use super::answer::Answer;
use super::role::Right;
use saga_engine::ClientError;
use saga_engine::client::schedules::ScheduleStatus;
use saga_engine::client::schedules::status::OVERDUE;
use saga_engine::client::schedules::stored::existing;
use saga_model::exchange::cut;
use saga_model::schedule::ScheduleAction;
use saga_store::audit::AuditRecord;
use saga_store::limits;

impl Operator {
    /// Lists the schedules whose names come after `after`, by name, at most `limit`. Begin with `""`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn schedules(&self, after: &str, limit: u32) -> Result<Vec<ScheduleStatus>, ClientError> {
        let Some(table) = self.desk.store.schedules() else { return Ok(Vec::new()) };
        let (now, mut listed) = (self.desk.now().await?, Vec::new());
        // No name has a character before the space.
        for row in table.schedules_from(&format!("{after} "), limit).await? {
            listed.push(ScheduleStatus::of(&*self.desk.store, row, now).await?);
        }
        Ok(listed)
    }

    /// Returns the schedule with this name.
    ///
    /// # Errors
    /// [`ClientError::Schedule`] if there is none.
    pub async fn schedule(&self, name: &str) -> Result<ScheduleStatus, ClientError> {
        let store = &*self.desk.store;
        ScheduleStatus::of(store, existing(store, name).await?, store.now().await?).await
    }

    /// Why this person may not do this to a schedule, if they may not.
    pub fn may_not_change_schedule(&self, action: ScheduleAction) -> Option<String> {
        let (role, least) =
            (self.who.role, if action == ScheduleAction::RunNow { Right::Act } else { Right::Pause }.least());
        (role < least)
            .then(|| format!("as {role} you may not {} schedules: that takes the role {least}", action.verb()))
    }

    /// What [`Operator::change_schedule`] would do: how many times it adds to the backlog, or why it is refused.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn preview_schedule(
        &self,
        name: &str,
        action: ScheduleAction,
        why: &str,
    ) -> Result<Result<usize, String>, ClientError> {
        if let Some(why) = self.may_not_change_schedule(action).or_else(|| self.hindrance(Right::Look, why)) {
            return Ok(Err(why));
        }
        let added = async {
            let (row, now) = (existing(&*self.desk.store, name).await?, self.desk.now().await?);
            let after = self.desk.client.preview_schedule_action(&row, action, ("", ""), now).await?;
            Ok(after.map_or(0, |after| after.plan.added))
        };
        match added.await {
            Err(refused @ ClientError::Schedule { .. }) => Ok(Err(refused.to_string())),
            added => added.map(Ok),
        }
    }

    /// Pauses, resumes, runs, backfills or deletes a schedule. `why` must not be empty.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn change_schedule(&self, name: &str, action: ScheduleAction, why: &str) -> Result<Answer, ClientError> {
        let detail = match action {
            ScheduleAction::Backfill { from, to } => format!("{} from {from} to {to}", cut(name)),
            _ => cut(name),
        };
        let record = AuditRecord { detail, ..self.deed(&format!("{}_schedule", action.verb()), None, why) };
        let too_long = || limits::deed(&record).err().map(|refused| refused.to_string());
        if let Some(why) =
            self.may_not_change_schedule(action).or_else(|| self.hindrance(Right::Look, why)).or_else(too_long)
        {
            return self.refuse(record, why).await;
        }
        match self.desk.client.change_schedule(name, action, (&self.who.actor.id, why), Some(record.clone())).await {
            Err(refused @ ClientError::Schedule { .. }) => self.refuse(record, cut(&refused.to_string())).await,
            changed => Ok(Answer::Done { at: changed? }),
        }
    }

    /// The schedules that start no runs although they should. Each of them is overdue, or is tried again soon.
    pub(crate) async fn stuck_schedules(&self) -> Result<Vec<String>, ClientError> {
        let Some(table) = self.desk.store.schedules() else { return Ok(Vec::new()) };
        let (now, mut stuck) = (self.desk.now().await?, Vec::new());
        for row in table.due_schedules(None, now.plus(OVERDUE), 100).await? {
            let ScheduleStatus { name, problem, .. } = ScheduleStatus::of(&*self.desk.store, row, now).await?;
            stuck.extend(problem.map(|problem| format!("schedule `{name}`: {problem}")));
        }
        Ok(stuck)
    }
}
