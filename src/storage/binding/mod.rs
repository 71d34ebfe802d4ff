//! Binds a store and a cluster to each other. The store records its cluster, each member records its store, and a node compares the two
//! before it changes any data.

pub mod claim;
pub mod embedded;
pub mod folder;
mod rules;

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use cluster::member::Token;
use cluster::{Member, State};
use data_encoding::HEXLOWER;
use hubbub_config::{Backend, Config};
use schema::record::{ClusterInvite, Installation};
use store::encryption::Encrypted;
use store::identity::{Claim, ClusterId, StoreIdentity};
use store::{Expect, Records, RecordsExt, retry_unknown};

use self::rules::{KnownStore, Verdict, judge};
use crate::storage::location::cluster_dir;
use crate::storage::{backend, location};

const OUTDATED_COPY_REMEDY: &str = "If the copy is the one to keep, run `hubbub store forget` here; otherwise copy again, into a new store";

/// The name of a cluster in messages and directory names.
pub fn cluster_name(cluster: ClusterId) -> String {
    HEXLOWER.encode(&cluster[..6])
}

pub fn addresses(state: &State) -> Vec<String> {
    state.nodes.values().map(|node| node.spec.address.clone()).filter(|address| !address.is_empty()).collect()
}

/// Like [`StoreIdentity::read`], but data of an earlier release gets its claim from its join token. `records` must not decrypt.
pub(crate) async fn read_identity(mut records: Arc<dyn Records>, config: &Config) -> anyhow::Result<Option<(StoreIdentity, Expect)>> {
    let mut identity = match StoreIdentity::read(&*records).await? {
        Some((identity, Expect::Absent)) => identity,
        recorded => return Ok(recorded),
    };
    if let Some(keys) = backend::unlock(&*records, config).await? {
        records = Arc::new(Encrypted::new(records, keys));
    }
    let installation = retry_unknown(|| records.fetch::<Installation>(Installation::key_of())).await?;
    let invite = retry_unknown(|| records.fetch::<ClusterInvite>(ClusterInvite::key_of())).await?;
    // A restored store has the invitation of its source.
    let invite = invite.filter(|(invite, _)| installation.is_some_and(|(installation, _)| installation.id == invite.installation));
    let token = invite.and_then(|(invite, _)| invite.token.parse::<Token>().ok());
    identity.claim = token.map(|token| Claim { cluster: token.authority, members: vec![token.address] });
    Ok(Some((identity, Expect::Absent)))
}

/// Checks that this node may use the shared store, and then records the store's identity if it has none.
pub async fn admit(records: Arc<dyn Records>, config: &Config) -> anyhow::Result<StoreIdentity> {
    loop {
        let found = read_identity(records.clone(), config).await?;
        let store = found.as_ref().map(|(identity, _)| identity);
        ensure_complete(store, &location::describe_location(config))?;
        Box::pin(embedded::ensure_not_hidden(store, config)).await?;
        check_node(store, config).await?;
        let (identity, expect) = found.unwrap_or_else(|| (StoreIdentity::generate(), Expect::Absent));
        if expect != Expect::Absent || identity.write(&*records, expect).await? {
            return Ok(identity);
        }
    }
}

pub(crate) fn ensure_complete(store: Option<&StoreIdentity>, location: &str) -> anyhow::Result<()> {
    ensure!(
        store.is_none_or(StoreIdentity::is_complete),
        "{location} holds a copy that is incomplete or failed its verification; run `hubbub store copy` or `hubbub restore` again"
    );
    Ok(())
}

/// Fails unless the node or an offline command may use the store, which is `None` if it is empty. It changes nothing.
///
/// Returns the node's cluster and known store if this store has superseded them.
pub fn check_store(store: Option<&StoreIdentity>, config: &Config) -> anyhow::Result<Option<(ClusterId, Option<KnownStore>)>> {
    ensure_complete(store, &location::describe_location(config))?;
    let folder = cluster_dir(&config.node.data_dir);
    let is_shared = config.store.backend != Backend::Embedded;
    let theirs = describe_store(store, config);
    if let Some(copy) = store.filter(|_| is_shared)
        && let Some(source) = folder::offline_write(&config.node.data_dir)?.filter(|source| source.is_newer_than(copy))
    {
        bail!("{theirs}, but was copied before a command last changed the store in {}. {OUTDATED_COPY_REMEDY}", source.location);
    }
    let Some(own) = folder::affiliation(&folder)?.filter(|own| own.is_member) else { return Ok(None) };
    let known = folder::known_store(&folder)?;
    let ours = describe_node(own.cluster, known.as_ref());
    match judge(own.cluster, known.as_ref(), store, is_shared) {
        Verdict::Stay => Ok(None),
        Verdict::Leave => Ok(Some((own.cluster, known))),
        Verdict::OtherStore => {
            bail!("{ours}, but {theirs}; correct the store settings, or run `hubbub store forget` here to use that store instead")
        }
        Verdict::OutdatedCopy => {
            bail!("{ours}, and {theirs}, but was copied before this node last ran on its own store. {OUTDATED_COPY_REMEDY}")
        }
    }
}

