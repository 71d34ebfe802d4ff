//! Opens what keeps a node's data: the store of its own machine, or one that others use too; and where nodes tell each other what
//! may be forgotten.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures_util::future::try_join_all;
use schema::record::{Installation, SLOTS};
use schema::{InstallationId, SlotId};
use store::embedded::Lock;
use store::encryption::{Encrypted, Keys, keyring};
use store::ephemeral::{Ephemeral, Memory, Redis, Soft};
use store::remote::Secret;
use store::{Cql, Embedded, Expect, Fenced, Journal, Put, Records, RecordsExt, Remote, RemoteConfig, insist};
use uuid::Uuid;

use crate::admin::desk::Backup;
use crate::app::cluster;
use crate::app::memory;
use crate::config::{self, Backend, Config};
use crate::telemetry::health::{Check, Health};

pub struct Opened {
    pub journal: Arc<dyn Journal>,
    pub records: Arc<dyn Records>,
    pub installation: InstallationId,
    /// Into which its rooms and sessions are divided.
    pub slots: u16,
    pub backup: Backup,
    /// Whether the node can do its work with it.
    pub check: Check,
    /// Settings with which it could lose data, one sentence each.
    pub findings: Vec<String>,
    /// Of a data directory that the store itself does not lock: held while the node runs.
    pub lock: Option<Lock>,
    /// Set if the data is encrypted at rest. `journal` and `records` already apply them.
    pub keys: Option<Arc<Keys>>,
}

impl Opened {
    fn with_keys(self, keys: Option<Arc<Keys>>) -> Self {
        let Some(keys) = keys else { return self };
        let (journal, records) = (Encrypted::new(self.journal, keys.clone()), Encrypted::new(self.records, keys.clone()));
        Self { journal: Arc::new(journal), records: Arc::new(records), keys: Some(keys), ..self }
    }
}

/// Opens the keyring with the configured master key. It must precede any other write to the store.
pub async fn unlock(records: &dyn Records, config: &Config) -> anyhow::Result<Option<Arc<Keys>>> {
    Ok(keyring::open(records, config.encryption.master_key()?.as_ref()).await?.map(Arc::new))
}

/// Whether the files are there by which a store or a Redis is reached. Errors: one sentence.
pub fn check(config: &Config) -> anyhow::Result<()> {
    if config.store.backend == Backend::Remote {
        Secret::read(&config.store.secret_file).context("store.secret_file")?;
    }
    for (key, file) in [("store.tls_ca", &config.store.tls_ca), ("cql.tls_ca", &config.cql.tls_ca), ("redis.tls_ca", &config.redis.tls_ca)]
    {
        if !file.as_os_str().is_empty() {
            File::open(file).with_context(|| format!("{key}: cannot read {}", file.display()))?;
        }
    }
    Ok(())
}

/// Off the async workers: it may take a while after a crash. Errors: one sentence each.
pub async fn open(config: &Config) -> anyhow::Result<Opened> {
    make_private(&config.node.data_dir)?;
    match config.store.backend {
        Backend::Embedded => embedded(config).await,
        Backend::Remote => remote(config).await,
        Backend::Cql => cql(config).await,
    }
}

/// Like [`open`], for a node that serves: an embedded store also gets its scheduled scrubs.
pub(crate) async fn open_serving(config: &Config) -> anyhow::Result<Opened> {
    if config.store.backend != Backend::Embedded {
        return open(config).await;
    }
    make_private(&config.node.data_dir)?;
    let store = open_embedded(config, &config.node.data_dir).await?;
    let opened = over(store.clone(), config).await?;
    store.schedule_scrubs(Duration::from_secs(config.store.scrub_interval_s))?;
    Ok(opened)
}

/// In a Redis if one is named, else in this process. A node starts and works without that Redis; it says so.
pub fn ephemeral(config: &Config, installation: InstallationId, health: &Health) -> anyhow::Result<Arc<dyn Ephemeral>> {
    let Some(settings) = config.redis.settings(installation) else { return Ok(Arc::new(Memory::new())) };
    let soft = Arc::new(Soft::new(Arc::new(Redis::new(&settings)?), Memory::new()));
    features::task::spawn(soft.clone().watch());
    let looked_at = soft.clone();
    health.note_while("redis", move || looked_at.check());
    Ok(soft)
}

