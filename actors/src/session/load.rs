//! Loads a session from its cached snapshot, and from the store for whatever may have changed since. Connects to a passive session wait for
//! this too, so reads are combined into one store call where possible.

use std::sync::Arc;

use schema::peer::{RoomUpdates, SessionSnapshot};
use schema::record::{ChosenStatus, DraftRow, Marker, MentionRow};
use schema::{RoomId, UserId};
use store::records::decode;
use store::{Error, Range, Row, Write};

use super::core::{DraftState, Loaded, UserState};
use super::markers::ReadMarker;
use crate::history::{ROOMS_PAGE, room_list, rooms_in, with_remaining_rows};
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

const MENTIONS_MAX: usize = 10_000;

/// Reads only what `snapshot` lacks.
pub async fn load(ctx: &Arc<Sessions>, user: UserId, snapshot: Option<SessionSnapshot>) -> Result<Loaded, Error> {
    metrics().session_cache_hits.increment(u64::from(snapshot.is_some()));
    let cached = match snapshot {
        Some(SessionSnapshot { personal, told: Some(told) }) => return from_snapshot(ctx, user, personal, told).await,
        snapshot => snapshot.map(|snapshot| snapshot.personal),
    };
    let any_room = RoomId::default();
    let mentions = Range::all(MentionRow::key_of(user, any_room, 0), MENTIONS_MAX);
    let personal = [
        Range::one(ChosenStatus::key_of(user)),
        Range::all(Marker::key_of(user, any_room), ROOMS_PAGE),
        Range::all(DraftRow::key_of(user, any_room), ROOMS_PAGE),
    ];
    let ranges = [mentions].into_iter().chain(personal.into_iter().filter(|_| cached.is_none())).collect();
    let (mut loaded, mut found) = load_with(ctx, user, ranges).await?;
    // Markers and drafts have a row per room.
    for rows in found.iter_mut().skip(2) {
        *rows = with_remaining_rows(&*ctx.reader.records, std::mem::take(rows)).await?;
    }
    for row in found.first().into_iter().flatten() {
        let row: MentionRow = decode(row)?;
        loaded.mentions.entry(row.room).or_default().insert(row.seq);
    }
    loaded.personal = match (cached, &found[..]) {
        (Some(cached), _) => cached,
        (None, [_, chosen, markers, drafts]) => {
            UserState { chosen: decode_status(chosen)?, marks: decode_markers(markers)?, left: decode_drafts(drafts)? }
        }
        _ => return Err(Error::Unknown("store returned an unexpected number of results".into())),
    };
    let read = take_read_mentions(user, &mut loaded);
    if !read.is_empty() {
        // After a failure, the next load tries again.
        let _ = ctx.reader.records.put_many(read).await;
    }
    Ok(loaded)
}

/// Removes the legacy mention rows at or below the read markers, and returns their deletions.
fn take_read_mentions(user: UserId, loaded: &mut Loaded) -> Vec<Write> {
    let mut deletions = Vec::new();
    for (room, marker) in &loaded.personal.marks {
        let Some(seqs) = loaded.mentions.get_mut(room) else { continue };
        deletions.extend(seqs.extract_if(..=marker.seq, |_| true).map(|seq| Write::delete(MentionRow::key_of(user, *room, seq), seq)));
    }
    deletions
}

/// Loads the user's rooms and chosen status. Read markers and drafts are included only if `snapshot` has them.
pub async fn load_rooms(ctx: &Arc<Sessions>, user: UserId, snapshot: Option<SessionSnapshot>) -> Result<Loaded, Error> {
    let cached = match snapshot {
        Some(SessionSnapshot { personal, told: Some(told) }) => return from_snapshot(ctx, user, personal, told).await,
        snapshot => snapshot.map(|snapshot| snapshot.personal),
    };
    let chosen = cached.is_none().then(|| Range::one(ChosenStatus::key_of(user)));
    let (mut loaded, found) = load_with(ctx, user, chosen.into_iter().collect()).await?;
    loaded.personal = match cached {
        Some(cached) => cached,
        None => UserState { chosen: decode_status(found.first().map_or(&[], |rows| rows))?, ..UserState::default() },
    };
    Ok(loaded)
}

async fn from_snapshot(ctx: &Sessions, user: UserId, personal: UserState, updates: RoomUpdates) -> Result<Loaded, Error> {
    let RoomUpdates { roles, mentions } = updates;
    let mut loaded = Loaded {
        rooms: roles.into_iter().map(|(room, role, seq)| (room, (role, seq))).collect(),
        mentions: mentions.into_iter().map(|(room, seqs)| (room, seqs.into_iter().collect())).collect(),
        personal,
        ..connection_state(ctx, user)
    };
    // The snapshot may come from a node with another release or configuration.
    ctx.reader.remove_hidden(user, &mut loaded.rooms).await?;
    Ok(loaded)
}

fn connection_state(ctx: &Sessions, user: UserId) -> Loaded {
    let attachments = ctx.presence.attachments(user);
    let gone_at = ctx.presence.disconnected_since(user);
    Loaded { attachments, gone_at, told: ctx.presence.rooms_of(user).into_iter().collect(), ..Loaded::default() }
}

/// Loads the user's rooms, and scans `ranges` in the same store call.
async fn load_with(ctx: &Arc<Sessions>, user: UserId, ranges: Vec<Range>) -> Result<(Loaded, Vec<Vec<Row>>), Error> {
    let local = connection_state(ctx, user);
    // The tails are read first, so that a change projected in between appears in the room list.
    let recent = ctx.reader.recent_memberships(user, true).await;
    let ranges = [room_list(user)].into_iter().chain(ranges).collect();
    let mut found = ctx.reader.records.scan_all(ranges).await?.into_iter();
    let rows = with_remaining_rows(&*ctx.reader.records, found.next().unwrap_or_default()).await?;
    let mut rooms = rooms_in(&rows, recent)?;
    ctx.reader.remove_hidden(user, &mut rooms).await?;
    Ok((Loaded { rooms, ..local }, found.collect()))
}

fn decode_status(chosen: &[Row]) -> Result<schema::client::Status, Error> {
    Ok(chosen.first().map(decode::<ChosenStatus>).transpose()?.map(|row| row.status).unwrap_or_default())
}

fn decode_drafts(drafts: &[Row]) -> Result<Vec<(RoomId, DraftState)>, Error> {
    let to_draft = |row: DraftRow| (row.room, DraftState { text: row.text, unread_from: row.unread_from });
    drafts.iter().map(|row| decode(row).map(to_draft)).collect()
}

fn decode_markers(markers: &[Row]) -> Result<Vec<(RoomId, ReadMarker)>, Error> {
    let to_marker = |Marker { room, seq, ordinal, .. }| (room, ReadMarker { seq, ordinal, delivered: seq });
    markers.iter().map(|row| decode(row).map(to_marker)).collect()
}
