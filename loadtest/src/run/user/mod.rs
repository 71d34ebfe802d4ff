//! A virtual user: a device that performs the plan's actions and checks everything that it receives.

mod connection;
mod core;
mod cursor;
mod lifecycle;
mod receive;
mod reconnect;
mod sdk;

pub use self::core::{Core, Timing};
pub use connection::{Shared, User};
pub use sdk::SdkTimers;