/// Like [`check_store`], but the node also leaves a cluster that the store has superseded, and its join token must match.
pub async fn check_node(store: Option<&StoreIdentity>, config: &Config) -> anyhow::Result<()> {
    let is_shared = config.store.backend != Backend::Embedded;
    let theirs = describe_store(store, config);
    if let Some((cluster, known)) = check_store(store, config)? {
        let ours = describe_node(cluster, known.as_ref());
        if let Some(address) = claim::running_member(cluster, &known.map(|known| known.members).unwrap_or_default()).await {
            bail!(
                "{ours}, whose node {address} is running, but {theirs}; correct the store settings, stop all nodes before changing \
                 stores, or run `hubbub store forget` here to move only this node"
            );
        }
        folder::leave(&cluster_dir(&config.node.data_dir), cluster)?;
        tracing::warn!("{ours}, but {theirs}; changing to that store and its cluster");
    }
    if let Some(token) = join_token(config)? {
        let ours = cluster_name(token.authority);
        let is_valid = judge(token.authority, None, store, is_shared) == Verdict::Stay;
        ensure!(is_valid, "the join token is for cluster {ours}, but {theirs}; correct the store settings, or start without the token");
    }
    Ok(())
}

/// The configured token, unless the node is a member already, was removed, or has left that token's cluster.
pub fn join_token(config: &Config) -> anyhow::Result<Option<Token>> {
    if config.cluster.token.is_empty() {
        return Ok(None);
    }
    let token: Token = config.cluster.token.parse().context("cluster.token")?;
    let folder = cluster_dir(&config.node.data_dir);
    let is_spent = folder::affiliation(&folder)?.is_some_and(|own| own.is_member) || folder::aside(&folder, token.authority).exists();
    Ok((!is_spent).then_some(token))
}

fn describe_store(store: Option<&StoreIdentity>, config: &Config) -> String {
    let location = location::describe_location(config);
    let Some(store) = store else { return format!("{location} holds no data") };
    match store.cluster() {
        Some(cluster) => format!("{location} is store {} of cluster {}", store.id, cluster_name(cluster)),
        None => format!("{location} is the unclaimed store {}", store.id),
    }
}

fn describe_node(cluster: ClusterId, known: Option<&KnownStore>) -> String {
    let store = known.map(|known| format!("store {} ({}) and ", known.id, known.location));
    format!("this node belongs to {}cluster {}", store.unwrap_or_default(), cluster_name(cluster))
}

/// Records the embedded store of a node that last ran an earlier release, so that the node recognises a copy of it.
pub(crate) async fn record_source(source: &dyn Records, data_dir: &Path) -> anyhow::Result<()> {
    let folder = cluster_dir(data_dir);
    if folder::affiliation(&folder)?.is_some_and(|own| own.is_member)
        && folder::known_store(&folder)?.is_none()
        && let Some((identity, _)) = StoreIdentity::read(source).await?
    {
        folder::save_known_store(&folder, &KnownStore::new(&identity, data_dir.display().to_string(), false, 0))?;
    }
    Ok(())
}

/// Makes the existing copies of the embedded store outdated. It must precede an offline command's changes.
pub(crate) async fn record_offline_write(records: &dyn Records, data_dir: &Path) -> anyhow::Result<()> {
    embedded::remember(data_dir)?;
    let Some((identity, _)) = StoreIdentity::read(records).await? else { return Ok(()) };
    let known = KnownStore::new(&identity, data_dir.display().to_string(), false, actors::now_ms());
    // The command may be the one that frees a full disk.
    if let Err(error) = folder::save_offline_write(data_dir, &known) {
        tracing::warn!(%error, "cannot record this change; do not use an earlier copy of the store");
    }
    Ok(())
}

/// Records the store in the member's directory, and keeps the addresses there up to date.
pub(crate) async fn record_store(member: &Member, records: &dyn Records, config: &Config) -> anyhow::Result<()> {
    let (identity, expect) = StoreIdentity::read(records).await?.context("the store is empty")?;
    if expect == Expect::Absent
        && let Err(error) = identity.write(records, expect).await
    {
        tracing::warn!(%error, "cannot record the embedded store's identity; the next start tries again");
    }
    if config.store.backend == Backend::Embedded {
        embedded::remember(&config.node.data_dir)?;
    }
    let folder = cluster_dir(&config.node.data_dir);
    let mut state = member.membership().watch();
    let mut known =
        KnownStore::new(&identity, location::describe_location(config), config.store.backend != Backend::Embedded, actors::now_ms());
    known.members = addresses(&state.borrow_and_update());
    // A full disk must not keep the node from serving. Without the record, the cluster's name still identifies a shared store.
    let save = move |known: KnownStore| {
        let folder = folder.clone();
        tokio::task::spawn_blocking(move || {
            if let Err(error) = folder::save_known_store(&folder, &known) {
                tracing::warn!(%error, "cannot record this node's store");
            }
        })
    };
    save(known.clone()).await?;
    features::task::spawn(async move {
        while state.changed().await.is_ok() {
            let members = addresses(&state.borrow_and_update());
            if members != known.members {
                known.members = members;
                _ = save(known.clone()).await;
            }
        }
    });
    Ok(())
}
