//! The admin commands behind `hubbub apikey`.

use actors::Node;
use features::Host;
use features::integrations::Registry;
use features::server_api::ApiKeys;
use schema::rest::CreateApiKey;
use schema::{ErrorCode, IntegrationId};
use serde::{Deserialize, Serialize};

use super::{Answer, Refused};
use crate::auth::Auth;

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApiKeyOrder {
    Create(CreateApiKey),
    List,
    Revoke(IntegrationId),
}

pub async fn execute(auth: &Auth, node: &Node, order: ApiKeyOrder) -> Result<Answer, Refused> {
    let keys = ApiKeys::new(Registry::new(Host::new(node.clone())));
    let refused = |error: features::Error| Refused::new(error.code, error.detail);
    match order {
        ApiKeyOrder::List if !auth.is_upgraded() => Ok(Answer::ApiKeys { keys: Vec::new() }),
        _ if !auth.is_upgraded() => Err(Refused::new(ErrorCode::Unavailable, "API keys become available once every node is upgraded")),
        ApiKeyOrder::Create(request) => {
            ApiKeys::validate(&request).map_err(refused)?;
            auth.close_setup().await?;
            keys.create(request).await.map(Answer::CreatedApiKey).map_err(refused)
        }
        ApiKeyOrder::List => keys.list().await.map(|keys| Answer::ApiKeys { keys }).map_err(refused),
        ApiKeyOrder::Revoke(id) => keys.revoke(id).await.map(|()| Answer::Done {}).map_err(refused),
    }
}
