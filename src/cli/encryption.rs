//! `hubbub encryption`: master key rotation.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Subcommand;
use hubbub_admin::AdminCommand;
use hubbub_config::{Encryption, Loaded};
use serde_json::json;
use store::encryption::keyring::{Fingerprints, MasterKey};

use super::connection::{AdminConnection, DataPolicy};
use super::invitations::execute;
use super::output;

#[derive(Subcommand)]
pub enum EncryptionCommand {
    /// Let a further master key open the data; then configure it on every node
    AddKey {
        /// File containing the new key: 32 bytes in base64
        file: PathBuf,
    },
    /// Make the configured master key the only one that opens the data
    RemoveOtherKeys {
        /// Also remove keys that were added after the configured one, which abandons a rotation
        #[arg(long)]
        remove_newer: bool,
    },
}

pub async fn run(command: EncryptionCommand, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    let current = loaded.config.encryption.master_key()?;
    let current = current.context("set encryption.key or HUBBUB_ENCRYPTION_KEY_FILE to a key that opens the data")?;
    let connection = super::connect_quietly(loaded, DataPolicy::MustExist).await?;
    let report = match command {
        EncryptionCommand::AddKey { file } => add(&connection, current, &file, json).await,
        EncryptionCommand::RemoveOtherKeys { remove_newer } => remove_others(&connection, current, remove_newer, json).await,
    };
    connection.close().await?;
    output::print(&report?);
    Ok(())
}

async fn add(connection: &AdminConnection, current: MasterKey, file: &Path, json: bool) -> anyhow::Result<String> {
    let text = hubbub_credentials::read_text(file)?;
    let new = Encryption::parse_key(&text).with_context(|| file.display().to_string())?;
    connection.execute(AdminCommand::AddMasterKey { current, new }).await?;
    let keys = execute::<Fingerprints>(connection, AdminCommand::MasterKeys { current: new }).await;
    let added = keys.context("the key was added, but its fingerprint cannot be read")?.current;
    Ok(if json { format!("{}\n", json!({ "added": added })) } else { format!("added    {added}\ndone\n") })
}

async fn remove_others(connection: &AdminConnection, current: MasterKey, remove_newer: bool, json: bool) -> anyhow::Result<String> {
    let keys: Fingerprints = execute(connection, AdminCommand::KeepOnlyMasterKey { current, remove_newer }).await?;
    let removed = [keys.older, keys.newer].concat();
    if json {
        return Ok(format!("{}\n", json!({ "kept": keys.current, "removed": removed })));
    }
    let removed: String = removed.iter().map(|key| format!("removed  {key}\n")).collect();
    Ok(format!("kept     {}\n{removed}done\n", keys.current))
}
