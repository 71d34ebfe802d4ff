//! Pages of undeleted messages with their latest annotations. The limit counts messages, whatever lies between them.

use futures_util::future::try_join_all;
use schema::rest::MessageReactions;
use schema::{Event, RoomId};
use store::Error;

use super::page::marks_fit;
use super::{Reader, View};

/// If a room has at most this many other events since a page's oldest message, one scan reads all of the page's annotations.
const SINGLE_SCAN_EVENTS_MAX: u64 = 5_000;
const CONCURRENT_MESSAGES: usize = 8;

/// Where a page starts. Both seqs are exclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageStart {
    Before(u64),
    After(u64),
}

impl PageStart {
    pub const NEWEST: Self = Self::Before(u64::MAX);
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AnnotatedMessages {
    /// Oldest first.
    pub messages: Vec<Event>,
    /// In seq order for each message. It includes the deletion of a message that was deleted during the read.
    pub annotations: Vec<Event>,
    pub reactions: Vec<MessageReactions>,
    pub head: u64,
    /// Where the next older and the next newer page start, unless there is certainly none.
    pub before: Option<u64>,
    pub after: Option<u64>,
}

impl Reader {
    /// Reads no reactions, because their totals depend on the caller.
    pub(crate) async fn annotated_messages(
        &self,
        room: RoomId,
        view: &View,
        start: PageStart,
        limit: usize,
    ) -> Result<AnnotatedMessages, Error> {
        let head = view.head;
        if view.ordinal == 0 {
            return Ok(AnnotatedMessages { head, ..AnnotatedMessages::default() });
        }
        let (low, high, is_newest_first) = match start {
            PageStart::Before(before) => (1, before.saturating_sub(1).min(head), true),
            PageStart::After(after) => (after.min(head) + 1, head, false),
        };
        let (mut messages, unscanned) = self.scan_messages(room, low..=high, is_newest_first, limit).await?;
        let (annotations, annotated) = self.without_reactions().annotate(room, view, &messages).await?;
        let mut next = (!unscanned.is_empty()).then(|| if is_newest_first { unscanned.end() + 1 } else { unscanned.start() - 1 });
        if annotated < messages.len() {
            messages.truncate(annotated);
            next = messages.last().map(|message| message.seq);
        }
        let (before, after) = if is_newest_first {
            messages.reverse();
            (next, Some(high).filter(|high| *high < head))
        } else {
            (Some(low).filter(|low| *low > 1), next)
        };
        let before = before.filter(|_| messages.first().is_none_or(|oldest| oldest.ordinal > 1));
        let after = after.filter(|_| messages.last().is_none_or(|newest| newest.ordinal < view.ordinal));
        Ok(AnnotatedMessages { messages, annotations, reactions: Vec::new(), head, before, after })
    }

    /// Returns the annotations of a prefix of `messages`, and that prefix's length.
    async fn annotate(&self, room: RoomId, view: &View, messages: &[Event]) -> Result<(Vec<Event>, usize), Error> {
        let Some(oldest) = messages.iter().min_by_key(|message| message.seq) else { return Ok((Vec::new(), 0)) };
        let newest = messages.iter().map(|message| message.seq).fold(0, u64::max);
        let other_events = view.head.saturating_sub(oldest.seq).saturating_sub(view.ordinal.saturating_sub(oldest.ordinal));
        if other_events == 0 {
            return Ok((Vec::new(), messages.len()));
        }
        let tail = self.tail_outline(room).await?;
        if other_events <= SINGLE_SCAN_EVENTS_MAX {
            let annotations = self.all_annotations(room, oldest.seq, newest, &tail).await?;
            if marks_fit(&annotations) {
                return Ok((annotations, messages.len()));
            }
        }
        // A single scan would also read the deletions between the messages, and could not end early.
        let mut annotations = Vec::new();
        let mut annotated = 0;
        for batch in messages.chunks(CONCURRENT_MESSAGES) {
            let reads: Vec<_> = batch.iter().map(|message| self.all_annotations(room, message.seq, message.seq, &tail)).collect();
            let found = try_join_all(reads).await?;
            annotations.extend(found.into_iter().flatten());
            annotated += batch.len();
            if !marks_fit(&annotations) {
                break;
            }
        }
        Ok((annotations, annotated))
    }
}
