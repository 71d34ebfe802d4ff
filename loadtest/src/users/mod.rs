//! Creates a run's users and rooms before the measurement starts. Plans and benchmarks decide the memberships, and progress is reported
//! through a callback.

mod provision;
mod rooms;
mod sign_up;
mod source;

use std::time::Duration;

use schema::DeviceId;
use schema::rest::Tokens;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub(crate) use provision::add_all;
pub(crate) use provision::provision;
pub use rooms::create_rooms;
pub use sign_up::sign_up;
pub(crate) use sign_up::sign_up_one;
pub(crate) use source::accepts_other_sources;
pub use source::source;

use crate::client::{Api, Error, Settings, Target};

/// The password of the users of `sign_up`, which is only for temporary nodes. Scenarios use a random one.
pub const PASSWORD: &str = "a load test's password canary-q7x";
/// Set-up fails after this long without progress.
const SETUP_TIMEOUT: Duration = Duration::from_secs(60);

/// A callback that receives the number of completed items after each one.
pub type OnProgress<'a> = &'a (dyn Fn(u32) + Sync);

/// A user with one login.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TestUser {
    pub name: String,
    pub device: DeviceId,
    pub tokens: Tokens,
}

impl TestUser {
    pub fn settings(&self, target: Target) -> Settings {
        Settings::new(target, self.device, self.tokens.clone())
    }

    /// Returns an API client with a new login. The original access token lasts only ten minutes, and the user's client may have used the
    /// refresh token.
    pub async fn fresh_api(&self, target: Target) -> Result<Api, Error> {
        let tokens = Api::anonymous(target).log_in(&self.name, PASSWORD, DeviceId(Uuid::now_v7())).await?;
        Ok(Api::signed_in(target, &tokens.access))
    }
}
