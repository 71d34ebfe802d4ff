//! Answers `renew`, with which a client extends its connection's lease. The connection's own node answers, and stores nothing.

use std::sync::Arc;

use actors::worker_queue::{Lease, WorkerCommand};
use features::tenants::issuer_in;
use schema::client::Renew;
use schema::rest::LinkedIdentity;
use schema::server::{Done, Refusal};
use schema::{ConnectionId, ErrorCode, LoginId, ServerEvent, UserId};
use hubbub_auth::Error;

use super::Dispatcher;

impl Dispatcher {
    pub(super) fn handle_renew(self: &Arc<Self>, connection: ConnectionId, user: Option<UserId>, request: Renew) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let Renew { id, token, room } = request;
            let renewed = match (room, user) {
                (Some(room), _) => this.viewer_lease(room, this.auth.read_viewer_token(&token)).await,
                (None, Some(user)) => Box::pin(this.login_lease(connection, user, &token)).await.map_err(refusal_of),
                (None, None) => Err(Refusal::new(id, ErrorCode::Unauthenticated)),
            };
            match renewed {
                Ok(lease) => {
                    this.queue_for(connection).push(WorkerCommand::Lease { connection, room, lease });
                    this.send(connection, ServerEvent::Ok(Done { id, room, seq: None, ordinal: None, at: None }));
                }
                Err(refusal) => this.send(connection, ServerEvent::Error(Refusal { id, ..refusal })),
            }
        });
    }

    async fn login_lease(&self, connection: ConnectionId, user: UserId, token: &str) -> Result<Lease, Error> {
        let login = self.node.login_of(user, connection).ok_or(Error::Retry)?;
        match self.auth.check_access(token).await {
            Ok(access) if access.identity.login == login => Ok(access.lease),
            // Signing that login out would not close this connection.
            Ok(_) => Err(Error::Forbidden("field `token`: it belongs to another login than the connection")),
            Err(ErrorCode::Unauthenticated) => self.jwt_lease(user, login, token).await,
            Err(code) => Err(Error::Refused(code, code.sentence().to_owned())),
        }
    }

    async fn jwt_lease(&self, user: UserId, login: LoginId, token: &str) -> Result<Lease, Error> {
        let (authenticated, tenant) = self.jwt_issuers.identify(token).await?;
        let workspace = match tenant {
            Some(name) => Some(self.tenants.find(&name).await.map_err(|error| Error::Refused(error.code, error.detail))?),
            None => None,
        };
        let linked =
            LinkedIdentity { issuer: issuer_in(workspace, &authenticated.user.issuer), subject: authenticated.user.subject.clone() };
        let owner = self.auth.external_user(&linked.issuer, &linked.subject).await?;
        if owner.is_none_or(|owner| owner.id != user) {
            return Err(Error::Forbidden("field `token`: it belongs to another user than the connection"));
        }
        self.auth.check_can_sign_in(user, &linked).await?;
        self.auth.lease_for_jwt(user, login, authenticated.expires_at_s()).await
    }
}

/// Other errors may describe the store, which is not for clients.
fn refusal_of(error: Error) -> Refusal {
    let refusal = Refusal::new(0, error.code());
    match error {
        Error::Forbidden(message) => Refusal { message: message.to_owned(), ..refusal },
        Error::Refused(_, message) => Refusal { message, ..refusal },
        _ => refusal,
    }
}
