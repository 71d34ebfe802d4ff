//! The memory budget's arithmetic, and a cache under a changing limit.

use store::memory::{Bounds, Cache, budget_bytes, fair_limit, store_cache_bytes};

const MIB: u64 = 1 << 20;

#[test]
fn budget_follows_the_limit_and_has_a_default() {
    let limits = [MIB, 512 * MIB, 1024 * MIB, 4096 * MIB, u64::MAX];
    assert_eq!(limits.map(|limit| budget_bytes(limit) / MIB), [64, 160, 416, 1952, 1952]);
    assert_eq!(limits.map(|limit| store_cache_bytes(limit) / MIB), [32, 48, 176, 944, 944]);
}

#[test]
fn only_the_largest_holders_shrink() {
    assert_eq!(fair_limit(vec![90, 10, 60], 100), 45);
    assert_eq!(fair_limit(vec![90, 10, 20], 100), 70);
    assert_eq!(fair_limit(vec![30, 10, 20], 100), 70, "the free bytes are available");
    assert_eq!(fair_limit(vec![30, 10], 0), 0);
    assert_eq!(fair_limit(Vec::new(), 100), 100);
}

#[test]
fn cache_weighs_bytes_and_follows_its_limit() {
    let cache: Cache<u64, Vec<u8>> = Cache::new(Bounds::SMALL, |_, value| value.len());
    let fill = || (0..1_000).for_each(|key| cache.insert(key, vec![0; 8_000]));
    fill();
    assert!((3 * MIB..=4 * MIB).contains(&cache.holder().bytes()));
    cache.holder().set_limit(0);
    assert!(cache.holder().bytes() <= MIB);
    fill();
    assert!((1..=MIB).contains(&cache.weight()), "the minimum stays usable");
    cache.holder().set_limit(u64::MAX);
    fill();
    assert!(cache.weight() > 3 * MIB);
}

#[test]
fn shrinking_releases_the_table_of_small_entries() {
    let cache: Cache<u64, u64> = Cache::new(Bounds::SMALL, |_, _| 0);
    (0..100_000).for_each(|key| cache.insert(key, key));
    assert!(cache.entries().memory_used().total() as u64 > 2 * MIB);
    cache.holder().set_limit(MIB);
    assert!(cache.holder().bytes() <= MIB);
}
