//! The service's configuration, from environment variables.

use crate::shipping::Carrier;
use anyhow::{Context, Result};
use payments::Payments;
use sqlx::postgres::PgConnectOptions;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;
use typed_sagas::console::Users;
use typed_sagas::webhook::{Signatures, Webhook};

/// The validated configuration. It holds secrets, so it does not implement `Debug`.
pub struct Config {
    /// The address of the HTTP server.
    pub listen_address: SocketAddr,
    pub(crate) database: PgConnectOptions,
    pub(crate) payments: Payments,
    pub(crate) authorize_timeout: Duration,
    pub(crate) webhook_signatures: Signatures,
    pub(crate) carrier: Carrier,
    pub(crate) breaker_threshold: NonZeroU32,
    pub(crate) console_users: Users,
    pub(crate) console_url: Option<String>,
    pub(crate) pager: Option<Webhook>,
    pub(crate) lease: Duration,
}

impl Config {
    /// Reads the configuration. `variable` looks up an environment variable.
    ///
    /// # Errors
    /// Fails if a variable is missing or invalid, and names that variable.
    pub fn read(variable: impl Fn(&str) -> Option<String>) -> Result<Config> {
        let optional = |name| variable(name).filter(|value| !value.is_empty());
        let required = |name| optional(name).with_context(|| format!("the environment variable {name} is not set"));
        let duration = |name, default: &str| {
            (optional(name).as_deref().unwrap_or(default).parse().ok())
                .filter(|seconds| (1..=3600).contains(seconds))
                .map(Duration::from_secs)
                .with_context(|| format!("{name}: expected a whole number from 1 to 3600"))
        };
        let pager = |url: String| {
            let format = optional("PAGER_FORMAT").as_deref().unwrap_or("standard").parse()?;
            Webhook::with_format(format, &url, &optional("PAGER_SECRET").unwrap_or_default())
        };
        Ok(Config {
            listen_address: (optional("LISTEN_ADDRESS").as_deref().unwrap_or("127.0.0.1:3000").parse())
                .context("LISTEN_ADDRESS: expected an IP address and a port, such as 0.0.0.0:3000")?,
            database: (required("DATABASE_URL")?.parse::<PgConnectOptions>())
                .context("DATABASE_URL: expected a URL such as postgres://shop@localhost/shop")?
                // PgBouncer rejects this startup parameter, which sqlx sends by default.
                .extra_float_digits(None),
            payments: Payments::new(&required("PAYMENTS_URL")?, &required("PAYMENTS_API_KEY")?)
                .context("PAYMENTS_URL or PAYMENTS_API_KEY is invalid")?,
            authorize_timeout: duration("AUTHORIZE_TIMEOUT_SECONDS", "30")?,
            webhook_signatures: Signatures::standard(required("PAYMENTS_WEBHOOK_SECRETS")?.split(','))
                .context("PAYMENTS_WEBHOOK_SECRETS is invalid")?,
            carrier: Carrier::new(&required("CARRIER_URL")?, &required("CARRIER_API_KEY")?)
                .context("CARRIER_URL or CARRIER_API_KEY is invalid")?,
            breaker_threshold: (optional("BREAKER_THRESHOLD").as_deref().unwrap_or("5").parse())
                .context("BREAKER_THRESHOLD: expected a positive whole number")?,
            console_users: Users::read(&required("CONSOLE_USERS")?)
                .context("CONSOLE_USERS: expected a JSON array of the objects that `saga token` prints")?,
            console_url: optional("CONSOLE_URL"),
            pager: optional("PAGER_URL")
                .map(pager)
                .transpose()
                .context("PAGER_URL, PAGER_FORMAT or PAGER_SECRET is invalid")?,
            lease: duration("LEASE_SECONDS", "15")?,
        })
    }
}
