//! Once everything is projected, the stored members, room lists, sizes and heads match the journal.

use std::collections::BTreeMap;

use schema::fold::RoomFold;
use schema::record::{MemberRow, RoomHead, RoomListEntry, RoomSize, SettingsRow};
use schema::{Role, RoomId, UserId};
use store::{Range, RecordsExt};

use super::{Check, Violation, violation};
use crate::sim::oracle::Oracle;
use crate::support::TestReader;

pub const NAME: &str = "lists";

/// A room's projected rows.
#[derive(Debug)]
pub struct Stored {
    members: BTreeMap<UserId, Role>,
    listed: BTreeMap<UserId, Role>,
    size: u32,
    head: (u64, u64),
    settings: Option<schema::RoomSettings>,
}

pub async fn read(TestReader { env, reader, .. }: TestReader, room: RoomId, users: Vec<UserId>) -> Result<Stored, Violation> {
    let failed = |error: store::Error| Violation { invariant: NAME, details: error.to_string() };
    let rows = env.records.list::<MemberRow>(Range::all(MemberRow::key_of(room, UserId::default()), 100)).await.map_err(failed)?;
    let mut listed = BTreeMap::new();
    for user in users {
        if let Some((row, _)) = env.records.fetch::<RoomListEntry>(RoomListEntry::key_of(user, room)).await.map_err(failed)? {
            listed.insert(user, row.role);
        }
    }
    let size = env.records.fetch::<RoomSize>(RoomSize::key_of(room)).await.map_err(failed)?;
    let head = env.records.fetch::<RoomHead>(RoomHead::key_of(reader.slot(room), room)).await.map_err(failed)?;
    let settings = env.records.fetch::<SettingsRow>(SettingsRow::key_of(room)).await.map_err(failed)?;
    Ok(Stored {
        members: rows.into_iter().map(|(row, _)| (row.user, row.role)).collect(),
        listed,
        size: size.map_or(0, |(row, _)| row.members),
        head: head.map_or((0, 0), |(row, _)| (row.head, row.ordinal)),
        settings: settings.map(|(row, _)| row.settings),
    })
}

pub fn check(oracle: &Oracle, room: RoomId, stored: &Stored) -> Check {
    let fold = RoomFold::of(room, oracle.rooms[&room].iter().map(|event| &**event));
    let members: BTreeMap<UserId, Role> = fold.members.iter().filter_map(|(user, role)| role.map(|role| (*user, role))).collect();
    let same = stored.members == members
        && stored.listed == members
        && stored.size as usize == members.len()
        && stored.head == (fold.head, fold.ordinal)
        && stored.settings == fold.settings;
    if same { Ok(()) } else { violation(NAME, format!("{room} folds to {members:?}, head {}, and the store has {stored:?}", fold.head)) }
}
