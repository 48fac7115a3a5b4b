//! The environment of the steps.

use serde_json::Value;
use typed_sagas::http::{InvalidRemote, Remote, Response};

/// The client of one account at the provider.
#[derive(Debug)]
pub struct Payments(pub Remote);

impl Payments {
    /// Creates the client, without connecting.
    ///
    /// # Errors
    /// Fails if the URL or the API key is malformed.
    pub fn new(url: &str, api_key: &str) -> Result<Payments, InvalidRemote> {
        Remote::builder(url).bearer(api_key).not_found(is_own_not_found).build().map(Payments)
    }
}

/// Recognizes the provider's own 404 and 410. A proxy can also answer 404, while the provider restarts.
fn is_own_not_found(response: &Response) -> bool {
    let body: Value = response.json().unwrap_or_default();
    matches!(body["message"].as_str(), Some("no such hold" | "no such capture" | "this key was voided"))
}