/// Where the store of a data directory lies.
pub fn store_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("store")
}

/// The same, of a node that has its store for itself.
pub fn own_store(config: &Config) -> Option<PathBuf> {
    (config.store.backend == Backend::Embedded).then(|| store_dir(&config.node.data_dir))
}

/// The store of one machine, opened.
pub async fn open_embedded(config: &Config, data_dir: &Path) -> anyhow::Result<Arc<Embedded>> {
    let (folder, settings) = (store_dir(data_dir), config.store.settings(memory::limit_bytes(&config.limits)));
    make_private(&folder)?;
    Ok(Arc::new(tokio::task::spawn_blocking(move || Embedded::open(folder, settings)).await??))
}

/// Of a store that can write its own.
pub fn backup_of(store: &Arc<Embedded>) -> Backup {
    let store = store.clone();
    Arc::new(move |to| {
        let store = store.clone();
        Box::pin(async move { store.backup(to).await })
    })
}

/// What is wrong with it, while it takes no writes.
pub fn check_of(store: &Arc<Embedded>) -> Check {
    let store = store.clone();
    Box::new(move || if store.is_read_only() { Err("read-only: the disk is nearly full".into()) } else { Ok(()) })
}

async fn embedded(config: &Config) -> anyhow::Result<Opened> {
    over(open_embedded(config, &config.node.data_dir).await?, config).await
}

/// What a node needs of a store that is open already.
pub async fn over(store: Arc<Embedded>, config: &Config) -> anyhow::Result<Opened> {
    let keys = unlock(&*store, config).await?;
    let (data, backup, check) = (installation(&*store, config).await?, backup_of(&store), check_of(&store));
    let (installation, slots) = (data.id, data.slots);
    Ok(Opened { journal: store.clone(), records: store, installation, slots, backup, check, findings: Vec::new(), lock: None, keys: None }
        .with_keys(keys))
}

/// Of a node whose data are elsewhere. Errors: another node has the directory, or a store process has.
fn take(data_dir: &Path) -> anyhow::Result<Lock> {
    let store = store_dir(data_dir);
    if store.is_dir() {
        drop(Lock::take(&store)?);
    }
    Ok(Lock::take(data_dir)?)
}

async fn remote(config: &Config) -> anyhow::Result<Opened> {
    let lock = take(&config.node.data_dir)?;
    let store = Arc::new(open_remote(&config.store).await?);
    tracing::warn!(address = %config.store.address, "the store process is a single point of failure: no node accepts posts while it is down");
    let elsewhere: Backup = Arc::new(|_| Box::pin(async { Err(store::Error::Unusable(BACKUP_OF_STORE_PROCESS.into())) }));
    let keys = unlock(&*store, config).await?;
    let data = installation(&*store, config).await?;
    Ok(shared(store, data, Remote::check, elsewhere, lock).with_keys(keys))
}

async fn cql(config: &Config) -> anyhow::Result<Opened> {
    let lock = take(&config.node.data_dir)?;
    let store = Arc::new(Cql::open(&config.cql.settings(config.store.call_ms)).await?);
    let findings = store.findings().to_vec();
    findings.iter().for_each(|finding| tracing::warn!("{finding}"));
    let keys = unlock(&*store, config).await?;
    let (data, read) = (installation(&*store, config).await?, store.clone());
    let slots = data.slots;
    let backup: Backup = Arc::new(move |to| {
        let read = read.clone();
        Box::pin(async move { read.backup(to, slots).await })
    });
    Ok(Opened { findings, ..shared(store, data, Cql::check, backup, lock) }.with_keys(keys))
}

/// Of a store that other nodes use too.
fn shared<S: Journal + Records>(
    store: Arc<S>,
    data: Installation,
    check: fn(&S) -> Result<(), String>,
    backup: Backup,
    lock: Lock,
) -> Opened {
    let looked_at = store.clone();
    Opened {
        journal: store.clone(),
        records: store,
        installation: data.id,
        slots: data.slots,
        backup,
        check: Box::new(move || check(&looked_at)),
        findings: Vec::new(),
        lock: Some(lock),
        keys: None,
    }
}

