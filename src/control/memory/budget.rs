//! Divides the memory budget among its holders, and reports what each kind holds.

use metrics::{Gauge, gauge};
use store::memory::{Holdings, Kind, budget_bytes};

use super::Thresholds;

/// The budget shrinks to keep usage this far below the soft threshold. It exceeds the hysteresis, so shrinking also ends every measure.
const MARGIN_PERCENT: u64 = 7;

pub(super) struct Budget {
    bytes: u64,
    /// The usage that the holders make room for.
    target_bytes: u64,
    current: Gauge,
    held: [Gauge; Kind::ALL.len()],
    other: Gauge,
}

impl Budget {
    pub fn new(thresholds: Thresholds) -> Self {
        let held = |holder: &'static str| {
            gauge!(
                description: "Used memory by holder. All but `other`, which is connections, queues and the allocator, share the budget.",
                "hubbub_memory_held_bytes", "holder" => holder
            )
        };
        let bytes = budget_bytes(thresholds.limit_bytes);
        store::memory::set_budget(bytes);
        Self {
            bytes,
            target_bytes: thresholds.limit_bytes / 100 * u64::from(thresholds.soft_percent).saturating_sub(MARGIN_PERCENT).min(100),
            current: gauge!(
                description: "Memory for what can be reloaded or flushed. It falls under memory pressure.",
                "hubbub_memory_budget_bytes"
            ),
            held: Kind::ALL.map(|kind| held(kind.label())),
            other: held("other"),
        }
    }

    /// Gives each holder its limit. Returns whether they hold more than that, and so are about to free memory.
    pub fn apply(&self, used_bytes: u64) -> bool {
        let holdings = Holdings::measure();
        let shrinkable = holdings.shrinkable_bytes();
        let fixed = holdings.bytes_of(Kind::StoreCache);
        let available = available_bytes(self.bytes, self.target_bytes, Usage { used: used_bytes, shrinkable, fixed });
        holdings.divide(available);
        for (kind, gauge) in Kind::ALL.into_iter().zip(&self.held) {
            gauge.set(holdings.bytes_of(kind) as f64);
        }
        self.other.set(used_bytes.saturating_sub(shrinkable + fixed) as f64);
        self.current.set((available + fixed) as f64);
        shrinkable > available
    }
}

struct Usage {
    used: u64,
    shrinkable: u64,
    fixed: u64,
}

/// What the holders that can shrink may keep together.
fn available_bytes(budget_bytes: u64, target_bytes: u64, usage: Usage) -> u64 {
    // A larger `store.cache_bytes` comes on top of the budget.
    let budgeted = budget_bytes - usage.fixed.min(budget_bytes / 2);
    let affordable = target_bytes.saturating_add(usage.shrinkable).saturating_sub(usage.used);
    budgeted.min(affordable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holders_give_up_what_exceeds_the_target() {
        let available = |used, fixed| available_bytes(160, 320, Usage { used, shrinkable: 100, fixed });
        assert_eq!([200, 320, 350, 500].map(|used| available(used, 48)), [112, 100, 70, 0]);
        assert_eq!([0, 1_000].map(|fixed| available(200, fixed)), [160, 80]);
    }
}
