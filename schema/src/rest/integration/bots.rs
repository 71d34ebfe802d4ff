//! Bodies for bots, incoming webhooks and slash commands.

use serde::{Deserialize, Serialize};

use crate::content::Thread;
use crate::{IntegrationId, RoomId, UserId};

request_bodies! {
    /// `POST /v1/bots`
    CreateBot {
        /// The bot's username.
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 32)))]
        name: String,
        #[serde(default)]
        display: String,
    }
    /// `POST /v1/incoming-webhooks`
    CreateIncomingWebhook { bot: UserId, room: RoomId }
    /// `PUT /v1/admin/commands/{command}`
    SetSlashCommand {
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 2048)))]
        url: String,
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 200)))]
        description: String,
        /// A hint for the arguments, such as `[city]`.
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 80)))]
        #[serde(default)]
        usage: String,
        /// The author of public responses. Defaults to the user who ran the command.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bot: Option<UserId>,
    }
    /// `POST /v1/rooms/{room}/commands`
    RunSlashCommand {
        /// The name, without the slash.
        command: String,
        /// Everything after the name.
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 16384)))]
        #[serde(default)]
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
    }
}

response_bodies! {
    /// Bot accounts. Fetch their profiles like those of other users.
    Bots { bots: Vec<UserId> }
    Bot { id: UserId, name: String, display: String }
    /// A secret URL that posts to one room as a bot.
    IncomingWebhook { id: IntegrationId, bot: UserId, room: RoomId, created_at: u64 }
    IncomingWebhooks { webhooks: Vec<IncomingWebhook> }
    /// `path` is relative to the server's URL. It contains the secret and cannot be retrieved later.
    CreatedIncomingWebhook { webhook: IncomingWebhook, path: String }
    SlashCommand { name: String, description: String, usage: String }
    SlashCommands { commands: Vec<SlashCommand> }
    /// A slash command that an HTTP endpoint answers.
    RemoteCommand {
        name: String,
        description: String,
        usage: String,
        url: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bot: Option<UserId>,
    }
    RemoteCommands { commands: Vec<RemoteCommand> }
    SlashCommandResult {
        /// Markdown for the caller only.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        /// The seq of the response, if it was posted to the room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    }
}
