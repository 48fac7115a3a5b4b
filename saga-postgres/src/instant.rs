//! Instants as PostgreSQL has them. Decides the one conversion, exact to the microsecond on both sides.

use saga_model::run::Timestamp;
use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgHasArrayType, PgTypeInfo, PgValueRef, Postgres};
use sqlx::{Decode, Encode, Type};

/// A `timestamptz`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Instant(pub(crate) Timestamp);

/// 2000-01-01, from which the server counts, in microseconds since 1970.
const EPOCH: i64 = 946_684_800_000_000;

/// The numbers of `timestamptz` and of its array, which every server has.
const NUMBERS: (u32, u32) = (1184, 1185);

impl Type<Postgres> for Instant {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(NUMBERS.0))
    }

    fn compatible(other: &PgTypeInfo) -> bool {
        other.oid() == Some(Oid(NUMBERS.0))
    }
}

impl PgHasArrayType for Instant {
    fn array_type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(NUMBERS.1))
    }
}

impl Encode<'_, Postgres> for Instant {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        Encode::<Postgres>::encode(self.0.0 - EPOCH, buffer)
    }
}

impl Decode<'_, Postgres> for Instant {
    fn decode(value: PgValueRef<'_>) -> Result<Self, BoxDynError> {
        let since: i64 = Decode::<Postgres>::decode(value)?;
        let at = Timestamp(since.saturating_add(EPOCH));
        if at < Timestamp(0) || at > Timestamp::LATEST {
            return Err("an instant is not between 1970 and the year 10000".into());
        }
        Ok(Instant(at))
    }
}
