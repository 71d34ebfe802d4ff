//! Opens a node's store, embedded or shared, and the ephemeral store through which nodes share disposable state.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures_util::future::try_join_all;
use hubbub_admin::AdminHandler;
use hubbub_admin::maintenance::{FileCheck, Maintenance};
use hubbub_backup::{Backup, Backups};
use hubbub_config::{Backend, Config};
use hubbub_telemetry::health::{Check, Health};
use schema::future::boxed;
use schema::record::{Installation, SLOTS};
use schema::{InstallationId, SlotId};
use store::embedded::Lock;
use store::encryption::{Encrypted, Keys};
use store::ephemeral::{Ephemeral, FallbackEphemeral, Memory, Redis};
use store::identity::StoreIdentity;
use store::remote::Secret;
use store::{Cql, Embedded, Expect, Fenced, Journal, Records, RecordsExt, Remote, retry_unknown};
use uuid::Uuid;

use super::backend::{open_embedded, open_remote, unlock};
use super::binding;
use super::location::{chosen_slots, make_private, store_dir};

const DISK_CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub struct Opened {
    pub journal: Arc<dyn Journal>,
    pub records: Arc<dyn Records>,
    pub installation: InstallationId,
    /// The number of slots into which rooms and sessions are divided.
    pub slots: u16,
    pub backup: Backup,
    /// The store's health check.
    pub check: Check,
    /// Held while the node runs, if the store does not lock the data directory itself.
    pub lock: Option<Lock>,
    /// Set if the data is encrypted at rest. `journal` and `records` already apply them.
    pub keys: Option<Arc<Keys>>,
}

impl Opened {
    /// Returns a function that adds backups and file checks to a handler of admin commands.
    pub(crate) fn maintenance(&self, config: &Config, health: Health) -> impl FnOnce(AdminHandler) -> Maintenance<AdminHandler> + use<> {
        let backups = Backups::new(self.backup.clone(), Some(self.records.clone()), config);
        let files = FileCheck { config: config.clone(), records: self.records.clone(), key: self.files_key() };
        |handler| Maintenance { handler, backups, health, files: Some(Arc::new(files)) }
    }

    pub(crate) fn files_key(&self) -> Option<[u8; 32]> {
        self.keys.as_ref().map(|keys| keys.derive("files"))
    }

    fn with_keys(self, keys: Option<Arc<Keys>>) -> Self {
        let Some(keys) = keys else { return self };
        let journal = Encrypted::new(self.journal, keys.clone());
        let records = Encrypted::new(self.records, keys.clone());
        Self { journal: Arc::new(journal), records: Arc::new(records), keys: Some(keys), ..self }
    }
}

/// Checks that the secret and CA files for the store and Redis are readable.
pub fn check(config: &Config) -> anyhow::Result<()> {
    if config.store.backend == Backend::Remote {
        Secret::read(&config.store.secret_file).context("store.secret_file")?;
    }
    for (key, file) in [("store.tls_ca", &config.store.tls_ca), ("cql.tls_ca", &config.cql.tls_ca), ("redis.tls_ca", &config.redis.tls_ca)]
    {
        if !file.as_os_str().is_empty() {
            hubbub_credentials::read_binary(file).context(key)?;
        }
    }
    Ok(())
}

/// Opens the store. Recovery after a crash may be slow, so it runs off the async worker threads.
pub async fn open(config: &Config) -> anyhow::Result<Opened> {
    open_backend(config, None).await
}

async fn open_backend(config: &Config, health: Option<&Health>) -> anyhow::Result<Opened> {
    make_private(&config.node.data_dir)?;
    match config.store.backend {
        Backend::Embedded => embedded(config).await,
        Backend::Remote => remote(config).await,
        Backend::Cql => cql(config, health).await,
    }
}

/// Like [`open`], for a node that serves: an embedded store also gets its scheduled scrubs, and its disk is watched.
pub(crate) async fn open_serving(config: &Config, health: &Health) -> anyhow::Result<Opened> {
    if config.store.backend != Backend::Embedded {
        return open_backend(config, Some(health)).await;
    }
    make_private(&config.node.data_dir)?;
    let store = open_own_embedded(config).await?;
    binding::check_node(identity_of(&store).await?.as_ref(), config).await?;
    let opened = from_embedded(store.clone(), config).await?;
    store.schedule_scrubs(Duration::from_secs(config.store.scrub_interval_s))?;
    Ok(Opened { check: watch_disk(&store, health), ..opened })
}

