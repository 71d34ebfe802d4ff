//! A room's view (kind, settings, size and head), and how events change it.

use std::sync::Arc;

use schema::peer::RoomView;
use schema::{Event, EventBody, RoomKind, RoomSettings, UserId};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    pub kind: RoomKind,
    pub pair: Option<(UserId, UserId)>,
    pub settings: Arc<RoomSettings>,
    pub members: u32,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The seq of the last member removal, as in `RoomView`.
    pub removed: Option<u64>,
    pub online: u32,
    /// The seq of the event that turned on end-to-end encryption.
    pub encrypted_since: Option<u64>,
}

/// Rooms with default settings, such as direct rooms, share a copy. Each thread has its own, so that no reference count is contended.
fn share(settings: RoomSettings) -> Arc<RoomSettings> {
    thread_local! {
        static DEFAULT: Arc<RoomSettings> = Arc::default();
    }
    if settings == RoomSettings::default() { DEFAULT.with(Arc::clone) } else { Arc::new(settings) }
}

impl From<RoomView> for View {
    fn from(view: RoomView) -> Self {
        let RoomView { kind, pair, settings, members, head, ordinal, at, removed, online, encrypted_since } = view;
        Self { kind, pair, settings: share(settings), members, head, ordinal, at, removed, online, encrypted_since }
    }
}

impl From<View> for RoomView {
    fn from(view: View) -> Self {
        let View { kind, pair, settings, members, head, ordinal, at, removed, online, encrypted_since } = view;
        Self { kind, pair, settings: Arc::unwrap_or_clone(settings), members, head, ordinal, at, removed, online, encrypted_since }
    }
}

impl View {
    /// The size of its settings, for a cache.
    pub fn heap_bytes(&self) -> usize {
        size_of::<RoomSettings>() + self.settings.name.len() + self.settings.topic.len()
    }

    /// Returns the other user of a direct room, or `user` in a direct room with oneself. `None` if `user` is not one of the two.
    pub fn peer(&self, user: UserId) -> Option<UserId> {
        let (a, b) = self.pair?;
        if a == user { Some(b) } else { (b == user).then_some(a) }
    }
    /// Returns true if a user who joined at seq `since` is certainly still a member as of this view; false is inconclusive.
    pub fn is_still_member(&self, since: u64) -> bool {
        since <= self.head && self.removed.is_some_and(|removed| removed < since)
    }
    pub fn apply(&mut self, event: &Event) {
        if event.seq <= self.head {
            return;
        }
        (self.head, self.ordinal, self.at) = (event.seq, event.ordinal, event.at);
        match &event.body {
            EventBody::Settings(settings) => self.settings = share(settings.clone()),
            EventBody::EncryptionEnabled {} => self.encrypted_since = Some(event.seq),
            EventBody::Member { role, members, .. } => {
                self.members = *members;
                self.removed = if role.is_none() { Some(event.seq) } else { self.removed };
            }
            _ => {}
        }
    }
    pub(crate) fn created(event: &Event) -> Option<Self> {
        let EventBody::Created { kind, settings, members } = &event.body else { return None };
        let pair = (*kind == RoomKind::Direct).then(|| (members[0].user, members[members.len() - 1].user));
        let head = event.seq;
        let ordinal = event.ordinal;
        let at = event.at;
        let settings = share(settings.clone());
        let members = members.len() as u32;
        Some(Self { kind: *kind, pair, settings, members, head, ordinal, at, removed: Some(0), online: 0, encrypted_since: None })
    }
}

/// Whether the event outdates the stored summary of the view.
pub(crate) fn changes_summary(event: &Event) -> bool {
    match event.body {
        EventBody::Settings(_) | EventBody::Member { .. } | EventBody::EncryptionEnabled {} | EventBody::RoomDeleted { .. } => true,
        EventBody::Created { .. }
        | EventBody::Message(_)
        | EventBody::Edit { .. }
        | EventBody::EncryptedEdit { .. }
        | EventBody::EditCustom { .. }
        | EventBody::Delete { .. }
        | EventBody::React { .. }
        | EventBody::Pin { .. }
        | EventBody::DevicesChanged { .. }
        | EventBody::HistoryDropped { .. }
        | EventBody::AccessChanged(_)
        | EventBody::Erased => false,
    }
}
