//! Store metrics. The handles are created once, so that the writer never looks up a name.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};
use schema::cql::table_name;
use schema::record::Table;

#[derive(Clone)]
pub struct Metrics {
    pub appends: Counter,
    pub appends_refused: Counter,
    pub rows: Counter,
    pub group_ops: Histogram,
    pub group_bytes: Histogram,
    pub fsync_seconds: Histogram,
    pub read_seconds: Histogram,
    pub queue_ops: Gauge,
    pub queue_bytes: Gauge,
    pub disk_free_bytes: Gauge,
    pub read_only: Gauge,
}

impl Metrics {
    pub fn new() -> Self {
        Self {
            appends: counter!(description: "Blocks appended to journals.", "hubbub_store_appends_total"),
            appends_refused: counter!(
                description: "Appends rejected for a stale epoch or head. A steady rise means two processes compete for a slot.",
                "hubbub_store_appends_refused_total"
            ),
            rows: counter!(description: "Record rows written.", "hubbub_store_rows_total"),
            group_ops: histogram!(description: "Operations per group commit.", "hubbub_store_group_ops"),
            group_bytes: histogram!(description: "Bytes per group commit.", "hubbub_store_group_bytes"),
            fsync_seconds: histogram!(
                description: "Commit latency including fsync. Every post on the embedded store waits for one.",
                "hubbub_store_fsync_seconds"
            ),
            read_seconds: histogram!(description: "Read latency, excluding queueing.", "hubbub_store_read_seconds"),
            queue_ops: gauge!(
                description: "Operations queued for the store writer. Stays high when the disk is not keeping up.",
                "hubbub_store_queue_ops"
            ),
            queue_bytes: gauge!(description: "Bytes queued for or being written by the store writer.", "hubbub_store_queue_bytes"),
            disk_free_bytes: gauge!(
                description: "Free space on the data disk. Act before it falls to 1 GiB.",
                "hubbub_store_disk_free_bytes"
            ),
            read_only: gauge!(description: "1 while posts are rejected because the disk is nearly full.", "hubbub_store_read_only"),
        }
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

/// Read counters by table. A row read and a range read each count once.
pub(crate) struct ReadCounters(Vec<Counter>);

impl ReadCounters {
    pub fn new() -> Self {
        Self(
            Table::ALL
                .iter()
                .map(|table| {
                    counter!(
                        description: "Row and range reads.",
                        "hubbub_store_reads_total", "table" => table_name(*table)
                    )
                })
                .collect(),
        )
    }
    pub fn count(&self, table: Table) {
        // Table numbers have gaps.
        if let Some(index) = Table::ALL.iter().position(|known| *known == table) {
            self.0[index].increment(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::{Counter, ReadCounters, Table};

    #[test]
    fn each_table_has_its_own_read_counter() {
        let counts: Vec<Arc<AtomicU64>> = Table::ALL.iter().map(|_| Arc::default()).collect();
        let reads = ReadCounters(counts.iter().map(|count| Counter::from_arc(count.clone())).collect());
        for (table, count) in Table::ALL.iter().zip(&counts) {
            reads.count(*table);
            assert_eq!(count.load(Ordering::Relaxed), 1, "{}", table.name());
        }
    }
}
