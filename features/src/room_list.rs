//! Lists all rooms in pages, by slot and then by ID. It reads the projections, which lag behind the latest events.

use schema::error::RequestError;
use schema::record::{RoomHead, RoomRow, RoomSize, SettingsRow};
use schema::{ErrorCode, RoomId, RoomSettings, SlotId};
use store::Range;

use crate::Host;
use crate::platform::rows;

/// The most rooms on a page.
pub const PAGE_MAX: usize = 1_000;

#[derive(Clone, Debug)]
pub struct ListedRoom {
    pub row: RoomRow,
    pub settings: RoomSettings,
    pub members: u32,
    pub messages: u64,
    pub head: u64,
    /// The time of the last event, in milliseconds since 1970.
    pub at: u64,
}

/// A page may be short or empty although `next` is present.
#[derive(Clone, Debug)]
pub struct RoomPage {
    pub rooms: Vec<ListedRoom>,
    /// The cursor of the next page; `None` at the end.
    pub next: Option<String>,
}

/// Includes archived and deleted rooms. Errors: `bad_request` for an invalid cursor.
pub async fn page(host: &Host, cursor: Option<&str>, limit: usize) -> Result<RoomPage, RequestError> {
    let (first, mut from) = match cursor {
        Some(cursor) => parse(cursor)
            .filter(|(slot, _)| *slot < host.slots())
            .ok_or_else(|| RequestError::new(ErrorCode::BadRequest, "`cursor` must be the value that the previous page returned"))?,
        None => (0, Vec::new()),
    };
    let limit = limit.clamp(1, PAGE_MAX);
    let mut heads = Vec::new();
    // One room more than the page holds tells whether another page follows.
    for slot in first..host.slots() {
        let range = Range::all(RoomHead::key_of(SlotId(slot), RoomId::default()), limit + 1 - heads.len()).from(std::mem::take(&mut from));
        heads.extend(store::records::room_heads(host.records(), range).await?);
        if heads.len() > limit {
            break;
        }
    }
    let next = heads.get(limit).map(|next| format!("{:04x}{}", next.slot.0, next.room.0.simple()));
    heads.truncate(limit);
    Ok(RoomPage { rooms: describe(host, heads).await?, next })
}

/// Returns the slot and sort key of the page's first room.
fn parse(cursor: &str) -> Option<(u16, Vec<u8>)> {
    let (slot, room) = cursor.split_at_checked(4)?;
    Some((u16::from_str_radix(slot, 16).ok()?, room.parse::<RoomId>().ok()?.as_bytes().to_vec()))
}

async fn describe(host: &Host, heads: Vec<RoomHead>) -> Result<Vec<ListedRoom>, RequestError> {
    let found = rows::get_all::<RoomRow>(host, heads.iter().map(|head| RoomRow::key_of(head.room)).collect()).await?;
    let sizes = rows::get_all::<RoomSize>(host, heads.iter().map(|head| RoomSize::key_of(head.room)).collect()).await?;
    let settings = rows::get_all::<SettingsRow>(host, heads.iter().map(|head| SettingsRow::key_of(head.room)).collect()).await?;
    let rooms = heads.into_iter().zip(found).zip(sizes).zip(settings).filter_map(|(((head, row), size), settings)| {
        let settings = settings.map(|row| row.settings).unwrap_or_default();
        let members = size.map_or(0, |size| size.members);
        Some(ListedRoom { row: row?, settings, members, messages: head.ordinal, head: head.head, at: head.at })
    });
    Ok(rooms.collect())
}
