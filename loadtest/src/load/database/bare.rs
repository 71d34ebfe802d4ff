//! The bare driver baseline: the minimum that a fenced log needs on this database, without any chat logic.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::future::try_join_all;
use scylla::client::session::Session;
use scylla::client::session_builder::SessionBuilder;
use scylla::statement::batch::{Batch, BatchType};
use scylla::statement::prepared::PreparedStatement;
use scylla::statement::{Consistency, SerialConsistency};

use crate::load::Error;
use crate::measure::Latencies;

/// The maximum number of events in a journal block. The blocks here are about as large.
pub(crate) const BLOCK_EVENTS: u64 = 128;
const EVENT_BYTES: usize = 220;
/// Concurrent statements when there are many partitions.
const CONCURRENCY: u64 = 64;
const BULK_COLUMNS: &str = "room bigint, number bigint, event blob, PRIMARY KEY (room, number)";
/// Rows per single-partition batch. The database starts to warn at about this size.
const BULK_ROWS: i64 = 64;

pub(crate) struct Bare {
    session: Session,
    append: PreparedStatement,
    insert: PreparedStatement,
    /// The next unused partition.
    partition: AtomicU64,
}

impl Bare {
    pub async fn open(contact_points: &[String]) -> Result<Self, Error> {
        let session = SessionBuilder::new().known_nodes(contact_points).build().await?;
        let keyspace = format!("bare_{:08x}", rand::random::<u32>());
        let replicas = contact_points.len().clamp(1, 3);
        let replication = format!("{{'class': 'NetworkTopologyStrategy', 'replication_factor': {replicas}}}");
        session.query_unpaged(format!("CREATE KEYSPACE {keyspace} WITH replication = {replication}"), ()).await?;
        let columns = "slot bigint, number bigint, block blob, head bigint STATIC, PRIMARY KEY (slot, number)";
        session.query_unpaged(format!("CREATE TABLE {keyspace}.log ({columns})"), ()).await?;
        session.query_unpaged(format!("CREATE TABLE {keyspace}.bulk ({BULK_COLUMNS})"), ()).await?;
        session.await_schema_agreement().await?;
        let mut insert = session.prepare(format!("INSERT INTO {keyspace}.bulk (room, number, event) VALUES (?, ?, ?)")).await?;
        insert.set_consistency(Consistency::LocalQuorum);
        let text = format!("UPDATE {keyspace}.log SET head = ?, block = ? WHERE slot = ? AND number = ? IF head = ?");
        let mut append = session.prepare(text).await?;
        append.set_consistency(Consistency::LocalQuorum);
        append.set_serial_consistency(Some(SerialConsistency::LocalSerial));
        Ok(Self { session, append, insert, partition: AtomicU64::new(0) })
    }

    fn new_partition(&self) -> i64 {
        self.partition.fetch_add(1, Ordering::Relaxed).cast_signed()
    }

    /// Appends block `number` (from 1), on the condition that the previous block is the head.
    async fn append(&self, partition: i64, number: i64, block: &[u8]) -> Result<(), Error> {
        let before = (number > 1).then_some(number - 1);
        let result = self.session.execute_unpaged(&self.append, (number, block, partition, number, before)).await?;
        let applied = result.into_rows_result()?.rows::<scylla::value::Row>()?.next().transpose()?;
        let applied = applied.and_then(|row| row.columns.first()?.as_ref()?.as_boolean());
        ensure!(applied == Some(true), "the database did not apply a bare statement");
        Ok(())
    }

    /// Returns events per second for sequential full blocks in one partition.
    pub async fn blocks(&self, seconds: u64) -> Result<f64, Error> {
        let partition = self.new_partition();
        let block = vec![7; BLOCK_EVENTS as usize * EVENT_BYTES];
        let started = Instant::now();
        let mut number = 0;
        while started.elapsed() < Duration::from_secs(seconds) {
            number += 1;
            self.append(partition, number, &block).await?;
        }
        Ok((number as u64 * BLOCK_EVENTS) as f64 / started.elapsed().as_secs_f64())
    }

    /// Returns events per second with one statement and one partition per event.
    pub async fn singles(&self, seconds: u64) -> Result<f64, Error> {
        let started = Instant::now();
        let done = AtomicU64::new(0);
        let worker = async || {
            while started.elapsed() < Duration::from_secs(seconds) {
                self.append(self.new_partition(), 1, &[7; EVENT_BYTES]).await?;
                done.fetch_add(1, Ordering::Relaxed);
            }
            Ok::<_, Error>(())
        };
        try_join_all((0..CONCURRENCY).map(|_| worker())).await?;
        Ok(done.load(Ordering::Relaxed) as f64 / started.elapsed().as_secs_f64())
    }

    /// Returns rows per second for plain inserts in single-partition batches.
    pub async fn bulk(&self, rows: u64) -> Result<f64, Error> {
        let started = Instant::now();
        let remaining = AtomicU64::new(rows.div_ceil(BULK_ROWS as u64));
        let mut batch = Batch::new(BatchType::Unlogged);
        batch.set_consistency(Consistency::LocalQuorum);
        (0..BULK_ROWS).for_each(|_| batch.append_statement(self.insert.clone()));
        let batch = self.session.prepare_batch(&batch).await?;
        let worker = async || {
            while remaining.try_update(Ordering::Relaxed, Ordering::Relaxed, |remaining| remaining.checked_sub(1)).is_ok() {
                let room = self.new_partition();
                let event = &[7u8; EVENT_BYTES][..];
                let values: Vec<_> = (0..BULK_ROWS).map(|number| (room, number, event)).collect();
                self.session.batch(&batch, values).await?;
            }
            Ok::<_, Error>(())
        };
        try_join_all((0..CONCURRENCY).map(|_| worker())).await?;
        Ok(rows as f64 / started.elapsed().as_secs_f64())
    }

    /// Returns the median latency of single statements in one partition at the given rate.
    pub async fn latency_ms(&self, seconds: u64, per_second: u64) -> Result<f64, Error> {
        let partition = self.new_partition();
        let mut latencies = Latencies::default();
        let mut ticks = tokio::time::interval(Duration::from_secs(1).div_f64(per_second as f64));
        for number in 1..=(seconds * per_second).cast_signed() {
            ticks.tick().await;
            let started = Instant::now();
            self.append(partition, number, &[7; EVENT_BYTES]).await?;
            latencies.record(started.elapsed().as_micros() as u64);
        }
        Ok(latencies.ms(0.5))
    }
}
