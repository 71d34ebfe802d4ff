//! A room as one looks at it from outside: kind, settings, size, head. And who may look.

use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::peer::{Answer, Question, RoomView};
use schema::record::{LastRemoval, MemberRow, RoomEncryption, RoomHead, RoomRow, RoomSize, SettingsRow};
use schema::{Event, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId};
use store::records::decode;
use store::{Range, RecordsExt};

use super::{By, Reader, Sure};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    pub kind: RoomKind,
    pub pair: Option<(UserId, UserId)>,
    pub settings: Arc<RoomSettings>,
    pub members: u32,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// As in `RoomView`.
    pub removed: Option<u64>,
    pub online: u32,
    /// The seq of the event that turned on end-to-end encryption.
    pub encrypted_since: Option<u64>,
}

impl From<RoomView> for View {
    fn from(view: RoomView) -> Self {
        let RoomView { kind, pair, settings, members, head, ordinal, at, removed, online, encrypted_since } = view;
        Self { kind, pair, settings: Arc::new(settings), members, head, ordinal, at, removed, online, encrypted_since }
    }
}

impl From<View> for RoomView {
    fn from(view: View) -> Self {
        let View { kind, pair, settings, members, head, ordinal, at, removed, online, encrypted_since } = view;
        Self { kind, pair, settings: Arc::unwrap_or_clone(settings), members, head, ordinal, at, removed, online, encrypted_since }
    }
}

impl View {
    /// The other one of a direct room; oneself in one's own.
    pub fn peer(&self, user: UserId) -> Option<UserId> {
        self.pair.map(|(a, b)| if a == user { b } else { a })
    }
    /// Whether whoever was a member by the event `since` still is, as far as this goes; false says nothing.
    pub fn still_has(&self, since: u64) -> bool {
        since <= self.head && self.removed.is_some_and(|removed| removed < since)
    }
    pub fn apply(&mut self, event: &Event) {
        if event.seq <= self.head {
            return;
        }
        (self.head, self.ordinal, self.at) = (event.seq, event.ordinal, event.at);
        match &event.body {
            EventBody::Settings(settings) => self.settings = Arc::new(settings.clone()),
            EventBody::EncryptionEnabled {} => self.encrypted_since = Some(event.seq),
            EventBody::Member { role, members, .. } => {
                self.members = *members;
                self.removed = if role.is_none() { Some(event.seq) } else { self.removed };
            }
            _ => {}
        }
    }
    fn created(event: &Event) -> Option<Self> {
        let EventBody::Created { kind, settings, members } = &event.body else { return None };
        let pair = (*kind == RoomKind::Direct).then(|| (members[0].user, members[members.len() - 1].user));
        let (head, ordinal, at) = (event.seq, event.ordinal, event.at);
        let (settings, members) = (Arc::new(settings.clone()), members.len() as u32);
        Some(Self { kind: *kind, pair, settings, members, head, ordinal, at, removed: Some(0), online: 0, encrypted_since: None })
    }
}

/// What a room's tail says last of somebody: their role, `None` if they are out of it, and the seq that said so.
pub(super) fn last_word(user: UserId, tail: &[Arc<Event>]) -> Option<(Option<Role>, u64)> {
    tail.iter().rev().find_map(|event| match &event.body {
        EventBody::Member { user: who, role, .. } if *who == user => Some((*role, event.seq)),
        EventBody::Created { members, .. } => Some((members.iter().find(|m| m.user == user).map(|m| m.role), event.seq)),
        _ => None,
    })
}

