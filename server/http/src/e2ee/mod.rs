//! Handlers for end-to-end encryption. Requests that add room events or use up another user's keys count against the rate limit.

pub mod backup;
pub mod devices;
pub mod exchange;
pub mod rooms;
