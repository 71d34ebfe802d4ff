//! Released methods that lack a parameter or a result of their successors. Those that issue a credential grant it full rights.

use features::platform::credentials::code_grant;
use schema::record::{Ceiling, InviteLink, Issuer};
use schema::rest::{CreateWorkspaceInvite, LinkedIdentity, Tokens, ViewerToken};
use schema::{ErrorCode, RoomId, UserId};

use crate::issuer::JwtIssuers;
use crate::{Auth, Delegation, Error, ExternalUser, Origin};

impl Auth {
    /// Signs a token that is valid for at least `seconds`. Errors: `Broken`.
    pub fn issue_viewer_token(&self, room: RoomId, seconds: u32) -> Result<ViewerToken, Error> {
        self.sign_viewer_token(room, None, seconds)
    }

    /// Returns the room that the token names. The caller must check that the room is open. Errors: `Unauthenticated`, `TokenExpired`.
    pub fn check_viewer_token(&self, token: &str) -> Result<RoomId, ErrorCode> {
        Ok(self.read_viewer_token(token)?.0)
    }

    /// Errors: `NotFound`, `Forbidden` for a disabled account.
    pub async fn issue_access(&self, user: UserId, origin: Origin) -> Result<Tokens, Error> {
        self.issue_access_by(Delegation::NONE, user, origin).await
    }

    /// The caller must have proved control of both the account and the identity. Errors: `Forbidden`, `Rule`.
    pub async fn link_identity(&self, user: UserId, identity: &LinkedIdentity) -> Result<(), Error> {
        self.link_identity_with(code_grant(Some(self.basis(user).await?), Issuer::Server), user, identity).await
    }

    /// Returns the link and its code. Errors: `Rule`.
    pub async fn create_link(&self, by: UserId, workspace: RoomId, request: CreateWorkspaceInvite) -> Result<(InviteLink, String), Error> {
        self.create_link_within(Ceiling::Full, by, workspace, request).await
    }
}

impl JwtIssuers {
    /// Like `verify_with_workspace`, for issuers without a workspace claim.
    pub async fn verify(&self, token: &str) -> Result<ExternalUser, Error> {
        Ok(self.verify_with_workspace(token).await?.0)
    }

    /// Like `identify`, without the details for a new account.
    pub async fn verify_with_workspace(&self, token: &str) -> Result<(ExternalUser, Option<String>), Error> {
        self.identify(token).await.map(|(vouched, workspace)| (vouched.user, workspace))
    }
}
