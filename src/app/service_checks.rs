//! Lists the checks of `config check --connect`. Each runs a service's real operations, through the client that a node uses, on a scratch
//! item. No user receives anything.

use std::sync::Arc;
use std::time::Duration;

use features::outbound::{Outbound, certificate_advice, redact, shorten_s3_error};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use hubbub_auth::issuer::{JwtIssuers, OidcProviders};
use hubbub_backup::Location;
use hubbub_config::{Backend, Config};
use hubbub_telemetry::logs::probe_dsn;
use schema::InstallationId;
use store::ephemeral::{FallbackEphemeral, Memory, Redis};

use super::wiring::{notify, search};
use crate::storage::backend;

const TIMEOUT: Duration = Duration::from_secs(90);

/// `Ok(Some(_))` is a warning, such as a refused clean-up. An error says what to change.
pub type Outcome = Result<Option<String>, String>;

/// Each yields the name of a service and its outcome.
#[derive(Default)]
pub(crate) struct ServiceChecks<'a>(pub Vec<BoxFuture<'a, (String, Outcome)>>);

impl<'a> ServiceChecks<'a> {
    /// Fails if a key file cannot be used.
    pub fn of(config: &'a Config, backups: Option<Location>) -> anyhow::Result<Self> {
        let mut checks = Self::default();
        let outbound = config.outbound.client(&[])?;
        checks.add_stores(config, &outbound)?;
        checks.add_buckets(config, backups);
        checks.add_identity(config, &outbound)?;
        checks.add_features(config, &outbound)?;
        if let Some(collector) = config.trace.collector()? {
            checks.add("traces", "trace.otlp and trace.otlp_secret", async move { collector.probe().await });
        }
        if !config.log.sentry_dsn.is_empty() {
            checks.add("error reports", "log.sentry_dsn", probe_dsn(&config.log.sentry_dsn));
        }
        Ok(checks)
    }

    /// `keys` is empty if the check's errors name the settings themselves.
    fn add(&mut self, service: &str, keys: &'static str, check: impl Future<Output = Result<(), String>> + Send + 'a) {
        self.add_with_warning(service, keys, check.map_ok(|()| None).boxed());
    }

    fn add_with_warning(&mut self, service: &str, keys: &'static str, check: BoxFuture<'a, Outcome>) {
        let service = service.to_owned();
        let run = async move {
            let outcome = tokio::time::timeout(TIMEOUT, check).await.unwrap_or_else(|_| Err("no response".to_owned()));
            // A certificate error has its own advice.
            let is_complete = |reason: &str| keys.is_empty() || certificate_advice(reason).is_some();
            (service, outcome.map_err(|reason| if is_complete(&reason) { reason } else { format!("{reason}; check {keys}") }))
        };
        self.0.push(run.boxed());
    }

    fn add_stores(&mut self, config: &'a Config, outbound: &Outbound) -> anyhow::Result<()> {
        match config.store.backend {
            Backend::Embedded => {}
            Backend::Remote => {
                let check = async {
                    let remote = backend::open_remote(&config.store).await.map_err(|error| format!("{error:#}"))?;
                    store_outcome(store::scratch::check(&remote).await)
                };
                self.add_with_warning("store", "store.address and store.secret_file", check.boxed());
            }
            Backend::Cql => {
                let check = async { store_outcome(store::cql::verify_writes(&config.cql.settings(config.store.call_ms)).await) };
                self.add_with_warning("database", "the [cql] settings", check.boxed());
            }
        }
        if let Some(settings) = config.redis.settings(InstallationId::default()) {
            let redis = FallbackEphemeral::new(Arc::new(Redis::new(&settings)?), Memory::new());
            self.add("redis", "the [redis] settings", async move {
                // The first write also connects, and may therefore count as too slow.
                redis.probe().await;
                redis.probe().await;
                redis.check()
            });
        }
        if config.search.index && !config.search.opensearch_url.is_empty() {
            let settings = search::opensearch_config(&config.search);
            let check = features::search::check_opensearch(outbound.trusted().clone(), settings, config.search.index_policy());
            self.add_with_warning("search", "the search.opensearch_* settings and the user's permissions", check.boxed());
        }
        Ok(())
    }

