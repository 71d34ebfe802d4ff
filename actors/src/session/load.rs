//! How a session wakes: from what it knew when it fell asleep, and from the store for whatever may have changed since. Who signs on to a
//! session that sleeps waits for it too, so what can be read together is one call of the store's.

use std::sync::Arc;

use schema::peer::{Known, Told};
use schema::record::{Chosen, DraftRow, Marker, MentionRow, Receipt};
use schema::{RoomId, UserId};
use store::records::decode;
use store::{Error, Range, Row, Write};

use super::core::{Left, Loaded, Personal};
use super::markers::Mark;
use crate::history::{ROOMS_MAX, room_list, rooms_in};
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

const MENTIONS_MAX: usize = 10_000;
/// Rows of one call.
const RECEIPTS_MAX: usize = 256;

/// `known`: what need not be read.
pub async fn load(ctx: &Arc<Sessions>, user: UserId, known: Option<Known>) -> Result<Loaded, Error> {
    metrics().sessions_recalled.increment(u64::from(known.is_some()));
    let known = match known {
        Some(Known { personal, told: Some(told) }) => return Ok(recall(ctx, user, personal, told)),
        known => known.map(|known| known.personal),
    };
    let none = RoomId::default();
    let mentions = Range::all(MentionRow::key_of(user, none, 0), MENTIONS_MAX);
    let personal = [
        Range::one(Chosen::key_of(user)),
        Range::all(Marker::key_of(user, none), ROOMS_MAX),
        Range::all(DraftRow::key_of(user, none), ROOMS_MAX),
    ];
    let ranges = [mentions].into_iter().chain(personal.into_iter().filter(|_| known.is_none())).collect();
    let (mut loaded, found) = load_with(ctx, user, ranges).await?;
    for row in found.first().into_iter().flatten() {
        let row: MentionRow = decode(row)?;
        loaded.mentions.entry(row.room).or_default().insert(row.seq);
    }
    loaded.personal = match (known, &found[..]) {
        (Some(known), _) => known,
        (None, [_, chosen, markers, drafts]) => {
            Personal { chosen: status(chosen)?, marks: marks(ctx, user, markers).await?, left: left(drafts)? }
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
    for (room, mark) in &loaded.personal.marks {
        let Some(seqs) = loaded.mentions.get_mut(room) else { continue };
        deletions.extend(seqs.extract_if(..=mark.seq, |_| true).map(|seq| Write::delete(MentionRow::key_of(user, *room, seq), seq)));
    }
    deletions
}

/// Which rooms are theirs and how they want to be seen; what they have read and left there only if it is known.
pub async fn load_rooms(ctx: &Arc<Sessions>, user: UserId, known: Option<Known>) -> Result<Loaded, Error> {
    let known = match known {
        Some(Known { personal, told: Some(told) }) => return Ok(recall(ctx, user, personal, told)),
        known => known.map(|known| known.personal),
    };
    let chosen = known.is_none().then(|| Range::one(Chosen::key_of(user)));
    let (mut loaded, found) = load_with(ctx, user, chosen.into_iter().collect()).await?;
    loaded.personal = match known {
        Some(known) => known,
        None => Personal { chosen: status(found.first().map_or(&[], |rows| rows))?, ..Personal::default() },
    };
    Ok(loaded)
}

/// Nothing has to be read.
fn recall(ctx: &Sessions, user: UserId, personal: Personal, Told { roles, mentions }: Told) -> Loaded {
    Loaded {
        rooms: roles.into_iter().map(|(room, role, seq)| (room, (role, seq))).collect(),
        mentions: mentions.into_iter().map(|(room, seqs)| (room, seqs.into_iter().collect())).collect(),
        personal,
        ..here(ctx, user)
    }
}

/// What this node knows of their connections.
fn here(ctx: &Sessions, user: UserId) -> Loaded {
    let (attachments, gone_at) = (ctx.presence.attachments(user), ctx.presence.gone_since(user));
    Loaded { attachments, gone_at, told: ctx.presence.rooms_of(user).into_iter().collect(), ..Loaded::default() }
}

/// Their rooms, and the rows of these ranges.
async fn load_with(ctx: &Arc<Sessions>, user: UserId, ranges: Vec<Range>) -> Result<(Loaded, Vec<Vec<Row>>), Error> {
    let here = here(ctx, user);
    // Tails first: what leaves one in between is in the room list by then.
    let recent = ctx.reader.recent_memberships(user, true).await;
    let ranges = [room_list(user)].into_iter().chain(ranges).collect();
    let mut found = ctx.reader.records.scan_all(ranges).await?.into_iter();
    let rooms = rooms_in(&found.next().unwrap_or_default(), recent)?;
    Ok((Loaded { rooms, ..here }, found.collect()))
}

fn status(chosen: &[Row]) -> Result<schema::client::Status, Error> {
    Ok(chosen.first().map(decode::<Chosen>).transpose()?.map(|row| row.status).unwrap_or_default())
}

fn left(drafts: &[Row]) -> Result<Vec<(RoomId, Left)>, Error> {
    let left = |row: DraftRow| (row.room, Left { text: row.text, unread_from: row.unread_from });
    drafts.iter().map(|row| decode(row).map(left)).collect()
}

/// How far the user has read, and what was delivered to them in the same rooms.
async fn marks(ctx: &Sessions, user: UserId, markers: &[Row]) -> Result<Vec<(RoomId, Mark)>, Error> {
    let mut marks = Vec::new();
    for part in markers.chunks(RECEIPTS_MAX) {
        let markers: Vec<Marker> = part.iter().map(decode).collect::<Result<_, _>>()?;
        let receipts = markers.iter().map(|marker| Range::one(Receipt::key_of(marker.room, user))).collect();
        let receipts = ctx.reader.records.scan_all(receipts).await?;
        for (Marker { room, seq, ordinal, .. }, receipt) in markers.into_iter().zip(receipts) {
            let receipt: Option<Receipt> = receipt.first().map(decode).transpose()?;
            let delivered = receipt.map_or(0, |receipt| receipt.delivered).max(seq);
            marks.push((room, Mark { seq, ordinal, delivered }));
        }
    }
    Ok(marks)
}
