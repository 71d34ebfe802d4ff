//! The members who asked for a room's ordinary messages, so that a post costs nothing for the others.
//!
//! A preference change indexes the user's rooms after storing the account, and a join reads the account after its commit. One of the
//! two therefore sees the other.

use futures_util::future::try_join_all;
use schema::content::Thread;
use schema::error::RequestError;
use schema::record::{NotifyAccount, Record, RoomWatcher};
use schema::rest::NotifyLevel;
use schema::{RoomId, RoomKind, UserId};
use store::memory::Bounds;
use store::{Error, Range, Write};
use uuid::Uuid;

use super::decide::{reaches_room, room_level};
use super::{Notifier, keywords};
use crate::platform::cache::Source;
use crate::platform::rows;
use crate::{Host, now_ms};

const PAGE: usize = 200;
const CONCURRENT_ROOMS: usize = 32;

#[derive(Clone)]
pub struct Watcher {
    pub user: UserId,
    kind: RoomKind,
    all: bool,
    keywords: Vec<String>,
    threads: Vec<u64>,
}

impl Watcher {
    fn of(account: &NotifyAccount, room: RoomId, kind: RoomKind) -> Option<Self> {
        let preferences = &account.preferences;
        // Levels only cause pushes, but a keyword match is also recorded in the inbox.
        let has_device = !account.devices.is_empty();
        let all = has_device && room_level(preferences, room, kind) == Ok(NotifyLevel::All);
        let threads = preferences.threads.iter().filter(|own| has_device && own.room == room && own.level == NotifyLevel::All);
        let threads: Vec<u64> = threads.map(|own| own.root).collect();
        let wants_any = all || !threads.is_empty() || !preferences.keywords.is_empty();
        let is_watching = wants_any && kind != RoomKind::Workspace;
        is_watching.then(|| Self { user: account.user, kind, all, keywords: preferences.keywords.clone(), threads })
    }

    pub fn wants(&self, thread: Option<Thread>, searchable: &str) -> bool {
        (self.all && reaches_room(thread, self.kind))
            || thread.is_some_and(|thread| self.threads.contains(&thread.root))
            || self.has_keyword_in(searchable)
    }

    pub fn has_keyword_in(&self, searchable: &str) -> bool {
        keywords::any_in(&self.keywords, searchable)
    }
}

pub(crate) struct Watchers;

impl Source for Watchers {
    type Value = Vec<Watcher>;
    const TOPIC: &'static str = "notify.watchers";
    const BOUNDS: Bounds = Bounds { bytes_min: 8 << 20, ..Bounds::up_to(256 << 20) };
    /// A new watcher is added to the entry, and an erasure evicts it. One who has stopped watching stays, which costs only a decision not to notify.
    const RELOAD_AFTER_MS: u64 = 6 * 3_600_000;
    const IN_USE_MS: u64 = 60_000;
    const SERVES_OLD: bool = false;

    fn heap_bytes(watchers: &Vec<Watcher>) -> usize {
        let keywords = watchers.iter().flat_map(|watcher| &watcher.keywords);
        size_of_val(&watchers[..]) + keywords.map(|keyword| size_of::<String>() + keyword.len()).sum::<usize>()
    }

    fn has_data_of(watchers: &Vec<Watcher>, user: UserId) -> bool {
        watchers.iter().any(|watcher| watcher.user == user)
    }

    async fn load(&self, host: &Host, room: Uuid) -> Result<Vec<Watcher>, RequestError> {
        let room = RoomId(room);
        let range = Range::all(RoomWatcher { room, user: UserId::default() }.key(), PAGE);
        let users: Vec<UserId> = rows::list_all::<RoomWatcher>(host, range).await?.iter().map(|row| row.user).collect();
        watchers_among(host, room, &users).await
    }

    async fn load_parts(&self, host: &Host, room: Uuid, old: &Vec<Watcher>, users: &[Uuid]) -> Result<Vec<Watcher>, RequestError> {
        let users: Vec<UserId> = users.iter().copied().map(UserId).collect();
        let mut watchers = watchers_among(host, RoomId(room), &users).await?;
        watchers.extend(old.iter().filter(|watcher| !users.contains(&watcher.user)).cloned());
        Ok(watchers)
    }
}