async fn open_remote(settings: &config::Store) -> anyhow::Result<Remote> {
    let secret = Secret::read(&settings.secret_file)?;
    let authority = Some(settings.tls_ca.clone()).filter(|file| !file.as_os_str().is_empty());
    let within = Duration::from_millis(settings.call_ms.into());
    Ok(Remote::open(RemoteConfig { authority, within, ..RemoteConfig::new(settings.address.clone(), secret) }).await?)
}

/// The records of a store that is not this machine's alone, and nothing done to them: it may be empty.
pub async fn open_records(config: &Config) -> anyhow::Result<Arc<dyn Records>> {
    Ok(match config.store.backend {
        Backend::Embedded => open_embedded(config, &config.node.data_dir).await?,
        Backend::Remote => Arc::new(open_remote(&config.store).await?),
        Backend::Cql => Arc::new(Cql::open(&config.cql.settings(config.store.call_ms)).await?),
    })
}

/// How often events become rows: a database is asked seldom and for many rows at once, since each statement costs it the same.
pub fn project_every(config: &Config) -> (Duration, Duration) {
    match config.store.backend {
        Backend::Embedded | Backend::Remote => actors::Config::default().project_every,
        Backend::Cql => (Duration::from_secs(2), Duration::from_secs(10)),
    }
}

/// A database writes down many rows at once as quickly as few.
pub fn project_calmly(config: &Config) -> Duration {
    match config.store.backend {
        Backend::Embedded | Backend::Remote => actors::Config::default().project_calmly,
        Backend::Cql => Duration::ZERO,
    }
}

/// Where the data is that is not in the node's own directory, in words.
pub fn place(config: &Config) -> String {
    match config.store.backend {
        Backend::Embedded => config.node.data_dir.display().to_string(),
        Backend::Remote => format!("the store process at {}", config.store.address),
        Backend::Cql => format!("the database at {}", config.cql.contact_points.join(", ")),
    }
}

const BACKUP_OF_STORE_PROCESS: &str =
    "the data is in a store process: run `hubbub backup` on its machine, with node.data_dir set to its --data directory";

/// For its owner alone, as the store makes its own: whoever makes it first decides.
fn make_private(folder: &Path) -> anyhow::Result<()> {
    let made = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    made.with_context(|| format!("cannot create the data directory {}", folder.display()))
}

/// The highest grant by which any slot was ever owned: whoever fences with less is told. An epoch of no grant shuts out nobody.
pub async fn granted(journal: &dyn Journal, slots: u16) -> anyhow::Result<u64> {
    let fences = try_join_all((0..slots).map(|slot| insist(move || journal.fence(SlotId(slot), NO_GRANT)))).await?;
    let granted = fences.into_iter().map(|fenced| match fenced {
        Fenced::Ok { .. } => 0,
        Fenced::Stale { epoch } => epoch >> 16,
    });
    Ok(granted.max().unwrap_or(0).max(journal.grant()))
}

const NO_GRANT: u64 = 1;

/// Whoever comes first names the data set and divides it; it is the same for all that come later.
async fn installation(records: &impl Records, config: &Config) -> anyhow::Result<Installation> {
    let chosen = cluster::chosen_slots(&config.node.data_dir)?;
    let slots = chosen.as_ref().map_or(SLOTS, |(slots, _)| *slots);
    let fresh = Installation { id: InstallationId(Uuid::now_v7()), created_at: actors::now_ms(), slots };
    // One that was not heard to be taken is found there as if it were another's.
    let data = match insist(|| records.store(&fresh, Expect::Absent)).await? {
        Put::Done { .. } => fresh,
        Put::Conflict { .. } => {
            let stored = insist(|| records.fetch::<Installation>(Installation::key_of())).await?;
            stored.context("the installation record is missing; restore a backup")?.0
        }
    };
    if let Some((slots, file)) = chosen.filter(|(slots, _)| *slots != data.slots) {
        bail!(
            "the data has {} slots, which cannot change, but `hubbub cluster init` requested {slots}; remove {} to keep the \
             existing count",
            data.slots,
            file.display()
        );
    }
    Ok(data)
}
