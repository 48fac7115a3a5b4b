//! Reads the recorded values of a saga with its current types, to compare or check them.

use super::inputs::InputReader;
use super::saga_type::{SagaType, shapes};
use saga_model::exchange::{CallReaders, DecodeError, Exchange, FullReader, Saga, ValueReader};

fn read_inputs<'r, S: SagaType>(inputs: &'r InputReader<'r>) -> Result<(), DecodeError> {
    S::body(&mut Saga { exchange: Exchange::new(inputs.run) }, inputs).0.map(drop)
}

pub(crate) const fn saga_reader<S: SagaType>() -> ValueReader {
    ValueReader(|inputs, evidence| InputReader::reread(inputs, evidence, read_inputs::<S>))
}

pub(crate) const fn full_saga_readers<S: SagaType>() -> CallReaders {
    CallReaders {
        inputs: FullReader(|inputs, evidence| InputReader::unread(inputs, evidence, read_inputs::<S>)),
        parameters: FullReader(|inputs, _| InputReader::unknown_parameter(inputs, &shapes::<S>())),
        output: FullReader::of::<S::Output>(),
        error: FullReader::of::<S::Error>(),
    }
}
