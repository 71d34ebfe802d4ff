//! The `[redis]` section. All nodes share Redis for data that may be lost, such as single-use tickets and attempt counters.

use std::path::PathBuf;

use schema::InstallationId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use store::ephemeral::RedisConfig;

/// Optional Redis for tickets, rate limits and cached pages. Without it, each node keeps its own.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Redis {
    /// `redis://host:port`, or `rediss://` for TLS. For Redis Cluster, a comma-separated list.
    ///
    /// A username goes in the URL: `redis://name@host:port`.
    pub url: String,
    /// Redis password. Prefer `HUBBUB_REDIS_PASSWORD_FILE`.
    pub password: String,
    /// CA certificate (PEM) of Redis. Empty: the system roots.
    pub tls_ca: PathBuf,
    /// Whether the servers form a Redis Cluster.
    pub cluster: bool,
}

impl Redis {
    /// Returns `None` if Redis is not configured.
    pub fn settings(&self, installation: InstallationId) -> Option<RedisConfig> {
        let authority = Some(self.tls_ca.clone()).filter(|file| !file.as_os_str().is_empty());
        let url = self.url.clone();
        let password = self.password.clone();
        (!url.is_empty()).then_some(RedisConfig { url, password, authority, cluster: self.cluster, installation })
    }

    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let is_tls = self.url.starts_with("rediss://");
        let has_authority = !self.tls_ca.as_os_str().is_empty();
        if self.url.is_empty() {
            let unused = [("redis.password", !self.password.is_empty()), ("redis.tls_ca", has_authority), ("redis.cluster", self.cluster)];
            let unused = unused.into_iter().find(|(_, is_set)| *is_set);
            return unused.map_or(Ok(()), |(key, _)| Err((key, "requires redis.url; set it or remove this key")));
        }
        for url in self.url.split(',').map(str::trim) {
            let Some((_, rest)) = url.split_once("://").filter(|(scheme, host)| matches!(*scheme, "redis" | "rediss") && !host.is_empty())
            else {
                return Err(("redis.url", "expected a URL such as \"redis://10.0.0.1:6379\", or \"rediss://…\" for TLS"));
            };
            if rest.rsplit_once('@').is_some_and(|(user, _)| user.contains(':')) {
                return Err(("redis.url", "the URL must not contain a password; use redis.password"));
            }
        }
        match () {
            () if self.url.contains(',') && !self.cluster => {
                Err(("redis.url", "several servers are listed; set redis.cluster to true or list only one"))
            }
            () if has_authority && !is_tls => Err(("redis.tls_ca", "TLS needs a redis.url that begins with \"rediss://\"")),
            () => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn invalid_key(url: &str, change: impl FnOnce(&mut Redis)) -> Result<(), &'static str> {
        let mut redis = Redis { url: url.into(), ..Redis::default() };
        change(&mut redis);
        redis.check().map_err(|(key, _)| key)
    }

    #[test]
    fn redis_settings_must_be_complete_or_absent() {
        assert_eq!(invalid_key("", |_| {}), Ok(()));
        assert_eq!(invalid_key("", |redis| redis.cluster = true), Err("redis.cluster"));
        assert_eq!(invalid_key("", |redis| redis.password = "x".into()), Err("redis.password"));
        assert_eq!(invalid_key("redis://cache:6379", |redis| redis.password = "x".into()), Ok(()));
        for unusable in ["cache:6379", "http://cache", "redis://", "redis://:secret@cache", "redis://a,redis://b"] {
            assert_eq!(invalid_key(unusable, |_| {}), Err("redis.url"), "{unusable}");
        }
        assert_eq!(invalid_key("redis://a, redis://b", |redis| redis.cluster = true), Ok(()));
        assert_eq!(invalid_key("redis://me@cache", |redis| redis.tls_ca = "ca.pem".into()), Err("redis.tls_ca"));
        assert_eq!(invalid_key("rediss://me@cache", |redis| redis.tls_ca = "ca.pem".into()), Ok(()));
    }
}
