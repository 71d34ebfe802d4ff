//! Answers `renew`, with which a client extends its connection's lease. The connection's own node answers, and stores nothing.

use std::sync::Arc;

use actors::worker_queue::{Lease, WorkerCommand};
use features::tenants::issuer_in;
use hubbub_auth::Error;
use schema::client::Renew;
use schema::error::RequestError;
use schema::rest::LinkedIdentity;
use schema::server::Done;
use schema::{ConnectionId, ErrorCode, LoginId, ServerEvent, UserId};

use super::Dispatcher;

impl Dispatcher {
    pub(super) fn handle_renew(self: &Arc<Self>, connection: ConnectionId, user: Option<UserId>, request: Renew) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let Renew { id, token, room } = request;
            let renewed = match (room, user) {
                (Some(room), _) => this.viewer_lease(room, this.auth.tokens.read_viewer_token(&token)).await,
                (None, Some(user)) => Box::pin(this.login_lease(connection, user, &token)).await.map_err(client_error),
                (None, None) => Err(ErrorCode::Unauthenticated.into()),
            };
            match renewed {
                Ok(lease) => {
                    this.queue_for(connection).push(WorkerCommand::Lease { connection, room, lease });
                    this.send(connection, ServerEvent::Ok(Done { id, room, seq: None, ordinal: None, at: None }));
                }
                Err(error) => this.send(connection, ServerEvent::Error(error.into_event(id))),
            }
        });
    }

    async fn login_lease(&self, connection: ConnectionId, user: UserId, token: &str) -> Result<Lease, Error> {
        let login = self.node.login_of(user, connection).ok_or(Error::Retry)?;
        match self.auth.tokens.check_access(token).await {
            Ok(access) if access.identity.login == login => Ok(access.lease),
            // Signing that login out would not close this connection.
            Ok(_) => Err(Error::Forbidden("field `token`: it belongs to another login than the connection")),
            Err(ErrorCode::Unauthenticated) => self.jwt_lease(user, login, token).await,
            Err(code) => Err(Error::Refused(code.into())),
        }
    }

    async fn jwt_lease(&self, user: UserId, login: LoginId, token: &str) -> Result<Lease, Error> {
        let (authenticated, tenant) = self.jwt_issuers.identify(token).await?;
        let workspace = match tenant {
            Some(name) => Some(self.tenants.find(&name).await.map_err(Error::Refused)?),
            None => None,
        };
        let linked =
            LinkedIdentity { issuer: issuer_in(workspace, &authenticated.user.issuer), subject: authenticated.user.subject.clone() };
        let owner = self.auth.sign_in.external_user(&linked.issuer, &linked.subject).await?;
        if owner.is_none_or(|owner| owner.id != user) {
            return Err(Error::Forbidden("field `token`: it belongs to another user than the connection"));
        }
        self.auth.sign_in.check_can_sign_in(user, &linked).await?;
        self.auth.tokens.lease_for_jwt(user, login, authenticated.expires_at_s()).await
    }
}

/// Other errors may describe the store, which is not for clients.
fn client_error(error: Error) -> RequestError {
    match error {
        Error::Forbidden(message) => RequestError::new(ErrorCode::Forbidden, message),
        Error::Denied(reason) => reason.into(),
        Error::Refused(error) => error,
        other => other.code().into(),
    }
}
