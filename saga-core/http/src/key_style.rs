//! Chooses the idempotency key of a request, and puts it into its header.

use crate::digest::LazyDigest;
use crate::keys::{KeyOrigin, item_key};
use crate::other_operation::needs_own_key;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue};
use saga_engine::authoring::AttemptView;
use saga_model::key::KeyForm;

/// How a remote service expects the idempotency key. The style of a single request also says which key that is.
#[derive(Debug, Clone)]
pub(crate) struct KeyStyle {
    /// `None` if the service takes no key in a header.
    pub(crate) header: Option<HeaderName>,
    pub(crate) form: KeyForm,
    pub(crate) is_quoted: bool,
    /// The item of one request, from which its key is derived.
    pub(crate) item: Option<String>,
    pub(crate) origin: KeyOrigin,
}

impl Default for KeyStyle {
    fn default() -> KeyStyle {
        KeyStyle {
            header: Some(HeaderName::from_static("idempotency-key")),
            form: KeyForm::Long,
            is_quoted: false,
            item: None,
            origin: KeyOrigin::Call,
        }
    }
}

impl KeyStyle {
    /// Returns the style for one request. Its key is the one that the code has chosen, or one that is derived from the
    /// request, or else that of the call.
    pub(crate) fn for_request(
        &self,
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        has_effect: bool,
        item: Option<String>,
    ) -> KeyStyle {
        if item.is_some() || self.find_header(request).is_some() {
            return KeyStyle { item, origin: KeyOrigin::Chosen, ..self.clone() };
        }
        let digest = LazyDigest::new(request);
        if has_effect && needs_own_key(attempt, request, &digest) {
            let item = format!("{:016x}", digest.full());
            return KeyStyle { item: Some(item), origin: KeyOrigin::Derived, ..self.clone() };
        }
        self.clone()
    }

    /// Returns the name and the value of the key's header, if the request has it.
    pub(crate) fn find_header<'a>(
        &'a self,
        request: &'a http::Request<Bytes>,
    ) -> Option<(&'a HeaderName, &'a HeaderValue)> {
        let name = self.header.as_ref()?;
        Some((name, request.headers().get(name)?))
    }

    /// Returns why the header cannot carry the key unchanged, if it cannot.
    ///
    /// A step named `büchen` has that name in its long key. If the key were escaped, a check or an undo would look for
    /// the original, and miss the effect.
    pub(crate) fn encoding_problem(&self, attempt: &AttemptView<'_>, headers: &HeaderMap) -> Option<String> {
        let name = self.header.as_ref()?;
        if headers.contains_key(name) {
            return None;
        }
        let key = attempt.key_in(self.form);
        let is_intact = key.trim() == key && key.chars().all(|character| matches!(character, ' '..='~'));
        if is_intact {
            return None;
        }
        Some(format!(
            "the header `{name}` takes only printable ASCII, but the key is {key:?}; rename the step, or use \
             `key_form(KeyForm::Short)`"
        ))
    }

    /// Adds the key's header, unless the code has set it.
    pub(crate) fn add_header(&self, headers: &mut HeaderMap, attempt: &AttemptView<'_>) {
        if let Some(name) = &self.header {
            headers.entry(name).or_insert_with(|| self.header_value(attempt));
        }
    }

    fn header_value(&self, attempt: &AttemptView<'_>) -> HeaderValue {
        let mut key = attempt.key_in(self.form);
        if let Some(item) = &self.item {
            key = item_key(key, item);
        }
        if self.is_quoted {
            key = format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\""));
        }
        // `step_headers` cannot fail, so it escapes a key that has an `encoding_problem`.
        let escaped = percent_encoding::utf8_percent_encode(&key, percent_encoding::CONTROLS).to_string();
        HeaderValue::try_from(escaped).unwrap_or(HeaderValue::from_static(""))
    }
}
