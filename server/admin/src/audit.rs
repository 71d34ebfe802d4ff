//! Records admin commands in the audit log. Commands hold passwords and keys, so only the fields named here are copied.

use features::Host;
use features::audit::Audit;
use schema::rest::AuditActor;
use serde::Serialize;

use super::api_keys::ApiKeyAdminCommand;
use super::cluster::command::ClusterAdminCommand;
use super::transfer::TransferCommand;
use super::{AdminCommand, AdminHandler, AdminResponse};

pub struct Entry {
    action: String,
    targets: Vec<(&'static str, String)>,
}

impl Entry {
    /// `None` for commands that only show status. Any other command is recorded, including one added later.
    pub(crate) async fn for_command(handler: &AdminHandler, command: &AdminCommand) -> Option<Self> {
        let action = match command {
            AdminCommand::ListUsers { .. }
            | AdminCommand::ListRoomsPage { .. }
            | AdminCommand::Measure {}
            | AdminCommand::Top {}
            | AdminCommand::Trace { .. }
            | AdminCommand::Traces {} => {
                return None;
            }
            AdminCommand::Cluster(ClusterAdminCommand::Status {})
            | AdminCommand::Export { after: 1.., .. }
            | AdminCommand::ExportLines { after: 1.., .. } => {
                return None;
            }
            AdminCommand::ErasureReceipt { .. }
            | AdminCommand::UserApiKeys { .. }
            | AdminCommand::MasterKeys { .. }
            | AdminCommand::InvitationDeliveries { .. } => return None,
            // The command is repeated to poll the repair's status.
            AdminCommand::RepairRoom(_) => return None,
            AdminCommand::KeepOnlyMasterKey { .. } => "remove_other_master_keys".to_owned(),
            AdminCommand::QueueInvitations(_) => "invite_authors".to_owned(),
            AdminCommand::ApiKey(ApiKeyAdminCommand::List) => return None,
            AdminCommand::ApiKey(command) => format!("api_key.{}", variant_name(command)?.to_lowercase()),
            AdminCommand::Transfer(TransferCommand::Read { .. } | TransferCommand::ListImports {}) => return None,
            AdminCommand::Transfer(command) => variant_name(command)?,
            AdminCommand::ExportLines { .. } => "export".to_owned(),
            AdminCommand::DisableUser { disabled: false, .. } => "enable_user".to_owned(),
            AdminCommand::Cluster(command) => format!("cluster.{}", variant_name(command)?),
            command => variant_name(command)?,
        };
        let target = match command {
            AdminCommand::SetPassword { name, .. }
            | AdminCommand::DisableUser { name, .. }
            | AdminCommand::PromoteUser { name }
            | AdminCommand::ResetTotp { name } => {
                handler.auth.accounts.user_named(name).await.ok().flatten().map(|user| ("user", user.id.to_string()))
            }
            AdminCommand::ApiKey(ApiKeyAdminCommand::Revoke(key)) => Some(("key", key.to_string())),
            AdminCommand::AddUser { admin, .. } => Some(("admin", admin.to_string())),
            AdminCommand::EnsureUsers { users, .. } => Some(("count", users.len().to_string())),
            AdminCommand::Export { room, .. }
            | AdminCommand::ExportLines { room, .. }
            | AdminCommand::Transfer(TransferCommand::Export { room }) => Some(("room", room.to_string())),
            AdminCommand::Cluster(ClusterAdminCommand::Drain { node } | ClusterAdminCommand::Remove { node }) => {
                Some(("node", node.to_string()))
            }
            _ => None,
        };
        Some(Self { action: format!("cli.{action}"), targets: target.into_iter().collect() })
    }

    pub async fn record(mut self, handler: &AdminHandler, response: &AdminResponse) {
        self.targets.extend(match response {
            AdminResponse::User(user) => Some(("user", user.id.to_string())),
            AdminResponse::Token { user, .. } => Some(("user", user.to_string())),
            AdminResponse::Erasure(receipt) => Some(("user", receipt.user.to_string())),
            AdminResponse::CreatedApiKey(created) => Some(("key", created.key.id.to_string())),
            AdminResponse::Invited(created) => Some(("invite", created.invite.id.to_string())),
            AdminResponse::Room { room } => Some(("room", room.to_string())),
            _ => None,
        });
        Audit::new(Host::new(handler.node.clone())).record(AuditActor::Cli, &self.action, &self.targets).await;
    }
}

fn variant_name(command: &impl Serialize) -> Option<String> {
    let value = serde_json::to_value(command).ok()?;
    value.as_str().map(str::to_owned).or_else(|| value.as_object()?.keys().next().cloned())
}
