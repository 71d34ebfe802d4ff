//! Starts a member: loads its identity, or obtains one by founding or joining a cluster, and waits until the cluster has registered it.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;

use super::files::KeyFiles;
use super::join::{self, ClusterLaneHandler};
use super::probe::MembershipProber;
use super::renew::{self, CertificateRenewer};
use super::{Config, Error, FOUNDER, Member, Token, wait_until_set};
use crate::link::{Authority, Lane, Lanes, Limits, LinkHandler, Listener, Mesh, TcpTransport, Transport, fingerprint};
use crate::membership::{self, Identity, Membership, RaftStorage};
use crate::state::{Refusal, Spec};

/// Creates the CA for a cluster that a node will found in this directory. Errors: the directory already has one.
pub fn init(dir: &Path) -> Result<(), Error> {
    let files = KeyFiles::open(dir)?;
    if files.has_authority() {
        return Err(Error::Initialised(dir.to_owned()));
    }
    let authority = Authority::generate()?;
    files.save_authority(authority.certificate_pem(), &authority.key_pem())
}

/// How a node would start, given the contents of its directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartMode {
    /// The directory has no identity yet.
    New,
    /// The directory has a CA from [`init`], so the node founds a new cluster.
    Founder,
    /// The node is a member of a cluster, or was removed from one.
    Known,
}

/// Inspects the directory. A missing directory is not created.
pub async fn start_mode(dir: &Path) -> Result<StartMode, Error> {
    if !dir.exists() {
        return Ok(StartMode::New);
    }
    let files = KeyFiles::open(dir)?;
    let storage = RaftStorage::open(dir)?;
    let identity = storage.identity();
    storage.close().await;
    Ok(match identity {
        None if files.is_removed() => StartMode::Known,
        None if files.has_authority() && !files.has_node_credentials() => StartMode::Founder,
        None => StartMode::New,
        Some(_) => StartMode::Known,
    })
}

/// Whether a node can serve slots as soon as it has activated.
#[derive(Clone, Copy)]
enum Readiness {
    Serving,
    Starting,
}

impl Member {
    /// Returns once the cluster has registered this process. That needs a majority of voters, so the call waits for other nodes. `chat`
    /// receives chat-lane traffic from the start of the call.
    pub async fn start(config: Config, chat: Arc<dyn LinkHandler>) -> Result<Self, Error> {
        Self::start_on_tcp(config, chat, Readiness::Serving).await
    }

    /// Like [`Self::start`], but the node gets no further slots until the caller calls `Membership::accept_slots`.
    pub async fn start_without_slots(config: Config, chat: Arc<dyn LinkHandler>) -> Result<Self, Error> {
        Self::start_on_tcp(config, chat, Readiness::Starting).await
    }

    async fn start_on_tcp(config: Config, chat: Arc<dyn LinkHandler>, readiness: Readiness) -> Result<Self, Error> {
        let transport = TcpTransport::listen(config.listen).await.map_err(|error| match config.listen {
            Some(address) if error.kind() == io::ErrorKind::AddrInUse => Error::Taken { address },
            Some(address) => Error::Listen { address, error },
            None => error.into(),
        })?;
        let address = match transport.address() {
            _ if !config.advertise.is_empty() => config.advertise.clone(),
            Ok(address) if address.ip().is_unspecified() => return Err(Error::NoAddress(address)),
            Ok(address) => address.to_string(),
            Err(_) => String::new(),
        };
        Self::launch(Arc::new(transport), Config { advertise: address, ..config }, chat, readiness).await
    }

    /// Like [`Self::start`], but over any transport. The node's address is `config.advertise`.
    pub async fn start_on<T: Transport>(transport: Arc<T>, config: Config, chat: Arc<dyn LinkHandler>) -> Result<Self, Error> {
        Self::launch(transport, config, chat, Readiness::Serving).await
    }