    fn add_buckets(&mut self, config: &'a Config, backups: Option<Location>) {
        let has_bucket = !config.files.s3_bucket.is_empty();
        if has_bucket || !config.files.dir.as_os_str().is_empty() {
            let check = async { storage_outcome(hubbub_backup::check::files(config).await, &config.files.s3_secret) };
            self.add_with_warning("files", if has_bucket { "the files.s3_* settings" } else { "files.dir" }, check.boxed());
        } else if config.store.backend == Backend::Embedded
            && let Err(error) = hubbub_backup::check::directory_is_writable(config)
        {
            // The data directory is no service, so it is listed only if it fails.
            self.add("files", "node.data_dir", std::future::ready(Err(format!("{error:#}"))));
        }
        if backups.is_some() || config.backup != hubbub_config::Backup::default() {
            let check = async move {
                let result = match &backups {
                    Some(location) => hubbub_backup::check::bucket(config, location).await,
                    None => hubbub_backup::check::service(config).await,
                };
                storage_outcome(result, &config.backup_service().s3_secret)
            };
            self.add_with_warning("backup", "the [backup] settings", check.boxed());
        }
    }

    fn add_identity(&mut self, config: &'a Config, outbound: &Outbound) -> anyhow::Result<()> {
        let base = Some(config.node.public_url.trim_end_matches('/')).filter(|url| !url.is_empty());
        let redirect_uri = base.map_or_else(|| format!("http://{}", config.listen.http), str::to_owned) + "/oidc";
        let providers = Arc::new(OidcProviders::new(&config.oidc, outbound.trusted(), &[])?);
        for (index, provider) in providers.list().iter().enumerate() {
            let providers = providers.clone();
            let redirect_uri = redirect_uri.clone();
            self.add(&format!("sign-in ({})", provider.name), "", async move { providers.all()[index].probe(&redirect_uri).await });
        }
        for issuer in config.jwt.all().into_iter().filter(|issuer| !issuer.jwks_url.is_empty()) {
            let client = outbound.trusted().clone();
            self.add(&format!("token keys ({})", issuer.issuer), "", async move { JwtIssuers::probe(client, &issuer.jwks_url).await });
        }
        Ok(())
    }

    fn add_features(&mut self, config: &'a Config, outbound: &Outbound) -> anyhow::Result<()> {
        if let Some(mailer) = notify::mailer(config, outbound)? {
            self.add("mail", "", async move { mailer.probe().await });
        }
        let mobile = notify::mobile(&config.push, outbound)?;
        if let Some(fcm) = mobile.fcm {
            self.add("fcm", "push.fcm_credentials, and that its project has the FCM API enabled", async move { fcm.probe().await });
        }
        if let Some(apns) = mobile.apns {
            self.add("apns", "the push.apns_* settings", async move { apns.probe().await });
        }
        if let Some((model, reasoning)) = config.assistant.model(outbound) {
            self.add("assistant", "", async move { model.probe(&reasoning).await });
        }
        if let Some(livekit) = config.calls.livekit(outbound) {
            self.add_with_warning("livekit", "the calls.livekit_* settings", async move { livekit.check().await }.boxed());
        }
        Ok(())
    }
}

fn store_outcome(result: Result<Option<store::Error>, store::Error>) -> Outcome {
    let clean_up = result.map_err(|error| error.to_string())?;
    Ok(clean_up.map(|error| format!("cannot delete the scratch row: {error}")))
}

fn storage_outcome(result: anyhow::Result<Option<anyhow::Error>>, secret: &str) -> Outcome {
    let describe = |error: anyhow::Error| {
        // The S3 client's errors repeat their causes.
        let step = error.source().map(|_| format!("{error}: "));
        let cause = redact(&shorten_s3_error(&error.root_cause().to_string()), &[secret]);
        let advice = certificate_advice(&cause).map(|advice| format!(" ({advice})"));
        [step, Some(cause), advice].into_iter().flatten().collect::<String>()
    };
    result.map(|warning| warning.map(describe)).map_err(describe)
}
