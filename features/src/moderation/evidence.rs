//! The text of reported messages, and what moderation removes with a room or an account.

use schema::error::RequestError;
use schema::id::ReportId;
use schema::record::{HiddenMembers, Record, ReportEvidence, ReportQueue};
use schema::rest::MessageReport;
use schema::{RoomId, UserId};

use super::reports::append_quote;
use super::{Moderation, Reports};
use crate::platform::lifecycle::{BoxFuture, RoomData};
use crate::platform::{current, rows};

const VERSIONS_MAX: usize = 10;

/// Text other than a message is stored under its author's id, where their erasure finds it.
fn empty(report: ReportId, room: RoomId, seq: u64, author: UserId) -> ReportEvidence {
    ReportEvidence { room: if seq > 0 { room } else { RoomId(author.0) }, seq, report, author, texts: Vec::new() }
}

fn empty_for(report: &MessageReport) -> ReportEvidence {
    empty(report.id, report.room, report.seq, report.author)
}

impl Reports {
    /// The distinct texts that the message had when it was reported. Empty once the report is resolved.
    pub async fn evidence(&self, report: &MessageReport) -> Result<Vec<String>, RequestError> {
        Ok(rows::load(&self.host, empty_for(report)).await?.texts)
    }

    pub(super) async fn text_of(&self, room: RoomId, seq: u64, author: UserId) -> Result<Option<String>, RequestError> {
        let (events, marks) = self.host.messages_at_unchecked(room, &[seq]).await?;
        let message = events.first().and_then(|event| current::message_of(event, current::edits(&marks).get(&seq).copied()));
        let Some(mut message) = message.filter(|message| message.text != schema::ciphertext::PLACEHOLDER) else { return Ok(None) };
        // Another user's original is not copied, because their erasure would not find it.
        if let Some(original) = Box::pin(self.forwarded(room, seq)).await?.filter(|original| original.user == author) {
            append_quote(&mut message.text, &original.text);
        }
        Ok(Some(message.text))
    }

    pub(super) async fn keep_evidence(
        &self,
        report: ReportId,
        room: RoomId,
        seq: u64,
        author: UserId,
        text: String,
    ) -> Result<(), RequestError> {
        let add = |row: &mut ReportEvidence| {
            if row.texts.len() < VERSIONS_MAX && !row.texts.contains(&text) {
                row.texts.push(text.clone());
            }
        };
        rows::edit(&self.host, empty(report, room, seq, author), add).await?;
        Ok(())
    }

    pub(super) async fn discard_evidence(&self, report: &MessageReport) -> Result<(), store::Error> {
        self.host.records().delete(empty_for(report).key()).await
    }
}

impl RoomData for Moderation {
    /// A workspace takes its report queue with it. Evidence in other queues stays, because the accused may own the room.
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let records = self.host.records();
            for (_, id) in super::report_queue::load(&self.host, room).await?.open {
                self.reports.release(&self.reports.get(id).await?).await?;
            }
            records.delete(ReportQueue::key_of(room)).await?;
            records.delete(HiddenMembers { room, users: Vec::new() }.key()).await?;
            Ok(self.settings.remove_room(room).await?)
        })
    }

    fn erase_author(&self, room: RoomId, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        let partition = ReportEvidence { room, ..ReportEvidence::default() }.key();
        Box::pin(async move { Ok(rows::delete_where(self.host.records(), partition, |row: &ReportEvidence| row.author == user).await?) })
    }
}
