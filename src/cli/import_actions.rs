//! `hubbub import` without a file: lists or cancels running imports, or invites the imported authors.

use clap::{ArgGroup, Args, ValueEnum};
use hubbub_admin::transfer::TransferCommand;
use hubbub_config::Config;
use schema::RoomId;
use schema::rest::{InviteAuthors, RunningImport, RunningImports};
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::connection::{AdminConnection, DataPolicy};
use super::{invitations, output};

#[derive(Args)]
#[command(group(ArgGroup::new("action").conflicts_with_all(["room", "workspace", "new_workspace", "owner", "map", "dry_run", "fetch_files", "private", "public", "skip_bad"])))]
pub struct Actions {
    /// List the imports that are running on any node
    #[arg(long, group = "action")]
    list: bool,
    /// Stop a running import; a rerun continues it
    #[arg(long, group = "action", value_name = "ID")]
    cancel: Option<Uuid>,
    /// Invite all imported authors who have not claimed their accounts
    #[arg(long, group = "action", value_name = "HOW")]
    invite: Option<Delivery>,
    /// Invite only the members of this workspace
    #[arg(long, requires = "invite", value_name = "WORKSPACE-ID")]
    members_of: Option<Uuid>,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Delivery {
    /// Send e-mail, and print the links of authors without an address
    Mail,
    /// Print every link
    Links,
}

impl Actions {
    pub async fn run(self, config: &Config, json: bool) -> anyhow::Result<()> {
        let connection = AdminConnection::open_for_transfers(config, DataPolicy::MustExist).await?;
        let result = match self.invite {
            Some(delivery) => {
                let request = InviteAuthors { send: delivery == Delivery::Mail, workspace: self.members_of.map(RoomId), from: None };
                invitations::run(&connection, request, config.node.public_url.trim_end_matches('/'), json).await
            }
            None => show(&connection, self.cancel, json).await,
        };
        connection.close().await.and(result)
    }
}

pub(super) async fn execute<T: DeserializeOwned>(connection: &AdminConnection, command: TransferCommand) -> anyhow::Result<T> {
    let mut bytes = Vec::new();
    let collect = |chunk: &[u8]| {
        bytes.extend_from_slice(chunk);
        Ok(())
    };
    connection.transfer(command, collect).await?;
    Ok(serde_json::from_slice(&bytes)?)
}

async fn show(connection: &AdminConnection, cancel: Option<Uuid>, json: bool) -> anyhow::Result<()> {
    let running = match cancel {
        Some(id) => RunningImports { imports: vec![execute(connection, TransferCommand::CancelImport { id }).await?] },
        None => execute(connection, TransferCommand::ListImports {}).await?,
    };
    let line = |RunningImport { id, format, percent, messages, cancelled, .. }: &RunningImport| {
        format!("{id}  {percent:>3} %  {messages} messages  {format}{}\n", if *cancelled { "  stopping" } else { "" })
    };
    output::print(&match &running.imports[..] {
        _ if json => format!("{}\n", serde_json::to_string(&running)?),
        [] => "no import is running\n".to_owned(),
        imports => imports.iter().map(line).collect(),
    });
    Ok(())
}
