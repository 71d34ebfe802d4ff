//! A node's cluster membership as the server uses it. It starts from a directory and an address, and provides a ring that tracks the
//! replicated state. Chat-lane traffic goes to the caller's handler.
//!
//! With an empty directory the node founds a one-node cluster, or joins one with a token. From then on the directory holds its identity.

mod files;
pub mod identity;
mod join;
pub(crate) mod probe;
mod renew;
mod start;
mod token;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::level::FeatureLevel;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::link::{AuthorityError, ConnectionObserver, Listener, Mesh};
use crate::membership::{self, Membership};
use crate::ring::Ring;
use crate::state::{Command, Outcome, Spec};
use files::KeyFiles;

pub use crate::link::NODE_CERTIFICATE_LIFETIME;
pub use join::JoinRequest;
pub use probe::MembershipQuery;
pub use probe::is_issuer_running;
pub use start::{StartMode, init, start_mode};
pub use token::{InvalidToken, Token};

const FOUNDER: crate::NodeId = membership::FOUNDER;

#[derive(Clone, Debug)]
pub struct Config {
    /// This node's private state directory. It is created if missing.
    pub folder: PathBuf,
    /// The address for peer connections. With `None` the node accepts none and stays alone.
    pub listen: Option<SocketAddr>,
    /// The `host:port` at which other nodes reach this one. Empty means the listen address.
    pub advertise: String,
    pub zone: String,
    /// This node's share of the slots, relative to the other nodes' weights.
    pub weight: u16,
    /// The server's release name.
    pub release: String,
    /// The slot count, used only if this node founds the cluster.
    pub slots: u16,
    /// The highest grant that this node's store has seen.
    pub highest_grant: u64,
    /// The join token, used only if the directory has no identity yet. With `None` the node founds a cluster.
    pub join: Option<Token>,
    /// The `host:port` of cluster nodes, or DNS names that resolve to them. A joining node uses them instead of the token's address, and a
    /// node that has lost contact looks for the others there.
    pub seeds: Vec<String>,
    /// The lifetime of this node's certificate and of those that it issues.
    pub certificate_lifetime: Duration,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Membership(#[from] membership::Error),
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("malformed response from the cluster: {0}")]
    Unreadable(#[from] crate::raft::Error),
    #[error("cannot use {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("{address} is already in use; stop the other program or change cluster.listen")]
    Taken { address: SocketAddr },
    #[error("cannot listen for cluster traffic on {address}: {error}")]
    Listen { address: SocketAddr, error: io::Error },
    #[error("other nodes cannot connect to {0}; set cluster.advertise to this machine's host and port")]
    NoAddress(SocketAddr),
    #[error("the cluster rejected the join request: {0}")]
    JoinRefused(String),
    #[error("cannot reach any cluster node to join ({0}); check that cluster.join or the join token names a running, reachable node")]
    NoSeedReachable(String),
    #[error("the join token belongs to a different cluster than the node that responded; create a new token")]
    OtherAuthority,
    #[error("this node does not listen for cluster traffic; set cluster.listen and restart it before creating a token")]
    NotListening,
    #[error(
        "this node was removed from the cluster; start it again to replace its identity in {} and join as a new node",
        .0.display()
    )]
    Removed(PathBuf),
    #[error("{} already contains a cluster certificate authority; nothing was changed", .0.display())]
    Initialised(PathBuf),
}

pub struct Member {
    membership: Membership,
    ring: Arc<Ring>,
    spec: Spec,
    required_level: FeatureLevel,
    files: KeyFiles,
    /// Creates a chat-lane mesh. It is a closure, so that `Member` need not be generic over the transport.
    new_mesh: Box<dyn Fn(Arc<dyn ConnectionObserver>) -> Mesh + Send + Sync>,
    tasks: Mutex<Vec<JoinHandle<()>>>,
    removed: watch::Receiver<bool>,
    listener: Mutex<Option<Listener>>,
}

impl Member {
    /// Waits until the cluster has removed this node, which then receives no more updates.
    pub async fn removed(&self) -> Error {
        wait_until_set(&mut self.removed.clone()).await;
        Error::Removed(self.files.dir().to_owned())
    }
    pub fn is_removed(&self) -> bool {
        *self.removed.borrow()
    }

    /// The feature level that the store must have before this node serves, so that it refuses the members that this node cannot run beside.
    pub fn required_level(&self) -> FeatureLevel {
        self.required_level
    }

    pub fn ring(&self) -> Arc<Ring> {
        self.ring.clone()
    }
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Creates a mesh for the chat lane. It dials no node until it is passed to [`Self::keep_mesh_updated`].
    pub fn chat_mesh(&self, observer: Arc<dyn ConnectionObserver>) -> Arc<Mesh> {
        Arc::new((self.new_mesh)(observer))
    }
    /// Keeps the mesh's peers and table version in step with the cluster state. Must be called in a Tokio runtime.
    pub fn keep_mesh_updated(&self, mesh: Arc<Mesh>) {
        self.membership.probe_through(&mesh);
        let mut state = self.membership.watch();
        let task = tokio::spawn(async move {
            loop {
                {
                    let state = state.borrow_and_update();
                    mesh.set_peers(&state.nodes.iter().map(|(id, node)| (*id, node.spec.address.clone())).collect());
                    mesh.set_table_version(state.version);
                }
                if state.changed().await.is_err() {
                    return;
                }
            }
        });
        self.tasks.lock().push(task);
    }

    /// Creates a single-use join token. Errors: this node has no address that a new node could connect to.
    pub async fn create_token(&self) -> Result<Token, Error> {
        if self.spec.address.is_empty() {
            return Err(Error::NotListening);
        }
        let secret: [u8; 32] = rand::random();
        let authority = self.files.authority()?.fingerprint()?;
        match self.membership.propose(Command::Invite { invite: Token::hash_secret(&secret) }).await? {
            Outcome::Refused(refusal) => Err(membership::Error::from(refusal).into()),
            _ => Ok(Token { address: self.spec.address.clone(), authority, secret }),
        }
    }

    /// Derives a secret that is the same on all nodes of the cluster and unknown outside it. Each purpose yields a different one.
    pub fn derive_secret(&self, purpose: &str) -> Result<[u8; 32], Error> {
        Ok(self.files.authority()?.derive_secret(purpose))
    }

    /// Leaves the cluster permanently, as `Membership::retire` describes.
    pub async fn retire(&self) -> Result<(), Error> {
        tokio::select! {
            retired = self.membership.retire() => retired?,
            // The response can be lost, because the cluster rejects a removed node's connections.
            _ = self.removed() => return Ok(()),
        }
        if let Err(error) = self.files.mark_removed() {
            tracing::debug!(%error, "failed to persist this node's removal; it will be checked again");
        }
        Ok(())
    }

    /// Stops this process's participation. The node remains a member.
    pub async fn stop(&self) {
        self.tasks.lock().drain(..).for_each(|task| task.abort());
        self.membership.stop().await;
        // Connected peers must see their connections close.
        drop(self.listener.lock().take());
    }
}

async fn wait_until_set(flag: &mut watch::Receiver<bool>) {
    // If the sender is gone, the flag will never be set.
    if flag.wait_for(|is_set| *is_set).await.is_err() {
        std::future::pending().await
    }
}
