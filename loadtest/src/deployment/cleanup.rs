//! Removes a run's rooms and accounts. It skips those that do not exist, so it can be repeated.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use schema::ErrorCode;
use schema::rest::Tokens;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{CONCURRENT_REQUESTS, Deployment, FIRST_RESPONSE_TIMEOUT, RunId};
use crate::client::{Api, Error, Target};
use crate::run::RunEvent;
use crate::view::LineLogger;

fn password_file(id: RunId) -> PathBuf {
    std::env::temp_dir().join(format!("hubbub-bench-{id}.password"))
}

impl Deployment {
    /// Saves what a later `cleanup` of a run without an API key needs.
    pub(crate) fn save_password(&self) -> Result<()> {
        let path = password_file(self.id);
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(self.password.as_bytes())).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Describes an earlier run. One that saved a password used sign-up, so the key does not apply to it.
    pub(crate) fn of_earlier_run(id: RunId, api_key: Option<String>, is_cluster: bool) -> Result<Self> {
        let path = password_file(id);
        let missing = || format!("cannot read {}; if the run used an API key, pass --api-key-file", path.display());
        let (password, api_key) = match hubbub_credentials::read_text(&path) {
            Ok(password) => (password, None),
            Err(_) => (String::new(), Some(api_key.with_context(missing)?)),
        };
        let is_cluster = is_cluster || api_key.is_some();
        Ok(Self { id, api_key, is_cluster, password, requested_accounts: AtomicU32::new(id.accounts) })
    }

    /// Deletes the rooms and starts the erasure of the accounts, which the server finishes in the background.
    pub async fn clean_up(&self, targets: &[Target]) -> Result<()> {
        let accounts = self.requested_accounts.load(Ordering::Relaxed);
        let mut removed = 0;
        for target in if self.is_cluster { std::slice::from_ref(first_responsive(targets).await) } else { targets } {
            let Some(api) = self.server_api(*target) else {
                removed += remove_each("removing accounts", accounts, |n| self.remove_signed_up_account(*target, n)).await?;
                continue;
            };
            let delete = async |kind: &str, n| api.call(Method::DELETE, &format!("{kind}/ext:{}", self.id.name(n)), None).await;
            // Rooms go first, so that the erasures have no messages to delete one by one.
            remove_each("removing rooms", self.id.rooms, |n| delete("rooms", n)).await?;
            removed += remove_each("removing accounts", accounts, |n| delete("users", n)).await?;
        }
        eprintln!("removed {removed} accounts and their rooms");
        // If no account was found, the address may be wrong, and the password is still needed.
        if removed > 0 {
            std::fs::remove_file(password_file(self.id)).ok();
        }
        Ok(())
    }

    async fn remove_signed_up_account(&self, target: Target, number: u32) -> Result<Value, Error> {
        let login = json!({ "name": self.id.name(number), "password": self.password, "device": Uuid::now_v7(), "label": "loadtest" });
        let tokens: Tokens = Api::anonymous(target).call_with_retries(Method::POST, "/v1/auth/login", Some(login)).await?;
        let api = Api::signed_in(target, &tokens.access);
        let list: Value = api.call_with_retries(Method::GET, "/v1/rooms", None).await?;
        let is_own =
            |room: &&Value| room["role"] == "owner" && room["settings"]["name"].as_str().is_some_and(|name| name.starts_with("load "));
        for room in list["rooms"].as_array().into_iter().flatten().filter(is_own).filter_map(|room| room["room"].as_str()) {
            existed(api.call_with_retries(Method::DELETE, &format!("/v1/rooms/{room}"), None).await)?;
        }
        api.call_with_retries(Method::DELETE, "/v1/me", Some(json!({ "password": self.password }))).await
    }
}

/// A node may have failed under the load. If none responds, the cleanup retries the first.
async fn first_responsive(targets: &[Target]) -> &Target {
    for target in targets {
        let api = Api::anonymous(*target);
        let response = tokio::time::timeout(FIRST_RESPONSE_TIMEOUT, api.call::<Value>(Method::GET, "/v1/server", None)).await;
        if matches!(response, Ok(Ok(_))) {
            return target;
        }
    }
    &targets[0]
}

fn existed(removal: Result<Value, Error>) -> Result<bool, Error> {
    match removal {
        Err(error) if error.has_code(ErrorCode::NotFound) || error.has_code(ErrorCode::WrongPassword) => Ok(false),
        removal => removal.map(|_| true),
    }
}

/// Returns how many of the `all` items existed.
async fn remove_each<F: Future<Output = Result<Value, Error>>>(step: &'static str, total: u32, remove: impl Fn(u32) -> F) -> Result<u32> {
    let mut removals = stream::iter(0..total).map(remove).buffer_unordered(CONCURRENT_REQUESTS).map(existed);
    let mut logger = LineLogger::default();
    let mut done = 0;
    let mut removed = 0;
    while let Some(existed) = removals.try_next().await.context(step)? {
        (done, removed) = (done + 1, removed + u32::from(existed));
        logger.print(&RunEvent::Preparing { step, done, total });
    }
    Ok(removed)
}
