//! Starts notifications.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use features::mail::{Login, Mailer, OAuthGrant};
use features::moderation::Moderation;
use features::notify::{Config, Notifier};
use features::outbound::Outbound;
use features::push::{Apns, ApnsConfig, Fcm, Mobile};
use features::server_api::ApiKeys;
use futures_util::FutureExt;
use hubbub_config::Push;

use super::context::Wiring;

/// Some push services refuse a VAPID token without a contact, so an unconfigured server names a reserved domain.
const NO_CONTACT: &str = "mailto:hubbub@example.org";

pub fn start(cx: &mut Wiring<'_>, moderation: &Moderation, api_keys: &ApiKeys) -> anyhow::Result<Arc<Notifier>> {
    let push = &cx.config.push;
    let mail = &cx.config.mail;
    let public_url = cx.config.node.public_url.trim_end_matches('/');
    let contact = match push.contact.as_str() {
        "" if public_url.starts_with("https://") => public_url,
        "" => NO_CONTACT,
        contact => contact,
    };
    let mailer = mailer(cx.config, &cx.outbound)?.map(|mailer| mailer.with_secret(&cx.secret("queued mail")));
    if let Some(mailer) = mailer.clone() {
        cx.tasks.spawn(mailer.clone().watch().boxed());
        cx.health.note_while("mail", move || mailer.check());
    }
    let mobile = Arc::new(mobile(push, &cx.outbound)?);
    if mobile.fcm.is_some() || mobile.apns.is_some() {
        let checked = mobile.clone();
        cx.health.note_while("push", move || checked.check());
    }
    let config = Config {
        outbound: cx.outbound.clone(),
        contact: contact.to_owned(),
        mobile,
        mailer,
        public_url: public_url.to_owned(),
        digest_interval_ms: u64::from(mail.digest_interval_s) * 1000,
        api_keys: api_keys.clone(),
    };
    let notifier = Notifier::start(cx.host.clone(), moderation.blocks.clone(), config, &mut cx.tasks);
    let pusher = notifier.clone();
    moderation.reports.on_alert(Box::new(move |scope, users| {
        let notifier = pusher.clone();
        Box::pin(async move { notifier.push_report(scope, &users).await })
    }));
    cx.personal_data.push(notifier.clone());
    Ok(notifier)
}

pub fn mailer(config: &hubbub_config::Config, outbound: &Outbound) -> anyhow::Result<Option<Mailer>> {
    let mail = config.mail.clone();
    if mail.smtp_url.is_empty() {
        return Ok(None);
    }
    let login = if mail.username.is_empty() {
        Login::None
    } else if mail.oauth_token_url.is_empty() {
        Login::Password { username: mail.username, password: mail.password }
    } else {
        let grant = OAuthGrant {
            client: outbound.trusted().clone(),
            token_url: mail.oauth_token_url,
            client_id: mail.oauth_client_id,
            client_secret: mail.oauth_client_secret,
            scope: mail.oauth_scope,
            refresh_token: mail.oauth_refresh_token,
        };
        Login::OAuth { username: mail.username, grant }
    };
    Mailer::with_login(&mail.smtp_url, login, &mail.from, &config.node.public_url).map(Some)
}

pub fn mobile(push: &Push, outbound: &Outbound) -> anyhow::Result<Mobile> {
    let client = || outbound.trusted().clone();
    let Push { apns_url: url, apns_key_id: key_id, apns_team_id: team_id, apns_topic: topic, .. } = push.clone();
    Ok(Mobile {
        fcm: from_file("push.fcm_credentials", &push.fcm_credentials, |json| Fcm::new(client(), &push.fcm_url, json))?,
        apns: from_file("push.apns_key", &push.apns_key, |key| Apns::new(client(), ApnsConfig { url, key_id, team_id, topic }, key))?,
    })
}

fn from_file<T>(key: &str, path: &Path, open: impl FnOnce(&[u8]) -> anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    if path.as_os_str().is_empty() {
        return Ok(None);
    }
    let content = hubbub_credentials::read_text(path).context(key.to_owned())?;
    open(content.as_bytes()).map(Some).with_context(|| format!("{key}: cannot use {}", path.display()))
}
