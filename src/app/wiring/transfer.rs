//! Starts import and export, in a node or in an offline command.

use std::sync::Arc;

use features::Host;
use features::files::{Files, Vips};
use features::notify::Notifier;
use features::transfer::{Accounts, Context, Transfers};
use futures_util::future::BoxFuture;
use hubbub_auth::{Auth, SignIn};
use hubbub_config::Config;
use schema::UserId;
use schema::error::RequestError;
use schema::record::User;
use schema::rest::PasswordResetCode;
use tokio::task::JoinSet;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, auth: &Auth, files: &Files, notifier: &Arc<Notifier>) -> anyhow::Result<Transfers> {
    let transfers = build(cx.config, cx.host.clone(), auth, files.clone())?.with_notifier(notifier.clone());
    cx.personal_data.push(Arc::new(transfers.clone()));
    Ok(transfers)
}

/// The background work on files waits for the next start of a node.
pub async fn offline(config: &Config, host: Host, auth: &Auth, files_key: Option<[u8; 32]>) -> anyhow::Result<Transfers> {
    let settings = super::files::settings(config, files_key, rand::random()).await?;
    build(config, host.clone(), auth, Files::start(host, settings, Vips::find(&config.files.vips), &mut JoinSet::new()))
}

fn build(config: &Config, host: Host, auth: &Auth, files: Files) -> anyhow::Result<Transfers> {
    let outbound = config.outbound.client(&config.outbound.allow)?;
    let scratch_dir = config.node.data_dir.clone();
    let context = Context {
        host,
        accounts: Box::new(Users { accounts: auth.accounts.clone(), sign_in: auth.sign_in.clone() }),
        files,
        outbound,
        scratch_dir,
        reserve_bytes: config.store.reserve_bytes,
    };
    Ok(Transfers::new(context).with_public_url(&config.node.public_url))
}

struct Users {
    accounts: Arc<hubbub_auth::Accounts>,
    sign_in: Arc<SignIn>,
}

impl Accounts for Users {
    fn by_id(&self, id: UserId) -> BoxFuture<'_, anyhow::Result<Option<User>>> {
        Box::pin(async move { Ok(self.accounts.user(id).await?) })
    }

    fn by_name<'a>(&'a self, name: &'a str) -> BoxFuture<'a, anyhow::Result<Option<User>>> {
        Box::pin(async move { Ok(self.accounts.user_named(name).await?) })
    }

    fn claim_code(&self, by: UserId, id: UserId) -> BoxFuture<'_, Result<PasswordResetCode, RequestError>> {
        Box::pin(async move {
            self.sign_in
                .create_claim_code(by, id)
                .await
                .map_err(|error| RequestError { reason: error.reason(), ..RequestError::new(error.code(), error.to_string()) })
        })
    }

    fn is_unclaimed(&self, id: UserId) -> BoxFuture<'_, anyhow::Result<bool>> {
        Box::pin(async move { Ok(self.sign_in.is_unclaimed(id).await?) })
    }

    fn add_placeholder<'a>(&'a self, id: UserId, name: &'a str, display: &'a str) -> BoxFuture<'a, anyhow::Result<User>> {
        Box::pin(async move { Ok(self.accounts.add_placeholder(id, name, display).await?) })
    }
}
