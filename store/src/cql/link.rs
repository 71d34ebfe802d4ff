//! Holds the driver's session, notices when the database stops answering, and reconnects sooner than the driver would.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use scylla::client::session::Session;
use scylla::cluster::Node;
use scylla::errors::{ExecutionError, RequestAttemptError};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, sleep, timeout};

use super::connect::{CqlConfig, open_session};
use super::system;

/// Silence is counted in ticks, so that a pause of this process counts as one at most.
const TICK: Duration = Duration::from_millis(500);
/// The third tick after the first ping.
const SILENT_TICKS_MAX: u32 = 5;
pub const PING: &str = "SELECT key FROM system.local WHERE key = 'local'";
/// A late answer is a sign of life too.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Link {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

struct Shared {
    session: ArcSwap<Session>,
    /// Ticks since any database node answered anything.
    silent_ticks: AtomicU32,
    config: CqlConfig,
}

impl Link {
    pub fn start(session: Session, config: CqlConfig) -> Self {
        let shared = Arc::new(Shared { session: ArcSwap::from_pointee(session), silent_ticks: AtomicU32::new(0), config });
        let watched = shared.clone();
        let task = tokio::spawn(async move {
            tokio::join!(watched.ping_while_silent(), watched.replace_dead_sessions());
        });
        Self { shared, task }
    }

    pub fn session(&self) -> Arc<Session> {
        self.shared.session.load_full()
    }

    /// Notes a statement's result, which saves pings and keeps a busy database from looking silent.
    pub fn observe<T>(&self, result: &Result<T, ExecutionError>) {
        if is_answer(result) {
            self.shared.on_response();
        }
    }

    pub fn check(&self) -> Result<(), String> {
        if self.shared.is_connected() && self.shared.silent_ticks.load(Ordering::Relaxed) < SILENT_TICKS_MAX {
            return Ok(());
        }
        Err(format!("none of the database's {} nodes can be reached", self.shared.local_nodes(&self.session()).len()))
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Shared {
    fn on_response(&self) {
        self.silent_ticks.store(0, Ordering::Relaxed);
    }

    async fn ping_while_silent(&self) {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut pings = FuturesUnordered::new();
        loop {
            tokio::select! {
                biased;
                Some(is_answered) = pings.next() => {
                    if is_answered {
                        self.on_response();
                    }
                }
                _ = ticks.tick() => {
                    let silent_ticks = self.silent_ticks.fetch_add(1, Ordering::Relaxed);
                    if silent_ticks > 0 {
                        let session = self.session.load_full();
                        for node in self.nodes_to_ping(&session, silent_ticks == 1) {
                            pings.push(ping(session.clone(), node));
                        }
                    }
                }
            }
        }
    }

    /// The first ping goes to one node, so that idle traffic does not grow with the database. Later ones go to all.
    fn nodes_to_ping(&self, session: &Session, is_first: bool) -> Vec<Arc<Node>> {
        let nodes = self.local_nodes(session);
        let connected: Vec<_> = nodes.iter().filter(|node| node.is_connected()).cloned().collect();
        if is_first && !connected.is_empty() { vec![connected[rand::random_range(0..connected.len())].clone()] } else { nodes }
    }

    fn is_connected(&self) -> bool {
        self.local_nodes(&self.session.load_full()).iter().any(|node| node.is_connected())
    }

    fn local_nodes(&self, session: &Session) -> Vec<Arc<Node>> {
        let data_center = &self.config.data_center;
        let mut nodes = session.get_cluster_state().get_nodes_info().to_vec();
        nodes.retain(|node| node.datacenter.as_ref() == Some(data_center));
        nodes
    }

    /// The driver waits up to 10 s between attempts to reconnect, and has no stable setting for that. A new session connects at once, and
    /// prepared statements are valid in any session.
    async fn replace_dead_sessions(&self) {
        loop {
            sleep(TICK).await;
            if self.is_connected() {
                continue;
            }
            if let Some(session) = self.open_session().await
                && !self.is_connected()
            {
                self.session.store(session);
                self.on_response();
            }
        }
    }

    /// Returns a session on which the database has answered.
    async fn open_session(&self) -> Option<Arc<Session>> {
        // The driver logs every failed attempt and waits long for dropped packets, so a plain connection goes first.
        let dials: Vec<_> = self.config.contact_points.iter().map(|point| accepts_connections(point)).collect();
        if !join_all(dials).await.contains(&true) {
            return None;
        }
        let session = Arc::new(open_session(&self.config).await.ok()?);
        let node = self.local_nodes(&session).into_iter().find(|node| node.is_connected())?;
        ping(session.clone(), node).await.then_some(session)
    }
}

async fn accepts_connections(contact_point: &str) -> bool {
    let dial = async {
        match TcpStream::connect(contact_point).await {
            // Like the driver, this takes an address without a port to mean the default port.
            Err(error) if error.kind() == std::io::ErrorKind::InvalidInput => TcpStream::connect((contact_point, 9042)).await,
            result => result,
        }
    };
    matches!(timeout(TICK, dial).await, Ok(Ok(_)))
}

async fn ping(session: Arc<Session>, node: Arc<Node>) -> bool {
    let mut statement = system::statement(Some(&node), PING);
    statement.set_request_timeout(Some(PING_TIMEOUT));
    is_answer(&session.query_unpaged(statement, ()).await)
}

/// A refusal, such as that of an overloaded database, is an answer.
pub(crate) fn is_answer<T>(result: &Result<T, ExecutionError>) -> bool {
    matches!(result, Ok(_) | Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(..))))
}
