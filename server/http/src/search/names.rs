//! Finds users and rooms by name, as search results and for filters.

use std::collections::HashSet;
use std::slice::from_ref;
use std::sync::Arc;

use features::search::{Condition, Expression, Filter, PublicChannel, Search, normalize};
use hubbub_auth::{Identity, check_username, profile_of};
use schema::rest::{Profile, SearchRoom};
use schema::server::RoomState;
use schema::{RoomId, RoomKind, UserId, limits};
use tokio::sync::OnceCell;

use crate::{Http, Problem, directory};

/// Users that one display name in a filter can stand for.
const NAMESAKES_MAX: usize = 10;
/// No name is longer.
const TEXT_BYTES_MAX: usize = limits::NAME_CHARS_MAX * size_of::<char>();

/// Names as one caller sees them. The caller's rooms and the public channels are loaded only if a name needs them.
pub struct Names<'a> {
    http: &'a Http,
    caller: Identity,
    search: Option<&'a Search>,
    own_rooms: OnceCell<Vec<RoomState>>,
    public: OnceCell<Public>,
}

/// The public channels of the workspaces in which the caller is not a guest.
struct Public {
    by_workspace: Vec<(RoomId, Arc<Vec<PublicChannel>>)>,
    joined: HashSet<RoomId>,
}

impl Public {
    /// Each with its workspace.
    fn unjoined(&self) -> impl Iterator<Item = (RoomId, &PublicChannel)> {
        let all = self.by_workspace.iter().flat_map(|(workspace, channels)| channels.iter().map(move |channel| (*workspace, channel)));
        all.filter(|(_, channel)| !self.joined.contains(&channel.room))
    }
}

/// What a room filter names.
enum RoomName {
    /// A room, or a workspace's channels.
    Id(RoomId),
    Normalized(String),
}

impl RoomName {
    fn parse_all(names: &[String]) -> Vec<Self> {
        let parse = |name: &String| match name.trim_matches(['<', '#', '>']).parse() {
            Ok(id) => Some(Self::Id(id)),
            Err(_) => (!name.starts_with('@')).then(|| Self::Normalized(normalize(name))),
        };
        names.iter().filter_map(parse).collect()
    }

    fn matches(&self, room: RoomId, workspace: Option<RoomId>, has_name: impl FnOnce(&str) -> bool) -> bool {
        match self {
            Self::Id(id) => room == *id || workspace == Some(*id),
            Self::Normalized(name) => has_name(name),
        }
    }
}

impl<'a> Names<'a> {
    pub fn new(http: &'a Http, caller: Identity) -> Self {
        Self { http, caller, search: None, own_rooms: OnceCell::new(), public: OnceCell::new() }
    }

    /// Makes names also stand for public channels that the caller has not joined.
    pub fn with_channels(self, search: &'a Search) -> Self {
        Self { search: Some(search), ..self }
    }

    async fn own_rooms(&self) -> Result<&Vec<RoomState>, Problem> {
        Ok(self.own_rooms.get_or_try_init(|| Box::pin(self.http.0.node.listed_rooms(self.caller.user))).await?)
    }

    /// The rooms, if each name is the ID of one of the caller's conversations. It reads no other room.
    async fn own_rooms_by_id(&self, names: &[String]) -> Result<Option<Vec<RoomState>>, Problem> {
        let ids: Option<HashSet<RoomId>> = names.iter().map(|name| name.trim_matches(['<', '#', '>']).parse().ok()).collect();
        let Some(ids) = ids.filter(|ids| !ids.is_empty()) else { return Ok(None) };
        let mut rooms: Vec<RoomState> = match self.own_rooms.get() {
            Some(own) => own.iter().filter(|own| ids.contains(&own.room)).cloned().collect(),
            None => Box::pin(self.http.0.node.listed_rooms_among(self.caller.user, ids.iter().copied().collect())).await?,
        };
        rooms.retain(|room| room.kind != RoomKind::Workspace);
        Ok((rooms.len() == ids.len()).then_some(rooms))
    }

    async fn public(&self) -> Result<&Public, Problem> {
        self.public.get_or_try_init(|| Box::pin(self.load_public())).await
    }

    async fn load_public(&self) -> Result<Public, Problem> {
        let own_rooms = self.own_rooms().await?;
        let mut by_workspace = Vec::new();
        for own in own_rooms {
            if let Some(search) = self.search.filter(|_| own.kind == RoomKind::Workspace) {
                by_workspace.push((own.room, search.public_channels(self.caller.user, own.room).await?));
            }
        }
        Ok(Public { by_workspace, joined: own_rooms.iter().map(|own| own.room).collect() })
    }

    pub async fn find_users(&self, text: &str, limit: usize) -> Result<Vec<Profile>, Problem> {
        let text = text.trim_start_matches('@').to_owned();
        if text.len() > TEXT_BYTES_MAX || normalize(&text).trim().is_empty() {
            return Ok(Vec::new());
        }
        let users = Box::pin(directory::search(self.http, self.caller, None, &text, limit)).await?;
        Ok(users.into_iter().map(profile_of).collect())
    }

