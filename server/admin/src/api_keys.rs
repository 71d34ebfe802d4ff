//! The admin commands behind `hubbub apikey`.

use actors::Node;
use features::Host;
use features::integrations::Registry;
use features::server_api::ApiKeys;
use hubbub_auth::SignIn;
use schema::IntegrationId;
use schema::error::RequestError;
use schema::rest::CreateApiKey;
use serde::{Deserialize, Serialize};

use super::{AdminResponse, Refused};

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApiKeyAdminCommand {
    Create(CreateApiKey),
    List,
    Revoke(IntegrationId),
}

pub async fn execute(sign_in: &SignIn, node: &Node, command: ApiKeyAdminCommand) -> Result<AdminResponse, Refused> {
    let keys = ApiKeys::new(Registry::new(Host::new(node.clone())));
    let refused = |error: RequestError| Refused::new(error.code, error.message);
    match command {
        ApiKeyAdminCommand::Create(request) => {
            ApiKeys::validate(&request).map_err(refused)?;
            sign_in.close_setup().await?;
            keys.create(request).await.map(AdminResponse::CreatedApiKey).map_err(refused)
        }
        ApiKeyAdminCommand::List => keys.list().await.map(|keys| AdminResponse::ApiKeys { keys }).map_err(refused),
        ApiKeyAdminCommand::Revoke(id) => keys.revoke(id).await.map(|()| AdminResponse::Done {}).map_err(refused),
    }
}
