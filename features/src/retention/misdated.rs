//! Events that a wrong clock has dated.
//!
//! Messages expire in order, so one in the future would hold back all later ones. It therefore ages from the next event that is not in the
//! future, which was certainly posted after it. One in the past would expire early, so it waits for the event before it.

use std::sync::Arc;

use schema::{Event, RoomId};

use crate::Host;
use crate::platform::host::CLOCK_TOLERANCE_MS;

pub fn is_in_future(event: &Event, now: u64) -> bool {
    event.at > now + CLOCK_TOLERANCE_MS
}

/// Gives the page's first run of future events the time of the event that follows it, and ends the page there. Changes nothing if the
/// run extends to the room's head.
pub async fn redate(host: &Host, page: &mut Vec<Arc<Event>>, head: u64, now: u64) -> anyhow::Result<()> {
    let Some(first) = page.iter().position(|event| is_in_future(event, now)) else { return Ok(()) };
    let Some(next) = next_in_present(host, page[first].room, page[first].seq, head, now).await? else { return Ok(()) };
    // The next event may be dated in the past itself.
    let at = page[..first].last().map_or(next.at, |previous| previous.at.max(next.at));
    page.retain(|event| event.seq <= next.seq);
    for event in page.iter_mut().filter(|event| is_in_future(event, now)) {
        Arc::make_mut(event).at = at;
    }
    Ok(())
}

/// Ends the page before an event that is dated far behind an unexpired predecessor. Returns when that predecessor expires.
pub fn cut_at_backdated(page: &mut Vec<Arc<Event>>, lifetime_ms: u64, now: u64) -> Option<u64> {
    let is_unexpired = |event: &Event| lifetime_ms > 0 && event.at + lifetime_ms > now && !is_in_future(event, now);
    let last = page.windows(2).position(|pair| pair[0].at > pair[1].at + CLOCK_TOLERANCE_MS && is_unexpired(&pair[0]))?;
    page.truncate(last + 1);
    Some(page[last].at + lifetime_ms)
}

/// The end of a run of future events that starts at or after the seq `future`.
async fn next_in_present(host: &Host, room: RoomId, mut future: u64, head: u64, now: u64) -> anyhow::Result<Option<Arc<Event>>> {
    let Some(mut present) = event_in_present(host, room, head, now).await? else { return Ok(None) };
    while future + 1 < present.seq {
        let middle = future.midpoint(present.seq);
        match event_in_present(host, room, middle, now).await? {
            Some(event) => present = event,
            None => future = middle,
        }
    }
    Ok(Some(present))
}

async fn event_in_present(host: &Host, room: RoomId, seq: u64, now: u64) -> anyhow::Result<Option<Arc<Event>>> {
    Ok(host.events(room, seq, seq).await?.pop().filter(|event| !is_in_future(event, now)))
}
