//! Keeps the index up to date. Feed cursors belong to one generation of the index, so a lost index is backfilled.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::rest::SearchBackend;
use schema::{Event, EventBody, RoomId};
use search::{Change, Index};
use tokio::time::{sleep, timeout};

use super::Search;
use super::document::document_of;
use super::imported::Imported;
use crate::feed::{self, Consumer};
use crate::platform::SERVER;
use crate::platform::current::message_of;
use crate::platform::host::now_ms;

pub(super) const NAME: &str = "search";
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// Soon after start-up, so that frequent restarts cannot postpone it forever.
const FIRST_PURGE: Duration = Duration::from_secs(600);
const PURGE_EVERY: Duration = Duration::from_secs(6 * 3600);

struct Indexer {
    service: Search,
    index: Arc<Index>,
    cursor_name: String,
    imported: Mutex<Imported>,
}

impl Indexer {
    fn record_write(&self, error: Option<&anyhow::Error>) {
        let failure = error.map(|error| format!("cannot index messages: {}", self.service.describe(error)));
        self.service.0.writes.record(failure.as_deref());
    }
}

impl Consumer for Indexer {
    fn name(&self) -> &'static str {
        NAME
    }

    fn cursor_name(&self) -> &str {
        &self.cursor_name
    }

    fn wants(&self, event: &Event) -> bool {
        matches!(
            event.body,
            EventBody::Message(_)
                | EventBody::Edit { .. }
                | EventBody::EncryptedEdit { .. }
                | EventBody::Delete { .. }
                | EventBody::HistoryDropped { .. }
        )
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let mut changes = Vec::with_capacity(events.len());
        for event in events {
            let message = match &event.body {
                EventBody::Message(message) if message.encrypted.is_some() => None,
                EventBody::Delete { target, .. } | EventBody::EncryptedEdit { target, .. } => {
                    changes.push(Change::Delete { room: room.0, seq: *target });
                    continue;
                }
                EventBody::HistoryDropped { .. } => {
                    let dropped = self.service.0.host.dropped_messages(event).await?;
                    changes.extend(dropped.into_iter().map(|seq| Change::Delete { room: room.0, seq }));
                    continue;
                }
                EventBody::Edit { target, text, .. } => {
                    if self.imported.lock().edit(room, *target, text) && event.is_imported_edit() {
                        continue;
                    }
                    let original = self.service.0.host.events_unchecked(room, *target, *target).await?;
                    original.first().and_then(|original| message_of(original, Some(text.as_str())))
                }
                _ => message_of(event, None),
            };
            if let Some(message) = message.as_ref().filter(|_| event.origin().is_some()) {
                self.imported.lock().add(room, event.seq, &message.text);
            }
            changes.extend(message.map(|message| Change::Put(document_of(&message, event.seq))));
        }
        // A full buffer waits for a commit. OpenSearch may be down for long, which must not stop an import.
        let is_embedded = self.service.0.backend == SearchBackend::Embedded;
        let _pause = if is_embedded { Some(self.service.0.host.pause_imports().await) } else { None };
        self.index.add(changes).await.inspect_err(|error| self.record_write(Some(error)))?;
        self.service.0.progress.advance(events.len() as u64);
        Ok(())
    }

    async fn flush(&self) -> anyhow::Result<bool> {
        match self.index.pending_for() {
            // A full buffer or an erasure may have written what failed here.
            None => {
                self.record_write(None);
                Ok(true)
            }
            Some(waited) if waited < self.service.0.commit_after => Ok(false),
            Some(_) => {
                let committed = self.service.write(self.index.commit()).await;
                self.record_write(committed.as_ref().err());
                committed.map(|()| true)
            }
        }
    }

    fn report(&self, unscanned_slots: usize, events: u64) {
        self.service.0.progress.report(unscanned_slots, events);
    }
}

impl Search {
    /// Maintains the index until the future is dropped.
    pub async fn run(self) {
        let Some(index) = &self.0.index else { return };
        tokio::join!(
            self.follow_feed(index),
            self.purge_regularly(index),
            self.maintain_regularly(index),
            self.0.progress.listen(),
            self.0.writes.share(&self.0.host)
        );
    }

    async fn follow_feed(&self, index: &Arc<Index>) {
        let mut generation = self.generation_after(index, "").await;
        loop {
            // A new revision has new cursors, which index history again in place.
            let cursor_name = format!("search-{generation}{}", search::REVISION);
            let indexer = Indexer { service: self.clone(), index: index.clone(), cursor_name, imported: Mutex::default() };
            let next = tokio::select! {
                () = feed::run(self.0.host.clone(), indexer, feed::Limits::default()) => return,
                next = self.generation_after(index, &generation) => next,
            };
            generation = next;
            tracing::info!("search index was removed; rebuilding it from history");
            self.0.progress.restart();
            index.discard_pending().await;
            self.0.writes.record(None);
        }
    }

    /// Runs a write. The embedded index notices then that its files are gone, so its generation is checked afterwards.
    pub(super) async fn write(&self, write: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
        let result = write.await;
        if self.0.backend == SearchBackend::Embedded {
            self.0.check_generation.notify_one();
        }
        result
    }

    /// Waits until the index has a generation other than `known`. A shared index is polled, because any node can replace it.
    async fn generation_after(&self, index: &Index, known: &str) -> String {
        loop {
            let generation = index.generation().await;
            self.0.fault.set(generation.as_ref().err().map(|error| self.describe(error)).as_deref());
            match generation {
                Ok(generation) if generation != known => return generation,
                Ok(_) if self.0.backend == SearchBackend::Embedded => {
                    self.0.check_generation.notified().await;
                    continue;
                }
                Ok(_) => {}
                Err(error) => tracing::warn!(error = self.describe(&error), "search index is unavailable; retrying"),
            }
            let _ = timeout(CHECK_EVERY, self.0.check_generation.notified()).await;
        }
    }

    /// Runs on one node.
    async fn maintain_regularly(&self, index: &Index) {
        if self.0.backend != SearchBackend::Opensearch {
            return;
        }
        let host = &self.0.host;
        loop {
            sleep(CHECK_EVERY).await;
            if host.owns(SERVER)
                && let Err(error) = index.maintain(now_ms()).await
            {
                tracing::warn!(error = self.describe(&error), "cannot roll over or purge the OpenSearch index; retrying");
            }
        }
    }

    async fn purge_regularly(&self, index: &Index) {
        sleep(FIRST_PURGE).await;
        loop {
            if let Err(error) = self.write(index.purge()).await {
                tracing::warn!(error = format!("{error:#}"), "cannot purge deleted messages from the search index");
            }
            sleep(PURGE_EVERY).await;
        }
    }
}