/// Measures the disk also while nothing is written, and returns the readiness check. The process stays ready below the reserve, because
/// a load balancer would otherwise keep users from reading and from freeing space.
pub(crate) fn watch_disk(store: &Arc<Embedded>, health: &Health) -> Check {
    let measured = Arc::downgrade(store);
    let noted = store.clone();
    let checked = store.clone();
    features::task::spawn(async move {
        while let Some(store) = measured.upgrade() {
            store.check_disk().await;
            drop(store);
            actors::tick::sleep(DISK_CHECK_INTERVAL).await;
        }
    });
    let below_reserve = "free space is below store.reserve_bytes, so new messages and files are refused";
    health.note_while("disk", move || if noted.is_read_only() { Err(below_reserve.into()) } else { Ok(()) });
    Box::new(move || if checked.is_full() { Err("read-only: the disk is nearly full".into()) } else { Ok(()) })
}

/// Repeats a step of start-up while the store's disk is too full for it.
pub(crate) async fn until_writable<T, F: Future<Output = anyhow::Result<T>>>(step: impl Fn() -> F) -> anyhow::Result<T> {
    loop {
        match step().await {
            Err(error) if matches!(error.downcast_ref(), Some(store::Error::ReadOnly(_))) => {
                tracing::warn!(%error, "waiting for disk space")
            }
            result => return result,
        }
        tokio::time::sleep(DISK_CHECK_INTERVAL).await;
    }
}

/// Uses Redis if it is configured, otherwise process memory. If Redis is unavailable, the node still works and reports a health note.
pub fn ephemeral(config: &Config, installation: InstallationId, health: &Health) -> anyhow::Result<Arc<dyn Ephemeral>> {
    let Some(settings) = config.redis.settings(installation) else { return Ok(Arc::new(Memory::new())) };
    let fallback = Arc::new(FallbackEphemeral::new(Arc::new(Redis::new(&settings)?), Memory::new()));
    features::task::spawn(fallback.clone().watch());
    let checked = fallback.clone();
    health.note_while("redis", move || checked.check());
    Ok(fallback)
}

pub(crate) fn backup_of(store: &Arc<Embedded>) -> Backup {
    let store = store.clone();
    Arc::new(move |to| {
        let store = store.clone();
        Box::pin(async move { store.backup(to).await })
    })
}

/// Returns a health check that fails while the store is read-only.
pub(crate) fn check_of(store: &Arc<Embedded>) -> Check {
    let store = store.clone();
    Box::new(move || if store.is_read_only() { Err("read-only: the disk is nearly full".into()) } else { Ok(()) })
}

async fn embedded(config: &Config) -> anyhow::Result<Opened> {
    from_embedded(open_own_embedded(config).await?, config).await
}

/// Opens the data directory's embedded store, whatever the configured backend. Fails if the node has moved to another store.
pub(crate) async fn open_own_embedded(config: &Config) -> anyhow::Result<Arc<Embedded>> {
    let mut config = config.clone();
    config.store.backend = Backend::Embedded;
    // Opening would create an empty store, which later commands would take for the node's data.
    if !store_dir(&config.node.data_dir).exists() {
        binding::check_store(None, &config)?;
    }
    let store = open_embedded(&config, &config.node.data_dir).await?;
    binding::check_store(identity_of(&store).await?.as_ref(), &config)?;
    Ok(store)
}

async fn identity_of(store: &Embedded) -> anyhow::Result<Option<StoreIdentity>> {
    Ok(StoreIdentity::read(store).await?.map(|(identity, _)| identity))
}

pub(crate) async fn from_embedded(store: Arc<Embedded>, config: &Config) -> anyhow::Result<Opened> {
    boxed(async move {
        binding::ensure_complete(identity_of(&store).await?.as_ref(), &config.node.data_dir.display().to_string())?;
        let keys = unlock(&*store, config).await?;
        let data = installation(&*store, config, SLOTS).await?;
        let backup = backup_of(&store);
        let check = check_of(&store);
        let installation = data.id;
        let slots = data.slots;
        Ok(Opened { journal: store.clone(), records: store, installation, slots, backup, check, lock: None, keys: None }.with_keys(keys))
    })
    .await
}

/// Locks the data directory of a node with a shared store. Fails if another node or a store process is using it.
pub(crate) fn lock_data_dir(data_dir: &Path) -> anyhow::Result<Lock> {
    let store = store_dir(data_dir);
    if store.is_dir() {
        drop(Lock::take(&store)?);
    }
    Ok(Lock::take(data_dir)?)
}

async fn remote(config: &Config) -> anyhow::Result<Opened> {
    let lock = lock_data_dir(&config.node.data_dir)?;
    let store = Arc::new(open_remote(&config.store).await?);
    store.expect_store(binding::admit(store.clone(), config).await?.id);
    tracing::warn!(address = %config.store.address, "the store process is a single point of failure: no node accepts posts while it is down");
    let no_backup: Backup = Arc::new(|_| Box::pin(async { Err(store::Error::Unusable(BACKUP_OF_STORE_PROCESS.into())) }));
    let keys = unlock(&*store, config).await?;
    let data = installation(&*store, config, config.cluster.slots).await?;
    Ok(shared(store, data, Remote::check, no_backup, lock).with_keys(keys))
}

