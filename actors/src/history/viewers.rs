//! Reads what open rooms need: the policy and the options for viewers, finished messages, and the names of authors.

use std::collections::BTreeSet;

use schema::access::RoomAccess;
use schema::authz::{Action, Right};
use schema::record::{RoomAccessRow, RoomAppData, RoomRow, RoomTombstone, User};
use schema::snapshot::{ViewerEntry, ViewerOptions};
use schema::viewer::Author;
use schema::{Event, EventBody, RoomId, UserId};
use store::records::decode;
use store::{Error, Range, RecordsExt};

use super::Reader;
use crate::restrictions::{LOADS_MAX, Load, Subject};

/// No account has this ID, so only the rules for all users apply to it.
const ANY_VIEWER: UserId = UserId::from_bytes([0xfe; 16]);

impl Reader {
    /// The room's current policy for viewers. A missing or deleted room is closed.
    pub async fn access(&self, room: RoomId) -> Result<RoomAccess, Error> {
        Ok(self.access_with_seq(room).await?.1)
    }

    /// Like [`Self::access`], with the seq of the event that set it, or 0 if none did.
    pub(crate) async fn access_with_seq(&self, room: RoomId) -> Result<(u64, RoomAccess), Error> {
        let tail = self.tail_outline(room).await?;
        if let Some(changed) = tail.iter().rev().find_map(|event| Some((event.seq, access_after(event)?))) {
            return Ok(changed);
        }
        let rows = self.env.records.scan(Range::all(RoomRow::key_of(room), 5)).await?;
        if let Some(tombstone) = rows.iter().find(|row| row.key == RoomTombstone::key_of(room)) {
            return Ok((tombstone.stamp, RoomAccess::default()));
        }
        match rows.iter().find(|row| row.key == RoomAccessRow::key_of(room)) {
            Some(row) => Ok((row.stamp, decode::<RoomAccessRow>(row)?.access)),
            None => Ok((0, RoomAccess::default())),
        }
    }

    /// The options that the access event at `seq` put in force, with the current denials. `workspace` is from the room's settings.
    pub(crate) async fn viewer_options(&self, room: RoomId, workspace: Option<RoomId>, seq: u64) -> Result<ViewerOptions, Error> {
        let denied = self.viewer_denials(room, workspace).await?;
        let Some(settings) = self.viewer_settings(room, seq).await? else {
            return Ok(ViewerOptions { denied, ..ViewerOptions::default() });
        };
        let mut custom = None;
        if settings.show_custom {
            let stored = self.env.records.fetch::<RoomAppData>(RoomAppData::key_of(room)).await?;
            // The data may have been written after a later event hid it.
            let is_still_shown = self.access_with_seq(room).await?.0 == seq;
            custom = stored.filter(|_| is_still_shown).and_then(|(data, _)| data.custom);
        }
        Ok(ViewerOptions {
            signals: true,
            show_custom: settings.show_custom,
            show_attachments: settings.show_attachments,
            budget: settings.budget,
            custom,
            denied,
        })
    }

    async fn viewer_denials(&self, room: RoomId, workspace: Option<RoomId>) -> Result<Vec<Right>, Error> {
        let failure = || Error::Unknown("cannot load the room's type and posting limits".into());
        for _ in 0..LOADS_MAX {
            match self.cached_viewer_denials(room, workspace) {
                Ok(denied) => return Ok(denied),
                Err(load) => load.await.map_err(|_| failure())?,
            }
        }
        Err(failure())
    }

    /// What the room's rules deny every viewer, from memory.
    pub(crate) fn cached_viewer_denials(&self, room: RoomId, workspace: Option<RoomId>) -> Result<Vec<Right>, Load> {
        let Some(source) = self.restrictions.get() else { return Ok(Vec::new()) };
        let subject = Subject { user: ANY_VIEWER, room, workspace, action: Action::Post, peer: None, added: &[], cmid: None };
        let (restrictions, denials) = source.constraints(&subject)?;
        Ok(denials.denied_to_viewers(restrictions))
    }

    /// The message at `seq` in its current form, or `None` if it was deleted.
    pub(crate) async fn finished_message(&self, room: RoomId, seq: u64) -> Result<Option<ViewerEntry>, Error> {
        let tail = self.tail_outline(room).await?;
        let events: Vec<Event> = self.events(room, seq, seq).await?.iter().map(|event| Event::clone(event)).collect();
        let annotations = self.without_reactions().all_annotations(room, seq, seq, &tail).await?;
        Ok(finish(events, &annotations).pop())
    }

    /// The names of the authors of the messages among `events`.
    pub(crate) async fn authors_of(&self, events: &[Event]) -> Result<Vec<Author>, Error> {
        let users: BTreeSet<UserId> = events.iter().filter(|event| event.body.is_message()).map(|event| event.user).collect();
        self.authors(users).await
    }

    /// Reads display names in one store call. Users without an account are omitted.
    pub(crate) async fn authors(&self, users: impl IntoIterator<Item = UserId>) -> Result<Vec<Author>, Error> {
        let (system, users): (Vec<UserId>, Vec<UserId>) = users.into_iter().partition(|user| *user == UserId::SYSTEM);
        let system = system.first().map(|user| Author { user: *user, name: UserId::SYSTEM_NAME.to_owned() });
        let ranges: Vec<Range> = users.into_iter().map(|user| Range::one(User::key_of(user))).collect();
        if ranges.is_empty() {
            return Ok(Vec::from_iter(system));
        }
        let author = |user: User| Author { user: user.id, name: if user.display.is_empty() { user.name } else { user.display } };
        self.env.records.scan_all(ranges).await?.iter().flatten().map(|row| decode::<User>(row).map(author)).chain(system.map(Ok)).collect()
    }
}

/// The undeleted messages among `events`, with their latest edits. `annotations` must be in seq order.
pub(crate) fn finish(events: Vec<Event>, annotations: &[Event]) -> Vec<ViewerEntry> {
    let finish_one = |event: Event| {
        let seq = event.seq;
        let mut entry = ViewerEntry { event, edited_at: None };
        for annotation in annotations.iter().filter(|annotation| annotation.body.target() == Some(seq)) {
            if matches!(annotation.body, EventBody::Delete { .. }) {
                return None;
            }
            apply_edit(&mut entry, annotation);
        }
        Some(entry)
    };
    events.into_iter().filter(|event| event.body.is_message()).filter_map(finish_one).collect()
}

/// Does nothing unless the event replaces this message's text or custom data.
pub(crate) fn apply_edit(entry: &mut ViewerEntry, edit: &Event) {
    let seq = entry.event.seq;
    let EventBody::Message(message) = &mut entry.event.body else { return };
    match &edit.body {
        EventBody::Edit { target, text, .. } if *target == seq => {
            message.text.clone_from(text);
            message.rewritten = true;
            entry.edited_at = Some(edit.at);
        }
        EventBody::EditCustom { target, custom } if *target == seq => message.custom = Some(custom.clone()),
        _ => {}
    }
}

/// The policy that the event puts in force, if it changes it.
pub(crate) fn access_after(event: &Event) -> Option<RoomAccess> {
    match event.body {
        EventBody::AccessChanged(access) => Some(access),
        EventBody::RoomDeleted { .. } => Some(RoomAccess::default()),
        _ => None,
    }
}
