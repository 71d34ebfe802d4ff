//! Fills a cache entry with one load, however many callers need it.

use std::hash::Hash;
use std::time::Duration;

use quick_cache::Weighter;
use quick_cache::sync::Cache;

const RECHECK_DELAY: Duration = Duration::from_millis(1);

/// On success `Cache::get` finds the entry, unless it was evicted meanwhile.
pub(crate) async fn load_once<K: Eq + Hash + Clone, V: Clone, W: Weighter<K, V> + Clone, E>(
    cache: &Cache<K, V, W>,
    key: K,
    load: impl Future<Output = Result<V, E>>,
) -> Result<V, E> {
    loop {
        match cache.get_value_or_guard_async(&key).await {
            Ok(value) if cache.contains_key(&key) => return Ok(value),
            // Waiters receive the value before it is inserted. A room that looked for it now would use up its retries.
            Ok(_) => tokio::time::sleep(RECHECK_DELAY).await,
            Err(placeholder) => {
                let value = load.await?;
                // An eviction during the load removes the placeholder, so an outdated value is never inserted.
                let _ = placeholder.insert(value.clone());
                return Ok(value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::task::{Context, Poll, Wake, Waker};

    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;
    use parking_lot::Mutex;

    use super::*;

    /// Polls its future inside `wake`, like a thread that runs while the loader is preempted.
    struct Eager(Mutex<BoxFuture<'static, ()>>);

    impl Eager {
        fn poll(&self, waker: &Waker) -> Poll<()> {
            self.0.lock().poll_unpin(&mut Context::from_waker(waker))
        }
    }

    impl Wake for Eager {
        fn wake(self: Arc<Self>) {
            let _ = self.poll(Waker::noop());
        }
    }

    #[tokio::test]
    async fn a_waiter_returns_only_when_the_entry_can_be_read() {
        let cache = Arc::new(Cache::new(8));
        let loading = cache.get_value_or_guard_async(&1).await.unwrap_err();
        let shared = cache.clone();
        let waiter = Arc::new(Eager(Mutex::new(Box::pin(async move {
            assert_eq!(load_once(&shared, 1, async { Err("loaded twice") }).await, Ok(7));
            assert_eq!(shared.get(&1), Some(7));
        }))));
        assert!(waiter.poll(&waiter.clone().into()).is_pending());
        loading.insert(7).unwrap();
        std::future::poll_fn(|context| waiter.poll(context.waker())).await;
    }
}
