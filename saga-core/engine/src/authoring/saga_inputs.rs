//! Reads the recorded inputs of a saga with its current types, to compare them.

use super::inputs::InputReader;
use super::saga_type::SagaType;
use saga_model::exchange::{Exchange, Saga, ValueReader};

pub(crate) const fn saga_reader<S: SagaType>() -> ValueReader {
    ValueReader(|inputs, evidence| {
        InputReader::reread(inputs, evidence, |inputs| {
            S::body(&mut Saga { exchange: Exchange::new(inputs.run) }, inputs).0.map(drop)
        })
    })
}