impl Reader {
    /// `None`: there is no such room.
    pub async fn view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        let tail = self.tail(room).await?;
        let stored = match tail.first().map(|e| &e.body) {
            Some(EventBody::Created { .. }) => None,
            _ => self.stored_view(room).await?,
        };
        let mut events = tail.iter();
        let Some(mut view) = stored.or_else(|| events.next().and_then(|e| View::created(e))) else { return Ok(None) };
        // A power cut can keep the stored head and lose rows below it, so the whole tail is applied again.
        if let (Some(first), Some(last)) = (events.as_slice().first(), tail.last())
            && (first.seq..=last.seq).contains(&view.head)
        {
            view.head = first.seq - 1;
        }
        events.for_each(|event| view.apply(event));
        Ok(Some(view))
    }

    /// The same, looked for once while nothing happens in the room. One that its owner shows to others need not be read.
    pub(crate) async fn kept_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        let told = self.told(room, Sure::Lately).await?;
        let head = self.head_of(room, &told).await?;
        let is_shown = matches!(told.by, By::Owner { shown: Some(_) });
        let look = async {
            let shown = if is_shown { self.shown_view(room).await } else { None };
            if shown.is_some() { Ok(shown) } else { self.view(room).await }
        };
        self.kept.view(room, head, look).await
    }

    /// As another node shows it that has the room.
    async fn shown_view(&self, room: RoomId) -> Option<View> {
        match self.peers.ask(self.owner(room)?, &Question::View { room }).await? {
            // It is kept for longer than as many are here.
            Answer::View { view } => Some(View { online: 0, ..view.into() }),
            _ => None,
        }
    }

    async fn stored_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        // Before the others: what is newer than this head in them is said again by the events that follow it.
        let Some((head, _)) = self.records.fetch::<RoomHead>(RoomHead::key_of(self.slot(room), room)).await? else { return Ok(None) };
        let rows = [SettingsRow::key_of(room), RoomSize::key_of(room), LastRemoval::key_of(room)].map(Range::one);
        // The room's row is followed by its encryption marker, if it has one.
        let rows = [Range::all(RoomRow::key_of(room), 2)].into_iter().chain(rows).collect();
        let found = self.records.scan_all(rows).await?;
        let [row, settings, size, removal] = &found[..] else {
            return Err(store::Error::Unknown("store returned an unexpected number of results".into()));
        };
        let marker = row.iter().find(|row| row.key == RoomEncryption::key_of(room));
        let encrypted_since = marker.map(decode::<RoomEncryption>).transpose()?.map(|marker| marker.since);
        let Some(row) = row.iter().find(|row| row.key.sort.is_empty()).map(decode::<RoomRow>).transpose()? else { return Ok(None) };
        let settings = settings.first().map(decode::<SettingsRow>).transpose()?.map(|row| row.settings).unwrap_or_default();
        let members = size.first().map(decode::<RoomSize>).transpose()?.map_or(0, |row| row.members);
        let removed = removal.first().map(decode::<LastRemoval>).transpose()?.map_or(0, |row| row.seq);
        let RoomHead { head, ordinal, at, .. } = head;
        let (settings, removed) = (Arc::new(settings), Some(removed));
        Ok(Some(View { kind: row.kind, pair: row.pair, settings, members, head, ordinal, at, removed, online: 0, encrypted_since }))
    }

    /// The user's role, as of everything applied.
    pub async fn role(&self, room: RoomId, user: UserId) -> Result<Option<Role>, store::Error> {
        self.role_by(room, user, &self.tail(room).await?).await
    }

    /// Whether all of them are members, by an owner who is so sure that they are.
    pub(crate) async fn are_members(&self, room: RoomId, users: &[UserId], sure: Sure) -> Result<bool, store::Error> {
        let tail = self.told(room, sure).await?.tail;
        let roles = try_join_all(users.iter().map(|user| self.role_by(room, *user, &tail))).await?;
        Ok(roles.iter().all(Option::is_some))
    }

    pub(super) async fn role_by(&self, room: RoomId, user: UserId, tail: &[Arc<Event>]) -> Result<Option<Role>, store::Error> {
        self.role_after(room, user, last_word(user, tail)).await
    }

    /// `word`: the last one of the room's tail about them.
    pub(super) async fn role_after(
        &self,
        room: RoomId,
        user: UserId,
        word: Option<(Option<Role>, u64)>,
    ) -> Result<Option<Role>, store::Error> {
        match word {
            Some((role, _)) => Ok(role),
            None => Ok(self.records.fetch::<MemberRow>(MemberRow::key_of(room, user)).await?.map(|(row, _)| row.role)),
        }
    }

    /// Members in the order of their ids, from `after` on; those of the tail are folded in.
    pub async fn members(&self, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<(UserId, Role)>, store::Error> {
        let tail = self.tail(room).await?;
        let from = after.map(|user| [user.as_bytes().as_slice(), &[0]].concat()).unwrap_or_default();
        // What the tail says may remove rows of the page: read that many more.
        let range = Range::all(MemberRow::key_of(room, UserId::default()), limit + tail.len()).from(from);
        let rows = self.records.list::<MemberRow>(range).await?;
        let complete = rows.len() < limit + tail.len();
        let last = rows.last().map(|(row, _)| row.user);
        let mut members: std::collections::BTreeMap<UserId, Role> = rows.into_iter().map(|(row, _)| (row.user, row.role)).collect();
        let in_page = |user: UserId| after.is_none_or(|after| user > after) && (complete || last.is_some_and(|last| user <= last));
        for event in &tail {
            match &event.body {
                EventBody::Created { members: first, .. } => {
                    members.extend(first.iter().filter(|m| in_page(m.user)).map(|m| (m.user, m.role)));
                }
                EventBody::Member { user, role, .. } if in_page(*user) => match role {
                    Some(role) => drop(members.insert(*user, *role)),
                    None => drop(members.remove(user)),
                },
                _ => {}
            }
        }
        Ok(members.into_iter().take(limit).collect())
    }
}
