//! `hubbub apikey`.

use clap::Subcommand;
use clap::builder::ArgPredicate;
use hubbub_admin::AdminCommand;
use hubbub_admin::api_keys::ApiKeyAdminCommand;
use hubbub_config::Config;
use hubbub_telemetry::{date_time, logs};
use schema::IntegrationId;
use schema::rest::{ApiKey, ApiScope, CreateApiKey};

use super::connection::{AdminConnection, DataPolicy};
use super::output;

#[derive(Subcommand)]
pub enum ApiKeyCommand {
    /// Create a key and print its secret, which cannot be shown again
    Create {
        /// What the key is for
        #[arg(default_value = "backend")]
        name: String,
        /// Comma-separated: users, tokens, rooms, messages, webhooks, bots, moderation, privacy
        #[arg(long, value_delimiter = ',', value_parser = scope, default_value = "users,tokens,rooms,messages,webhooks,bots")]
        #[arg(default_value_if("workspace", ArgPredicate::IsPresent, "users,tokens,rooms,messages"))]
        scopes: Vec<ApiScope>,
        /// Limit the key to one workspace, by id or external id. The default scopes then omit webhooks and bots
        #[arg(long)]
        workspace: Option<String>,
    },
    /// List keys, without their secrets
    List,
    /// Revoke a key on all nodes
    Revoke {
        /// The id that `list` prints
        id: IntegrationId,
    },
}

fn scope(name: &str) -> Result<ApiScope, String> {
    let found = ApiScope::ALL.into_iter().find(|scope| scope.name() == name.trim());
    found.ok_or_else(|| format!("expected one of {}", ApiScope::ALL.map(ApiScope::name).join(", ")))
}

pub async fn run(command: ApiKeyCommand, config: &Config, json: bool) -> anyhow::Result<()> {
    logs::start(&config.log.quiet())?;
    let (key_command, policy) = match command {
        ApiKeyCommand::Create { name, scopes, workspace } => {
            let policy = if workspace.is_some() { DataPolicy::MustExist } else { DataPolicy::CreateIfMissing };
            (ApiKeyAdminCommand::Create(CreateApiKey { name, scopes, workspace }), policy)
        }
        ApiKeyCommand::List => (ApiKeyAdminCommand::List, DataPolicy::MustExist),
        ApiKeyCommand::Revoke { id } => (ApiKeyAdminCommand::Revoke(id), DataPolicy::MustExist),
    };
    let connection = AdminConnection::open(config, policy).await?;
    let response = connection.execute(AdminCommand::ApiKey(key_command)).await;
    connection.close().await?;
    output::print_response(&response?, None, json);
    Ok(())
}

pub fn line(key: &ApiKey) -> String {
    let scopes: Vec<&str> = key.scopes.iter().map(|scope| scope.name()).collect();
    let state = if key.revoked_at.is_some() { "revoked" } else { "active" };
    let limit = key.workspace.map(|workspace| format!("  workspace {workspace}")).unwrap_or_default();
    format!("{}  {}  {state:7}  {}  {}{limit}", key.id, &date_time(key.created_at)[..10], key.name, scopes.join(","))
}
