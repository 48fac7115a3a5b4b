//! `#[derive(Failure)]`: a wrapper inherits the class of its inner error, and a type can set a default class.

use serde::{Deserialize, Serialize};
use typed_sagas::{Failure, PlainFailure, contract::Class};

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum BankError {
    #[failure(refused, code = "limit", reference = id)]
    #[error("too much")]
    Limit { id: u32 },
    #[failure(unknown)]
    #[error("no reply")]
    NoReply,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum PaymentError {
    #[failure(inner)]
    #[error(transparent)]
    Bank(#[from] BankError),
    #[failure(inner, code = "post")]
    #[error("{parcel}: {source}")]
    Post { parcel: u32, source: PlainFailure },
    /// A boxed inner error.
    #[failure(inner)]
    #[error(transparent)]
    Card(Box<BankError>),
}

/// The class on the type is the default for variants that declare none.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[failure(refused)]
pub enum VoucherError {
    #[error("expired")]
    Expired,
    #[failure(code = "used")]
    #[error("used")]
    Used,
    #[failure(unknown)]
    #[error("no reply")]
    NoReply,
}

#[test]
fn a_class_on_the_type_is_the_default_for_its_variants() {
    let classes = [VoucherError::Expired, VoucherError::Used, VoucherError::NoReply].map(|error| error.class());
    assert_eq!(classes, [Class::Refused, Class::Refused, Class::Unknown]);
    assert_eq!(VoucherError::Used.code(), Some("used"));
}

#[test]
fn a_wrapped_error_keeps_its_class_code_and_reference() {
    let limit = PaymentError::from(BankError::Limit { id: 7 });
    assert_eq!((limit.class(), limit.code(), limit.reference().as_deref()), (Class::Refused, Some("limit"), Some("7")));
    assert_eq!(PaymentError::from(BankError::NoReply).class(), Class::Unknown);
    let card = PaymentError::Card(Box::new(BankError::Limit { id: 7 }));
    assert_eq!((card.class(), card.reference().as_deref()), (Class::Refused, Some("7")));
    let post = PaymentError::Post { parcel: 1, source: PlainFailure::transient("closed") };
    assert_eq!((post.class(), post.code()), (Class::Transient, Some("post")));
}
