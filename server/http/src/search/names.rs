//! Finds users and rooms by name, as search results and for filters.

use std::slice::from_ref;

use features::search::{Condition, Expression, Filter, normalize};
use hubbub_auth::{Identity, check_username, profile_of};
use schema::future::boxed;
use schema::rest::{Profile, SearchRoom};
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId, limits};
use tokio::sync::OnceCell;

use crate::{Http, Problem, directory};

/// Users that one display name in a filter can stand for.
const NAMESAKES_MAX: usize = 10;
/// No name is longer.
const TEXT_BYTES_MAX: usize = limits::NAME_CHARS_MAX * size_of::<char>();

/// Names as one caller sees them.
pub struct Names<'a> {
    http: &'a Http,
    caller: Identity,
    own_rooms: Vec<RoomState>,
    unjoined: OnceCell<Vec<SearchRoom>>,
}

impl<'a> Names<'a> {
    pub async fn of(http: &'a Http, caller: Identity) -> Result<Self, Problem> {
        Ok(Self { http, caller, own_rooms: http.0.node.rooms(caller.user).await?, unjoined: OnceCell::new() })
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
        let mut rooms = self.unjoined().await?.clone();
        for own in &self.own_rooms {
            match own.kind {
                RoomKind::Workspace | RoomKind::Direct => {}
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

    /// The other public channels of the workspaces in which the caller is not a guest.
    async fn unjoined(&self) -> Result<&Vec<SearchRoom>, Problem> {
        let list = async {
            let mut rooms = Vec::new();
            for own in &self.own_rooms {
                if own.kind == RoomKind::Workspace {
                    rooms.extend(self.joinable(own.room).await?);
                }
            }
            Ok(rooms)
        };
        self.unjoined.get_or_try_init(|| list).await
    }

    async fn joinable(&self, workspace: RoomId) -> Result<Vec<SearchRoom>, Problem> {
        boxed(async move {
            let mut rooms = Vec::new();
            let mut after = None;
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
        })
        .await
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
        let mut user_names = names.to_vec();
        user_names.retain(|name| !name.starts_with('#'));
        let peers = self.users(&user_names).await?;
        let rooms = self.own_rooms.iter().filter(|room| room.kind != RoomKind::Workspace).filter(|room| {
            names.is_empty()
                || room.peer.is_some_and(|peer| peers.contains(&peer))
                || names.iter().any(|name| is_named(room.room, &room.settings, name))
        });
        Ok(rooms.cloned().collect())
    }

    /// Like [`Self::rooms`], among the public channels that the caller has not joined.
    pub(crate) async fn unjoined_rooms(&self, names: &[String]) -> Result<Vec<RoomId>, Problem> {
        let is_own = |id: RoomId| self.own_rooms.iter().any(|own| own.room == id && own.kind != RoomKind::Workspace);
        if !names.is_empty() && names.iter().all(|name| name.parse().is_ok_and(is_own)) {
            return Ok(Vec::new());
        }
        let rooms = self.unjoined().await?.iter();
        let named = rooms.filter(|room| names.is_empty() || names.iter().any(|name| is_named(room.room, &room.settings, name)));
        Ok(named.map(|room| room.room).collect())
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
                Filter::To(name) => Condition::any(self.users(from_ref(name)).await?.into_iter().map(|user| self.addressed_to(user))),
                Filter::In(name) => {
                    let own = self.rooms(from_ref(name)).await?;
                    let other = self.unjoined_rooms(from_ref(name)).await?;
                    Condition::Rooms(own.iter().map(|own| own.room).chain(other).map(|room| room.0).collect())
                }
                Filter::Direct => self.in_own_rooms(|room| matches!(room.kind, RoomKind::Direct | RoomKind::Group)),
                Filter::Joined => self.in_own_rooms(|_| true),
                _ => continue,
            });
        }
        Ok(())
    }

    fn in_own_rooms(&self, accepts: impl Fn(&RoomState) -> bool) -> Condition {
        Condition::Rooms(self.own_rooms.iter().filter(|room| accepts(room)).map(|room| room.room.0).collect())
    }

    /// Direct messages to the user, and mentions of the user.
    fn addressed_to(&self, user: UserId) -> Condition {
        let direct = self.in_own_rooms(|room| room.peer.is_some_and(|peer| peer == user || user == self.caller.user));
        Condition::any([Condition::all([direct, Condition::Authors(vec![user.0]).negated()]), Condition::mentions(user.0)])
    }
}

fn is_named(room: RoomId, settings: &RoomSettings, name: &str) -> bool {
    match name.trim_matches(['<', '#', '>']).parse::<RoomId>() {
        Ok(id) => room == id || settings.workspace == Some(id),
        Err(_) => !name.starts_with('@') && !settings.name.is_empty() && normalize(name) == normalize(&settings.name),
    }
}
