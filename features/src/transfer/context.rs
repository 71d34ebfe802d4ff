//! The services that imports and exports use.

use std::path::PathBuf;

use futures_util::future::BoxFuture;
use schema::error::RequestError;
use schema::record::User;
use schema::rest::PasswordResetCode;
use schema::{ErrorCode, UserId};

use crate::files::Files;
use crate::outbound::Outbound;
use crate::platform::host::Host;

pub struct Context {
    pub host: Host,
    pub accounts: Box<dyn Accounts>,
    pub files: Files,
    pub outbound: Outbound,
    /// For temporary files, which have no name and so never outlive the process.
    pub scratch_dir: PathBuf,
    /// The space to leave free on that disk.
    pub reserve_bytes: u64,
}

pub trait Accounts: Send + Sync {
    fn by_id(&self, id: UserId) -> BoxFuture<'_, anyhow::Result<Option<User>>>;

    fn by_name<'a>(&'a self, name: &'a str) -> BoxFuture<'a, anyhow::Result<Option<User>>>;

    /// Whether the account has no password, external identity or signed-in device.
    fn is_unclaimed(&self, id: UserId) -> BoxFuture<'_, anyhow::Result<bool>>;

    /// A code with which the author claims the placeholder. It replaces any earlier one.
    fn claim_code(&self, _by: UserId, _id: UserId) -> BoxFuture<'_, Result<PasswordResetCode, RequestError>> {
        Box::pin(async { Err(RequestError::new(ErrorCode::Forbidden, "these accounts cannot be claimed")) })
    }

    /// Creates an account without a password, under a free username that resembles `name`.
    fn add_placeholder<'a>(&'a self, id: UserId, name: &'a str, display: &'a str) -> BoxFuture<'a, anyhow::Result<User>>;
}
