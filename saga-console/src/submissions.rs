//! A bounded cache of recent form submissions and their outcomes.
//!
//! [`crate::duplicate_forms`] uses it to detect duplicates and repeats, and defines both terms.

use crate::error::PageError;
use crate::fields::Fields;
use axum::body::Bytes;
use axum::http::{HeaderValue, StatusCode};
use saga_core::RunId;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The number of submissions to keep.
const MAX_SUBMISSIONS: usize = 512;
/// How long a submission with the same values counts as a repeat.
const REPEAT_PERIOD: Duration = Duration::from_secs(60 * 60);

/// The number of answers to keep.
const MAX_ANSWERS: usize = 64;
/// The size of the largest response body that is cached.
pub(crate) const MAX_CACHED_BYTES: usize = 256 * 1_024;

/// Recent submissions, each with its outcome once the handler has finished. The cache is local to one server. If an
/// action must not be repeated even on another server, the store itself refuses the repeat.
#[derive(Clone, Default)]
pub(crate) struct Submissions(Arc<Mutex<Cache>>);

#[derive(Default)]
struct Cache {
    submissions: HashMap<FormDigest, watch::Receiver<Option<Submission>>>,
    order: VecDeque<FormDigest>,
    /// The latest unrefused submissions of forms that can be repeated: the digest of the values alone, and the time.
    repeatable: VecDeque<(FormDigest, Instant)>,
    /// The latest answers, so that a form can be refilled if a worker rejects its answer.
    answers: VecDeque<(AnswerKey, Fields)>,
}

/// The ID of the person who answered, the run and the review.
pub(crate) type AnswerKey = (String, RunId, u32);

/// A hash of the principal, the URI and the body, which includes the form's one-time key.
pub(crate) type FormDigest = [u8; 32];

#[derive(Debug, Clone)]
pub(crate) struct Submission {
    pub(crate) at: Instant,
    pub(crate) outcome: Outcome,
}

#[derive(Debug, Clone)]
pub(crate) enum Outcome {
    /// The action succeeded, and the response redirected to this location.
    Done(HeaderValue),
    /// The action failed with this response.
    Refused { status: StatusCode, content_type: Option<HeaderValue>, page: Bytes, error: Option<PageError> },
}

impl Submissions {
    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a submission. Returns the sender for its outcome if it is new, or a receiver of the first submission's
    /// outcome if it is a duplicate.
    pub(crate) fn register(
        &self,
        digest: FormDigest,
    ) -> Result<watch::Sender<Option<Submission>>, watch::Receiver<Option<Submission>>> {
        let mut cache = self.cache();
        if let Some(receiver) = cache.submissions.get(&digest) {
            return Err(receiver.clone());
        }
        let (sender, receiver) = watch::channel(None);
        cache.submissions.insert(digest, receiver);
        cache.order.push_back(digest);
        if cache.order.len() > MAX_SUBMISSIONS
            && let Some(oldest) = cache.order.pop_front()
        {
            cache.submissions.remove(&oldest);
        }
        Ok(sender)
    }

    /// Remembers that these values were submitted just now, for [`Submissions::repeated`].
    pub(crate) fn keep_values(&self, values: FormDigest) {
        let repeatable = &mut self.cache().repeatable;
        repeatable.push_front((values, Instant::now()));
        repeatable.truncate(MAX_SUBMISSIONS);
    }

    /// Reverts the latest [`Submissions::keep_values`] for these values.
    pub(crate) fn forget_values(&self, values: FormDigest) {
        let repeatable = &mut self.cache().repeatable;
        if let Some(position) = repeatable.iter().position(|(known, _)| *known == values) {
            repeatable.remove(position);
        }
    }

    /// Returns when the same values were last submitted, if that was recent and `submission` is new.
    pub(crate) fn repeated(&self, values: FormDigest, submission: FormDigest) -> Option<Instant> {
        let cache = self.cache();
        let (_, at) = cache.repeatable.iter().find(|(known, _)| *known == values)?;
        let is_recent = at.elapsed() < REPEAT_PERIOD;
        let is_duplicate = cache.submissions.contains_key(&submission);
        if is_recent && !is_duplicate { Some(*at) } else { None }
    }

    pub(crate) fn keep_answer(&self, key: AnswerKey, submitted: Fields) {
        let answers = &mut self.cache().answers;
        answers.retain(|(other, _)| *other != key);
        if submitted.query_string().len() <= MAX_CACHED_BYTES {
            answers.push_front((key, submitted));
            answers.truncate(MAX_ANSWERS);
        }
    }

    pub(crate) fn answer(&self, key: &AnswerKey) -> Option<Fields> {
        self.cache().answers.iter().find(|(other, _)| other == key).map(|(_, submitted)| submitted.clone())
    }

    pub(crate) fn remove(&self, digest: FormDigest) {
        let mut cache = self.cache();
        cache.submissions.remove(&digest);
        cache.order.retain(|other| *other != digest);
    }
}
