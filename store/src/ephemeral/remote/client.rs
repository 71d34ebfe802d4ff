//! The Redis client: one multiplexed connection, or one per node of a cluster. The driver reconnects by itself, and this module replaces
//! the connection in the cases where it does not.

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

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Callers wait for these retries and receive their error. Connecting then starts over.
const CONNECT_RETRIES: usize = 1;
/// How long sent data may stay unacknowledged. It detects a host that vanished without closing the connection.
#[cfg(target_os = "linux")]
const TCP_USER_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct RedisClient {
    route: Route,
    connection: Mutex<Connection>,
}

#[expect(clippy::large_enum_variant, reason = "there is one in a process")]
enum Route {
    Standalone(Client),
    Cluster(ClusterClient),
}

#[derive(Clone)]
enum Connection {
    Standalone(ConnectionManager),
    Cluster(ClusterConnection),
}

impl RedisClient {
    pub fn new(config: &RedisConfig) -> Result<Self, Error> {
        let route = route(config)?;
        let connection = route.connection().map_err(|error| settings_error(config, &error))?.into();
        Ok(Self { route, connection })
    }

    pub async fn run(&self, script: &ScriptInvocation<'_>) -> Result<Value, Error> {
        let connection = self.connection.lock().clone();
        let result = match connection {
            Connection::Standalone(mut standalone) => script.invoke_async(&mut standalone).await,
            Connection::Cluster(mut cluster) => script.invoke_async(&mut cluster).await,
        };
        result.map_err(|error| {
            // The driver never retries a rejected password, although Redis may accept it by now. It also stays connected to a demoted
            // primary, although the address may lead to the new one.
            if (error.kind() == ErrorKind::AuthenticationFailed || error.code() == Some("READONLY"))
                && let Ok(connection) = self.route.connection()
            {
                *self.connection.lock() = connection;
            }
            to_store_error(&error)
        })
    }
}

impl Route {
    /// Returns a connection that connects on first use.
    fn connection(&self) -> Result<Connection, RedisError> {
        match self {
            Self::Standalone(client) => {
                let config =
                    ConnectionManagerConfig::new().set_connection_timeout(Some(CONNECT_TIMEOUT)).set_number_of_retries(CONNECT_RETRIES);
                ConnectionManager::new_lazy_with_config(client.clone(), config).map(Connection::Standalone)
            }
            Self::Cluster(client) => Ok(Connection::Cluster(client.get_pending_async_connection_with_config(ClusterConfig::new()))),
        }
    }
}

fn route(config: &RedisConfig) -> Result<Route, Error> {
    let invalid = |error: RedisError| settings_error(config, &error);
    let nodes = config.url.split(',').map(|url| node(url.trim(), &config.password)).collect::<Result<Vec<_>, _>>().map_err(invalid)?;
    let authority = config.authority.as_deref().map(read_certificates).transpose()?;
    if config.cluster {
        let mut builder = ClusterClient::builder(nodes).connection_timeout(CONNECT_TIMEOUT).tcp_settings(tcp());
        if let Some(authority) = authority {
            builder = builder.certs(authority);
        }
        return builder.build().map(Route::Cluster).map_err(invalid);
    }
    let [node] = <[ConnectionInfo; 1]>::try_from(nodes)
        .map_err(|_| Error::Unusable("redis.url lists several servers; set redis.cluster = true or list only one".into()))?;
    let client = match authority {
        Some(authority) => Client::build_with_tls(node, authority),
        None => Client::open(node),
    };
    client.map(Route::Standalone).map_err(invalid)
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
    let settings = TcpSettings::default();
    #[cfg(target_os = "linux")]
    let settings = settings.set_user_timeout(TCP_USER_TIMEOUT);
    settings.set_nodelay(true)
}

fn read_certificates(authority: &Path) -> Result<TlsCertificates, Error> {
    let pem = hubbub_credentials::read_pem(authority).map_err(|error| Error::Unusable(format!("redis.tls_ca: {error}")))?;
    Ok(TlsCertificates { client_tls: None, root_cert: Some(pem.into_bytes()) })
}

/// The message omits the URL, which may contain a password.
fn settings_error(config: &RedisConfig, error: &RedisError) -> Error {
    let key = if config.authority.is_some() { "redis.url and redis.tls_ca" } else { "redis.url" };
    Error::Unusable(format!("{key}: invalid Redis connection settings ({error}); expected a URL such as \"redis://10.0.0.1:6379\""))
}

/// The error codes with which Redis rejects writes: out of memory, or unable to save to disk.
const WRITE_REJECTED_CODES: &[&str] = &["OOM", "MISCONF"];

/// Inside a script, a refusal by the ACL has the code `ERR`, and a text that depends on the version.
const ACL_REFUSALS: &[&str] = &["ACL failure in script", "The user executing the script"];

fn to_store_error(error: &RedisError) -> Error {
    if error.code() == Some("NOPERM") || ACL_REFUSALS.iter().any(|refusal| error.to_string().contains(refusal)) {
        return Error::ReadOnly(format!("Redis refuses a command; give its user the permissions in docs/operate/redis.md ({error})"));
    }
    if error.code() == Some("READONLY") {
        return Error::ReadOnly("Redis is a read-only replica; reconnecting. If this persists, point redis.url at the primary".into());
    }
    if error.code().is_some_and(|code| WRITE_REJECTED_CODES.contains(&code)) {
        return Error::ReadOnly(format!("Redis is rejecting writes; give it more memory or check its log ({error})"));
    }
    // The driver takes no custom verifier, so listing such a certificate does not help.
    if error.to_string().contains("CaUsedAsEndEntity") {
        return Error::Unknown("Redis presents a CA certificate; create it with `-addext basicConstraints=critical,CA:FALSE`".into());
    }
    if let Some(advice) = hubbub_credentials::advice(&error.to_string(), "redis.tls_ca") {
        return Error::Unknown(format!("cannot trust Redis; {advice} ({error})"));
    }
    Error::Unknown(format!("Redis is not responding; check that it is running and accepts this node's credentials ({error})"))
}
