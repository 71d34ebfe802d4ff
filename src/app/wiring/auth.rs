//! Starts `Auth`, once the features that it calls are running.

use std::sync::Arc;

use anyhow::Context;
use features::e2ee::KeyServer;
use features::moderation::Moderation;
use features::notify::Notifier;
use features::platform::attempts::SharedAttempts;
use features::webhooks::Notices;
use features::{Host, tenants};
use futures_util::FutureExt;
use hubbub_auth::issuer::OidcProviders;
use hubbub_auth::{
    Auth, Dependencies, LinkingPolicy, LoginHooks, NoticeMailer, OnNewIdentity, OnSignedOut, SignInPolicy, Tokens, notice_queue,
};
use hubbub_config::Config;
use schema::UserId;
use schema::error::RequestError;
use schema::record::TenancyKind;
use schema::rest::LinkedIdentity;
use store::Records;

use super::context::Wiring;
use crate::storage::data;

/// What `Auth` is built from, besides the context.
pub struct Parts<'a> {
    pub node: actors::Node,
    pub records: Arc<dyn Records>,
    pub moderation: &'a Moderation,
    pub providers: &'a OidcProviders,
    pub notices: Notices,
    pub notifier: &'a Arc<Notifier>,
    pub key_server: &'a KeyServer,
}

pub async fn start(cx: &mut Wiring<'_>, parts: Parts<'_>) -> anyhow::Result<Auth> {
    let Parts { node, records, moderation, providers, notices, notifier, key_server } = parts;
    let config = cx.config;
    let shares_attempts = !config.cluster.listen.is_empty() && config.redis.url.is_empty();
    let closing = node.clone();
    let host = cx.host.clone();
    let login_hooks = LoginHooks {
        on_revoked: Box::new(move |user, login| closing.close_login(user, login)),
        on_revocation_loaded: Box::new(move |user, login| host.close_local_login(user, login)),
        on_signed_out: on_signed_out(notifier.clone(), key_server.clone()),
    };
    let queue = notice_queue(cx.host.clone());
    let dependencies = Dependencies {
        records,
        ephemeral: cx.ephemeral.clone(),
        shared_attempts: shares_attempts.then(|| SharedAttempts::start(cx.host.clone(), cx.ephemeral.clone())),
        clock: Arc::new(actors::now_ms),
        host: cx.host.clone(),
        moderation: Some(moderation.clone()),
        notices,
        notice_queue: has_mail(config).then(|| queue.clone()),
        policy: SignInPolicy { has_jwt_issuer: !config.jwt.all().is_empty(), sso: providers.list().into_iter().next() },
        linking: LinkingPolicy {
            providers: provider_issuers(config),
            permitted: config.auth.linking_issuers.clone(),
            claiming: config.auth.claiming_issuers.clone(),
            default_issuer: config.jwt.issuer.clone(),
        },
        login_hooks,
        on_new_identity: on_new_identity(cx.host.clone(), moderation.clone()),
    };
    let auth = open(config, dependencies).await?;
    data::until_writable(|| replace_inherited_keys(&auth.tokens)).await?;
    let refusing = auth.tokens.clone();
    node.on_revoked(move |login| refusing.apply_remote_revocation(login));
    // A node must start on a full disk too.
    if let Err(error) = auth.invitations.store_signup_policy().boxed().await {
        tracing::warn!(%error, "cannot store the sign-up policy; the next start tries again");
    }
    cx.tasks.spawn(features::jobs::run(queue, NoticeMailer { accounts: auth.accounts.clone(), notifier: notifier.clone() }).boxed());
    Ok(auth)
}

/// For an offline command. Webhooks and e-mail report its account changes once a node runs.
pub async fn offline(config: &Config, host: Host, records: Arc<dyn Records>) -> anyhow::Result<Auth> {
    let registry = features::integrations::Registry::with_issuer(host.clone(), config.jwt.issuer.clone());
    if let Err(error) = registry.reload().await {
        tracing::warn!(%error, "cannot load webhooks; they will not receive this command's account changes");
    }
    let dependencies = Dependencies {
        notice_queue: has_mail(config).then(|| notice_queue(host.clone())),
        linking: LinkingPolicy {
            providers: provider_issuers(config),
            default_issuer: config.jwt.issuer.clone(),
            ..LinkingPolicy::default()
        },
        ..Dependencies::without_clients(records, host, Notices::new(registry))
    };
    let auth = open(config, dependencies).await?;
    replace_inherited_keys(&auth.tokens).await?;
    Ok(auth)
}

async fn open(config: &Config, dependencies: Dependencies) -> Result<Auth, hubbub_auth::Error> {
    hubbub_auth::store_initial_settings(&*dependencies.records, actors::now_ms()).await?;
    Auth::start(config.auth.settings(), dependencies).await
}

/// Unwraps a store's error, so that the caller can recognise a full disk.
async fn replace_inherited_keys(tokens: &Tokens) -> anyhow::Result<()> {
    let replaced = tokens.replace_inherited_keys().boxed().await.map_err(|error| match error {
        hubbub_auth::Error::Store(error) => anyhow::Error::from(error),
        error => error.into(),
    });
    replaced.context("cannot give the restored data a signing key of its own")
}

fn has_mail(config: &Config) -> bool {
    !config.mail.smtp_url.is_empty()
}

fn provider_issuers(config: &Config) -> Vec<String> {
    config.oidc.all().into_iter().map(|provider| provider.issuer).collect()
}

fn on_signed_out(notifier: Arc<Notifier>, keys: KeyServer) -> OnSignedOut {
    Box::new(move |user| {
        let notifier = notifier.clone();
        let keys = keys.clone();
        Box::pin(async move {
            notifier.signed_out(user).await;
            keys.signed_out(user).await;
        })
    })
}

fn on_new_identity(host: Host, moderation: Moderation) -> OnNewIdentity {
    Box::new(move |user, identity| Box::pin(prepare_account(host.clone(), moderation.clone(), user, identity)))
}

/// Gives a new account its tenant and its identity's earlier sanctions. Returns whether it is banned from the server.
async fn prepare_account(host: Host, moderation: Moderation, user: UserId, identity: LinkedIdentity) -> Result<bool, RequestError> {
    if let (Some(workspace), _) = tenants::split_issuer(&identity.issuer) {
        tenants::assign(&host, TenancyKind::User, user.0, workspace).await?;
    }
    moderation.inherit_sanctions(user, &identity).await
}
