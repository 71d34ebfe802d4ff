//! The order of a scope's reports. Positions are times, so that the shards of the server's queue merge in order.

use std::collections::HashSet;
use std::time::{SystemTime, UNIX_EPOCH};

use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::id::ReportId;
use schema::record::ReportQueue;
use schema::rest::MessageReport;
use schema::{ErrorCode, RoomId};
use store::RecordsExt;

use crate::Host;
use crate::platform::rows;
use crate::platform::shard::{SHARDS, Shard};

const OPEN_MAX: usize = 10_000;
const RESOLVED_MAX: usize = 1_000;
/// A shard holds far more than its even share, so that no shard fills before the queue has reached the limits above.
const SHARD_OPEN_MAX: usize = 500;
const SHARD_RESOLVED_MAX: usize = 100;

/// The scope's whole queue.
pub(super) async fn load(host: &Host, scope: RoomId) -> Result<ReportQueue, RequestError> {
    let reads: Vec<_> = Shard::all(scope).into_iter().map(|shard| load_shard(host, shard)).collect();
    let mut queue = ReportQueue { scope, ..ReportQueue::default() };
    for part in try_join_all(reads).await? {
        queue.position = queue.position.max(part.position);
        queue.open.extend(part.open);
        queue.resolved.extend(part.resolved);
    }
    for list in [&mut queue.open, &mut queue.resolved] {
        list.sort_unstable_by_key(|(position, _)| *position);
        // During the upgrade to feature level 2, one report could be filed both in the base and in its shard.
        let mut seen = HashSet::new();
        list.retain(|(_, id)| seen.insert(*id));
    }
    queue.resolved.drain(..queue.resolved.len().saturating_sub(RESOLVED_MAX));
    Ok(queue)
}

/// Rules can fill only half of a queue, so that users can still report.
pub(super) async fn check_capacity(host: &Host, scope: RoomId, id: ReportId, by_user: bool) -> Result<(), RequestError> {
    let shard = Shard::of(scope, id.as_bytes());
    let capacity = if shard.is_base() { OPEN_MAX } else { SHARD_OPEN_MAX };
    if load_shard(host, shard).await?.open.len() >= if by_user { capacity } else { capacity / 2 } {
        return Err(RequestError::new(ErrorCode::Busy, "the report queue is full; retry after moderators have resolved reports"));
    }
    Ok(())
}

/// Moves the report to the list that matches its state, in the shard that already has it. Returns whether it moved.
pub(super) async fn requeue(host: &Host, scope: RoomId, id: ReportId) -> Result<bool, RequestError> {
    let current = Shard::of(scope, id.as_bytes());
    let base = Shard::base(scope);
    if current == base || !contains(host, base, id).await? {
        return requeue_in(host, current, id).await;
    }
    if contains(host, current, id).await? {
        requeue_in(host, current, id).await?;
    }
    requeue_in(host, base, id).await
}

async fn load_shard(host: &Host, shard: Shard) -> Result<ReportQueue, RequestError> {
    Ok(host.records().fetch::<ReportQueue>(shard.key(ReportQueue::key_of(shard.scope))).await?.map(|(queue, _)| queue).unwrap_or_default())
}

async fn contains(host: &Host, shard: Shard, id: ReportId) -> Result<bool, RequestError> {
    let queue = load_shard(host, shard).await?;
    Ok(queue.open.iter().chain(&queue.resolved).any(|(_, other)| *other == id))
}

/// The report's state is read after the queue, and the queue is always written, so concurrent writers converge.
async fn requeue_in(host: &Host, shard: Shard, id: ReportId) -> Result<bool, RequestError> {
    let change = |current: Option<ReportQueue>| async move {
        let (report, _) = host.records().fetch::<MessageReport>(MessageReport::key_of(id)).await?.ok_or(ErrorCode::NotFound)?;
        let ReportQueue { position, mut open, mut resolved, .. } = current.unwrap_or_default();
        let position = next_position(shard, position);
        let (into, out_of) = if report.resolution.is_none() { (&mut open, &mut resolved) } else { (&mut resolved, &mut open) };
        out_of.retain(|(_, other)| *other != id);
        let moves = into.iter().all(|(_, other)| *other != id);
        if moves {
            into.push((position, id));
        }
        let excess = resolved.len().saturating_sub(if shard.is_base() { RESOLVED_MAX } else { SHARD_RESOLVED_MAX });
        Ok((Some(ReportQueue { scope: shard.scope, position, open, resolved: resolved.split_off(excess) }), moves))
    };
    rows::transact(host.records(), shard.key(ReportQueue::key_of(shard.scope)), change).await
}

/// The time in microseconds, adjusted to exceed `previous` and to differ from the positions of every other shard.
fn next_position(shard: Shard, previous: u64) -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_micros() as u64);
    now.max(previous + 1).next_multiple_of(u64::from(SHARDS) + 1) + u64::from(shard.number)
}
