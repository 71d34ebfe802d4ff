//! Lists, runs and manages slash commands.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::commands::{Commands, Invocation, Reply};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::event::Message;
use schema::rest::{RemoteCommands, RunSlashCommand, SetSlashCommand, SigningSecret, SlashCommandResult, SlashCommands};
use schema::{ErrorCode, RoomId, UserId};

use crate::request::{Body, Caller, Key, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(_: Caller, Service(commands): Service<Commands>) -> Json<SlashCommands> {
    Json(SlashCommands { commands: commands.list() })
}

pub async fn run(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(commands): Service<Commands>,
    Params(room): Params<RoomId>,
    key: Key,
    Body(body): Body<RunSlashCommand>,
) -> Result<Json<SlashCommandResult>, Problem> {
    if http.view(room).await?.encrypted_since.is_some() {
        return Err(Problem::new(ErrorCode::Forbidden, "slash commands are off in end-to-end encrypted rooms"));
    }
    let RunSlashCommand { command, text, thread } = body;
    let id = key.cmid(who.user, room, None);
    let private = |text| Ok(Json(SlashCommandResult { text, seq: None }));
    let (author, text) = match commands.run(&command, Invocation { id, user: who.user, room, thread, text }).await? {
        Reply::None => return private(None),
        Reply::Private(text) => return private(Some(text)),
        Reply::Public { author, text } => (author, text),
    };
    if author != who.user && !is_active_member(&http, author, room).await? {
        return private(Some(text));
    }
    let post = RoomCommand::post(Message { text, thread, ..Message::default() });
    let done = http.submit(author, room, Key::internal(id.to_string()), None, post).await?;
    Ok(Json(SlashCommandResult { text: None, seq: Some(done.committed.seq) }))
}

async fn is_active_member(http: &Http, bot: UserId, room: RoomId) -> Result<bool, Problem> {
    match http.0.node.authorize(bot, room, Action::Read).await {
        Ok(()) => Ok(!http.0.auth.accounts.is_disabled(bot).await?),
        Err(ErrorCode::NotFound) => Ok(false),
        Err(code) => Err(code.into()),
    }
}

pub async fn list_remote(Service(commands): Service<Commands>) -> Result<Json<RemoteCommands>, Problem> {
    Ok(Json(RemoteCommands { commands: commands.remote() }))
}

pub async fn set(
    Service(commands): Service<Commands>,
    Params(name): Params<String>,
    Body(body): Body<SetSlashCommand>,
) -> Result<Json<SigningSecret>, Problem> {
    Ok(Json(commands.set(&name, body).await?))
}

pub async fn delete(Service(commands): Service<Commands>, Params(name): Params<String>) -> Result<StatusCode, Problem> {
    commands.delete(&name).await?;
    Ok(StatusCode::NO_CONTENT)
}
