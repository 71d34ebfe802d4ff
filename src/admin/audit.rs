//! Records admin commands in the audit log. Commands hold passwords and keys, so only the fields named here are copied.

use features::Host;
use features::audit::Audit;
use schema::rest::AuditActor;
use serde::Serialize;

use super::api_keys::ApiKeyOrder;
use super::cluster::order::Order as ClusterOrder;
use super::transfer::TransferOrder;
use super::{Answer, Desk, Order};

pub struct Entry {
    action: String,
    targets: Vec<(&'static str, String)>,
}

impl Entry {
    /// `None` for commands that only show status. Any other command is recorded, including one added later.
    pub async fn of(desk: &Desk, order: &Order) -> Option<Self> {
        let action = match order {
            Order::ListUsers { .. } | Order::ListRooms {} | Order::Measured {} | Order::Top {} | Order::Trace { .. } | Order::Traces {} => {
                return None;
            }
            Order::Cluster(ClusterOrder::Status {}) | Order::Export { after: 1.., .. } | Order::ExportSaid { after: 1.., .. } => {
                return None;
            }
            Order::ErasureReceipt { .. } => return None,
            Order::ApiKey(ApiKeyOrder::List) => return None,
            Order::ApiKey(order) => format!("api_key.{}", variant(order)?.to_lowercase()),
            Order::Transfer(TransferOrder::Read { .. }) => return None,
            Order::Transfer(order) => variant(order)?,
            Order::ExportSaid { .. } => "export".to_owned(),
            Order::Import(_) => "import".to_owned(),
            Order::DisableUser { disabled: false, .. } => "enable_user".to_owned(),
            Order::Cluster(order) => format!("cluster.{}", variant(order)?),
            order => variant(order)?,
        };
        let target = match order {
            Order::SetPassword { name, .. } | Order::DisableUser { name, .. } | Order::PromoteUser { name } | Order::ResetTotp { name } => {
                desk.auth.user_named(name).await.ok().flatten().map(|user| ("user", user.id.to_string()))
            }
            Order::ApiKey(ApiKeyOrder::Revoke(key)) => Some(("key", key.to_string())),
            Order::AddUser { admin, .. } => Some(("admin", admin.to_string())),
            Order::EnsureUsers { people, .. } => Some(("count", people.len().to_string())),
            Order::Export { room, .. } | Order::ExportSaid { room, .. } | Order::Transfer(TransferOrder::Export { room }) => {
                Some(("room", room.to_string()))
            }
            Order::Cluster(ClusterOrder::Drain { node } | ClusterOrder::Remove { node }) => Some(("node", node.to_string())),
            _ => None,
        };
        Some(Self { action: format!("cli.{action}"), targets: target.into_iter().collect() })
    }

    pub async fn record(mut self, desk: &Desk, answer: &Answer) {
        self.targets.extend(match answer {
            Answer::User(user) => Some(("user", user.id.to_string())),
            Answer::Token { user, .. } => Some(("user", user.to_string())),
            Answer::Erasure(receipt) => Some(("user", receipt.user.to_string())),
            Answer::CreatedApiKey(created) => Some(("key", created.key.id.to_string())),
            Answer::Invited(made) => Some(("invite", made.invite.id.to_string())),
            Answer::Imported(progress) => Some(("room", progress.room.to_string())),
            Answer::Room { room } => Some(("room", room.to_string())),
            _ => None,
        });
        Audit::new(Host::new(desk.node.clone())).record(AuditActor::Cli, &self.action, &self.targets).await;
    }
}

fn variant(order: &impl Serialize) -> Option<String> {
    let value = serde_json::to_value(order).ok()?;
    value.as_str().map(str::to_owned).or_else(|| value.as_object()?.keys().next().cloned())
}
