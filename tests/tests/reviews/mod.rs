//! Reviews: answers, notifications, quarantine and abandoning.

pub mod abandoning;
pub mod answer_races;
pub mod answers;
pub mod missing_effects;
pub mod notifications;
pub mod quarantine;
pub mod skips;