async fn watchers_among(host: &Host, room: RoomId, users: &[UserId]) -> Result<Vec<Watcher>, RequestError> {
    let mut watchers = Vec::new();
    for users in users.chunks(PAGE) {
        let Some(view) = host.room(room).await? else { break };
        let keys = users.iter().copied().map(NotifyAccount::key_of).collect();
        let (accounts, are_members) = tokio::try_join!(rows::get_all::<NotifyAccount>(host, keys), host.are_members(room, users))?;
        let members = accounts.into_iter().zip(are_members).filter_map(|(account, is_member)| account.filter(|_| is_member));
        watchers.extend(members.filter_map(|account| Watcher::of(&account, room, view.kind)));
    }
    Ok(watchers)
}

impl Notifier {
    /// Whether the cache shows that the room has no watchers. It never reads the store.
    pub(super) fn is_known_unwatched(&self, room: RoomId) -> bool {
        self.watchers.peek(room.0, now_ms()).is_some_and(|watchers| watchers.is_empty())
    }

    /// Brings the index up to date after a change of the account that concerns one room, or all.
    pub(super) async fn index_account(&self, account: &NotifyAccount, only: Option<RoomId>) -> Result<(), Error> {
        if account.devices.is_empty() && account.preferences.keywords.is_empty() {
            return Ok(());
        }
        let rooms = match only {
            Some(room) => vec![room],
            None => self.host.joined_rooms(account.user).await?,
        };
        for chunk in rooms.chunks(CONCURRENT_ROOMS) {
            let writes: Vec<_> = chunk.iter().map(|room| self.index_room(*room, std::slice::from_ref(account))).collect();
            try_join_all(writes).await?;
        }
        self.host.records().sync().await
    }

    /// Releases before 0.4 indexed only users with a device. This adds the missing rows of any other user who has keywords.
    pub(super) async fn index_earlier_keywords(&self, account: &NotifyAccount) -> Result<(), RequestError> {
        let user = account.user;
        if !account.devices.is_empty() || account.preferences.keywords.is_empty() || self.keywords_checked.get(&user).is_some() {
            return Ok(());
        }
        for rooms in self.host.joined_rooms(user).await?.chunks(CONCURRENT_ROOMS) {
            let keys = rooms.iter().map(|&room| RoomWatcher { room, user }.key()).collect();
            let stored = rows::get_all::<RoomWatcher>(&self.host, keys).await?;
            let mut writes = Vec::new();
            for (room, row) in rooms.iter().zip(stored) {
                if row.is_none() {
                    writes.push(self.index_room(*room, std::slice::from_ref(account)));
                }
            }
            try_join_all(writes).await?;
        }
        self.keywords_checked.insert(user, ());
        Ok(())
    }

    pub(super) async fn index_members(&self, room: RoomId, joined: &[UserId]) -> Result<(), Error> {
        for users in joined.chunks(PAGE) {
            let accounts: Vec<NotifyAccount> = self.accounts(users).await?.into_iter().flatten().collect();
            if !accounts.is_empty() {
                self.index_room(room, &accounts).await?;
            }
        }
        Ok(())
    }

    async fn index_room(&self, room: RoomId, accounts: &[NotifyAccount]) -> Result<(), Error> {
        let Some(view) = self.host.room(room).await? else { return Ok(()) };
        let users: Vec<Uuid> =
            accounts.iter().filter_map(|account| Watcher::of(account, room, view.kind)).map(|watcher| watcher.user.0).collect();
        if !users.is_empty() {
            let writes: Vec<Write> = users.iter().map(|user| Write::put(&RoomWatcher { room, user: UserId(*user) }, now_ms())).collect();
            self.host.records().put_many(writes).await?;
            self.watchers.invalidate_parts(room.0, &users);
        }
        Ok(())
    }
}
