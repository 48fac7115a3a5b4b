//! The billing half of the demo: a worker that collects invoices, a server for the provider's webhooks, and the
//! scripted events.

pub mod invoice;
pub mod provider;
pub mod webhook;

use invoice::{Invoice, collect};
use provider::{Provider, SECRET};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use typed_sagas::operator::OperatorClient;
use typed_sagas::{Defaults, Engine, Settings, SqliteStore};

/// The invoice numbers and their amounts in cents. The customer of i02 has complained.
pub const INVOICES: [(&str, u64); 8] = [
    ("i01", 4_990),
    ("i02", 18_000),
    ("i03", 31_075),
    ("i04", 4_500),
    ("i05", 240_000),
    ("i06", 7_999),
    ("i07", 12_345),
    ("i08", 8_901),
];

/// A result whose error is shown to the user.
pub type ShowResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The billing service and its simulated provider.
#[derive(Debug)]
pub struct Billing {
    /// The engine that runs the `collect` saga.
    pub engine: Engine<Provider>,
    /// The simulated payment provider.
    pub provider: Provider,
    /// The URL that the provider posts its webhooks to.
    url: String,
    statement: PathBuf,
}

impl Billing {
    /// Starts the worker, the server and a run for each invoice. Statements are saved in `folder`.
    ///
    /// # Errors
    /// Fails if the store is unavailable or no port is free.
    pub async fn start(store: Arc<SqliteStore>, folder: &Path) -> ShowResult<Billing> {
        let (provider, mut settings) = (Provider::default(), Settings::default());
        settings.poll = Duration::from_millis(50);
        let engine = Engine::builder(store.clone(), provider.clone()).defaults(Defaults::V1).settings(settings);
        let engine = engine.saga::<collect>().start().await?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}/webhooks/payments", listener.local_addr()?);
        tokio::spawn(axum::serve(listener, webhook::routes(&OperatorClient::new(store), SECRET)?).into_future());
        for (number, cents) in INVOICES {
            engine
                .start(collect(Invoice { number: number.to_owned(), cents, disputed: number == "i02" }))
                .key(number)
                .await?;
        }
        Ok(Billing { engine, provider, url, statement: folder.join("statement.csv") })
    }

    /// Simulates an external event from the script. For a webhook, returns the receiver's response.
    ///
    /// # Errors
    /// Fails if the event is unknown, or the receiver responds with an unexpected status.
    pub async fn simulate(&self, event: &str) -> ShowResult<Option<String>> {
        let (action, invoice) = event.rsplit_once(' ').unwrap_or_default();
        match action {
            "the provider reports the charge of" => {
                let response = self.report(invoice, SECRET, 200).await?;
                // The response only means that the report is durable. Wait until a worker has processed it.
                let run = self.engine.find::<collect>(invoice).await?.ok_or("the invoice has no run")?;
                drop(tokio::time::timeout(Duration::from_secs(60), run.outcome()).await??);
                return Ok(Some(response));
            }
            "somebody without the secret reports the charge of" => {
                return self.report(invoice, "whsec_AGuessThatIsWrong0", 400).await.map(Some);
            }
            "the provider belatedly books the charge of" => self.provider.book_late(invoice),
            "anna refunds one charge of" => self.provider.refund_by_hand(invoice),
            "the provider sends its" => std::fs::write(&self.statement, self.provider.statement())?,
            _ => return Err(format!("unknown event: {event}").into()),
        }
        Ok(None)
    }

    async fn report(&self, invoice: &str, secret: &'static str, expected: u16) -> ShowResult<String> {
        let (provider, invoice, url) = (self.provider.clone(), invoice.to_owned(), self.url.clone());
        let (status, text) = tokio::task::spawn_blocking(move || provider.report(&invoice, &url, secret)).await??;
        let response = format!("the receiver responds with {status}: {text}");
        if status == expected { Ok(response) } else { Err(response.into()) }
    }
}
