//! The ephemeral conformance suite on a real Redis. It runs only on request, with `HUBBUB_REDIS` naming the server:
//! `HUBBUB_REDIS=redis://127.0.0.1:6379 cargo test -p hubbub-store --test services redis::`. Set `HUBBUB_REDIS_CLUSTER=true` for a cluster.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use schema::InstallationId;
use store::conformance::ephemeral::Subject;
use store::ephemeral::{Budget, Digest, FallbackEphemeral, Memory, Redis, RedisConfig, Taken};
use store::{Ephemeral, StoreFuture};
use uuid::Uuid;

/// Created lazily, because the client needs a runtime.
struct RealRedis(LazyLock<Arc<dyn Ephemeral>>);

/// Returns a client with its own key namespace. Must be called inside a runtime.
fn redis() -> Arc<dyn Ephemeral> {
    let config = RedisConfig {
        url: std::env::var("HUBBUB_REDIS").expect("HUBBUB_REDIS names a Redis, like redis://127.0.0.1:6379"),
        password: std::env::var("HUBBUB_REDIS_PASSWORD").unwrap_or_default(),
        authority: std::env::var_os("HUBBUB_REDIS_TLS_CA").map(Into::into),
        cluster: std::env::var("HUBBUB_REDIS_CLUSTER").is_ok_and(|is| is == "true"),
        installation: InstallationId(Uuid::now_v7()),
    };
    Arc::new(Redis::new(&config).expect("the URL is valid"))
}

impl Subject for RealRedis {
    fn ephemeral(&self) -> Arc<dyn Ephemeral> {
        self.0.clone()
    }
    /// Waits by Redis's clock: makes one attempt, then polls until the next is allowed. A key still exists in its last millisecond.
    fn pass(&self, by: Duration) -> StoreFuture<'_, ()> {
        let budget = Budget { name: "clock", burst: 1, interval_ms: by.as_millis() as u64 + 1 };
        let mut key = Digest::default();
        key[..16].copy_from_slice(Uuid::now_v7().as_bytes());
        Box::pin(async move {
            for _ in 0..2 {
                while self.0.count(budget, key).await.expect("Redis is reachable").is_err() {}
            }
        })
    }
}

store::ephemeral_conformance!(redis_itself, RealRedis(LazyLock::new(redis)));
store::ephemeral_conformance!(redis_with_fallback, RealRedis(LazyLock::new(|| Arc::new(FallbackEphemeral::new(redis(), Memory::new())))));

#[tokio::test]
async fn installations_do_not_share_keys() {
    let (one, two) = (redis(), redis());
    one.put_single_use([1; 32], Bytes::new(), Duration::from_secs(60)).await.unwrap();
    assert_eq!(two.take([1; 32]).await, Ok(Taken::Unknown));
    assert_eq!(one.take([1; 32]).await, Ok(Taken::Consumed(Bytes::new())));
}
