//! Routes requests about live answers to the room's owner node.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::{AssistantAnswer, StartSummary};
use schema::{ErrorCode, JobId, RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Assistant;
use crate::{Caller, RoomService};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    List,
    Stop(JobId),
    Summarize(StartSummary),
}

impl RoomService for Assistant {
    const NAME: &'static str = "assistant";
    type Request = Request;
    type Response = Vec<AssistantAnswer>;

    async fn handle(self: Arc<Self>, caller: Caller, request: Request) -> Result<Vec<AssistantAnswer>, RequestError> {
        let Caller { room, user, .. } = caller;
        self.host.authorize(user, room, Action::Read).await?;
        match request {
            Request::List => Ok(self.answers.visible_to(user, room).iter().map(|live| live.snapshot()).collect()),
            Request::Stop(id) => self.stop_local(user, room, id).await.map(|()| Vec::new()),
            Request::Summarize(request) => self.start_summary(user, room, request).await.map(|summary| vec![summary]),
        }
    }
}

impl Assistant {
    pub async fn list_answers(&self, user: UserId, room: RoomId) -> Result<Vec<AssistantAnswer>, RequestError> {
        self.host.rpc::<Self>(user, room, &Request::List).await
    }

    pub async fn stop(&self, user: UserId, room: RoomId, id: JobId) -> Result<(), RequestError> {
        self.host.rpc::<Self>(user, room, &Request::Stop(id)).await.map(drop)
    }

    pub async fn summarize(&self, user: UserId, room: RoomId, request: StartSummary) -> Result<AssistantAnswer, RequestError> {
        self.host.rpc::<Self>(user, room, &Request::Summarize(request)).await?.pop().ok_or_else(|| ErrorCode::Internal.into())
    }

    async fn stop_local(&self, user: UserId, room: RoomId, id: JobId) -> Result<(), RequestError> {
        let Some(live) = self.answers.visible_to(user, room).into_iter().find(|live| live.id == id) else { return Ok(()) };
        if live.user != user {
            self.authorize_manager(user, room).await?;
        }
        if live.snapshot().outcome.is_some() {
            self.answers.remove(&live);
        }
        live.stop.notify_one();
        Ok(())
    }
}
