//! Infers what lost events did from the rows that they left. A row's stamp is the seq of the event that wrote it.

use std::collections::{BTreeMap, BTreeSet};

use schema::event::Member;
use schema::record::{
    Channel, Key, LastRemoval, MemberRow, RoomAccessRow, RoomEncryption, RoomFloor, RoomListEntry, RoomRow, RoomSize, RoomTombstone,
    SettingsRow, Table,
};
use schema::{EventBody, Role, RoomId, RoomKind, UserId};
use store::records::decode;
use store::recovery::creation;
use store::{Error, Records, RecordsExt, Row};
use uuid::Uuid;

use super::{PAGE_ROWS, Repair, Scan, StoredRoom, read_each};

/// Up to this many users, all pairs are tried to find those of a direct room.
const PAIRED_USERS_MAX: usize = 2_000;

#[derive(Default)]
pub struct Effects {
    /// By seq. Entries for events that are not lost have no meaning.
    pub bodies: BTreeMap<u64, EventBody>,
    /// Members according to history, whose removal an earlier repair may have replaced. Their rows must not be restored.
    pub uncertain_members: Vec<UserId>,
    /// The rows that show when the members last changed, but not how.
    pub member_changes: Vec<Row>,
    /// Some members count as removed only because their rows are absent.
    pub has_inferred_removals: bool,
}

impl Effects {
    /// `None` if nothing is left of a direct room. Its users can then create it again.
    pub async fn find(repair: Repair<'_>, scan: &Scan, lost: &BTreeSet<u64>) -> Result<Option<Self>, Error> {
        let room = repair.room;
        let mut effects = Self::default();
        if lost.is_empty() && scan.last_placeholder == 0 {
            return Ok(Some(effects));
        }
        let rows = room.partition(MemberRow::key_of(room.id, UserId::default())).await?;
        let members = rows.iter().map(decode).collect::<Result<Vec<MemberRow>, Error>>()?;
        effects.bodies.extend(scan.deletions.iter().map(|(seq, target)| (*seq, EventBody::Delete { target: *target, reason: None })));
        effects.read_settings(room, scan).await?;
        effects.read_members(repair, scan, &members, lost).await?;
        if lost.contains(&1) {
            let Some(created) = created(repair, scan, &members).await? else { return Ok(None) };
            effects.bodies.insert(1, created);
        }
        Ok(Some(effects))
    }

    async fn read_settings(&mut self, room: StoredRoom<'_>, scan: &Scan) -> Result<(), Error> {
        let StoredRoom { records, id, .. } = room;
        let mut workspace = scan.state.get::<SettingsRow>(&SettingsRow::key_of(id)).and_then(|row| row.settings.workspace);
        if let Some((row, seq)) = records.fetch::<SettingsRow>(SettingsRow::key_of(id)).await? {
            workspace = row.settings.workspace;
            self.bodies.insert(seq, EventBody::Settings(row.settings));
        }
        if let Some(workspace) = workspace
            && let Some((row, seq)) = records.fetch::<Channel>(Channel::key_of(workspace, id)).await?
        {
            self.bodies.insert(seq, EventBody::Settings(row.settings));
        }
        for row in room.partition(RoomRow::key_of(id)).await? {
            let body = if row.key == RoomTombstone::key_of(id) {
                EventBody::RoomDeleted { workspace: workspace.unwrap_or(id) }
            } else if row.key == RoomEncryption::key_of(id) {
                EventBody::EncryptionEnabled {}
            } else if row.key == RoomAccessRow::key_of(id) {
                EventBody::AccessChanged(decode::<RoomAccessRow>(&row)?.access)
            } else if row.key == RoomFloor::key_of(id) {
                let RoomFloor { through, ordinal, .. } = decode(&row)?;
                EventBody::HistoryDropped { after: scan.state.floor(id), through, ordinal }
            } else {
                continue;
            };
            self.bodies.insert(row.stamp, body);
        }
        Ok(())
    }

