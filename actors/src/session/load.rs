//! Loads a session from its cached snapshot, or else from the store. Connects to a passive session wait for this too, so all rows are read
//! in one store call.

use std::cmp::Reverse;
use std::sync::Arc;

use schema::peer::{DraftState, ReadMarker, RoomUpdates, SessionSnapshot, UserState};
use schema::record::{ChosenStatus, DraftRow, Marker, MentionRow};
use schema::{RoomId, UserId};
use store::records::decode;
use store::{Error, Range, Row, Write};

use super::core::Loaded;
use crate::history::{ROOMS_PAGE, room_list, rooms_in, with_remaining_rows};
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

const MENTIONS_MAX: usize = 10_000;

/// A snapshot without its room list has been invalidated, and is ignored.
pub async fn load(ctx: &Arc<Sessions>, user: UserId, snapshot: Option<SessionSnapshot>) -> Result<Loaded, Error> {
    if let Some(SessionSnapshot { user_state, room_updates: Some(updates) }) = snapshot {
        metrics().session_cache_hits.increment(1);
        let mut loaded = with_snapshot(connection_state(ctx, user), user_state, updates);
        // The snapshot may come from a node with another release or configuration.
        ctx.reader.remove_hidden(user, &mut loaded.rooms).await?;
        return Ok(loaded);
    }
    load_stored(ctx, user, true).await
}

/// `is_notified` is false for a session that may have missed a notification, which then asks every room owner.
pub(super) async fn load_stored(ctx: &Sessions, user: UserId, is_notified: bool) -> Result<Loaded, Error> {
    let records = &*ctx.env.records;
    let mut loaded = connection_state(ctx, user);
    // The tails are read first, so that a change projected in between appears in the room list.
    let recent = ctx.reader.recent_memberships(user, is_notified).await;
    let unsaved = ctx.unsaved_markers_of(user);
    let any_room = RoomId::default();
    let ranges = vec![
        room_list(user),
        Range::all(MentionRow::key_of(user, any_room, 0), MENTIONS_MAX),
        Range::one(ChosenStatus::key_of(user)),
        Range::all(Marker::key_of(user, any_room), ROOMS_PAGE),
        Range::all(DraftRow::key_of(user, any_room), ROOMS_PAGE),
    ];
    let Ok([rooms, mentions, chosen, markers, drafts]) = <[Vec<Row>; 5]>::try_from(records.scan_all(ranges).await?) else {
        return Err(Error::Unknown("store returned an unexpected number of results".into()));
    };
    loaded.rooms = rooms_in(&with_remaining_rows(records, rooms).await?, recent)?;
    ctx.reader.remove_hidden(user, &mut loaded.rooms).await?;
    for row in &mentions {
        let row: MentionRow = decode(row)?;
        loaded.mentions.entry(row.room).or_default().insert(row.seq);
    }
    loaded.user_state = UserState {
        chosen_status: decode_status(&chosen)?,
        read_markers: highest(decode_markers(&with_remaining_rows(records, markers).await?)?, unsaved),
        drafts: decode_drafts(&with_remaining_rows(records, drafts).await?)?,
    };
    let read = take_read_mentions(user, &mut loaded);
    if !read.is_empty() {
        // After a failure, the next load tries again.
        let _ = records.put_many(read).await;
    }
    Ok(loaded)
}

pub(super) async fn load_marker(ctx: &Sessions, user: UserId, room: RoomId) -> Result<Option<ReadMarker>, Error> {
    let mut unsaved = ctx.unsaved_markers_of(user);
    unsaved.retain(|(other, _)| *other == room);
    let row = ctx.env.records.get(Marker::key_of(user, room)).await?;
    Ok(highest(decode_markers(row.as_slice())?, unsaved).pop().map(|(_, marker)| marker))
}

/// Keeps the highest marker of each room.
fn highest(mut markers: Vec<(RoomId, ReadMarker)>, others: Vec<(RoomId, ReadMarker)>) -> Vec<(RoomId, ReadMarker)> {
    markers.extend(others);
    markers.sort_unstable_by_key(|(room, marker)| (*room, Reverse(marker.seq)));
    markers.dedup_by_key(|(room, _)| *room);
    markers
}

/// Removes the legacy mention rows at or below the read markers, and returns their deletions.
fn take_read_mentions(user: UserId, loaded: &mut Loaded) -> Vec<Write> {
    let mut deletions = Vec::new();
    for (room, marker) in &loaded.user_state.read_markers {
        let Some(seqs) = loaded.mentions.get_mut(room) else { continue };
        deletions.extend(seqs.extract_if(..=marker.seq, |_| true).map(|seq| Write::delete(MentionRow::key_of(user, *room, seq), seq)));
    }
    deletions
}

pub(super) fn with_snapshot(connections: Loaded, user_state: UserState, RoomUpdates { roles, mentions }: RoomUpdates) -> Loaded {
    Loaded {
        rooms: roles.into_iter().map(|(room, role, seq)| (room, (role, seq))).collect(),
        mentions: mentions.into_iter().map(|(room, seqs)| (room, seqs.into_iter().collect())).collect(),
        user_state,
        ..connections
    }
}

fn connection_state(ctx: &Sessions, user: UserId) -> Loaded {
    let attachments = ctx.presence.attachments(user);
    let disconnected_at = ctx.presence.disconnected_since(user);
    Loaded { attachments, disconnected_at, presence_rooms: ctx.presence.rooms_of(user).into_iter().collect(), ..Loaded::default() }
}

fn decode_status(chosen: &[Row]) -> Result<schema::client::Status, Error> {
    Ok(chosen.first().map(decode::<ChosenStatus>).transpose()?.map(|row| row.status).unwrap_or_default())
}

fn decode_drafts(drafts: &[Row]) -> Result<Vec<(RoomId, DraftState)>, Error> {
    let to_draft = |row: DraftRow| (row.room, DraftState { text: row.text, unread_from: row.unread_from });
    let mut drafts = drafts.iter().map(|row| decode(row).map(to_draft)).collect::<Result<Vec<_>, _>>()?;
    // A cleared draft keeps its row, for its stamp. In a snapshot it would prevent packing.
    drafts.retain(|(_, draft)| *draft != DraftState::default());
    Ok(drafts)
}

fn decode_markers(markers: &[Row]) -> Result<Vec<(RoomId, ReadMarker)>, Error> {
    let to_marker = |Marker { room, seq, ordinal, .. }| (room, ReadMarker { seq, ordinal, delivered: seq });
    markers.iter().map(|row| decode(row).map(to_marker)).collect()
}
