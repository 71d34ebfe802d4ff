//! Settings for push notifications and e-mail.

use std::path::PathBuf;

use features::mail::Relay;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

/// Push notifications. Web Push needs no settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Push {
    /// `mailto:` or `https:` URL at which push services can reach you. Empty: `node.public_url`.
    pub contact: String,
    /// JSON key file of a Firebase service account. Enables FCM.
    pub fcm_credentials: PathBuf,
    /// Base URL of the FCM API.
    pub fcm_url: String,
    /// APNs signing key file (`.p8`). Enables APNs.
    pub apns_key: PathBuf,
    /// Id of the APNs signing key.
    pub apns_key_id: String,
    /// Apple developer team id.
    pub apns_team_id: String,
    /// Bundle id of the app.
    pub apns_topic: String,
    /// Base URL of APNs. Development builds use `https://api.sandbox.push.apple.com`.
    pub apns_url: String,
}

/// Optional e-mail. Requires `node.public_url`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Mail {
    /// `smtps://host` for TLS, `smtp://host:587?tls=required` for STARTTLS, or `smtp://host?tls=none` unencrypted.
    pub smtp_url: String,
    /// SMTP username. Empty: no authentication.
    pub username: String,
    /// SMTP password. Prefer `HUBBUB_MAIL_PASSWORD_FILE`.
    pub password: String,
    /// OAuth 2 token endpoint. If set, `username` authenticates with XOAUTH2 instead of a password.
    pub oauth_token_url: String,
    /// OAuth 2 client id.
    pub oauth_client_id: String,
    /// OAuth 2 client secret. Prefer `HUBBUB_MAIL_OAUTH_CLIENT_SECRET_FILE`.
    pub oauth_client_secret: String,
    /// Scope to request, such as `https://outlook.office365.com/.default`.
    pub oauth_scope: String,
    /// Refresh token of the mailbox. Empty: the client credentials grant.
    pub oauth_refresh_token: String,
    /// Sender, such as `Hubbub <chat@example.org>`.
    pub from: String,
    /// Minimum time between a user's digests, and before an unread mention is mailed.
    pub digest_interval_s: u32,
}

impl Default for Push {
    fn default() -> Self {
        Self {
            contact: String::new(),
            fcm_credentials: PathBuf::new(),
            fcm_url: "https://fcm.googleapis.com".into(),
            apns_key: PathBuf::new(),
            apns_key_id: String::new(),
            apns_team_id: String::new(),
            apns_topic: String::new(),
            apns_url: "https://api.push.apple.com".into(),
        }
    }
}

impl Default for Mail {
    fn default() -> Self {
        Self {
            smtp_url: String::new(),
            username: String::new(),
            password: String::new(),
            oauth_token_url: String::new(),
            oauth_client_id: String::new(),
            oauth_client_secret: String::new(),
            oauth_scope: String::new(),
            oauth_refresh_token: String::new(),
            from: String::new(),
            digest_interval_s: 900,
        }
    }
}

impl super::Config {
    /// Errors: the key, and what to do.
    pub(super) fn check_notifications(&self) -> Result<(), (String, String)> {
        let push = &self.push;
        let mail = &self.mail;
        let has_scheme = |url: &str, schemes: &[&str]| Url::parse(url).is_ok_and(|url| schemes.contains(&url.scheme()));
        let has_apns = !push.apns_key.as_os_str().is_empty();
        let has_mail = !mail.smtp_url.is_empty();
        let relay = has_mail.then(|| Relay::parse(&mail.smtp_url)).transpose();
        let relay = relay.map_err(|problem| ("mail.smtp_url".to_owned(), problem.to_owned()))?;
        let is_exposed = relay.is_some_and(|relay| relay.would_expose_credentials());
        let has_oauth = !mail.oauth_token_url.is_empty();
        let problems = [
            (
                !push.contact.is_empty() && !has_scheme(&push.contact, &["mailto", "https"]),
                "push.contact",
                "expected a mailto: or https: URL",
            ),
            (!has_scheme(&push.fcm_url, &["http", "https"]), "push.fcm_url", "expected an http or https URL"),
            (!has_scheme(&push.apns_url, &["https"]), "push.apns_url", "expected an https URL"),
            (has_apns == push.apns_key_id.is_empty(), "push.apns_key_id", "must be set together with push.apns_key"),
            (has_apns == push.apns_team_id.is_empty(), "push.apns_team_id", "must be set together with push.apns_key"),
            (has_apns == push.apns_topic.is_empty(), "push.apns_topic", "must be set together with push.apns_key"),
            (has_oauth && !has_scheme(&mail.oauth_token_url, &["https"]), "mail.oauth_token_url", "expected an https URL"),
            (has_oauth == mail.oauth_client_id.is_empty(), "mail.oauth_client_id", "must be set together with mail.oauth_token_url"),
            (has_oauth && mail.username.is_empty(), "mail.username", "must name the mailbox that mail.oauth_token_url gives access to"),
            (mail.smtp_url.contains('@'), "mail.smtp_url", "must not contain credentials; use mail.username and mail.password"),
            (
                is_exposed && (has_oauth || !mail.password.is_empty()),
                "mail.smtp_url",
                "would send the password unencrypted; add ?tls=required or use smtps://, or accept that with ?tls=none",
            ),
            (has_mail == mail.from.is_empty(), "mail.from", "must be set together with mail.smtp_url"),
            (has_mail && self.node.public_url.is_empty(), "node.public_url", "is required for the links in e-mails"),
            (!(1..=86_400).contains(&mail.digest_interval_s), "mail.digest_interval_s", "must be between 1 and 86400"),
        ];
        problems.into_iter().find(|(applies, ..)| *applies).map_or(Ok(()), |(_, key, problem)| Err((key.to_owned(), problem.to_owned())))
    }
}
