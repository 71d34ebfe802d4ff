//! Slash commands that an HTTP endpoint answers.

use std::time::Duration;

use schema::error::RequestError;
use schema::record::CommandRecord;
use schema::rest::{RemoteCommand, SetSlashCommand, SigningSecret};
use schema::{ErrorCode, UserId};
use serde::Deserialize;
use serde_json::json;

use super::{Commands, Invocation, Reply};
use crate::bots::Bots;
use crate::integrations::endpoint::{self, Endpoint, Failure};
use crate::integrations::{secret, validate};
use crate::now_ms;
use crate::platform::rows;

const COMMANDS_MAX: usize = 200;
const TIMEOUT: Duration = Duration::from_secs(5);

/// The fields that Slack defines for a command's response.
#[derive(Deserialize)]
struct Response {
    text: Option<String>,
    response_type: Option<String>,
}

impl Commands {
    pub fn remote(&self) -> Vec<RemoteCommand> {
        self.registry.current().commands.iter().map(|record| record.command.clone()).collect()
    }

    pub async fn set(&self, name: &str, request: SetSlashCommand) -> Result<SigningSecret, RequestError> {
        let name = name.to_lowercase();
        let SetSlashCommand { url, description, usage, bot } = request;
        let is_name = (1..=32).contains(&name.chars().count()) && name.chars().all(|c| c.is_alphanumeric() || c == '-' || c == '_');
        validate::require(is_name, "a command name must have 1 to 32 letters, digits, hyphens or underscores")?;
        validate::line("description", &description, 1..=200)?;
        validate::line("usage", &usage, 0..=80)?;
        validate::capacity("slash commands", self.remote().iter().filter(|other| other.name != name).count(), COMMANDS_MAX)?;
        self.outbound.check(&url).await?;
        if let Some(bot) = bot {
            Bots::new(self.registry.clone()).require(bot).await?;
        }
        let command = RemoteCommand { name, description, usage, url, bot };
        let record = rows::update(&self.registry.host, CommandRecord::key_of(&command.name), |old: Option<CommandRecord>| {
            Ok(CommandRecord { command: command.clone(), secret: old.map_or_else(secret::signing, |old| Ok(old.secret))? })
        })
        .await?;
        self.registry.publish().await?;
        Ok(SigningSecret { secret: record.secret })
    }

    pub async fn delete(&self, name: &str) -> Result<(), RequestError> {
        rows::delete(&self.registry.host, CommandRecord::key_of(&name.to_lowercase())).await?;
        self.registry.publish().await
    }

    pub(super) async fn call(&self, record: &CommandRecord, invocation: Invocation) -> Result<Reply, RequestError> {
        let Invocation { id, user, room, thread, text } = invocation;
        let name = &record.command.name;
        let external_id = self.data.external_id(room).await?;
        let mut data =
            json!({ "command": name, "text": text, "user": user, "room": room, "room_external_id": external_id, "thread": thread });
        self.registry.external_ids.complete(&mut data, user, room).await?;
        let failed = |error: Failure| {
            tracing::warn!(command = %name, %error, "slash command failed");
            RequestError::new(ErrorCode::Unavailable, format!("/{name} failed: {error}"))
        };
        let target = Endpoint { url: &record.command.url, secret: &record.secret, previous_secret: None, timeout: TIMEOUT };
        let body = endpoint::payload("command.invoked", now_ms(), data);
        let response = target.post(&self.outbound, &format!("cmd_{id}"), body).await.map_err(failed)?;
        let body = endpoint::read_body(response).await.map_err(failed)?;
        reply(&body, record.command.bot.unwrap_or(user)).map_err(failed)
    }
}

fn reply(body: &[u8], author: UserId) -> Result<Reply, Failure> {
    let Response { text, response_type } = if body.trim_ascii().starts_with(b"{") {
        serde_json::from_slice(body).map_err(|_| Failure::new("the response is not valid JSON with a `text` string"))?
    } else {
        Response { text: Some(String::from_utf8_lossy(body).into_owned()), response_type: None }
    };
    Ok(match text.filter(|text| !text.trim().is_empty()) {
        Some(text) if response_type.as_deref() == Some("in_channel") => Reply::Public { author, text },
        Some(text) => Reply::Private(text),
        None => Reply::None,
    })
}
