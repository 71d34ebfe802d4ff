//! Moves an installation to another data centre, after comparing the two.

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Installation, Key, Table, Watermark};

use super::{DataCenter, Survey, list};
use crate::cql::connect::{CqlConfig, open_session};
use crate::cql::{Cql, migrate};
use crate::identity::StoreIdentity;
use crate::recovery::halt_key;
use crate::{Error, Expect, Fenced, Journal, Range, Records, RecordsExt, retry_unknown};

const SAMPLED_PARTITIONS: usize = 64;
const SAMPLED_ROWS: usize = 16;
const PAGE_BLOCKS: usize = 64;
const UNVERIFIED: &str = "the store was moved to a data centre that may lack its newest data; run `hubbub store resume`";

pub struct Relocation {
    target: Cql,
    /// The current data centre, once a comparison has found no difference.
    source: Option<Cql>,
    installation: Installation,
    current: DataCenter,
    survey: Survey,
}

impl Relocation {
    /// Connects to the data centre `name`, whatever `config` names. Nothing is written.
    pub async fn prepare(config: &CqlConfig, name: &str) -> Result<Self, Error> {
        let survey = Survey::take(&open_session(&config.in_data_center("")).await?, config).await;
        if !survey.names.contains(name) {
            let names = list(&survey.names);
            return Err(Error::Unusable(format!("data centre \"{name}\" has no replicas of the keyspace, unlike {names}; add them first")));
        }
        survey.ensure_responds(name).map_err(Error::Unusable)?;
        let unrecorded = "no data centre that responds has a record of the current one; check the database, or start a node once";
        let current = survey.recorded.clone().ok_or_else(|| Error::Unusable(unrecorded.into()))?;
        let unbuilt = || Error::Unusable(format!("data centre \"{name}\" lacks the data; run `nodetool rebuild` on each of its nodes"));
        let target = open(&config.in_data_center(name)).await?.ok_or_else(unbuilt)?;
        let (installation, _) = target.fetch::<Installation>(Installation::key_of()).await?.ok_or_else(unbuilt)?;
        Ok(Self { target, source: None, installation, current, survey })
    }

    pub fn current(&self) -> &str {
        &self.current.name
    }

    /// Whether an earlier move began and did not finish.
    pub fn is_interrupted(&self) -> bool {
        self.current.moving_to.is_some()
    }

    pub fn slots(&self) -> u16 {
        self.installation.slots
    }

    /// The rows as the new data centre has them.
    pub fn records(&self) -> &dyn Records {
        &self.target
    }

    /// How often [`Self::find_difference`] reports progress.
    pub fn steps(&self) -> usize {
        usize::from(self.installation.slots) + Table::ALL.len()
    }

    /// Compares each journal's watermark and unprojected blocks, and a sample of each table. Names the first part that differs.
    pub async fn find_difference(&mut self, on_step: impl Fn()) -> Result<Option<String>, Error> {
        self.survey.ensure_responds(self.current()).map_err(Error::Unusable)?;
        let source = open(&self.target.config.in_data_center(self.current())).await?;
        let source = source.ok_or_else(|| Error::Unusable("it lacks the data".into()))?;
        for slot in (0..self.installation.slots).map(SlotId) {
            if !self.has_journal(&source, slot).await? {
                return Ok(Some(format!("the journal of slot {}", slot.0)));
            }
            on_step();
        }
        for &table in Table::ALL {
            // Request keys cannot be read by range.
            if table != Table::RequestKeys && !self.has_sample(&source, table).await? {
                return Ok(Some(format!("table {}", table.name())));
            }
            on_step();
        }
        self.source = Some(source);
        Ok(None)
    }

    async fn has_journal(&self, source: &Cql, slot: SlotId) -> Result<bool, Error> {
        let watermark = source.get(Watermark::key_of(slot)).await?;
        if self.target.get(Watermark::key_of(slot)).await? != watermark {
            return Ok(false);
        }
        let mut from = watermark.map_or(1, |row| row.stamp.max(1));
        loop {
            let blocks = source.read(slot, from, PAGE_BLOCKS).await?;
            let Some(last) = blocks.last() else { return Ok(true) };
            match self.target.read(slot, from, PAGE_BLOCKS).await {
                Ok(found) if found == blocks => from = last.number + 1,
                Ok(_) | Err(Error::MissingBlock { .. }) => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    async fn has_sample(&self, source: &Cql, table: Table) -> Result<bool, Error> {
        let after = |partition: Bytes| Key { table, partition, sort: Bytes::new() };
        let mut partitions = source.partitions(after(Bytes::new()), 1).await?;
        if partitions.is_empty() {
            return Ok(true);
        }
        // Partitions are listed by token, so random keys reach all database nodes.
        for _ in 0..SAMPLED_PARTITIONS {
            partitions.extend(source.partitions(after(Bytes::copy_from_slice(&rand::random::<[u8; 8]>())), 1).await?);
        }
        partitions.sort_by_key(|key| key.partition.clone());
        partitions.dedup();
        for partition in partitions {
            let range = Range::all(partition, SAMPLED_ROWS).newest_first();
            if source.scan(range.clone()).await? != self.target.scan(range).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Releases the store from its cluster, so that an overlooked node exits once it is fenced, and then records the new data centre.
    /// `on_fence` is called once per slot, unless the comparison was skipped. After an interruption, the whole move can be repeated.
    ///
    /// Returns whether the new data centre is known to have every event. If not, the installation is halted until `store resume`.
    pub async fn commit(self, on_fence: impl Fn()) -> Result<bool, Error> {
        let name = &self.target.config.data_center;
        let recorded = StoreIdentity::read(&self.target).await?;
        let released = recorded.map_or_else(|| StoreIdentity::from(&self.installation), |(identity, _)| identity).successor();
        let mut is_whole = self.source.is_some();
        if let Some(source) = &self.source {
            // A fenced node that restarts must not claim the released store in the old data centre.
            let moving = DataCenter { moving_to: Some(name.clone()), generation: self.current.generation + 1, ..self.current.clone() };
            retry_unknown(|| source.store(&moving, Expect::Any)).await?;
            released.write(source, Expect::Any).await?;
            for slot in (0..self.installation.slots).map(SlotId) {
                let mut epoch = 1;
                while let Fenced::Stale { epoch: current } = retry_unknown(|| source.fence(slot, epoch)).await? {
                    epoch = ((current >> 16) + 1) << 16;
                }
                is_whole &= retry_unknown(|| self.has_journal(source, slot)).await?;
                on_fence();
            }
        }
        if !is_whole {
            let barrier = self.target.write_barrier().await?;
            retry_unknown(|| self.target.put_max(halt_key(self.installation.id), UNVERIFIED.into(), 1)).await?;
            barrier.unwrap_or_else(|| self.target.sync()).await?;
        }
        released.write(&self.target, Expect::Any).await?;
        // This write ends the move, so it comes last.
        let moved = DataCenter { name: name.clone(), generation: self.current.generation + 2, moving_to: None };
        retry_unknown(|| self.target.store(&moved, Expect::Any)).await?;
        Ok(is_whole)
    }
}

/// Returns `None` if the data centre has not received the keyspace's rows.
async fn open(config: &CqlConfig) -> Result<Option<Cql>, Error> {
    let session = open_session(config).await?;
    if migrate::read(&session, config).await?.done.is_empty() {
        return Ok(None);
    }
    let is_upgraded = migrate::ensure_current(&session, config).await?;
    Cql::with_session(session, config, is_upgraded).await.map(Some)
}
