//! The way to Redis: one connection that many calls share, or one to each node of a cluster. The driver makes broken ones anew;
//! what it gives up on is begun again from here.

use std::path::Path;
use std::time::Duration;

use parking_lot::Mutex;
use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::cluster::{ClusterClient, ClusterConfig};
use redis::cluster_async::ClusterConnection;
use redis::io::tcp::TcpSettings;
use redis::{Client, ConnectionInfo, ErrorKind, IntoConnectionInfo, RedisError, ScriptInvocation, TlsCertificates, Value};

use super::RedisConfig;
use crate::Error;

const CONNECT_WITHIN: Duration = Duration::from_secs(1);
/// Whoever asks meanwhile waits for these, and hears why they failed; then it begins again.
const CONNECT_AGAIN: usize = 1;
/// A machine that has vanished says nothing: for so long what was sent may stay unconfirmed.
const SILENCE_MAX: Duration = Duration::from_secs(5);

pub struct Line {
    route: Route,
    connection: Mutex<Connection>,
}

#[expect(clippy::large_enum_variant, reason = "there is one in a process")]
enum Route {
    One(Client),
    Cluster(ClusterClient),
}

#[derive(Clone)]
enum Connection {
    One(ConnectionManager),
    Cluster(ClusterConnection),
}

impl Line {
    pub fn new(config: &RedisConfig) -> Result<Self, Error> {
        let route = route(config)?;
        let connection = route.connection().map_err(|error| refused(config, &error))?.into();
        Ok(Self { route, connection })
    }

    pub async fn run(&self, script: &ScriptInvocation<'_>) -> Result<Value, Error> {
        let connection = self.connection.lock().clone();
        let answer = match connection {
            Connection::One(mut one) => script.invoke_async(&mut one).await,
            Connection::Cluster(mut cluster) => script.invoke_async(&mut cluster).await,
        };
        answer.map_err(|error| {
            // A password that was refused once is never shown again by the driver, and Redis may know it by now.
            // The driver also stays connected to a demoted primary, although the address may lead to the new one.
            if (error.kind() == ErrorKind::AuthenticationFailed || error.code() == Some("READONLY"))
                && let Ok(connection) = self.route.connection()
            {
                *self.connection.lock() = connection;
            }
            meaning(&error)
        })
    }
}

impl Route {
    /// It connects when it is first used.
    fn connection(&self) -> Result<Connection, RedisError> {
        match self {
            Self::One(client) => {
                let config =
                    ConnectionManagerConfig::new().set_connection_timeout(Some(CONNECT_WITHIN)).set_number_of_retries(CONNECT_AGAIN);
                ConnectionManager::new_lazy_with_config(client.clone(), config).map(Connection::One)
            }
            Self::Cluster(client) => Ok(Connection::Cluster(client.get_pending_async_connection_with_config(ClusterConfig::new()))),
        }
    }
}

fn route(config: &RedisConfig) -> Result<Route, Error> {
    let refused = |error: RedisError| refused(config, &error);
    let nodes = config.url.split(',').map(|url| node(url.trim(), &config.password)).collect::<Result<Vec<_>, _>>().map_err(refused)?;
    let authority = config.authority.as_deref().map(read).transpose()?;
    if config.cluster {
        let mut builder = ClusterClient::builder(nodes).connection_timeout(CONNECT_WITHIN).tcp_settings(tcp());
        if let Some(authority) = authority {
            builder = builder.certs(authority);
        }
        return builder.build().map(Route::Cluster).map_err(refused);
    }
    let [node] = <[ConnectionInfo; 1]>::try_from(nodes)
        .map_err(|_| Error::Unusable("redis.url lists several servers; set redis.cluster = true or list only one".into()))?;
    let client = match authority {
        Some(authority) => Client::build_with_tls(node, authority),
        None => Client::open(node),
    };
    client.map(Route::One).map_err(refused)
}

fn node(url: &str, password: &str) -> Result<ConnectionInfo, RedisError> {
    let node = url.into_connection_info()?.set_tcp_settings(tcp());
    if password.is_empty() {
        return Ok(node);
    }
    let settings = node.redis_settings().clone().set_password(password);
    Ok(node.set_redis_settings(settings))
}

fn tcp() -> TcpSettings {
    TcpSettings::default().set_nodelay(true).set_user_timeout(SILENCE_MAX)
}

fn read(authority: &Path) -> Result<TlsCertificates, Error> {
    let unreadable = |error| Error::Unusable(format!("redis.tls_ca: cannot read {}: {error}", authority.display()));
    Ok(TlsCertificates { client_tls: None, root_cert: Some(std::fs::read(authority).map_err(unreadable)?) })
}

/// Without the address itself: it may hold a password.
fn refused(config: &RedisConfig, error: &RedisError) -> Error {
    let key = if config.authority.is_some() { "redis.url and redis.tls_ca" } else { "redis.url" };
    Error::Unusable(format!("{key}: invalid Redis connection settings ({error}); expected a URL such as \"redis://10.0.0.1:6379\""))
}

/// What it says when it takes no writes: no memory, a disk that it should save to and cannot.
const TAKES_NO_WRITES: &[&str] = &["OOM", "MISCONF"];

fn meaning(error: &RedisError) -> Error {
    if error.code() == Some("READONLY") {
        return Error::ReadOnly("Redis is a read-only replica; reconnecting. If this persists, point redis.url at the primary".into());
    }
    if error.code().is_some_and(|code| TAKES_NO_WRITES.contains(&code)) {
        return Error::ReadOnly(format!("Redis is rejecting writes; give it more memory or check its log ({error})"));
    }
    Error::Unknown(format!("Redis is not responding; check that it is running and accepts this node's credentials ({error})"))
}
