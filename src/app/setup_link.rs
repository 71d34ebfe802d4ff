//! Logs the set-up link while the installation awaits its first administrator. It is the only secret that may reach the log.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hubbub_auth::{SETUP_CODE_MS, SignIn};
use hubbub_config::Config;
use hubbub_telemetry::logs::SETUP_LINK_TARGET;

const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Logs the first link, and returns a task that logs another whenever one expires.
pub(super) async fn start(sign_in: Arc<SignIn>, config: &Config, http: SocketAddr) -> impl Future<Output = ()> + use<> {
    if sign_in.sso().is_some() && sign_in.is_setup_pending().await == Ok(true) {
        tracing::warn!("there is no administrator yet; sign in with single sign-on, then run `hubbub user promote NAME`");
    }
    let base = base_url(config, http);
    let mut next = announce(&sign_in, &base).await;
    async move {
        while let Some(delay) = next {
            tokio::time::sleep(delay).await;
            next = announce(&sign_in, &base).await;
        }
    }
}

/// Returns the time until the next call, or `None` once no set-up is required.
async fn announce(sign_in: &SignIn, base: &str) -> Option<Duration> {
    // The store's health check reports a failed read.
    let Ok(code) = sign_in.setup_code().await else { return Some(RETRY_INTERVAL) };
    let link = format!("{base}/signup#{}", code?);
    tracing::warn!(
        target: SETUP_LINK_TARGET,
        %link,
        "there is no administrator yet; open this link within an hour to create one, or run `hubbub user add NAME`"
    );
    Some(Duration::from_millis(SETUP_CODE_MS))
}

fn base_url(config: &Config, http: SocketAddr) -> String {
    if !config.node.public_url.is_empty() {
        return config.node.public_url.trim_end_matches('/').to_owned();
    }
    local_url(config, http)
}

/// The node's URL for a browser on the same machine.
pub(super) fn local_url(config: &Config, http: SocketAddr) -> String {
    let scheme = if config.listen.tls_cert.as_os_str().is_empty() { "http" } else { "https" };
    if http.ip().is_unspecified() { format!("{scheme}://localhost:{}", http.port()) } else { format!("{scheme}://{http}") }
}
