//! Account creation: claim the username, write the user, then confirm the claim.
//!
//! A crash in between leaves a claim without a user. It blocks the name for a minute, after which another sign-up can take it over. The
//! confirmation is conditional on the claim's version, so a very slow sign-up detects that it has lost the name.

use schema::UserId;
use schema::error::Reason;
use schema::future::boxed;
use schema::record::{Credential, InviteLink, User};
use schema::rest::{SignUp, SignUpMode};
use store::Expect;
use uuid::Uuid;

use super::{SignIn, setup};
use crate::accounts::claims::FIRST_USER;
use crate::limiter::address_key;
use crate::metrics::metrics;
use crate::{Error, Origin, SignedIn, name};

pub struct NewUser {
    pub name: String,
    pub display: String,
    pub password: String,
    pub admin: bool,
}

/// Who creates an account.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Creator {
    /// The first account becomes an administrator.
    Operator,
    /// The holder of the set-up link, who can create only the first administrator.
    SetupLink,
    /// Never creates an administrator.
    Visitor,
}

impl SignIn {
    /// Errors: `Forbidden`, `Invalid`, `NameTaken`, `RateLimited`, `Busy`.
    pub async fn sign_up(&self, request: schema::rest::SignUp, origin: Origin) -> Result<SignedIn, Error> {
        self.check_passwords_allowed()?;
        let schema::rest::SignUp { name, display, password, invite, device: _, label: _ } = request;
        let new = NewUser { name, display, password, admin: false };
        if let Some(code) = invite.as_deref().filter(|code| setup::is_setup_code(code)) {
            return boxed(self.sign_up_first_admin(code, new, origin)).await;
        }
        let mode = self.invitations.signup_mode().await?;
        if mode == SignUpMode::Closed {
            return Err(Error::Denied(Reason::SignUpClosed));
        }
        self.limiter.count(self.sign_up_budget, &address_key(origin.address)).await?;
        let used = match mode {
            SignUpMode::Invite => Some(self.invitations.use_invite(invite.as_deref()).await?),
            SignUpMode::Open | SignUpMode::Closed => None,
        };
        let added = self.add_signed_up_user(new, || UserId(Uuid::now_v7())).await;
        if let (Err(_), Some(invite)) = (&added, used) {
            self.invitations.refund_invite(invite).await?;
        }
        self.tokens.start_login(added?.id, origin).await
    }

    /// The link is the operator's, so the sign-up policy does not apply.
    async fn sign_up_first_admin(&self, code: &str, new: NewUser, origin: Origin) -> Result<SignedIn, Error> {
        self.limiter.count(self.sign_up_budget, &address_key(origin.address)).await?;
        self.check_setup_code(code).await?;
        let admin = self.add_user_with_id(new, Creator::SetupLink, || UserId(Uuid::now_v7())).await?;
        self.tokens.start_login(admin.id, origin).await
    }

    /// Creates an account regardless of the sign-up policy. It is an administrator if there has been none.
    pub async fn add_user(&self, new: NewUser) -> Result<User, Error> {
        self.add_user_with_id(new, Creator::Operator, || UserId(Uuid::now_v7())).await
    }

    async fn add_signed_up_user(&self, new: NewUser, id: impl FnOnce() -> UserId) -> Result<User, Error> {
        self.add_user_with_id(new, Creator::Visitor, id).await
    }

    /// `id` is called after hashing, because the time in the id dates the claim.
    async fn add_user_with_id(&self, new: NewUser, creator: Creator, id: impl FnOnce() -> UserId) -> Result<User, Error> {
        name::check_username(&new.name)?;
        name::check_password(&new.name, &new.password)?;
        let mut display = name::check_display(&new.display)?;
        if display.is_empty() {
            display.clone_from(&new.name);
        }
        if self.accounts.user_named(&new.name).await?.is_some() {
            return Err(Error::NameTaken);
        }
        let password_hash = self.hash_password(&new.password).await?;
        let id = id();
        let created_at = self.env.now();
        if creator == Creator::Visitor {
            self.accounts.check_new_names(id, &[new.name.clone(), display.clone()]).await?;
        }
        let Some(claim_version) = self.accounts.claim(&new.name, id).await? else { return Err(Error::NameTaken) };
        let first = if creator == Creator::Visitor { None } else { self.accounts.claim(FIRST_USER, id).await? };
        if creator == Creator::SetupLink && first.is_none() {
            return Err(setup::REFUSED);
        }
        let user = User { id, name: new.name, display, admin: new.admin || first.is_some(), created_at, last_seen: None };
        self.accounts.announce(id, features::webhooks::AccountChange::Created).await?;
        self.env.put(&Credential { user: id, password_hash, changed_at: created_at }, Expect::Absent).await?;
        self.accounts.index_new_user(&user).await?;
        self.env.put(&user, Expect::Absent).await?;
        if let Some(version) = first {
            self.accounts.confirm(FIRST_USER, id, version).await?;
        }
        if self.accounts.confirm(&user.name, id, claim_version).await? {
            metrics().accounts_created.increment(1);
            return Ok(user);
        }
        self.env.records().delete(User::key_of(id)).await?;
        self.env.records().delete(Credential::key_of(id)).await?;
        Err(Error::NameTaken)
    }

    /// Reserves a use before it creates the account; a crash in between loses that use. Errors: those of `sign_up` and `use_link`.
    pub async fn sign_up_by_link(&self, link: &InviteLink, request: SignUp, origin: Origin) -> Result<SignedIn, Error> {
        self.check_passwords_allowed()?;
        if !self.invitations.link_allows_signup(link).await? {
            return Err(Error::Denied(Reason::LinkNeedsAccount));
        }
        self.limiter.count(self.sign_up_budget, &address_key(origin.address)).await?;
        let id = UserId(Uuid::now_v7());
        self.invitations.use_link(link, id).await?;
        let new = NewUser { name: request.name, display: request.display, password: request.password, admin: false };
        let added = self.add_signed_up_user(new, || id).await;
        if added.is_err() && self.accounts.user(id).await?.is_none() {
            self.invitations.release_link(link, id).await?;
        }
        self.tokens.start_login(added?.id, origin).await
    }
}