    /// The caller's groups and channels, and channels that the caller may join. Matches in the name come before those in the topic.
    pub(crate) async fn find_rooms(&self, text: &str, limit: usize) -> Result<Vec<SearchRoom>, Problem> {
        let prefixes: Vec<String> = normalize(text).split_ascii_whitespace().map(|token| format!(" {token}")).collect();
        let matches = |normalized: &str| !prefixes.is_empty() && prefixes.iter().all(|prefix| normalized.contains(prefix.as_str()));
        let unjoined = self.public().await?.unjoined().map(|(_, channel)| channel);
        let mut candidates: Vec<&PublicChannel> = unjoined.filter(|channel| matches(&channel.text)).collect();
        candidates.sort_by_cached_key(|channel| (!matches(&channel.name), channel.name.len(), channel.room));
        candidates.truncate(limit);
        let mut rooms = Vec::new();
        for PublicChannel { room, .. } in candidates {
            if let Some(search) = self.search
                && let Some(settings) = Box::pin(search.public_settings(*room)).await?
            {
                rooms.push(SearchRoom { room: *room, kind: RoomKind::Channel, settings, joined: false });
            }
        }
        for own in self.own_rooms().await? {
            match own.kind {
                RoomKind::Workspace | RoomKind::Direct => {}
                kind => rooms.push(SearchRoom { room: own.room, kind, settings: own.settings.clone(), joined: true }),
            }
        }
        rooms.retain(|room| matches(&normalize(&format!("{} {}", room.settings.name, room.settings.topic))));
        rooms.sort_by_cached_key(|room| (!matches(&normalize(&room.settings.name)), !room.joined, room.settings.name.len(), room.room));
        rooms.truncate(limit);
        Ok(rooms)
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
        Ok(self.http.0.auth.accounts.user_named(name).await?.map(|user| user.id))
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
        if let Some(rooms) = self.own_rooms_by_id(names).await? {
            return Ok(rooms);
        }
        let mut user_names = names.to_vec();
        user_names.retain(|name| !name.starts_with('#'));
        let peers = self.users(&user_names).await?;
        let room_names = RoomName::parse_all(names);
        let rooms = self.own_rooms().await?.iter().filter(|room| room.kind != RoomKind::Workspace).filter(|room| {
            let has_name = |name: &str| !room.settings.name.is_empty() && normalize(&room.settings.name) == name;
            names.is_empty()
                || room.peer.is_some_and(|peer| peers.contains(&peer))
                || room_names.iter().any(|name| name.matches(room.room, room.settings.workspace, has_name))
        });
        Ok(rooms.cloned().collect())
    }

    /// Like [`Self::rooms`], among the public channels that the caller has not joined.
    pub(crate) async fn unjoined_rooms(&self, names: &[String]) -> Result<Vec<RoomId>, Problem> {
        if self.own_rooms_by_id(names).await?.is_some() {
            return Ok(Vec::new());
        }
        let room_names = RoomName::parse_all(names);
        let mut rooms = Vec::new();
        for (workspace, channel) in self.public().await?.unjoined() {
            if names.is_empty() || room_names.iter().any(|name| name.matches(channel.room, Some(workspace), |name| channel.name == name)) {
                rooms.push(channel.room);
            }
        }
        Ok(rooms)
    }

    /// Resolves the filters about users and rooms in the query's clauses, and makes `@username` find mentions of that user.
    pub async fn resolve(&self, query: &mut Expression) -> Result<(), Problem> {
        for clause in &mut query.clauses {
            for term in clause {
                if term.text.starts_with('@')
                    && let Some(user) = self.exact_user(&term.text).await?
                {
                    term.set_mention(user.0);
                }
            }
        }
        for filter in query.filters_mut() {
            *filter = Filter::Resolved(match &*filter {
                Filter::From(name) => Condition::Authors(self.users(from_ref(name)).await?.iter().map(|user| user.0).collect()),
                Filter::To(name) => {
                    let own = self.own_rooms().await?;
                    let users = self.users(from_ref(name)).await?;
                    Condition::any(users.into_iter().map(|user| self.addressed_to(own, user)))
                }
                Filter::In(name) => {
                    let own = self.rooms(from_ref(name)).await?;
                    let other = self.unjoined_rooms(from_ref(name)).await?;
                    Condition::Rooms(own.iter().map(|own| own.room).chain(other).map(|room| room.0).collect())
                }
                Filter::Direct => in_rooms(self.own_rooms().await?, |room| matches!(room.kind, RoomKind::Direct | RoomKind::Group)),
                Filter::Joined => in_rooms(self.own_rooms().await?, |_| true),
                _ => continue,
            });
        }
        Ok(())
    }

    /// Direct messages to the user, and mentions of the user.
    fn addressed_to(&self, own_rooms: &[RoomState], user: UserId) -> Condition {
        let direct = in_rooms(own_rooms, |room| room.peer.is_some_and(|peer| peer == user || user == self.caller.user));
        Condition::any([Condition::all([direct, Condition::Authors(vec![user.0]).negated()]), Condition::mentions(user.0)])
    }
}

fn in_rooms(rooms: &[RoomState], accepts: impl Fn(&RoomState) -> bool) -> Condition {
    Condition::Rooms(rooms.iter().filter(|room| accepts(room)).map(|room| room.room.0).collect())
}
