//! Events that a wrong clock has dated.
//!
//! Messages expire in order, so one in the future would hold back all later ones. It therefore ages from the next event that is not in the
//! future, which was certainly posted after it. One in the past would expire early, so it waits for the event before it.
//!
//! Once the wrong date has passed, only a step back in the room's dates remains, and either side of the step may be the wrong one. The
//! events before the step count as dated ahead if they fit between their neighbours. That guess can be wrong, so it may cost them a
//! tenth of their lifetime at most, unless a client's clock confirms it.

use std::ops::Range;
use std::sync::Arc;

use schema::{Event, RoomId};

use super::PAGE_EVENTS;
use super::floor::STEP_EVENTS_MAX;
use crate::Host;
use crate::platform::host::CLOCK_TOLERANCE_MS;

/// The cursor passes events without text whatever their date, so a run of misdated events can start below it.
pub(crate) const LOOK_BACK_EVENTS: u64 = 32;

pub(crate) fn is_in_future(event: &Event, now: u64) -> bool {
    event.at > now + CLOCK_TOLERANCE_MS
}

/// Gives each run of events that fits between its neighbours the time of the event that follows it. Extends the page while the first
/// unexpired message after `cursor` may be in such a run.
pub(crate) async fn redate_runs(
    host: &Host,
    page: &mut Vec<Arc<Event>>,
    cursor: u64,
    head: u64,
    lifetime_ms: u64,
    now: u64,
) -> anyhow::Result<()> {
    loop {
        while let Some(run) = run_dated_ahead(page, lifetime_ms) {
            let at = page[run.end].at;
            page[run].iter_mut().for_each(|event| Arc::make_mut(event).at = at);
        }
        let is_waiting = |event: &Arc<Event>| event.seq > cursor && event.body.is_message() && event.at + lifetime_ms > now;
        let (Some(waiting), Some(last)) = (page.iter().position(is_waiting), page.last()) else { return Ok(()) };
        let may_fit = |pair: &[Arc<Event>]| {
            let gap = pair[1].at.saturating_sub(pair[0].at);
            gap > CLOCK_TOLERANCE_MS && last.at.saturating_sub(pair[1].at) <= gap
        };
        if last.seq >= head.min(cursor + STEP_EVENTS_MAX) || !page[..=waiting].windows(2).any(may_fit) {
            return Ok(());
        }
        let more = host.events_unchecked(last.room, last.seq + 1, head.min(last.seq + PAGE_EVENTS)).await?;
        if more.is_empty() {
            return Ok(());
        }
        page.extend(more);
    }
}

/// The first run of events that is dated ahead of the event after it, and lasts no longer than the time between its neighbours.
///
/// A lead far above the lifetime is left to [`redate`]: such a run is still in the future when the next event expires.
fn run_dated_ahead(events: &[Arc<Event>], lifetime_ms: u64) -> Option<Range<usize>> {
    let leads = CLOCK_TOLERANCE_MS + 1..=2 * (lifetime_ms + CLOCK_TOLERANCE_MS);
    (1..events.len()).find_map(|end| {
        let last_at = events[end - 1].at;
        let next_at = events[end].at;
        let lead = last_at.saturating_sub(next_at);
        if !leads.contains(&lead) {
            return None;
        }
        let start = events[..end].iter().rposition(|event| event.at <= next_at + CLOCK_TOLERANCE_MS)? + 1;
        // A dropped event whose time is unknown has the time 0.
        let previous_at = Some(events[start - 1].at).filter(|at| *at > 0)?;
        let duration = last_at.saturating_sub(events[start].at);
        let fits = duration <= next_at.saturating_sub(previous_at) + CLOCK_TOLERANCE_MS;
        let gap = previous_at.saturating_sub(CLOCK_TOLERANCE_MS)..=next_at + CLOCK_TOLERANCE_MS;
        let is_confirmed = || events[start..end].iter().filter_map(|event| client_time(event)).any(|at| gap.contains(&at));
        (fits && (lead <= lifetime_ms / 10 || is_confirmed())).then_some(start..end)
    })
}

/// When the client created the request, if its idempotency key holds a time, as those of the SDKs do.
fn client_time(event: &Event) -> Option<u64> {
    event.cmid.0.get_timestamp().map(|time| time.to_unix().0 * 1_000)
}

/// Gives the page's first run of future events the time of the event that follows it, and ends the page there. Changes nothing if the
/// run extends to the room's head.
pub(crate) async fn redate(host: &Host, page: &mut Vec<Arc<Event>>, head: u64, now: u64) -> anyhow::Result<()> {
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
pub(crate) fn cut_at_backdated(page: &mut Vec<Arc<Event>>, lifetime_ms: u64, now: u64) -> Option<u64> {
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
    Ok(host.event_unchecked(room, seq).await?.filter(|event| !is_in_future(event, now)))
}

#[cfg(test)]
mod tests {
    use schema::{Cmid, EventBody};

    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    /// Every event's idempotency key has the time `client_hour`. Messages live for 100 hours.
    fn run_among(hours: &[u64], client_hour: u64) -> Option<Range<usize>> {
        let cmid = Cmid(uuid::Builder::from_unix_timestamp_millis(client_hour * HOUR_MS, &[0; 10]).into_uuid());
        let event = |(seq, hour): (u64, &u64)| {
            let (room, user) = Default::default();
            Arc::new(Event { room, seq, ordinal: 0, at: hour * HOUR_MS, user, cmid, body: EventBody::Erased })
        };
        run_dated_ahead(&(1..).zip(hours).map(event).collect::<Vec<_>>(), 100 * HOUR_MS)
    }

    #[test]
    fn a_run_is_dated_ahead_only_if_it_fits_between_its_neighbours() {
        assert_eq!(run_among(&[500, 524, 525, 502, 503], 501), Some(1..3));
        assert_eq!(run_among(&[500, 510, 520, 530, 505], 501), None, "the run lasts longer than the gap");
        assert_eq!(run_among(&[524, 525, 502], 501), None, "the last event precedes the room");
        assert_eq!(run_among(&[0, 524, 502], 501), None, "the time before the run is unknown");
        assert_eq!(run_among(&[1, 900, 2], 1), None, "the clock was reset twice");
        assert_eq!(run_among(&[500, 524, 600], 501), None);
    }

    #[test]
    fn an_unconfirmed_run_loses_at_most_a_tenth_of_its_lifetime() {
        assert_eq!(run_among(&[500, 512, 502], 512), Some(1..2));
        assert_eq!(run_among(&[500, 513, 502], 513), None);
    }
}
