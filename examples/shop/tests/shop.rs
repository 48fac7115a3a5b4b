//! All of the shop's tests, in one binary.
