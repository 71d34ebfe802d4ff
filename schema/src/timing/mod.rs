//! The back-off, rate limiter and pause detector that every crate uses. Time and randomness are arguments.

mod backoff;
mod pause;
mod rate;

pub use backoff::{Backoff, Delay, jitter};
pub use pause::PauseDetector;
pub use rate::RateLimiter;
