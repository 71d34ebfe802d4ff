//! Tests with untrusted input. Every decoder must round-trip, reject invalid input with a clear error and survive random bytes.

mod data_model;
mod decoders;
mod round_trip;
mod strategies;
