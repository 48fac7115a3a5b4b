//! The simulated services: a warehouse, a registry and a mail server. They fail in a fixed way for certain records.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use typed_sagas::Failure;

/// One record of the import.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The record's ID in the import file.
    pub id: String,
    /// The customer's name.
    pub customer: String,
    /// The number by which the registry identifies the customer.
    pub tax_number: String,
}

/// A failed call to one of the services.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ServiceError {
    /// The service is unavailable. Nothing was applied, and a retry may succeed.
    #[error("{0} is down")]
    #[failure(transient)]
    Down(String),
    /// The service refused the request. A retry would not help.
    #[error("refused: {0}")]
    #[failure(refused, code = "refused")]
    Refused(String),
    /// No reply arrived, so the request may have been applied.
    #[error("the connection was closed before the reply")]
    #[failure(unknown, code = "no_reply")]
    NoReply,
}

/// The state of all three services.
#[derive(Debug, Default)]
pub struct Books {
    /// The existing orders, by record ID.
    pub orders: BTreeMap<String, String>,
    /// The existing registrations, by record ID.
    pub registrations: BTreeMap<String, String>,
    /// The record ID of each sent message, by idempotency key.
    pub mails: BTreeMap<String, String>,
    /// The orders that are already packed, which the warehouse refuses to cancel.
    packed: BTreeSet<String>,
    is_registry_up: bool,
    is_mail_up: bool,
}

/// The simulated services. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct Services(Arc<Mutex<Books>>);

impl Services {
    /// Locks and returns the state of the services.
    pub fn books(&self) -> MutexGuard<'_, Books> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Brings the registry's search back up.
    pub fn restore_registry(&self) {
        self.books().is_registry_up = true;
    }

    /// Brings the mail server back up.
    pub fn restore_mail(&self) {
        self.books().is_mail_up = true;
    }

    /// Removes a packed order, as a warehouse worker would by hand.
    pub fn remove_packed_order(&self, record: &str) {
        self.books().orders.remove(record);
    }

    /// Creates the order for a record, or returns the existing one.
    ///
    /// # Errors
    /// Never fails.
    pub fn order(&self, record: &Record) -> Result<String, ServiceError> {
        let mut books = self.books();
        if record.id == "r09" {
            books.packed.insert(record.id.clone());
        }
        Ok(books.orders.entry(record.id.clone()).or_insert_with(|| format!("O-{}", record.id)).clone())
    }

    /// Cancels an order.
    ///
    /// # Errors
    /// Fails if the order is already packed.
    pub fn cancel_order(&self, record: &Record) -> Result<(), ServiceError> {
        let mut books = self.books();
        if books.packed.contains(&record.id) && books.orders.contains_key(&record.id) {
            return Err(ServiceError::Refused("the order is packed".to_owned()));
        }
        books.orders.remove(&record.id);
        Ok(())
    }

    /// Registers a customer. The registry has no idempotency keys, so each request counts as a registration.
    ///
    /// # Errors
    /// Fails if the tax number is invalid, or if no reply arrives. Without a reply, the customer may or may not be
    /// registered.
    pub fn register(&self, record: &Record) -> Result<String, ServiceError> {
        let mut books = self.books();
        if record.tax_number.len() != 9 {
            return Err(ServiceError::Refused(format!("{} is not a valid tax number", record.tax_number)));
        }
        let number = format!("R-{}", record.id);
        match record.id.as_str() {
            // The request itself was lost.
            "r07" => Err(ServiceError::NoReply),
            "r03" | "r11" | "r12" | "r13" => {
                books.registrations.insert(record.id.clone(), number);
                Err(ServiceError::NoReply)
            }
            _ => {
                books.registrations.insert(record.id.clone(), number.clone());
                Ok(number)
            }
        }
    }

    /// Looks up a registration.
    ///
    /// # Errors
    /// Fails while the registry's search is down.
    pub fn find_registration(&self, record: &Record) -> Result<Option<String>, ServiceError> {
        let books = self.books();
        if !books.is_registry_up {
            return Err(ServiceError::Down("the registry's search".to_owned()));
        }
        Ok(books.registrations.get(&record.id).cloned())
    }

    /// Removes a registration.
    ///
    /// # Errors
    /// Never fails.
    pub fn deregister(&self, record: &Record) -> Result<(), ServiceError> {
        self.books().registrations.remove(&record.id);
        Ok(())
    }

    /// Sends the customer a message, once for each key.
    ///
    /// # Errors
    /// Fails while the mail server is down for this customer.
    pub fn notify(&self, key: &str, record: &Record) -> Result<(), ServiceError> {
        let mut books = self.books();
        if record.id == "r05" && !books.is_mail_up {
            return Err(ServiceError::Down("the mail server".to_owned()));
        }
        books.mails.insert(key.to_owned(), record.id.clone());
        Ok(())
    }
}
