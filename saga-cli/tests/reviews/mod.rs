//! What a review tells a person before they decide.

mod front_ends;
mod previews;
mod sagas;