    /// It must run last, because a removal leaves no stamp and so takes a seq that has no other effect.
    async fn read_members(&mut self, repair: Repair<'_>, scan: &Scan, stored: &[MemberRow], lost: &BTreeSet<u64>) -> Result<(), Error> {
        let room = repair.room;
        let change = |user, role| EventBody::Member { user, role, members: stored.len() as u32, previous: None };
        self.bodies.extend(stored.iter().map(|row| (row.seq, change(row.user, Some(row.role)))));
        let stored_users: BTreeSet<UserId> = stored.iter().map(|row| row.user).collect();
        let expected = scan.state.members();
        let keys: Vec<Key> = expected.iter().map(|member| RoomListEntry::key_of(member.user, room.id)).collect();
        let entries = read_each(room.records, &keys).await?;
        let mut absent = Vec::new();
        for (member, entry) in expected.into_iter().zip(entries) {
            match entry.as_ref().map(decode::<RoomListEntry>).transpose()? {
                Some(entry) => _ = self.bodies.insert(entry.seq, change(entry.user, Some(entry.role))),
                None if !stored_users.contains(&member.user) => absent.push(member),
                None => {}
            }
        }
        let changes = read_each(room.records, &[LastRemoval::key_of(room.id), RoomSize::key_of(room.id)]).await?;
        self.member_changes = changes.into_iter().flatten().collect();
        let last_change = self.member_changes.iter().map(|row| row.stamp).max().unwrap_or(0);
        absent.retain(|member| member.seq < last_change);
        self.has_inferred_removals = absent.iter().any(|member| lost.range(member.seq + 1..=last_change).next().is_some());
        if self.has_inferred_removals && last_change > repair.end.seq {
            return Err(Error::Unusable("the room's members changed during the repair; run the command again".into()));
        }
        // The member who joined last has the fewest seqs to choose from.
        absent.sort_by_key(|member| std::cmp::Reverse(member.seq));
        for member in absent {
            match lost.range(member.seq + 1..=last_change).rfind(|seq| !self.bodies.contains_key(seq)) {
                Some(seq) => _ = self.bodies.insert(*seq, change(member.user, None)),
                None if scan.last_placeholder > member.seq => self.uncertain_members.push(member.user),
                None => {}
            }
        }
        Ok(())
    }
}

/// The body of a lost first event. The room's authors become its members only if no row says more.
async fn created(repair: Repair<'_>, scan: &Scan, stored: &[MemberRow]) -> Result<Option<EventBody>, Error> {
    let StoredRoom { records, id, .. } = repair.room;
    let row = records.fetch::<RoomRow>(RoomRow::key_of(id)).await?.map(|(row, _)| row);
    let mut pair = row.as_ref().and_then(|row| row.pair);
    if row.is_none() && id.is_direct() {
        let authors = scan.first_authors.iter().map(|event| event.user);
        let known: Vec<UserId> = stored.iter().map(|row| row.user).chain(authors).chain(repair.known_user).collect();
        pair = find_pair(id, &known, &[]);
        if pair.is_none() {
            pair = find_pair(id, &known, &all_users(records).await?);
        }
        if pair.is_none() && scan.last.seq == 0 && repair.room.head().await?.is_none() {
            return Ok(None);
        }
    }
    if let Some(pair) = pair {
        let mut members = [pair.0, pair.1].map(|user| Member { user, role: Role::Owner }).to_vec();
        members.dedup();
        return Ok(Some(EventBody::Created { kind: RoomKind::Direct, settings: Default::default(), members }));
    }
    let EventBody::Created { mut settings, mut members, .. } = creation(id, &scan.first_authors, &[]) else {
        unreachable!("a creation has this body")
    };
    if let Some((row, _)) = records.fetch::<SettingsRow>(SettingsRow::key_of(id)).await? {
        settings = row.settings;
    }
    if row.is_some() || !stored.is_empty() {
        members = stored.iter().filter(|row| row.seq == 1).map(|row| Member { user: row.user, role: row.role }).collect();
    }
    let likely_kind = if settings.workspace.is_some() { RoomKind::Channel } else { RoomKind::Group };
    Ok(Some(EventBody::Created { kind: row.map_or(likely_kind, |row| row.kind), settings, members }))
}

fn find_pair(room: RoomId, known: &[UserId], users: &[UserId]) -> Option<(UserId, UserId)> {
    let others = if users.len() <= PAIRED_USERS_MAX { users } else { &[] };
    let peer_of = |user: UserId| known.iter().chain(users).copied().find(|peer| RoomId::direct(user, *peer) == room);
    known.iter().chain(others).find_map(|user| Some((*user, peer_of(*user)?)))
}

async fn all_users(records: &dyn Records) -> Result<Vec<UserId>, Error> {
    let mut users = Vec::new();
    let mut after = Key::new(Table::Users, &[], &[]);
    loop {
        let mut page = records.partitions(after, PAGE_ROWS).await?;
        users.extend(page.iter().filter_map(|key| Uuid::from_slice(&key.partition).ok()).map(UserId));
        let Some(last) = page.pop() else { return Ok(users) };
        after = last;
    }
}
