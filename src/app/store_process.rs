//! `hubbub store serve`: a separate process that serves one data directory to many nodes. It has no rooms, users or clients, only an
//! optional admin port and an admin socket for backups.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use hubbub_admin::handler::set_log_level;
use hubbub_admin::maintenance::Maintenance;
use hubbub_admin::{AdminCommand, AdminResponse, ExecuteCommand, Refused};
use hubbub_backup::Backups;
use hubbub_config::Config;
use hubbub_edge::Certificates;
use hubbub_telemetry::health::Health;
use schema::ErrorCode;
use store::remote::{Acceptor, Secret, Server, ServerConfig, is_loopback};
use tokio::signal::unix::{SignalKind, signal};

use crate::app::bind;
use crate::storage::{backend, data, location};

#[derive(Clone, Debug)]
pub struct Options {
    pub data_dir: PathBuf,
    pub listen: SocketAddr,
    pub admin: Option<SocketAddr>,
    /// `None` uses a file in the data directory, which is created at the first start.
    pub secret_file: Option<PathBuf>,
    /// The PEM files of the certificate and its key.
    pub tls: Option<(PathBuf, PathBuf)>,
}

/// Runs until SIGTERM or Ctrl-C.
pub async fn serve(config: &Config, options: Options) -> anyhow::Result<()> {
    hubbub_config::trial::refuse_sharing(&options.data_dir)?;
    rlimit::increase_nofile_limit(u64::MAX).ok();
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // The recorder must be installed before the certificate and the store create their metrics.
    let metrics = hubbub_telemetry::metrics::install()?;
    let acceptor = match &options.tls {
        Some((chain, key)) => {
            let loaded = Certificates::load_for_store(chain.clone(), key.clone());
            let certificates = Arc::new(loaded.map_err(|error| anyhow!("cannot use {} with {}: {error}", chain.display(), key.display()))?);
            features::task::spawn(Certificates::watch(Some(certificates.clone())));
            Acceptor::with_config(move || certificates.config())
        }
        None if is_loopback(&options.listen.to_string()) => Acceptor::default(),
        None => bail!("{} is reachable from other machines; pass --tls-cert and --tls-key, or listen on 127.0.0.1", options.listen),
    };
    let health = Health::default();
    features::task::spawn(hubbub_telemetry::metrics::upkeep(metrics.clone()));
    features::task::spawn(hubbub_telemetry::metrics::measure_runtime_lag());
    let mut admin_address = None;
    if let Some(address) = options.admin {
        let listener = bind(address, "--admin").await?;
        admin_address = Some(listener.local_addr()?);
        let port = hubbub_admin::port::router(hubbub_admin::port::Port { health: health.clone(), metrics, observer: None });
        features::task::spawn(async move { axum::serve(listener, port).await });
    }
    let listener = bind(options.listen, "--listen").await?;
    store::remote::check_before_opening(&location::store_dir(&options.data_dir), &listener, &acceptor).await?;
    let store = backend::open_embedded(config, &options.data_dir).await?;
    store::remote::check_after_opening(&*store, &listener, &acceptor).await?;
    store.schedule_scrubs(Duration::from_secs(config.store.scrub_interval_s))?;
    let secret = match &options.secret_file {
        Some(file) => Secret::read(file)?,
        None => load_or_create_secret(&options.data_dir.join("secret"))?,
    };
    let check = data::watch_disk(&store, &health);
    health.ready_while("store", check);
    let socket = hubbub_admin::socket::bind(&options.data_dir).context("cannot create the admin socket")?;
    let backups = Backups::of_store_process(data::backup_of(&store), Some(store.clone()), config, &options.data_dir);
    let keeper = backups.ledger_keeper().expect("the backups have the store's records");
    let ledger_task = features::task::spawn(keeper.clone().follow(store.erasure_notices()));
    let handler = Maintenance { handler: StoreAdminHandler, backups, health: health.clone(), files: None };
    let admin_task = features::task::spawn(hubbub_admin::socket::serve(socket, handler));
    let server = Server::start(listener, store.clone(), ServerConfig { acceptor, ..ServerConfig::new(secret) })?;
    health.serving();
    super::systemd::notify_ready();
    tracing::info!(address = %server.address(), admin = admin_address.map(tracing::field::display), data = %options.data_dir.display(), "serving the store");
    tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} }
    tracing::info!("stopping");
    super::systemd::notify_stopping();
    health.draining();
    server.stop().await;
    admin_task.abort();
    ledger_task.abort();
    let _ = ledger_task.await;
    if let Err(error) = keeper.update().await {
        tracing::warn!(error = format!("{error:#}"), "cannot add erasures to the ledger beside the backups");
    }
    drop(keeper);
    // Dropping the last reference flushes accepted writes, which blocks.
    tokio::task::spawn_blocking(move || drop(store)).await?;
    Ok(())
}

/// Creates the secret file once, readable only by its owner. The operator gives this file to the nodes.
fn load_or_create_secret(file: &Path) -> anyhow::Result<Secret> {
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    match created {
        Ok(mut output) => {
            let bytes: [u8; 32] = rand::random();
            let text: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            let written = writeln!(output, "{text}").and_then(|()| output.sync_all());
            written.with_context(|| format!("cannot write the secret file {}", file.display()))?;
        }
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        Err(error) => return Err(error).with_context(|| format!("cannot create the secret file {}", file.display())),
    }
    Ok(Secret::read(file)?)
}

/// Besides backups, only the log level applies to a store process.
#[derive(Clone)]
struct StoreAdminHandler;

impl ExecuteCommand for StoreAdminHandler {
    async fn execute_command(&self, command: AdminCommand) -> Result<AdminResponse, Refused> {
        match command {
            AdminCommand::SetLogLevel { level } => set_log_level(&level),
            _ => Err(Refused::new(ErrorCode::BadRequest, "a store process does not manage users or rooms; run the command on a node")),
        }
    }
}
