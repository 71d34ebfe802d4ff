//! The author index: which spans of which rooms involve a user. It keeps export and erasure proportional to that user's data.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use schema::record::{AuthorSpan, HistoryRow, Record, RoomFloor};
use schema::{Event, RoomId, UserId};
use store::memory::{Bounds, Cache};
use store::{Range, RecordsExt, Write};

use crate::Host;
use crate::feed::{self, Consumer};
use crate::platform::host::author_spans;
use crate::retention::{Retention, Waker};

const NAME: &str = "privacy";
const BUFFERED_MAX: usize = 50_000;
const ROWS_PER_WRITE: usize = 128;

/// The feed consumer that writes the index. It also wakes retention, which saves a second consumer.
pub struct Indexer {
    host: Host,
    waker: Waker,
    /// Spans that are stored or buffered. Further events in them need no work.
    known: Cache<AuthorSpan, ()>,
    buffered: Mutex<BTreeSet<AuthorSpan>>,
}

impl Indexer {
    pub fn new(host: Host, retention: Retention) -> Self {
        Self { host, waker: Waker::new(retention), known: Cache::new(Bounds::up_to(16 << 20), |_, _| 0), buffered: Mutex::default() }
    }

    /// Returns what it wrote. The spans stay buffered until they are durable.
    async fn write_buffered(&self) -> Result<Vec<AuthorSpan>, store::Error> {
        let spans: Vec<AuthorSpan> = self.buffered.lock().iter().copied().collect();
        for chunk in spans.chunks(ROWS_PER_WRITE) {
            let writes: Vec<Write> = chunk.iter().map(|span| Write::put(span, 1)).collect();
            self.host.records().put_many(writes).await?;
        }
        Ok(spans)
    }
}

impl Consumer for Indexer {
    fn name(&self) -> &'static str {
        NAME
    }

    /// Erasures and exports must know who has written in a damaged room.
    fn peeks_past_damage(&self) -> bool {
        true
    }

    fn peek(&self, events: &[Arc<Event>]) {
        let spans = events.iter().flat_map(|event| author_spans(event)).flat_map(|span| [span.bucket_start(), span]);
        for span in spans.filter(|span| self.known.get(span).is_none()) {
            self.buffered.lock().insert(span);
            self.known.insert(span, ());
        }
    }

    fn wants(&self, event: &Event) -> bool {
        author_spans(event).any(|span| self.known.get(&span).is_none()) || self.waker.wants(event)
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        if self.buffered.lock().len() > BUFFERED_MAX {
            self.flush().await?;
        }
        self.peek(events);
        // The purge that a floor starts must not be followed by a write of the spans below it.
        if let Some(floor) = events.iter().rev().find_map(|event| RoomFloor::of(event)) {
            let first_kept = floor.through / AuthorSpan::EVENTS;
            self.buffered.lock().retain(|span| span.room != room || span.span >= first_kept || *span == span.bucket_start());
        }
        Ok(self.waker.handle(room, events).await?)
    }

    /// A lost row would silently exempt messages from erasure, so cursors wait for the store's write barrier.
    async fn flush(&self) -> anyhow::Result<bool> {
        if self.buffered.lock().is_empty() {
            return Ok(true);
        }
        let barrier = self.host.records().write_barrier().await?;
        let written = self.write_buffered().await?;
        match barrier {
            Some(barrier) => barrier.await?,
            None => self.host.records().sync().await?,
        }
        self.buffered.lock().retain(|span| written.binary_search(span).is_err());
        Ok(true)
    }

    async fn publish(&self) -> anyhow::Result<()> {
        self.write_buffered().await?;
        Ok(())
    }
}

/// Waits until the index covers every event committed so far.
pub async fn catch_up(host: &Host) -> anyhow::Result<()> {
    feed::barrier(host, NAME).await
}

/// The user's next spans after `after`, ordered by room and seq. Only an empty page marks the end.
pub async fn spans(host: &Host, user: UserId, after: Option<(RoomId, u64)>, limit: usize) -> Result<Vec<AuthorSpan>, store::Error> {
    let (room, span) = after.unwrap_or_default();
    let last = AuthorSpan { user, room, span };
    let mut from = Vec::new();
    let mut rows = Vec::new();
    if after.is_some() {
        from = [&last.key().sort[..], &[0]].concat();
        rows = host.records().list::<AuthorSpan>(Range::all(last.bucket(), limit).from(from.clone())).await?;
    }
    if rows.is_empty() {
        rows = host.records().list::<AuthorSpan>(Range::all(last.bucket_start().key(), 1).from(from)).await?;
    }
    Ok(rows.into_iter().map(|(span, _)| span).collect())
}

/// Every room that the user has been in, or has written to as a viewer.
pub async fn rooms(host: &Host, user: UserId) -> Result<Vec<RoomId>, store::Error> {
    let mut rooms = Vec::new();
    let mut after = None;
    while let Some(span) = spans(host, user, after, 1).await?.pop() {
        rooms.push(span.room);
        after = Some((span.room, u64::MAX));
    }
    Ok(rooms)
}

/// A user's events in a span.
pub struct SpanEvents {
    pub events: Vec<Arc<Event>>,
    /// How many of them were posts. An erased post is recognised by its ordinal.
    pub posts: u64,
    /// The room lacks events of the span, which may be the user's.
    pub is_damaged: bool,
}

pub async fn read(host: &Host, AuthorSpan { user, room, span }: AuthorSpan) -> anyhow::Result<SpanEvents> {
    host.read_barrier(room).await?;
    let head = match host.room(room).await {
        Err(store::Error::Corrupt(_)) => return Ok(SpanEvents { events: Vec::new(), posts: 0, is_damaged: true }),
        // A restore can leave the span of a room that does not exist. A room that has history has lost its head or its row.
        Ok(None) => {
            let is_damaged = host.records().get(HistoryRow::key_of(room, 1)).await?.is_some();
            return Ok(SpanEvents { events: Vec::new(), posts: 0, is_damaged });
        }
        view => view?.map_or(0, |view| view.head),
    };
    let before = span * AuthorSpan::EVENTS;
    let seqs = before.max(1)..=head.min(before + AuthorSpan::EVENTS);
    let mut events = host.surviving_events_unchecked(room, *seqs.start(), *seqs.end()).await?;
    let is_damaged = events.len() < seqs.count();
    let posts = events.windows(2).filter(|pair| pair[1].user == user && pair[1].ordinal > pair[0].ordinal).count();
    events.retain(|event| event.seq > before && event.user == user);
    Ok(SpanEvents { events, posts: posts as u64, is_damaged })
}
