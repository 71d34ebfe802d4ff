//! The back-off, batching rule, rate limiter and pause detector that every crate uses. Time and randomness are arguments.

mod backoff;
mod batching;
mod pause;
mod rate;

pub use backoff::{Backoff, Delay, jitter};
pub use batching::Batching;
pub use pause::PauseDetector;
pub use rate::RateLimiter;
