//! A simulated payment provider, with a ledger, signed webhooks and a statement. It fails in a fixed way for certain
//! invoices.

use crate::services::ServiceError;
use serde_json::json;
use std::error::Error;
use std::fmt::Write;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};
use typed_sagas::Timestamp;
use typed_sagas::webhook::Signatures;

/// The provider's signing secret. A real application reads it from its configuration.
pub const SECRET: &str = "whsec_OnlyForThisExample00000000000000";

/// A charge, or a refund if it is negative.
#[derive(Debug, Clone)]
struct Booking {
    key: String,
    invoice: String,
    cents: i64,
    at: SystemTime,
}

#[derive(Debug, Default)]
struct Books {
    booked: Vec<Booking>,
    /// Requests that have not been booked yet.
    late: Vec<Booking>,
}

/// The simulated provider. Clones share its state.
#[derive(Debug, Clone, Default)]
pub struct Provider(Arc<Mutex<Books>>);

impl Provider {
    fn books(&self) -> MutexGuard<'_, Books> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Charges a customer, and returns the ID of the PaymentIntent.
    ///
    /// # Errors
    /// Fails if the amount is too large, or if the reply is lost. After a lost reply, the charge may or may not be
    /// booked.
    pub fn charge(&self, key: &str, invoice: &str, cents: u64) -> Result<String, ServiceError> {
        let cents =
            u32::try_from(cents).map_err(|_| ServiceError::Refused("the amount is too large".to_owned()))?.into();
        let booking = Booking { key: key.to_owned(), invoice: invoice.to_owned(), cents, at: SystemTime::now() };
        let mut books = self.books();
        match invoice {
            // The request for i06 is delayed in the network. The charge for i08 is confirmed to the caller, but not
            // booked.
            "i06" | "i08" => books.late.push(booking),
            "i07" => books.booked.extend([booking.clone(), booking]),
            _ => books.booked.push(booking),
        }
        if matches!(invoice, "i03" | "i04" | "i05" | "i06") {
            Err(ServiceError::NoReply)
        } else {
            Ok(format!("pi_{invoice}"))
        }
    }

    /// Refunds the whole balance of a key.
    pub fn refund(&self, key: &str) {
        let mut books = self.books();
        let bookings = || books.booked.iter().filter(|booking| booking.key == key);
        let cents: i64 = bookings().map(|booking| booking.cents).sum();
        let refund = bookings().next().filter(|_| cents != 0).map(|first| Booking { cents: -cents, ..first.clone() });
        books.booked.extend(refund);
    }

    /// Books the delayed charge of an invoice.
    pub fn book_late(&self, invoice: &str) {
        let mut books = self.books();
        let late: Vec<Booking> = books.late.extract_if(.., |booking| booking.invoice == invoice).collect();
        books.booked.extend(late.into_iter().map(|booking| Booking { at: SystemTime::now(), ..booking }));
    }

    /// Refunds one charge of an invoice, as a person would in the provider's dashboard.
    pub fn refund_by_hand(&self, invoice: &str) {
        let refund = self.first_booking(invoice).map(|charge| Booking { cents: -charge.cents, ..charge });
        self.books().booked.extend(refund);
    }

    fn first_booking(&self, invoice: &str) -> Option<Booking> {
        self.books().booked.iter().find(|booking| booking.invoice == invoice).cloned()
    }

    /// Returns the cents charged for an invoice, net of refunds.
    pub fn charged_cents(&self, invoice: &str) -> i64 {
        self.books().booked.iter().filter(|booking| booking.invoice == invoice).map(|booking| booking.cents).sum()
    }

    /// Posts a webhook, signed with `secret`, which reports that the charge of an invoice succeeded. Blocks, and
    /// returns the status and the body of the response.
    ///
    /// # Errors
    /// Fails if there is no such charge, or the request fails.
    pub fn report(
        &self,
        invoice: &str,
        url: &str,
        secret: &str,
    ) -> Result<(u16, String), Box<dyn Error + Send + Sync>> {
        let Booking { key, cents, at, .. } = self.first_booking(invoice).ok_or("there is no such charge")?;
        let (id, created) = (format!("evt_{invoice}"), at.duration_since(UNIX_EPOCH)?.as_secs());
        let intent = json!({ "id": format!("pi_{invoice}"), "amount": cents, "metadata": { "effect_key": key } });
        let body =
            json!({ "id": id, "type": "payment_intent.succeeded", "created": created, "data": { "object": intent } });
        let body = body.to_string();
        let headers = Signatures::stripe([secret])?.sign(&id, body.as_bytes(), SystemTime::now());
        let request = ureq::post(url).config().proxy(None).http_status_as_error(false).build();
        let request = headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        let mut response = request.send(body)?;
        Ok((response.status().as_u16(), response.body_mut().read_to_string()?))
    }

    /// Returns the statement as a European spreadsheet would export it: with a byte order mark, a title, semicolons,
    /// decimal commas and a total.
    pub fn statement(&self) -> String {
        let books = self.books();
        let mut text =
            "\u{feff}Statement of account 4711;;;;\r\n;;;;\r\nDate;Invoice;Key;Amount;Currency\r\n".to_owned();
        // Writing to a `String` cannot fail.
        for Booking { key, invoice, cents, at } in &books.booked {
            let day = Timestamp::from(*at).to_string();
            let _ = write!(text, "{day:.10};{invoice};{key};{};EUR\r\n", euros(*cents));
        }
        let _ =
            write!(text, ";;;;\r\nTotal;;;{};EUR\r\n", euros(books.booked.iter().map(|booking| booking.cents).sum()));
        text
    }
}

fn euros(cents: i64) -> String {
    format!("{}{},{:02}", if cents < 0 { "-" } else { "" }, cents.abs() / 100, cents.abs() % 100)
}
