//! The conformance suite for `Ephemeral`. `store::ephemeral_conformance!(name, subject)` generates a test module that runs each check on a
//! fresh subject.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;

use crate::ephemeral::{Budget, CACHED_BYTES_MAX, Digest, Taken, VALUE_BYTES_MAX};
use crate::{Ephemeral, Error, StoreFuture};

/// An ephemeral store under test, with its clock.
pub trait Subject: Send + Sync + 'static {
    fn ephemeral(&self) -> Arc<dyn Ephemeral>;
    /// Advances the store's clock by at least `by`.
    fn pass(&self, by: Duration) -> StoreFuture<'_, ()>;
}

const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(20);
/// Takes an hour to refill, so that it cannot refill during a slow test.
const STRICT: Budget = Budget { name: "strict", burst: 3, interval_ms: 1_200_000 };
const QUICK: Budget = Budget { name: "quick", burst: 1, interval_ms: 200 };

fn key(number: u8) -> Digest {
    [number; 32]
}
fn value(text: &'static str) -> Bytes {
    Bytes::from_static(text.as_bytes())
}

pub async fn a_ticket_is_consumed_once(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Unknown));
    ephemeral.put_single_use(key(1), value("for ada"), LONG).await.unwrap();
    ephemeral.put_single_use(key(2), value(""), LONG).await.unwrap();
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Consumed(value("for ada"))));
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::AlreadyConsumed));
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::AlreadyConsumed));
    assert_eq!(ephemeral.take(key(2)).await, Ok(Taken::Consumed(value(""))), "other keys are unaffected");
}

pub async fn one_of_many_concurrent_takes_gets_the_ticket(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    for number in 0..20 {
        ephemeral.put_single_use(key(number), value("it"), LONG).await.unwrap();
        let taken = join_all((0..16).map(|_| ephemeral.take(key(number)))).await;
        assert_eq!(taken.iter().filter(|taken| **taken == Ok(Taken::Consumed(value("it")))).count(), 1, "{taken:?}");
    }
}

pub async fn storing_a_ticket_again_replaces_it(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    for text in ["one", "two"] {
        ephemeral.put_single_use(key(1), value("lost"), LONG).await.unwrap();
        ephemeral.put_single_use(key(1), value(text), LONG).await.unwrap();
        assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Consumed(value(text))));
    }
}

pub async fn an_expired_ticket_is_unknown(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    ephemeral.put_single_use(key(1), value("short"), SHORT).await.unwrap();
    ephemeral.put_single_use(key(2), value("long"), LONG).await.unwrap();
    subject.pass(SHORT).await;
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Unknown));
    assert_eq!(ephemeral.take(key(2)).await, Ok(Taken::Consumed(value("long"))));
}

pub async fn an_oversized_value_is_rejected(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    let bytes = |count| Bytes::from(vec![0xff; count]);
    assert!(matches!(ephemeral.put_single_use(key(1), bytes(VALUE_BYTES_MAX + 1), LONG).await, Err(Error::Unusable(_))));
    ephemeral.put_single_use(key(1), bytes(VALUE_BYTES_MAX), LONG).await.unwrap();
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Consumed(bytes(VALUE_BYTES_MAX))));
}

pub async fn attempts_beyond_the_burst_are_rejected(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    let counted = join_all((0..20).map(|_| ephemeral.count(STRICT, key(1)))).await;
    assert_eq!(counted.iter().filter(|counted| **counted == Ok(Ok(()))).count(), 3, "{counted:?}");
    let wait_ms = ephemeral.count(STRICT, key(1)).await.unwrap().unwrap_err();
    assert!(wait_ms > 0 && u64::from(wait_ms) < 2 * STRICT.interval_ms, "{wait_ms}");
}

pub async fn an_attempt_is_allowed_after_the_reported_wait(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    for _ in 0..3 {
        // On a slow machine the interval may elapse between attempts.
        let wait_ms = loop {
            if let Err(wait_ms) = ephemeral.count(QUICK, key(1)).await.unwrap() {
                break wait_ms;
            }
        };
        subject.pass(Duration::from_millis(wait_ms.into())).await;
        assert_eq!(ephemeral.count(QUICK, key(1)).await, Ok(Ok(())));
    }
}

pub async fn each_key_has_a_separate_budget_per_name(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    let other = Budget { name: "other", ..STRICT };
    let mut allowed = HashSet::new();
    for (budget, client) in [(STRICT, 1), (STRICT, 2), (other, 1)] {
        for attempt in 0..4 {
            if ephemeral.count(budget, key(client)).await.unwrap().is_ok() {
                allowed.insert((budget.name, client, attempt));
            }
        }
    }
    assert_eq!(allowed.len(), 9);
}

pub async fn a_refunded_attempt_costs_nothing(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    for _ in 0..10 {
        assert_eq!(ephemeral.count(STRICT, key(1)).await, Ok(Ok(())));
        ephemeral.refund(STRICT, key(1)).await.unwrap();
    }
    ephemeral.refund(STRICT, key(1)).await.unwrap();
    let counted = join_all((0..5).map(|_| ephemeral.count(STRICT, key(1)))).await;
    assert_eq!(counted.iter().filter(|counted| **counted == Ok(Ok(()))).count(), 3, "refunds never exceed the burst");
}

pub async fn a_cached_value_is_readable_until_it_expires(subject: impl Subject) {
    let ephemeral = subject.ephemeral();
    assert_eq!(ephemeral.cache_get(key(1)).await, Ok(None));
    for text in ["one", "two"] {
        ephemeral.cache_put(key(1), value(text), LONG).await.unwrap();
        ephemeral.cache_put(key(2), value(text), SHORT).await.unwrap();
        for _ in 0..2 {
            assert_eq!(ephemeral.cache_get(key(1)).await, Ok(Some(value(text))));
        }
    }
    assert_eq!(ephemeral.take(key(1)).await, Ok(Taken::Unknown), "cached values and single-use values are separate");
    subject.pass(SHORT).await;
    assert_eq!(ephemeral.cache_get(key(2)).await, Ok(None));
    assert!(matches!(ephemeral.cache_put(key(3), vec![0; CACHED_BYTES_MAX + 1].into(), LONG).await, Err(Error::Unusable(_))));
    ephemeral.cache_put(key(3), vec![0; CACHED_BYTES_MAX].into(), LONG).await.unwrap();
    assert_eq!(ephemeral.cache_get(key(3)).await.unwrap().unwrap().len(), CACHED_BYTES_MAX);
}

#[macro_export]
macro_rules! ephemeral_conformance {
    ($name:ident, $subject:expr) => {
        mod $name {
            #[allow(unused_imports)]
            use super::*;
            $crate::conformance!(@each $subject; ephemeral:
                a_ticket_is_consumed_once,
                one_of_many_concurrent_takes_gets_the_ticket,
                storing_a_ticket_again_replaces_it,
                an_expired_ticket_is_unknown,
                an_oversized_value_is_rejected,
                attempts_beyond_the_burst_are_rejected,
                an_attempt_is_allowed_after_the_reported_wait,
                each_key_has_a_separate_budget_per_name,
                a_refunded_attempt_costs_nothing,
                a_cached_value_is_readable_until_it_expires
            );
        }
    };
}
