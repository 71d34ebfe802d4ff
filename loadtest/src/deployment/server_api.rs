//! Creates accounts and rooms with an API key. These accounts have no password, and every request can be repeated.

use anyhow::{Context, Result, bail, ensure};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use schema::{DeviceId, RoomId, UserId};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{CONCURRENT_REQUESTS, RunId};
use crate::client::{Api, Error, Target};
use crate::users::{OnProgress, TestUser};

const MEMBERS_PER_REQUEST: usize = 200;

pub struct ServerApi(Api);

impl ServerApi {
    pub(crate) const SCOPES: &str = "users,tokens,rooms,messages,privacy";

    pub fn new(target: Target, key: &str) -> Self {
        Self(Api::signed_in(target, key))
    }

    /// Tries each scope on an ID that does not exist, so that a run cannot create what it may not remove.
    pub(super) async fn check_scopes(&self) -> Result<()> {
        let id = Uuid::now_v7();
        let requests = [
            (Method::GET, format!("users/{id}"), None),
            (Method::POST, format!("users/{id}/tokens"), Some(json!({}))),
            (Method::GET, format!("rooms/{id}"), None),
            (Method::GET, format!("rooms/{id}/messages?after=0"), None),
            (Method::DELETE, format!("users/{id}"), None),
        ];
        for (method, path, body) in requests {
            match self.call(method, &path, body).await {
                Err(Error::Problem(problem)) if problem.status == 404 => {}
                Err(error) => {
                    bail!("the API key does not work ({error}); create one with `hubbub apikey create load --scopes {}`", Self::SCOPES)
                }
                Ok(_) => {}
            }
        }
        Ok(())
    }

    /// `path` is relative to `/v1/server/`.
    pub async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value, Error> {
        self.0.call_with_retries(method, &format!("/v1/server/{path}"), body).await
    }

    pub(super) async fn create_user(&self, name: &str) -> Result<TestUser> {
        let device = DeviceId(Uuid::now_v7());
        let user = self.call(Method::POST, "users", Some(json!({ "external_id": name, "display": name }))).await?;
        let id: UserId = serde_json::from_value(user["id"].clone())?;
        let tokens = self.call(Method::POST, &format!("users/{id}/tokens"), Some(json!({ "device": device, "refresh": true }))).await?;
        Ok(TestUser { name: name.to_owned(), device, tokens: serde_json::from_value(tokens)? })
    }

    /// Creates a group for each list of indexes into `users`, owned by the first. Returns each room with its head.
    /// The rooms are numbered from `first_number`.
    pub async fn create_rooms(
        &self,
        run: RunId,
        first_number: u32,
        users: &[TestUser],
        rooms: &[Vec<usize>],
        has_viewers: bool,
        on_progress: OnProgress<'_>,
    ) -> Result<Vec<(RoomId, u64)>> {
        let created = stream::iter(0..rooms.len() as u32).map(|number| async move {
            let members: Vec<_> = rooms[number as usize].iter().map(|index| users[*index].tokens.user).collect();
            let room = self.create_room(&run.name(first_number + number), &members, has_viewers).await;
            room.inspect(|_| on_progress(number + 1)).with_context(|| format!("cannot create room {number}"))
        });
        created.buffered(CONCURRENT_REQUESTS).try_collect().await
    }

    async fn create_room(&self, name: &str, members: &[UserId], has_viewers: bool) -> Result<(RoomId, u64)> {
        let id = self.create_group(name, members).await?;
        if has_viewers {
            self.call(Method::PUT, &format!("rooms/{id}/access"), Some(json!({ "viewers": "token" }))).await?;
        }
        self.with_head(id).await
    }

    /// Admits the holders of a viewer token, and returns one that lasts a day.
    pub(crate) async fn open_to_viewers(&self, room: RoomId) -> Result<String> {
        self.call(Method::PUT, &format!("rooms/{room}/access"), Some(json!({ "viewers": "token" }))).await?;
        let mut token = self.call(Method::POST, &format!("rooms/{room}/viewer-tokens"), Some(json!({ "seconds": 86_400 }))).await?;
        Ok(serde_json::from_value(token["token"].take())?)
    }

    /// The first member owns the room.
    pub async fn create_group(&self, name: &str, members: &[UserId]) -> Result<RoomId> {
        let (first, more) = members.split_at(members.len().min(MEMBERS_PER_REQUEST));
        let body = json!({ "external_id": name, "settings": { "name": name }, "owner": first[0], "members": first[1..] });
        let id: RoomId = serde_json::from_value(self.call(Method::POST, "rooms", Some(body)).await?["id"].take())?;
        self.add_members(id, more).await?;
        Ok(id)
    }

    pub async fn add_members(&self, room: RoomId, members: &[UserId]) -> Result<()> {
        for chunk in members.chunks(MEMBERS_PER_REQUEST) {
            let add: Vec<_> = chunk.iter().map(|user| json!({ "user": user })).collect();
            let batch = self.call(Method::POST, &format!("rooms/{room}/members"), Some(json!({ "add": add }))).await?;
            ensure!(batch["failed"] == 0, "the server refused {} members", batch["failed"]);
        }
        Ok(())
    }

    /// Returns each room with its current head.
    pub(crate) async fn with_heads(&self, rooms: &[RoomId]) -> Result<Vec<(RoomId, u64)>> {
        stream::iter(rooms).map(|id| self.with_head(*id)).buffered(CONCURRENT_REQUESTS).try_collect().await
    }

    pub(crate) async fn with_head(&self, id: RoomId) -> Result<(RoomId, u64)> {
        let room = self.call(Method::GET, &format!("rooms/{id}"), None).await?;
        Ok((id, room["head"].as_u64().context("the response has no `head`")?))
    }
}