/// `health` is given only for a node that will serve. Offline commands must also work on a database that such a node refuses.
async fn cql(config: &Config, health: Option<&Health>) -> anyhow::Result<Opened> {
    let lock = lock_data_dir(&config.node.data_dir)?;
    let store = Arc::new(Cql::open(&config.cql.settings(config.store.call_ms)).await?);
    if let Some(health) = health {
        store.require_durable()?;
        watch_database(&store, health);
    }
    binding::admit(store.clone(), config).await?;
    store.findings().iter().for_each(|finding| tracing::warn!("{finding}"));
    let keys = unlock(&*store, config).await?;
    let data = installation(&*store, config, config.cluster.slots).await?;
    let source = store.clone();
    let slots = data.slots;
    let backup: Backup = Arc::new(move |to| {
        let source = source.clone();
        Box::pin(async move { source.backup(to, slots).await })
    });
    Ok(shared(store, data, Cql::check, backup, lock).with_keys(keys))
}

fn watch_database(store: &Arc<Cql>, health: &Health) {
    let written = Arc::downgrade(store);
    health.note_while("writes", move || written.upgrade().map_or(Ok(()), |store| store.check_writes()));
    let inspected = Arc::downgrade(store);
    health.note_while("database", move || {
        let findings = inspected.upgrade().map(|store| store.findings()).unwrap_or_default();
        if findings.is_empty() { Ok(()) } else { Err(findings.join(". ")) }
    });
}

/// Builds `Opened` for a store that other nodes also use.
fn shared<S: Journal + Records>(
    store: Arc<S>,
    data: Installation,
    check: fn(&S) -> Result<(), String>,
    backup: Backup,
    lock: Lock,
) -> Opened {
    let checked = store.clone();
    Opened {
        journal: store.clone(),
        records: store,
        installation: data.id,
        slots: data.slots,
        backup,
        check: Box::new(move || check(&checked)),
        lock: Some(lock),
        keys: None,
    }
}

/// A database gets rare, large projection batches, because each statement has a fixed cost.
pub(crate) fn projection_intervals(config: &Config) -> (Duration, Duration) {
    match config.store.backend {
        Backend::Embedded | Backend::Remote => actors::Config::default().projection_interval,
        Backend::Cql => (Duration::from_secs(2), Duration::from_secs(10)),
    }
}

/// A database needs no pacing, because it writes many rows as quickly as a few.
pub fn projection_pacing(config: &Config) -> Duration {
    match config.store.backend {
        Backend::Embedded | Backend::Remote => actors::Config::default().projection_pacing,
        Backend::Cql => Duration::ZERO,
    }
}

const BACKUP_OF_STORE_PROCESS: &str =
    "the data is in a store process: run `hubbub backup` on its machine, with node.data_dir set to its --data directory";

/// Returns the highest grant under which any slot was ever owned. Fencing with a lower epoch reveals the current one, and an epoch without
/// a grant fences out no owner.
pub async fn highest_grant(journal: &dyn Journal, slots: u16) -> anyhow::Result<u64> {
    let fences = try_join_all((0..slots).map(|slot| retry_unknown(move || journal.fence(SlotId(slot), NO_GRANT)))).await?;
    let grants = fences.into_iter().map(|fenced| match fenced {
        Fenced::Ok { .. } => 0,
        Fenced::Stale { epoch } => epoch >> 16,
    });
    Ok(grants.max().unwrap_or(0).max(journal.grant()))
}

const NO_GRANT: u64 = 1;

/// The first node creates the installation ID and slot count, and later nodes read them. `hubbub cluster init` overrides `new_slots`.
async fn installation(records: &impl Records, config: &Config, new_slots: u16) -> anyhow::Result<Installation> {
    let chosen = chosen_slots(&config.node.data_dir)?;
    let slots = chosen.as_ref().map_or(new_slots, |(slots, _)| *slots);
    let fresh = Installation { id: InstallationId(Uuid::now_v7()), created_at: actors::now_ms(), slots };
    let read = || retry_unknown(|| records.fetch::<Installation>(Installation::key_of()));
    // Reading comes first, because a full disk refuses even a write that would change nothing.
    if read().await?.is_none() {
        retry_unknown(|| records.store(&fresh, Expect::Absent)).await?;
    }
    let (data, _) = read().await?.context("the installation record is missing; restore a backup")?;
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
