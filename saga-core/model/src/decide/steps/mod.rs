//! A step whose result is not known yet: whether it is retried, checked, undone, failed or reviewed. Start at
//! `open_step`.

pub(crate) mod open_step;
pub(crate) mod resend;
pub(crate) mod unknown_outcome;
