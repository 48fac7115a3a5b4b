//! Messages of the outbox that could not be delivered: operators list, retry and skip them.

use super::Operator;
use super::act::answered;
use super::answer::Answer;
use super::role::Right;
use saga_engine::ClientError;
use saga_model::run::Timestamp;
use saga_store::audit::AuditRecord;
use saga_store::{MessageAction, Page, UndeliveredRow, after};
use uuid::Uuid;

/// The place of a message in the list of undelivered ones. It stays valid when the message has left the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UndeliveredPlace {
    /// When it became a dead letter, if it is one.
    pub dead_since: Option<Timestamp>,
    /// When it was written.
    pub written: Timestamp,
    /// Its identity.
    pub message: Uuid,
}

impl UndeliveredPlace {
    /// Returns the place of a message.
    pub fn of(row: &UndeliveredRow) -> UndeliveredPlace {
        UndeliveredPlace { dead_since: row.dead_since, written: row.written, message: row.message }
    }

    fn key(self) -> (Timestamp, Timestamp, Uuid) {
        (self.dead_since.unwrap_or(Timestamp::LATEST), self.written, self.message)
    }
}

impl Operator {
    /// Lists the messages that could not be delivered: first the dead letters, which nobody sends any more, then those that a relay tries again. The
    /// oldest comes first, a page at a time. For the next page use [`Operator::undelivered_after`]: `page` counts rows, and messages leave the list.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn undelivered(&self, page: Page) -> Result<Vec<UndeliveredRow>, ClientError> {
        Ok(self.desk.store.undelivered_messages(page).await?)
    }

    /// Lists the undelivered messages behind this place, in the same order, at most `limit`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn undelivered_after(
        &self,
        place: UndeliveredPlace,
        limit: u32,
    ) -> Result<Vec<UndeliveredRow>, ClientError> {
        let read = |page| self.desk.store.undelivered_messages(page);
        Ok(after(read, |row| UndeliveredPlace::of(row).key(), &place.key(), limit).await?)
    }

    /// Has a relay send a message again, at once. Remove the cause first.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn retry_message(&self, message: Uuid, why: &str) -> Result<Answer, ClientError> {
        self.settle(message, MessageAction::Retry, why).await
    }

    /// Skips a message: it is removed, nobody gets it, and the next one with its key can go. `why` must not be empty.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn skip_message(&self, message: Uuid, why: &str) -> Result<Answer, ClientError> {
        self.settle(message, MessageAction::Skip, why).await
    }

    async fn settle(&self, message: Uuid, action: MessageAction, why: &str) -> Result<Answer, ClientError> {
        let (name, right, needed) = match action {
            MessageAction::Retry => ("retry_message", Right::Act, "none needed"),
            MessageAction::Skip => ("skip_message", Right::Decide, why),
        };
        let deed = AuditRecord { detail: message.to_string(), ..self.deed(name, None, why) };
        if let Some(why) = self.hindrance(right, needed) {
            return self.refuse(deed, why).await;
        }
        Ok(answered(self.desk.store.settle_message(message, action, deed).await?))
    }
}
