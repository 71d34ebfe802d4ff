//! Pure. Decides which messages have expired, and when the next one does.

use std::sync::Arc;

use schema::fate::Removal;
use schema::record::{ExpiredRange, MessageTimer, RetentionRow};
use schema::{Event, EventBody};

/// Keeps the row well below the store's size limit.
const TIMERS_MAX: usize = 200;
/// Older ranges are forgotten: their messages then count as ordinary deleted ones.
const RANGES_MAX: usize = 16;
const BATCH_DELAY_MS_MAX: u64 = 3_600_000;
const REPEATED_EVENTS_MAX: u64 = 32;

pub(crate) fn current_timer(row: &RetentionRow) -> Option<u32> {
    row.timers.last().filter(|timer| timer.through.is_none()).map(|timer| timer.seconds)
}

/// Sets the timer for messages after `head`; 0 turns it off. Earlier messages keep theirs. Returns false if there are too many timers.
pub fn set_timer(row: &mut RetentionRow, seconds: u32, head: u64, ordinal: u64) -> bool {
    if current_timer(row) == Some(seconds) {
        return true;
    }
    if let Some(timer) = row.timers.last_mut() {
        timer.through.get_or_insert(head);
    }
    drop_finished_timers(row);
    if seconds > 0 {
        row.timers.push(MessageTimer { seconds, after: head, after_ordinal: ordinal, through: None, cursor: head });
    }
    row.timers.len() <= TIMERS_MAX
}

pub(crate) fn drop_finished_timers(row: &mut RetentionRow) {
    row.timers.retain(|timer| timer.through.is_none_or(|through| timer.cursor < through));
}

/// The time from which an event ages.
pub fn sent_at(event: &Event) -> u64 {
    match &event.body {
        EventBody::Message(message) => message.origin.as_ref().map_or(event.at, |origin| origin.at.min(event.at)),
        _ => event.at,
    }
}

/// When to sweep for a message. A delay of 1% lets one sweep delete many messages.
pub fn due(sent_at: u64, lifetime_ms: u64) -> u64 {
    sent_at + lifetime_ms + (lifetime_ms / 100).min(BATCH_DELAY_MS_MAX)
}

/// Whether `row` only records the end of a short deletion. The next sweep repeats that with a few reads, which are cheaper than a
/// conditional write.
pub(crate) fn is_cheap_to_repeat(stored: &RetentionRow, row: &RetentionRow) -> bool {
    let is_near = |from: u64, to: u64| to.saturating_sub(from) <= REPEATED_EVENTS_MAX;
    let mut repeated = stored.clone();
    repeated.pending = stored.pending.filter(|(from, to)| !is_near(*from, *to));
    if is_near(stored.cursor, row.cursor) {
        repeated.cursor = row.cursor;
    }
    for (timer, advanced) in repeated.timers.iter_mut().zip(&row.timers) {
        if is_near(timer.cursor, advanced.cursor) {
            timer.cursor = advanced.cursor;
        }
    }
    stored.pending.is_some() && repeated == *row
}

/// The result of applying a timer to the events that follow its cursor.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Step {
    /// Set if the cursor passed any message.
    pub expired: Option<ExpiredRange>,
    /// Set if the cursor stopped at a message that has not expired: when to continue.
    pub due: Option<u64>,
}

pub fn advance(timer: &mut MessageTimer, events: &[Arc<Event>], now: u64) -> Step {
    let lifetime = u64::from(timer.seconds) * 1_000;
    let mut step = Step::default();
    for event in events {
        let sent_at = sent_at(event);
        let is_due = lifetime == 0 || sent_at + lifetime <= now;
        let has_text = event.body.is_message() || event.redacted(Removal::Retention).is_some();
        if has_text && !is_due {
            step.due = Some(due(sent_at, lifetime));
            break;
        }
        if has_text {
            step.expired =
                Some(ExpiredRange { after: timer.after, after_ordinal: timer.after_ordinal, seq: event.seq, ordinal: event.ordinal });
        }
        timer.cursor = event.seq;
    }
    step
}

