//! Executes admin commands on the node that runs on the data directory, or on the data itself if no node is running.

use std::io::ErrorKind;
use std::path::PathBuf;

use anyhow::{Context, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::FutureExt;
use hubbub_admin::api_keys::ApiKeyAdminCommand;
use hubbub_admin::maintenance::Maintenance;
use hubbub_admin::transfer::TransferCommand;
use hubbub_admin::{AdminCommand, AdminHandler, AdminResponse, ExecuteCommand, client};
use hubbub_config::{Backend, Config};
use schema::future::boxed;

use crate::app;
use crate::storage::{binding, location};

/// What a command does if the data directory holds no installation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DataPolicy {
    CreateIfMissing,
    /// Missing data suggests a wrong path, which an empty list or backup would hide.
    MustExist,
}

pub enum AdminConnection {
    /// The data directory of a running node. Each command connects anew.
    Online(PathBuf),
    Offline {
        handler: Box<Maintenance<AdminHandler>>,
        data_dir: PathBuf,
    },
}

impl AdminConnection {
    pub async fn open(config: &Config, policy: DataPolicy) -> anyhow::Result<Self> {
        Self::open_with(config, policy, false).await
    }

    /// For imports and exports.
    pub(crate) async fn open_for_transfers(config: &Config, policy: DataPolicy) -> anyhow::Result<Self> {
        Self::open_with(config, policy, true).await
    }

    async fn open_with(config: &Config, policy: DataPolicy, has_transfers: bool) -> anyhow::Result<Self> {
        let data_dir = &config.node.data_dir;
        let running = client::connect(data_dir).await;
        let running = running.map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => anyhow!("this user has no permission to access the node on {}", client::display_path(data_dir)),
            _ => error.into(),
        })?;
        match running {
            Some(_) => Ok(Self::Online(data_dir.clone())),
            // Opening a shared store here would take every slot from the nodes that use it.
            None if config.store.backend != Backend::Embedded => anyhow::bail!(
                "no node is running on {} and the data is in {}; start a node and retry",
                client::display_path(data_dir),
                location::describe_location(config)
            ),
            // The node belongs to a cluster, but it has not joined yet or this command uses a different configuration.
            None if !location::store_dir(data_dir).exists() && location::cluster_dir(data_dir).exists() => anyhow::bail!(
                "the node on {} uses an external store and is not responding; start it or wait until it has joined the cluster, \
                 then retry",
                client::display_path(data_dir)
            ),
            None if policy == DataPolicy::MustExist && !location::store_dir(data_dir).exists() => anyhow::bail!(
                "there is no data in {}; set node.data_dir (HUBBUB_NODE_DATA_DIR), or create a new installation with `hubbub user add`",
                client::display_path(data_dir)
            ),
            None => {
                let starting = || {
                    format!(
                        "no node is responding on {}, and its data cannot be opened (retry if a node is starting)",
                        client::display_path(data_dir)
                    )
                };
                let is_new = !location::store_dir(data_dir).exists();
                let handler = app::offline_maintenance(config, has_transfers).boxed().await.with_context(starting)?;
                if is_new {
                    eprintln!(
                        "hubbub: created a new data directory at {}; to use an existing one, set node.data_dir (HUBBUB_NODE_DATA_DIR)",
                        client::display_path(data_dir)
                    );
                }
                Ok(Self::Offline { handler: Box::new(handler), data_dir: data_dir.clone() })
            }
        }
    }

    pub async fn execute(&self, command: AdminCommand) -> anyhow::Result<AdminResponse> {
        boxed(async move {
            match self {
                Self::Online(data_dir) => {
                    let running = client::connect(data_dir).await?.context("the node has stopped; run the command again")?;
                    Ok(running.call(&command).await?)
                }
                Self::Offline { handler, data_dir } => {
                    if !is_read(&command) {
                        binding::record_offline_write(&*handler.handler.records, data_dir).await?;
                    }
                    Ok(handler.execute_command(command).await?)
                }
            }
        })
        .await
    }

    /// Starts an import or export and passes on its output until it ends.
    pub async fn transfer(&self, mut command: TransferCommand, mut output: impl FnMut(&[u8]) -> anyhow::Result<()>) -> anyhow::Result<()> {
        loop {
            let AdminResponse::Transfer(chunk) = self.execute(AdminCommand::Transfer(command)).await? else {
                anyhow::bail!("unexpected response; the node may run a different version")
            };
            let Some(data) = chunk.data else { return Ok(()) };
            output(&STANDARD.decode(data)?)?;
            command = TransferCommand::Read { id: chunk.id };
        }
    }

    /// Flushes offline changes to the projections.
    pub async fn close(self) -> anyhow::Result<()> {
        match self {
            Self::Online(_) => Ok(()),
            Self::Offline { handler, .. } => Ok(handler.handler.node.flush().await?),
        }
    }
}

/// Whether the command changes nothing that an earlier copy of the store would miss.
fn is_read(command: &AdminCommand) -> bool {
    if let AdminCommand::RepairRoom(request) = command {
        return request.is_dry_run;
    }
    matches!(
        command,
        AdminCommand::ListUsers { .. }
            | AdminCommand::ErasureReceipt { .. }
            | AdminCommand::ApiKey(ApiKeyAdminCommand::List)
            | AdminCommand::ListRoomsPage { .. }
            | AdminCommand::Export { .. }
            | AdminCommand::ExportLines { .. }
            | AdminCommand::CreateBackup(_)
            | AdminCommand::CheckFiles { .. }
            | AdminCommand::HealthNotes {}
            | AdminCommand::UserApiKeys { .. }
            | AdminCommand::MasterKeys { .. }
            | AdminCommand::InvitationDeliveries { .. }
            | AdminCommand::PlainFiles {}
            | AdminCommand::EncryptFiles {}
            | AdminCommand::Transfer(TransferCommand::Export { .. } | TransferCommand::Read { .. } | TransferCommand::ListImports {})
    )
}
