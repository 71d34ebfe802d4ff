//! The erasure job. Every step is idempotent and is followed by a stored cursor, so any node can continue after a crash.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use schema::client::RoomCommand;
use schema::fate::Removal;
use schema::record::{AuthorSpan, ChosenStatus, DraftRow, ErasureRow, ExportRow};
use schema::rest::{Committed, ErasureStage};
use schema::wire::from_msgpack;
use schema::{Event, EventBody, RoomId, UserId};
use store::{Expect, Put, RecordsExt};
use tokio::time::Instant;

use super::erasures::Task;
use super::{Erasures, Ledger, LedgerEntry, index, leave};
use crate::jobs::{self, Handler, Job};
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::{quota, rows};
use crate::{Host, derive_cmid, now_ms};

/// A large erasure yields to other jobs after this long.
const TIME_SLICE: Duration = Duration::from_secs(10);
/// The delay of the second pass: longer than an access token lives.
const REPEAT_AFTER_MS: u64 = 15 * 60_000;

/// The account store, which lives outside this crate.
pub trait Accounts: Send + Sync + 'static {
    /// Disables the account, signs out its devices and removes its names and credentials. It must be idempotent.
    fn anonymize(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>>;
}

pub struct Eraser {
    pub erasures: Erasures,
    pub accounts: Arc<dyn Accounts>,
    pub personal_data: Vec<Arc<dyn PersonalData>>,
    pub ledger: Ledger,
}

impl Handler for Eraser {
    const TIMEOUT: Duration = Duration::from_secs(1_800);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (user, mut repeats) = match from_msgpack(&job.payload)? {
            Task::Start(row) => {
                self.host().records().store(&*row, Expect::Absent).await?;
                (row.user, false)
            }
            Task::Continue(user) => (user, false),
            Task::Repeat(user) => (user, true),
        };
        let deadline = Instant::now() + TIME_SLICE;
        while let Some((mut row, version)) = self.erasures.load(user).await? {
            if std::mem::take(&mut repeats) && row.stage == ErasureStage::Done {
                row.stage = ErasureStage::Account;
            } else if row.stage == ErasureStage::Done {
                break;
            } else if Instant::now() > deadline {
                return Ok(self.erasures.schedule(0, Task::Continue(user)).await?);
            }
            Box::pin(self.step(&mut row)).await.with_context(|| format!("cannot erase user {user}"))?;
            let saved = self.host().records().store(&row, Expect::Version(version)).await?;
            ensure!(matches!(saved, Put::Done { .. }), "another job is erasing user {user}");
        }
        Ok(())
    }
}

impl Eraser {
    /// Runs erasures until the future is dropped.
    pub async fn work(self) {
        if let Err(error) = store::retry_unknown(|| self.erasures.schedule_reopened()).await {
            tracing::warn!(%error, "cannot look for erasures to repeat; the next start tries again");
        }
        jobs::run(self.erasures.queue.clone(), self).await;
    }

    fn host(&self) -> &Host {
        &self.erasures.host
    }

    async fn step(&self, row: &mut ErasureRow) -> anyhow::Result<()> {
        let host = self.host();
        let user = row.user;
        let next_span = index::spans(host, user, row.cursor.take(), 1).await?.pop();
        match (row.stage, next_span) {
            (ErasureStage::Account, _) => {
                self.ledger.record(host, LedgerEntry { user, at: row.requested_at }).await?;
                self.accounts.anonymize(user).await?;
                index::catch_up(host).await?;
                row.stage = ErasureStage::Messages;
            }
            (ErasureStage::Messages, Some(span)) => {
                let Some(posts) = self.erase_span(span, row.finished_at.is_none()).await? else {
                    Box::pin(self.erase_ahead(span)).await?;
                    bail!("room {} is damaged; the erasure finishes after `hubbub room repair`", span.room);
                };
                row.messages += if row.finished_at.is_none() { posts } else { 0 };
                row.cursor = Some((span.room, span.span));
            }
            // Workspaces come last: their cascade removes the user from channels without choosing a new owner.
            (ErasureStage::Rooms | ErasureStage::Workspaces, Some(span)) => {
                leave::leave(host, span.room, row).await?;
                host.delete_drafts(span.room, &[user]).await?;
                row.cursor = Some((span.room, u64::MAX));
            }
            (ErasureStage::Messages, None) => row.stage = ErasureStage::Rooms,
            (ErasureStage::Rooms, None) => row.stage = ErasureStage::Workspaces,
            (ErasureStage::Workspaces, None) => row.stage = ErasureStage::Data,
            (ErasureStage::Data | ErasureStage::Done, _) => self.finish(row).await?,
        }
        Ok(())
    }