/// Adds a range, and joins ranges that have no message between them.
pub fn merge(ranges: &mut Vec<ExpiredRange>, added: ExpiredRange) {
    ranges.push(added);
    ranges.sort_unstable();
    ranges.dedup_by(|next, previous| {
        let touches = next.after_ordinal <= previous.ordinal;
        if touches && next.seq > previous.seq {
            (previous.seq, previous.ordinal) = (next.seq, next.ordinal);
        }
        touches
    });
    // The first range is kept, because a maximum age makes it the longest.
    if ranges.len() > RANGES_MAX {
        ranges.remove(1);
    }
}

#[cfg(test)]
mod tests {
    use schema::event::{Message, Origin};

    use super::*;

    fn message(seq: u64, at: u64, imported_from: Option<u64>) -> Arc<Event> {
        let body = EventBody::Message(Message { origin: imported_from.map(|at| Origin { at, thread: None }), ..Message::default() });
        Arc::new(Event { room: Default::default(), seq, ordinal: seq, at, user: Default::default(), cmid: Default::default(), body })
    }
    fn range(after: u64, seq: u64) -> ExpiredRange {
        ExpiredRange { after, after_ordinal: after, seq, ordinal: seq }
    }

    #[test]
    fn no_message_expires_early() {
        let mut timer = MessageTimer { seconds: 10, ..MessageTimer::default() };
        let events = [message(1, 1_000, None), message(2, 1_001, None)];
        assert_eq!(advance(&mut timer, &events, 10_999), Step { expired: None, due: Some(11_100) });
        assert_eq!(advance(&mut timer, &events, 11_000), Step { expired: Some(range(0, 1)), due: Some(11_101) });
        assert_eq!(timer.cursor, 1);
    }

    #[test]
    fn an_imported_message_ages_from_its_original_time_unless_that_is_in_the_future() {
        let mut timer = MessageTimer { seconds: 10, ..MessageTimer::default() };
        let events = [message(1, 50_000, Some(5)), message(2, 50_001, Some(u64::MAX))];
        assert_eq!(advance(&mut timer, &events, 50_002), Step { expired: Some(range(0, 1)), due: Some(60_101) });
    }

    #[test]
    fn changing_the_timer_leaves_earlier_messages_with_theirs() {
        let mut row = RetentionRow::default();
        for (seconds, head) in [(30, 2), (30, 4), (60, 5), (90, 5), (0, 8)] {
            assert!(set_timer(&mut row, seconds, head, head));
        }
        let timers: Vec<_> = row.timers.iter().map(|timer| (timer.seconds, timer.after, timer.through)).collect();
        assert_eq!((timers, current_timer(&row)), (vec![(30, 2, Some(5)), (90, 5, Some(8))], None));
    }

    #[test]
    fn only_the_end_of_a_short_deletion_may_stay_unsaved() {
        let stored = RetentionRow { pending: Some((2, 5)), cursor: 5, ..RetentionRow::default() };
        let finished = RetentionRow { pending: None, cursor: 9, ..stored.clone() };
        assert!(is_cheap_to_repeat(&stored, &finished));
        assert!(!is_cheap_to_repeat(&RetentionRow { pending: Some((2, 500)), ..stored.clone() }, &finished));
        assert!(!is_cheap_to_repeat(&stored, &RetentionRow { cursor: 500, ..finished.clone() }));
        assert!(!is_cheap_to_repeat(&stored, &RetentionRow { due: 1, ..finished.clone() }));
        assert!(!is_cheap_to_repeat(&stored, &RetentionRow { pending: Some((6, 9)), revision: 1, ..finished }));
    }

    #[test]
    fn ranges_never_join_across_a_remaining_message() {
        let mut ranges = Vec::new();
        for added in [range(5, 7), range(0, 4), range(5, 9)] {
            merge(&mut ranges, added);
        }
        assert_eq!(ranges, [range(0, 4), range(5, 9)]);
        merge(&mut ranges, range(0, 5));
        assert_eq!(ranges, [range(0, 9)]);
    }
}
