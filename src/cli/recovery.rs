//! `hubbub user password` and `hubbub user disable`, which also show or revoke the API keys that the user created.

use anyhow::{Context, bail};
use hubbub_admin::api_keys::ApiKeyAdminCommand;
use hubbub_admin::{AdminCommand, AdminResponse};
use hubbub_config::Loaded;

use super::args::{self, UserCommand};
use super::connection::{AdminConnection, DataPolicy};
use super::{api_keys, output, secret};

pub async fn run(command: UserCommand, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    let (UserCommand::Password { name, revoke_api_keys, .. } | UserCommand::Disable { name, revoke_api_keys }) = &command else {
        bail!("this command does not recover an account")
    };
    let name = name.clone();
    let revokes = *revoke_api_keys;
    let (command, generated_password) = secret::generate_if_missing(args::user_admin_command(command)?)?;
    let connection = super::connect_quietly(loaded, DataPolicy::MustExist).await?;
    let recover = async {
        output::print_response(&connection.execute(command).await?, generated_password.as_deref(), json);
        review_keys(&connection, name, revokes).await
    };
    let recovered = recover.await;
    connection.close().await.and(recovered)
}

/// Runs last, when the user's sessions can create no more keys. It prints to stderr, so that stdout holds only the command's result.
async fn review_keys(connection: &AdminConnection, name: String, revokes: bool) -> anyhow::Result<()> {
    let keys = match connection.execute(AdminCommand::UserApiKeys { name }).await {
        Ok(AdminResponse::ApiKeys { keys }) => keys,
        Ok(_) => bail!("the node sent an unexpected response"),
        Err(error) if revokes => return Err(error.context("the account was changed, but its API keys were not revoked")),
        Err(error) => {
            eprintln!("hubbub: cannot list the user's API keys: {error:#}");
            return Ok(());
        }
    };
    if !revokes && !keys.is_empty() {
        eprintln!("the user created these API keys, which still work; revoke them with `hubbub apikey revoke` or --revoke-api-keys");
    }
    for key in keys {
        if revokes {
            let revoke = AdminCommand::ApiKey(ApiKeyAdminCommand::Revoke(key.id));
            connection.execute(revoke).await.with_context(|| format!("cannot revoke the API key {}", key.id))?;
            eprintln!("revoked the API key {} ({})", key.id, key.name);
        } else {
            eprintln!("{}", api_keys::line(&key));
        }
    }
    Ok(())
}
