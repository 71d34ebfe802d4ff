//! Creates accounts in bulk, for directory migrations, tests and load runs. The accounts have no password until an operator sets one.
//!
//! Accounts are created concurrently so that their rows share the store's fsyncs. Reading input files is the CLI's job.

use std::net::{IpAddr, Ipv4Addr};

use futures_util::stream::{self, StreamExt, TryStreamExt};
use hubbub_auth::{self as auth, Auth, Origin, check_display, check_username};
use schema::{DeviceId, ErrorCode};
use uuid::Uuid;

use super::command::{ENSURE_USERS_MAX, EnsuredUser, SignedInEntry, UserSpec};
use super::{AdminResponse, Refused};

const CONCURRENCY: usize = 128;

/// Changes nothing if a name is invalid or the batch is too large. After any other error, finished work remains and a retry is safe.
pub async fn ensure(auth: &Auth, users: Vec<UserSpec>, sign_in_as: Option<String>) -> Result<AdminResponse, Refused> {
    if users.len() > ENSURE_USERS_MAX {
        return Err(Refused::new(ErrorCode::TooLong, format!("a batch is limited to {ENSURE_USERS_MAX} users; split it")));
    }
    for spec in &users {
        let checked = check_username(&spec.name).and_then(|()| check_display(&spec.display).map(drop));
        checked.map_err(|error| Refused::new(error.code(), format!("\"{}\": {error}", spec.name.escape_debug())))?;
    }
    let label = sign_in_as.as_deref();
    let entries = stream::iter(users).map(|spec| ensure_one(auth, spec, label)).buffered(CONCURRENCY);
    Ok(AdminResponse::EnsuredUsers { users: entries.try_collect().await? })
}

async fn ensure_one(auth: &Auth, spec: UserSpec, label: Option<&str>) -> Result<EnsuredUser, auth::Error> {
    let (user, is_new) = auth.accounts.ensure_user(&spec.name, &spec.display).await?;
    let mut signed_in = None;
    if let Some(label) = label {
        let device = DeviceId(Uuid::now_v7());
        let origin = Origin { address: IpAddr::V4(Ipv4Addr::LOCALHOST), device, label: label.to_owned() };
        let auth::SignedIn { identity, access, refresh } = auth.tokens.start_login(user.id, origin).await?;
        signed_in = Some(SignedInEntry { device, login: identity.login, access, expires_in_s: auth::refresh_after_s().into(), refresh });
    }
    Ok(EnsuredUser { id: user.id, name: user.name, is_new, signed_in })
}
