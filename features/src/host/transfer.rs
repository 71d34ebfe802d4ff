//! What imports and exports need from the core.

use schema::{ErrorCode, RoomId, UserId};

use super::Host;

const CHANNELS_PAGE: usize = 200;

impl Host {
    /// The channels that `member` has joined, or all of them.
    pub(crate) async fn channels_of(&self, workspace: RoomId, member: Option<UserId>) -> Result<Vec<RoomId>, ErrorCode> {
        let (mut channels, mut after) = (Vec::new(), None);
        loop {
            let page = match member {
                Some(user) => self.node.channels(user, workspace, after, CHANNELS_PAGE).await?,
                None => self.node.all_channels(UserId::SYSTEM, workspace, after, CHANNELS_PAGE).await?,
            };
            let Some(last) = page.last() else { return Ok(channels) };
            after = Some(last.room);
            channels.extend(page.iter().filter(|entry| entry.joined || member.is_none()).map(|entry| entry.room));
        }
    }

    /// Best effort: a failure leaves the room unread.
    pub(crate) async fn mark_read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) {
        let _ = self.node.read(user, room, seq, ordinal).await;
    }
}
