//! Lossless conversion between [`Timestamp`] and `timestamptz`.

use saga_model::run::Timestamp;
use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgHasArrayType, PgTypeInfo, PgValueRef, Postgres};
use sqlx::{Decode, Encode, Type};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timestamptz(pub(crate) Timestamp);

/// PostgreSQL's epoch, 2000-01-01, in microseconds since 1970.
const EPOCH: i64 = 946_684_800_000_000;

/// The built-in OID of `timestamptz`.
const OID: u32 = 1184;
/// The built-in OID of `timestamptz[]`.
const ARRAY_OID: u32 = 1185;

impl Type<Postgres> for Timestamptz {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(OID))
    }

    fn compatible(other: &PgTypeInfo) -> bool {
        other.oid() == Some(Oid(OID))
    }
}

impl PgHasArrayType for Timestamptz {
    fn array_type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(ARRAY_OID))
    }
}

impl Encode<'_, Postgres> for Timestamptz {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        Encode::<Postgres>::encode(self.0.0 - EPOCH, buffer)
    }
}

impl Decode<'_, Postgres> for Timestamptz {
    fn decode(value: PgValueRef<'_>) -> Result<Self, BoxDynError> {
        let micros: i64 = Decode::<Postgres>::decode(value)?;
        let at = Timestamp(micros.saturating_add(EPOCH));
        if at < Timestamp(0) || at > Timestamp::LATEST {
            return Err("expected a timestamp between 1970 and the year 10000".into());
        }
        Ok(Timestamptz(at))
    }
}
