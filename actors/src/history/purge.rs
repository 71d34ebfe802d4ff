//! Frees the rows that a floor has made unreadable. Every step is driven by the rows that remain, so it can be repeated.

use std::sync::Arc;

use schema::mention::Mentions;
use schema::record::{Annotation, AuthorSpan, DroppedEvents, DroppedRequests, ERASURE_STAMP, HistoryRow, Key, MentionRow, Record};
use schema::{Event, EventBody, RoomId, limits};
use store::records::decode;
use store::{Error, Range, RecordsExt, Row, Write};

use super::{Reader, erased};

const ROWS_PAGE: usize = 1_000;
/// Rows per store call. The store interleaves calls of this size with appends.
const WRITES_MAX: usize = 128;

impl Reader {
    /// Purges `after + 1..=through`, which the `history_dropped` event at `seq` announced. Returns false, and does nothing, until that
    /// event is projected: before then the projector may still write these rows.
    pub async fn purge_dropped(&self, room: RoomId, seq: u64, after: u64, through: u64) -> Result<bool, Error> {
        if self.tail_outline(room).await?.first().is_some_and(|event| event.seq <= seq) {
            return Ok(false);
        }
        let mut parts = Vec::new();
        for chunk in DroppedEvents::chunk_of(after + 1)..=DroppedEvents::chunk_of(through) {
            parts.push((after.max(chunk * DroppedEvents::EVENTS) + 1, through.min((chunk + 1) * DroppedEvents::EVENTS)));
        }
        self.erase_later_edits(room, &parts).await?;
        for (from, to) in parts {
            let mut keys = Vec::new();
            for row in self.rows_between(Annotation::partition(room, from), from, to).await? {
                keys.extend(related_keys(&decode::<Annotation>(&row)?.0));
                keys.push(row.key);
            }
            for row in self.rows_between(HistoryRow::key_of(room, from), from, to).await? {
                let HistoryRow(event) = decode(&row)?;
                if !event.body.outlives_floor() {
                    keys.extend(mention_keys(&event));
                    keys.push(row.key);
                }
            }
            self.purge(keys).await?;
        }
        self.purge_completed_chunks(room, after, through, false).await?;
        let searched = limits::CMID_SCAN_MAX;
        self.purge_completed_chunks(room, after.saturating_sub(searched), through.saturating_sub(searched), true).await?;
        Ok(true)
    }

    /// Purges the index rows of deleted messages, which cannot be found once their text is gone.
    pub async fn purge_mentions(&self, messages: &[Arc<Event>]) -> Result<(), Error> {
        let keys: Vec<Key> = messages.iter().flat_map(|message| mention_keys(message)).collect();
        self.purge(keys).await
    }

    /// Edits above the floor repeat the text of dropped messages. Only the annotations lead to them, so they are erased first, durably.
    async fn erase_later_edits(&self, room: RoomId, parts: &[(u64, u64)]) -> Result<(), Error> {
        let floor = self.floor(room).await?;
        let mut writes = Vec::new();
        for &(from, to) in parts {
            for row in self.rows_between(Annotation::partition(room, from), from, to).await? {
                let Annotation(event) = decode(&row)?;
                if event.body.edited().is_some() && event.seq > floor.through {
                    writes.push(Write::put(&HistoryRow(erased(&event)), ERASURE_STAMP + floor.seq));
                }
            }
        }
        self.write_durably(writes).await
    }

    /// Returns once the writes survive a power cut.
    pub async fn write_durably(&self, writes: Vec<Write>) -> Result<(), Error> {
        if writes.is_empty() {
            return Ok(());
        }
        let barrier = self.env.records.write_barrier().await?;
        for part in writes.chunks(WRITES_MAX) {
            self.env.records.put_many(part.to_vec()).await?;
        }
        barrier.unwrap_or_else(|| self.env.records.sync()).await
    }

    /// Purges the author spans, and optionally the fingerprints, of the chunks that end in `after + 1..=through`.
    async fn purge_completed_chunks(&self, room: RoomId, after: u64, through: u64, with_fingerprints: bool) -> Result<(), Error> {
        for chunk in after / DroppedEvents::EVENTS..through / DroppedEvents::EVENTS {
            let Some((row, _)) = self.env.records.fetch::<DroppedRequests>(DroppedRequests::key_of(room, chunk)).await? else { continue };
            let spans = row.users.iter().map(|user| AuthorSpan { user: *user, room, span: chunk });
            // The first span of a bucket lists the room among those that the user has been in.
            let mut keys: Vec<Key> = spans.filter(|span| *span != span.bucket_start()).map(|span| span.key()).collect();
            keys.extend(with_fingerprints.then(|| row.key()));
            self.purge(keys).await?;
        }
        Ok(())
    }

    /// The partition's rows whose sort keys start with a seq in `from..=to`.
    async fn rows_between(&self, partition: Key, from: u64, to: u64) -> Result<Vec<Row>, Error> {
        let mut range = Range::all(partition, ROWS_PAGE).from(from.to_be_bytes().to_vec()).to((to + 1).to_be_bytes().to_vec());
        let mut rows = Vec::new();
        loop {
            let page = self.env.records.scan(range.clone()).await?;
            let next = page.get(ROWS_PAGE - 1).map(|last| [&last.key.sort[..], &[0]].concat());
            rows.extend(page);
            let Some(next) = next else { return Ok(rows) };
            range = range.from(next);
        }
    }

    async fn purge(&self, keys: Vec<Key>) -> Result<(), Error> {
        for part in keys.chunks(WRITES_MAX) {
            let writes: Vec<Write> = part.iter().cloned().map(Write::purge).collect();
            self.env.records.put_many(writes).await?;
        }
        Ok(())
    }
}

/// The rows that the annotation's event wrote elsewhere, or deleted: a scan does not return deletion markers.
fn related_keys(event: &Event) -> Vec<Key> {
    match event.body {
        EventBody::Delete { target, .. } => vec![Annotation::key_of(event.room, target, b"e")],
        EventBody::EditCustom { target, .. } => vec![Annotation::key_of(event.room, target, b"c")],
        EventBody::Pin { target, .. } => vec![Annotation::pin_key_of(event.room, target)],
        _ => mention_keys(event),
    }
}

fn mention_keys(event: &Event) -> Vec<Key> {
    let Some(Mentions { seq, users, channel, .. }) = Mentions::of(event) else { return Vec::new() };
    let by_user = users.into_iter().map(|user| MentionRow::index_key(user, event.room, seq));
    by_user.chain(channel.then(|| MentionRow::channel_key(event.room, seq))).collect()
}
