//! The shared ephemeral store, in Redis or Valkey 6.2 or later, standalone or as a cluster. It only reports errors; timeouts and the
//! fallback are in `FallbackEphemeral`.
//!
//! Every key starts with a version and the installation ID, and expires. Each call is one script on one key, so it is atomic and runs on a
//! single cluster node.

mod client;

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use redis::{Script, ToRedisArgs, Value};
use schema::InstallationId;

use self::client::RedisClient;
use super::memory::too_large;
use super::{Budget, CACHED_BYTES_MAX, Digest, Ephemeral, Taken, VALUE_BYTES_MAX};
use crate::{Error, StoreFuture};

/// Must change whenever the contents of a key change format. Nodes of different versions then use disjoint keys.
const VERSION: u32 = 1;

/// A consumed value leaves one field behind, which distinguishes it from a value that Redis lost. Consuming allocates no memory, so it
/// works on a full Redis.
const STORE_TICKET: &str = "
redis.call('HSET', KEYS[1], 'left', 1, 'value', ARGV[1])
redis.call('PEXPIRE', KEYS[1], ARGV[2])";
const TAKE_TICKET: &str = "
local value = redis.call('HGET', KEYS[1], 'value')
if value then redis.call('HDEL', KEYS[1], 'value') return value end
return redis.call('EXISTS', KEYS[1])";
const CACHE_PUT: &str = "redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])";

const CACHE_GET: &str = "return redis.call('GET', KEYS[1])";

/// `Throttle` in Lua, with one timestamp per key. It uses Redis's clock, because a budget needs one clock and the nodes' clocks differ.
const COUNT_ATTEMPTS: &str = "
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local interval, most, attempts = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local free_at = tonumber(redis.call('GET', KEYS[1]) or now)
free_at = math.min(math.max(free_at, now), now + most) + interval * attempts
if free_at - now > most then return free_at - now - most end
if free_at > now then redis.call('SET', KEYS[1], free_at, 'PX', free_at - now) else redis.call('DEL', KEYS[1]) end
return 0";

#[derive(Clone)]
pub struct RedisConfig {
    /// "redis://host:port", or "rediss://…" for TLS. For a cluster, a comma-separated list of some of its nodes.
    pub url: String,
    /// Overrides a password in the URL. Leave it empty if none is needed.
    pub password: String,
    /// A PEM file of trusted CA certificates. `None` uses the system's trust store.
    pub authority: Option<PathBuf>,
    pub cluster: bool,
    /// Namespaces the keys, so that several installations can share one Redis.
    pub installation: InstallationId,
}

pub struct Redis {
    client: RedisClient,
    prefix: String,
    store_ticket: Script,
    take_ticket: Script,
    count_attempts: Script,
    cache_put: Script,
    cache_get: Script,
}

impl Redis {
    /// Must be called inside a runtime. Connects on first use. Errors: the URL or the certificate file is unusable.
    pub fn new(config: &RedisConfig) -> Result<Self, Error> {
        Ok(Self {
            client: RedisClient::new(config)?,
            prefix: format!("hubbub:{VERSION}:{}", config.installation.0),
            store_ticket: Script::new(STORE_TICKET),
            take_ticket: Script::new(TAKE_TICKET),
            count_attempts: Script::new(COUNT_ATTEMPTS),
            cache_put: Script::new(CACHE_PUT),
            cache_get: Script::new(CACHE_GET),
        })
    }

    fn key(&self, kind: &str, digest: Digest) -> String {
        let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        format!("{}:{kind}:{digest}", self.prefix)
    }

    async fn run(&self, script: &Script, key: String, values: impl ToRedisArgs) -> Result<Value, Error> {
        self.client.run(script.key(key).arg(values)).await
    }

    async fn add_attempts(&self, budget: Budget, key: Digest, attempts: i64) -> Result<Result<(), u32>, Error> {
        let interval = budget.interval_ms;
        let burst = u64::from(budget.burst.max(1));
        let values = [interval.to_string(), (interval * burst).to_string(), attempts.to_string()];
        match self.run(&self.count_attempts, self.key(budget.name, key), &values).await? {
            Value::Int(0) => Ok(Ok(())),
            Value::Int(wait_ms) => Ok(Err(u32::try_from(wait_ms).unwrap_or(u32::MAX))),
            other => Err(unexpected(&other)),
        }
    }
}

fn unexpected(response: &Value) -> Error {
    Error::Unknown(format!("unexpected response from Redis: {response:?}"))
}

impl Ephemeral for Redis {
    fn put_single_use(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            if value.len() > VALUE_BYTES_MAX {
                return Err(too_large(VALUE_BYTES_MAX));
            }
            let ttl_ms = ttl.as_millis().to_string();
            self.run(&self.store_ticket, self.key("left", key), &[&value[..], ttl_ms.as_bytes()]).await.map(drop)
        })
    }

    fn take(&self, key: Digest) -> StoreFuture<'_, Result<Taken, Error>> {
        Box::pin(async move {
            match self.run(&self.take_ticket, self.key("left", key), &[""; 0]).await? {
                Value::BulkString(value) => Ok(Taken::Consumed(value.into())),
                Value::Int(1) => Ok(Taken::AlreadyConsumed),
                Value::Int(0) => Ok(Taken::Unknown),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn count(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<Result<(), u32>, Error>> {
        Box::pin(self.add_attempts(budget, key, 1))
    }

    fn refund(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.add_attempts(budget, key, -1).await.map(drop) })
    }

    fn cache_put(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            if value.len() > CACHED_BYTES_MAX {
                return Err(too_large(CACHED_BYTES_MAX));
            }
            let ttl_ms = ttl.as_millis().to_string();
            self.run(&self.cache_put, self.key("kept", key), &[&value[..], ttl_ms.as_bytes()]).await.map(drop)
        })
    }

    fn cache_get(&self, key: Digest) -> StoreFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move {
            match self.run(&self.cache_get, self.key("kept", key), &[""; 0]).await? {
                Value::BulkString(value) => Ok(Some(value.into())),
                Value::Nil => Ok(None),
                other => Err(unexpected(&other)),
            }
        })
    }
}
