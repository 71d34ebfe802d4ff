//! Applies the default sign-up policy, and warns while it admits strangers beside an application's users.

use std::time::Duration;

use super::{cluster, data};
use crate::admin::{AdminCommand, AdminResponse, client};
use crate::auth::Auth;
use crate::config::Config;
use crate::telemetry::health::Health;

const NOTE: &str = "signup";
const WARNING: &str = "`auth.signup` is not set, so anyone who reaches this server can sign up beside the users of your API keys and \
                       issuers; set it to \"closed\", \"invite\" or \"open\"";
const OFFLINE_WARNING: &str = "`auth.signup` is not set, so sign-up may be open to anyone, unless an administrator has restricted it; \
                               set it to \"closed\", \"invite\" or \"open\"";
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// An issuer ends the setup by being configured. This must run before a command or a request can create the first account.
pub(super) async fn restrict_for_issuers(config: &Config, auth: &Auth) -> anyhow::Result<()> {
    if !config.jwt.all().is_empty() || !config.oidc.all().is_empty() {
        auth.restrict_default_signup().await?;
    }
    Ok(())
}

/// The warning in the log and the health report. A key or an administrator's choice on any node can change whether it applies.
pub(super) struct SignUpWarning {
    auth: Auth,
    health: Health,
    is_shown: bool,
}

impl SignUpWarning {
    pub(super) async fn start(auth: Auth, health: Health) -> Self {
        let mut warning = Self { auth, health, is_shown: false };
        warning.update().await;
        warning
    }

    pub(super) async fn run(mut self) {
        loop {
            actors::tick::sleep(CHECK_INTERVAL).await;
            self.update().await;
        }
    }

    async fn update(&mut self) {
        // The store's own check reports a failed read.
        let Ok(applies) = self.auth.is_signup_open_by_default().await else { return };
        if applies && !self.is_shown {
            tracing::warn!("{WARNING}");
            self.health.add_limitation(NOTE, WARNING);
        } else if !applies {
            self.health.remove_limitation(NOTE);
        }
        self.is_shown = applies;
    }
}

/// The warning for a configuration without `auth.signup`. Checking one never opens the store, so only a running node's answer is certain.
pub(crate) async fn configuration_warning(config: &Config) -> Option<&'static str> {
    let data_dir = &config.node.data_dir;
    if let Ok(Some(running)) = client::connect(data_dir).await
        && let Ok(AdminResponse::HealthNotes { notes }) = running.call(&AdminCommand::HealthNotes {}).await
    {
        return notes.iter().any(|note| note.split(':').next() == Some(NOTE)).then_some(WARNING);
    }
    let is_installed = data::store_dir(data_dir).exists() || cluster::folder(data_dir).exists();
    is_installed.then_some(OFFLINE_WARNING)
}
