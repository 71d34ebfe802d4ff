//! Sets the latest account erasures back to their first stage. An older table may still hold what they removed, and their jobs may be lost.
//! Nodes schedule such erasures when they start.

use schema::record::ErasureRow;
use schema::rest::ErasureStage;
use store::records::decode;
use store::{Error, Expect, Range, Records, RecordsExt};

use crate::recovery::repair::{PAGE_ROWS, next_page};

/// Far more than the ages of a snapshot's tables differ.
const RECENT_MS: u64 = 24 * 3_600_000;

pub(crate) async fn reopen_recent(records: &dyn Records) -> Result<(), Error> {
    let mut erasures = Vec::new();
    for shard in 0..ErasureRow::SHARDS {
        let mut next = Some(Range::all(ErasureRow::partition(shard), PAGE_ROWS));
        while let Some(range) = next {
            let page = records.scan(range).await?;
            next = next_page(&page);
            for row in &page {
                erasures.push(decode::<ErasureRow>(row)?);
            }
        }
    }
    let latest = erasures.iter().filter_map(|row| row.finished_at).max().unwrap_or(0);
    erasures.retain(|row| row.finished_at.is_none_or(|at| at + RECENT_MS >= latest));
    for row in erasures {
        // An unfinished erasure counts its messages again.
        let messages = if row.finished_at.is_some() { row.messages } else { 0 };
        records.store(&ErasureRow { stage: ErasureStage::Account, cursor: None, messages, ..row }, Expect::Any).await?;
    }
    Ok(())
}
