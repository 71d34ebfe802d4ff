//! Pure. Derives the budget from the memory limit, and divides it among its holders.

const MIB: u64 = 1 << 20;
/// What a small node needs for its connections, its queues and the allocator.
const RESERVED_BYTES: u64 = 192 * MIB;
const BUDGET_BYTES_MIN: u64 = 64 * MIB;
const ASSUMED_LIMIT_BYTES: u64 = 4096 * MIB;

/// `limit_bytes` is `u64::MAX` if the limit is unknown.
pub fn budget_bytes(limit_bytes: u64) -> u64 {
    let limit_bytes = if limit_bytes == u64::MAX { ASSUMED_LIMIT_BYTES } else { limit_bytes };
    (limit_bytes.saturating_sub(RESERVED_BYTES) / 2).max(BUDGET_BYTES_MIN)
}

/// The default size of the embedded store's block cache. It cannot shrink later, so it takes less of a small budget.
pub fn store_cache_bytes(limit_bytes: u64) -> u64 {
    ((budget_bytes(limit_bytes) - BUDGET_BYTES_MIN) / 2).clamp(32 * MIB, 4096 * MIB)
}

pub(super) fn scale(per_gib: usize, budget_bytes: u64) -> usize {
    let budget_mib = (budget_bytes / MIB).max(1024);
    usize::try_from((per_gib as u64).saturating_mul(budget_mib) / 1024).unwrap_or(usize::MAX)
}

/// The max-min fair limit: holders below it keep what they have, and the larger ones share the rest equally. If everything fits, it lets
/// the largest holder grow by what is free.
pub fn fair_limit(mut sizes: Vec<u64>, available_bytes: u64) -> u64 {
    sizes.sort_unstable();
    let mut remaining = available_bytes;
    for (index, size) in sizes.iter().enumerate() {
        let holders = (sizes.len() - index) as u64;
        if holders == 1 || *size > remaining / holders {
            return remaining / holders;
        }
        remaining -= size;
    }
    remaining
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_grow_with_a_budget_above_one_gib() {
        assert_eq!([0, 64, 1_024, 1_536, 32_768].map(|mib| scale(1_000, mib * MIB)), [1_000, 1_000, 1_000, 1_500, 32_000]);
    }
}
