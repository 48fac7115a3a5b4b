//! The settings for one remote service.

use crate::key_style::KeyStyle;
use crate::preset::Preset;
use crate::response::Response;
use crate::transport::Transport;
use saga_model::contract::Class;
use std::sync::Arc;

pub(crate) type Classifier = Arc<dyn Fn(&Response) -> Option<Class> + Send + Sync>;

type Predicate = Arc<dyn Fn(&Response) -> bool + Send + Sync>;

/// How requests reach one remote service, and how its responses are classified.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) transport: Transport,
    pub(crate) key_style: KeyStyle,
    pub(crate) classifier: Option<Classifier>,
    /// Recognizes the service's own 404 and 410 responses.
    pub(crate) not_found: Option<Predicate>,
    pub(crate) preset: Option<Preset>,
}

impl Endpoint {
    pub(crate) fn new(transport: Transport) -> Endpoint {
        Endpoint { transport, key_style: KeyStyle::default(), classifier: None, not_found: None, preset: None }
    }
}
