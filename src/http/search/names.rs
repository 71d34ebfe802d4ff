//! Finds users and rooms by name, as search results and for the `from:` and `in:` filters.

use features::search::{Query, normalize};
use schema::rest::{Profile, SearchRoom};
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, UserId, limits};

use crate::auth::{Identity, UserOrder, UserQuery, check_username, profile_of};
use crate::http::{Http, Problem, directory};

/// Users that one display name in a filter can stand for.
const NAMESAKES_MAX: usize = 10;
/// No name is longer.
const TEXT_BYTES_MAX: usize = limits::NAME_CHARS_MAX * size_of::<char>();

/// Names as one caller sees them.
pub struct Names<'a> {
    http: &'a Http,
    caller: Identity,
    own_rooms: Vec<RoomState>,
}

impl<'a> Names<'a> {
    pub async fn of(http: &'a Http, caller: Identity) -> Result<Self, Problem> {
        Ok(Self { http, caller, own_rooms: http.0.node.rooms(caller.user).await? })
    }

    pub async fn find_users(&self, text: &str, limit: usize) -> Result<Vec<Profile>, Problem> {
        let text = text.trim_start_matches('@').to_owned();
        if text.len() > TEXT_BYTES_MAX || normalize(&text).trim().is_empty() {
            return Ok(Vec::new());
        }
        let among = directory::visible_users(self.http, self.caller, None).await?;
        let users = self.http.0.auth.search(UserQuery { text, among, order: UserOrder::Relevance, limit }).await?;
        Ok(users.into_iter().map(profile_of).collect())
    }

    /// The caller's groups and channels, and channels that the caller may join. Matches in the name come before those in the topic.
    pub async fn find_rooms(&self, text: &str, limit: usize) -> Result<Vec<SearchRoom>, Problem> {
        let mut rooms = Vec::new();
        for own in &self.own_rooms {
            match own.kind {
                RoomKind::Workspace => rooms.extend(self.joinable(own.room).await?),
                RoomKind::Direct => {}
                kind => rooms.push(SearchRoom { room: own.room, kind, settings: own.settings.clone(), joined: true }),
            }
        }
        let prefixes: Vec<String> = normalize(text).split_ascii_whitespace().map(|token| format!(" {token}")).collect();
        let matches = |text: &str| {
            let tokens = normalize(text);
            !prefixes.is_empty() && prefixes.iter().all(|prefix| tokens.contains(prefix.as_str()))
        };
        rooms.retain(|room| matches(&format!("{} {}", room.settings.name, room.settings.topic)));
        rooms.sort_by_cached_key(|room| (!matches(&room.settings.name), !room.joined, room.settings.name.len(), room.room));
        rooms.truncate(limit);
        Ok(rooms)
    }

    async fn joinable(&self, workspace: RoomId) -> Result<Vec<SearchRoom>, Problem> {
        let (mut rooms, mut after) = (Vec::new(), None);
        loop {
            let page = match self.http.0.node.channels(self.caller.user, workspace, after, limits::PAGE_MAX).await {
                Err(ErrorCode::NotFound | ErrorCode::Forbidden) => Vec::new(),
                page => page?,
            };
            after = page.get(limits::PAGE_MAX - 1).map(|channel| channel.room);
            for channel in page.into_iter().filter(|channel| !channel.joined) {
                rooms.push(SearchRoom { room: channel.room, kind: RoomKind::Channel, settings: channel.settings, joined: false });
            }
            if after.is_none() {
                return Ok(rooms);
            }
        }
    }

    /// The user that `me`, an id or a username means.
    async fn exact_user(&self, name: &str) -> Result<Option<UserId>, Problem> {
        let name = name.trim_matches(['<', '@', '>']);
        if name.eq_ignore_ascii_case("me") {
            return Ok(Some(self.caller.user));
        }
        if check_username(name).is_err() {
            return Ok(name.parse().ok());
        }
        Ok(self.http.0.auth.user_named(name).await?.map(|user| user.id))
    }

    /// A name that is no username stands for the users whose display name has its words.
    pub async fn users(&self, names: &[String]) -> Result<Vec<UserId>, Problem> {
        let mut users = Vec::new();
        for name in names {
            if let Some(user) = self.exact_user(name).await? {
                users.push(user);
                continue;
            }
            let found = self.find_users(name, NAMESAKES_MAX).await?;
            users.extend(found.iter().filter(|user| normalize(&user.display).contains(&normalize(name))).map(|user| user.id));
        }
        Ok(users)
    }

    /// The caller's conversations with one of these names or ids; all of them without names. A user's name means the direct room,
    /// and a workspace's id its channels.
    pub async fn rooms(&self, names: &[String]) -> Result<Vec<RoomState>, Problem> {
        let mut user_names = names.to_vec();
        user_names.retain(|name| !name.starts_with('#'));
        let peers = self.users(&user_names).await?;
        let is_named = |room: &RoomState, name: &str| match name.trim_matches(['<', '#', '>']).parse::<RoomId>() {
            Ok(id) => room.room == id || room.settings.workspace == Some(id),
            Err(_) => !name.starts_with('@') && !room.settings.name.is_empty() && normalize(name) == normalize(&room.settings.name),
        };
        let rooms = self.own_rooms.iter().filter(|room| room.kind != RoomKind::Workspace).filter(|room| {
            names.is_empty() || room.peer.is_some_and(|peer| peers.contains(&peer)) || names.iter().any(|name| is_named(room, name))
        });
        Ok(rooms.cloned().collect())
    }

    /// Makes `@username` find mentions of that user.
    pub async fn resolve_mentions(&self, query: &mut Query) -> Result<(), Problem> {
        for word in &query.words {
            if word.starts_with('@')
                && let Some(user) = self.exact_user(word).await?
                && let Some(phrase) = query.phrases.iter_mut().find(|phrase| phrase.tokens.join(" ") == normalize(word).trim())
            {
                phrase.tokens = vec![format!("<@{user}>")];
            }
        }
        Ok(())
    }
}
