//! Queries for chosen messages of a room with their reactions. Non-members get `not_found`.

use schema::error::RequestError;
use schema::rest::{MessageReactions, ReactionEntry};
use schema::{ErrorCode, RoomId, UserId};

use super::Node;
use crate::history::{SelectedMessages, View};
use crate::limits::shed::Class;

impl Node {
    /// The messages among `seqs`. With `totals`, their reactions are in `reactions` instead of `marks`.
    pub async fn messages_at(&self, user: UserId, room: RoomId, seqs: &[u64], totals: bool) -> Result<SelectedMessages, RequestError> {
        let view = self.readable_view(user, room).await?;
        let reader = self.reader().with_reaction_marks(!totals);
        let ((events, marks), permit) = reader.with_permit(room, |reader| async move { reader.messages_at(room, seqs).await }).await?;
        let reactions = if totals { reader.reaction_totals(room, &view, &events, Some(user)).await? } else { Vec::new() };
        Ok(SelectedMessages { events, marks, reactions, permit })
    }

    /// The totals of the messages among `seqs`.
    pub async fn reaction_totals(&self, user: UserId, room: RoomId, seqs: &[u64]) -> Result<Vec<MessageReactions>, RequestError> {
        self.services.shed.check(Class::History)?;
        Ok(self.messages_at(user, room, seqs, true).await?.reactions)
    }

    /// Up to `limit` reactions to a message that follow `after`. With `emoji`, only those of that emoji.
    pub async fn reactions(
        &self,
        user: UserId,
        (room, seq): (RoomId, u64),
        emoji: Option<&str>,
        after: Option<&ReactionEntry>,
        limit: usize,
    ) -> Result<Vec<ReactionEntry>, RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.readable_view(user, room).await?;
        let reader = self.reader().without_reactions();
        if reader.messages_at(room, &[seq]).await?.0.is_empty() {
            return Err(ErrorCode::NotFound.into());
        }
        Ok(reader.reaction_list((room, view.head), seq, emoji, after, limit).await?)
    }

    pub(super) async fn readable_view(&self, user: UserId, room: RoomId) -> Result<View, ErrorCode> {
        self.check_member(room, user).await?;
        self.view(room).await?.ok_or(ErrorCode::NotFound)
    }
}
