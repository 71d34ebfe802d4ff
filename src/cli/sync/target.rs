//! Works out which server and room the arguments mean.

use anyhow::{Context, bail};
use schema::rest::Rooms;
use schema::{RoomId, RoomKind};
use url::Url;

/// Returns the server's base URL, if one was given, and the room's id or name.
pub fn parse(room: &str, url: Option<&str>) -> anyhow::Result<(Option<String>, String)> {
    let mut server = url;
    let mut room = room.trim();
    if room.starts_with("http://") || room.starts_with("https://") {
        let (base, rest) = room.rsplit_once("/r/").context("ROOM is not a room's address; open the room in the browser and copy it")?;
        (server, room) = (server.or(Some(base)), rest.split(['/', '?', '#']).next().unwrap_or(rest));
    }
    Ok((server.map(base_url).transpose()?, room.to_owned()))
}

fn base_url(text: &str) -> anyhow::Result<String> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.with_context(|| format!("{text:?} is not a URL such as https://chat.example.org"))?;
    Ok(format!("{}{}", url.origin().ascii_serialization(), url.path().trim_end_matches('/')))
}

/// Among rooms of the same name, the one that the directory is already synced with wins.
pub(crate) fn find_room(rooms: &Rooms, wanted: &str, bound: Option<RoomId>) -> anyhow::Result<RoomId> {
    let fold = |name: &str| name.trim_start_matches('#').to_lowercase();
    let id = wanted.parse::<RoomId>().ok();
    let name = fold(wanted);
    let candidates = rooms.rooms.iter().filter(|room| room.kind != RoomKind::Workspace);
    let found = candidates.filter(|room| id == Some(room.room) || (!name.is_empty() && fold(&room.settings.name) == name));
    let found: Vec<RoomId> = found.map(|room| room.room).collect();
    match (found.as_slice(), bound) {
        ([], _) => bail!("you are not a member of a channel, group or direct room {wanted:?}"),
        ([room], _) => Ok(*room),
        (_, Some(room)) if found.contains(&room) => Ok(room),
        _ => bail!("{} of your rooms are named {wanted:?}; pass the room's address from the browser instead", found.len()),
    }
}