    /// Erases the messages after a damaged span, and the features' data. The cursor stays, so the receipt claims nothing that is not done.
    async fn erase_ahead(&self, mut span: AuthorSpan) -> anyhow::Result<()> {
        while let Some(next) = index::spans(self.host(), span.user, Some((span.room, span.span)), 1).await?.pop() {
            span = next;
            self.erase_span(span, false).await?;
        }
        self.erase_data(span.user).await
    }

    /// Returns the number of posts in the span, or `None` if some may remain because the room is damaged.
    async fn erase_span(&self, span: AuthorSpan, is_first_pass: bool) -> anyhow::Result<Option<u64>> {
        let read = index::read(self.host(), span).await?;
        match self.erase_events(span, read.events, is_first_pass).await {
            Ok(()) => Ok((!read.is_damaged).then_some(read.posts)),
            Err(_) if read.is_damaged || self.host().is_blocked_by_damage(span.room).await => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn erase_events(&self, span: AuthorSpan, mut events: Vec<Arc<Event>>, is_first_pass: bool) -> anyhow::Result<()> {
        let host = self.host();
        let AuthorSpan { user, room, .. } = span;
        let mut related = Vec::new();
        for event in &events {
            match &event.body {
                // Release 0.2.0 let authors give a reason for deleting their own message, and did not index it.
                EventBody::Erased if is_first_pass => {
                    related.extend(host.last_change_unchecked(room, event.seq).await?.filter(|change| change.user == user).map(Arc::new));
                }
                EventBody::React { target, emoji, on: true } => related.extend(self.remove_reaction(event, *target, emoji).await?),
                _ => {}
            }
        }
        let messages: Vec<u64> = events.iter().filter(|event| event.body.is_message()).map(|event| event.seq).collect();
        events.extend(related);
        host.redact(&events, Removal::Erasure).await?;
        host.delete_messages(room, &messages, None).await?;
        Ok(())
    }

    /// Returns the removal, which repeats the reaction's text. If the room refuses it, an emoji stays anonymously.
    async fn remove_reaction(&self, reaction: &Event, target: u64, emoji: &str) -> anyhow::Result<Option<Arc<Event>>> {
        let Event { user, room, .. } = *reaction;
        let cmid = derive_cmid(&[b"erase reaction", user.as_bytes(), &target.to_be_bytes(), emoji.as_bytes()]).into_erasure();
        match self.host().submit(user, room, cmid, RoomCommand::React { target, emoji: emoji.to_owned(), on: false }).await {
            Ok(Committed { seq, ordinal, at, .. }) => {
                let body = EventBody::React { target, emoji: emoji.to_owned(), on: false };
                Ok(Some(Arc::new(Event { room, seq, ordinal, at, user, cmid, body })))
            }
            Err(rejected) if rejected.code.is_temporary() => Err(rejected.into()),
            Err(_) => Ok(None),
        }
    }

    async fn erase_data(&self, user: UserId) -> anyhow::Result<()> {
        self.host().delete_time_stamped(&[ChosenStatus::key_of(user)]).await?;
        rows::delete_stamped(self.host().records(), DraftRow::key_of(user, RoomId::default())).await?;
        // Before the files: a running export discards its archive when its row is gone.
        self.host().records().delete(ExportRow::key_of(user)).await?;
        let mut outcome = Ok(());
        // One failing feature must not keep the others' data.
        for data in &self.personal_data {
            let erased = data.erase(user).await.with_context(|| format!("cannot erase `{}`", data.name()));
            outcome = outcome.and(erased);
        }
        outcome
    }

    async fn finish(&self, row: &mut ErasureRow) -> anyhow::Result<()> {
        let user = row.user;
        self.erase_data(user).await?;
        quota::erase(self.host(), user).await?;
        self.host().records().sync().await?;
        row.stage = ErasureStage::Done;
        if row.finished_at.is_none() {
            self.erasures.schedule(now_ms() + REPEAT_AFTER_MS, Task::Repeat(user)).await?;
            row.erased = self.personal_data.iter().map(|data| data.name().to_owned()).collect();
            row.finished_at = Some(now_ms());
            tracing::info!(%user, messages = row.messages, rooms_handed_over = row.rooms_handed_over, "account erased");
        }
        Ok(())
    }
}