    async fn launch<T: Transport>(
        transport: Arc<T>,
        config: Config,
        chat: Arc<dyn LinkHandler>,
        readiness: Readiness,
    ) -> Result<Self, Error> {
        let files = KeyFiles::open(&config.folder)?;
        if files.is_removed() {
            return Err(Error::Removed(config.folder));
        }
        let lifetime = config.certificate_lifetime;
        let thread_transport = transport.clone();
        let thread_config = config.clone();
        let thread_files = files.clone();
        let started = Membership::start_on_thread(move || start_membership(thread_transport, thread_config, thread_files)).await;
        let (membership, (spec, prober)) = started?;
        let handler = ClusterLaneHandler { membership: membership.clone(), files: files.clone(), certificate_lifetime: lifetime };
        let lanes = Arc::new(Lanes { cluster: Arc::new(handler), chat });
        let local_node = membership.node();
        let dialler = transport.clone();
        let listener = Listener::listen(transport, local_node, Limits::default(), lanes);
        let (removed_tx, mut removed) = watch::channel(false);
        let prober = Arc::new(prober);
        let tasks = Mutex::new(vec![tokio::spawn(prober.clone().run(removed_tx))]);
        let activation = async {
            match readiness {
                Readiness::Serving => membership.wait_until_active().await?,
                Readiness::Starting => membership.activate_without_slots().await?,
            }
            prober.required_level().await
        };
        let active = tokio::select! {
            active = activation => active,
            () = wait_until_set(&mut removed) => Err(Error::Removed(files.dir().to_owned())),
        };
        // The cluster may reject the activation before the prober has detected the removal.
        let active = active.map_err(|error| match error {
            Error::Membership(membership::Error::Refused(Refusal::NoNode(node))) if node == local_node => {
                Error::Removed(files.dir().to_owned())
            }
            other => other,
        });
        let required_level = match active {
            Ok(level) => level,
            Err(error) => {
                if matches!(error, Error::Removed(_))
                    && let Err(error) = files.mark_removed()
                {
                    tracing::warn!(%error, "failed to persist this node's removal; it will be checked again");
                }
                tasks.lock().drain(..).for_each(|task| task.abort());
                membership.stop().await;
                return Err(error);
            }
        };
        let renewer = CertificateRenewer { transport: dialler.clone(), membership: membership.clone(), files: files.clone(), lifetime };
        tasks.lock().push(tokio::spawn(renewer.run()));
        let ring = membership.ring();
        let links = membership.quiet_links();
        let new_mesh =
            move |observer| Mesh::with_quiet_links(dialler.clone(), local_node, Lane::Chat, Limits::default(), observer, links.clone());
        Ok(Self {
            membership,
            ring,
            spec,
            required_level,
            files,
            new_mesh: Box::new(new_mesh),
            tasks,
            removed,
            listener: Mutex::new(Some(listener)),
        })
    }
}

/// Loads the node's identity, or obtains one by joining or founding a cluster, and starts Raft. Runs on the membership thread.
async fn start_membership<T: Transport>(
    transport: Arc<T>,
    config: Config,
    files: KeyFiles,
) -> Result<(Membership, (Spec, MembershipProber<T>)), Error> {
    let mut storage = RaftStorage::open(&config.folder)?;
    let mut spec = Spec { address: config.advertise, zone: config.zone, weight: config.weight, release: config.release, ..Spec::default() };
    let is_founding = storage.identity().is_none() && config.join.is_none();
    let identity = match storage.identity() {
        Some(identity) => identity,
        None => {
            match acquire_identity(&*transport, &files, config.join.as_ref(), &config.seeds, &spec, config.certificate_lifetime).await {
                Ok(identity) => {
                    storage.save_identity(identity).await?;
                    identity
                }
                Err(error) => {
                    storage.close().await;
                    return Err(error);
                }
            }
        }
    };
    let credentials = renew::startup_credentials(&files, identity.node, config.certificate_lifetime)?;
    spec.fingerprint = credentials.fingerprint();
    let mesh = Arc::new(Mesh::new(transport.clone(), identity.node, Lane::Cluster, Limits::default(), Arc::new(())));
    let membership_config = membership::Config { spec: spec.clone(), highest_grant: config.highest_grant, slots: config.slots };
    let membership = Membership::start(storage, membership_config, mesh).await?;
    let prober = MembershipProber {
        transport: transport.clone(),
        membership: membership.clone(),
        files,
        authority: fingerprint(&credentials.authority),
        seeds: config.seeds.into_iter().chain(config.join.map(|token| token.address)).collect(),
        address: spec.address.clone(),
    };
    if !is_founding && let Err(error) = membership.before_connecting(prober.check_peers()).await {
        membership.stop().await;
        return Err(error);
    }
    transport.set_identity(identity.node, &credentials, join::trust(membership.watch()))?;
    Ok((membership, (spec, prober)))
}

async fn acquire_identity<T: Transport>(
    transport: &T,
    files: &KeyFiles,
    join: Option<&Token>,
    seeds: &[String],
    spec: &Spec,
    lifetime: Duration,
) -> Result<Identity, Error> {
    match join {
        Some(token) => join::join(transport, files, token, seeds, spec).await,
        None => found_cluster(files, lifetime),
    }
}

/// Creates the identity of a new cluster's first node. An existing CA is reused.
fn found_cluster(files: &KeyFiles, lifetime: Duration) -> Result<Identity, Error> {
    if !files.has_authority() {
        let authority = Authority::generate()?;
        files.save_authority(authority.certificate_pem(), &authority.key_pem())?;
    }
    let (certificate, key) = renew::issue_certificate(files, FOUNDER, lifetime)?;
    files.save_node_credentials(&certificate, &key)?;
    Ok(Identity { node: FOUNDER, cluster: rand::random() })
}
