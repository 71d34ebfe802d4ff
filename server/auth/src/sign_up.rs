//! Account creation: claim the username, write the user, then confirm the claim.
//!
//! A crash in between leaves a claim without a user. It blocks the name for a minute, after which another sign-up can take it over. The
//! confirmation is conditional on the claim's version, so a very slow sign-up detects that it has lost the name.

use schema::UserId;
use schema::error::Reason;
use schema::future::boxed;
use schema::record::{Credential, Grant, User};
use schema::rest::SignUpMode;
use store::Expect;
use uuid::Uuid;

use super::claims::FIRST_USER;
use super::log_in::address_key;
use super::metrics::metrics;
use super::{Auth, Delegation, Error, Identity, Origin, SignedIn, name, setup};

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

impl Auth {
    /// Errors: `Forbidden`, `Rule`, `NameTaken`, `Limited`, `Busy`.
    pub async fn sign_up(&self, request: schema::rest::SignUp, origin: Origin) -> Result<SignedIn, Error> {
        self.check_passwords_allowed()?;
        let schema::rest::SignUp { name, display, password, invite, device: _, label: _ } = request;
        let new = NewUser { name, display, password, admin: false };
        if let Some(code) = invite.as_deref().filter(|code| setup::is_setup_code(code)) {
            return boxed(self.sign_up_first_admin(code, new, origin)).await;
        }
        let mode = self.signup_mode().await?;
        if mode == SignUpMode::Closed {
            return Err(Error::Denied(Reason::SignUpClosed));
        }
        self.count(self.0.sign_ups, &address_key(origin.address)).await?;
        let used = match mode {
            SignUpMode::Invite => Some(self.use_invite(invite.as_deref()).await?),
            SignUpMode::Open | SignUpMode::Closed => None,
        };
        let added = self.add_signed_up_user(new, || UserId(Uuid::now_v7())).await;
        if let (Err(_), Some(invite)) = (&added, used) {
            self.refund_invite(invite).await?;
        }
        self.start_login(added?.id, origin).await
    }

    /// The link is the operator's, so the sign-up policy does not apply.
    async fn sign_up_first_admin(&self, code: &str, new: NewUser, origin: Origin) -> Result<SignedIn, Error> {
        self.count(self.0.sign_ups, &address_key(origin.address)).await?;
        self.check_setup_code(code).await?;
        let admin = self.add_user_with_id(new, Creator::SetupLink, || UserId(Uuid::now_v7())).await?;
        self.start_login(admin.id, origin).await
    }

    /// Creates an account regardless of the sign-up policy. It is an administrator if there has been none.
    pub async fn add_user(&self, new: NewUser) -> Result<User, Error> {
        self.add_user_with_id(new, Creator::Operator, || UserId(Uuid::now_v7())).await
    }

    pub(super) async fn add_signed_up_user(&self, new: NewUser, id: impl FnOnce() -> UserId) -> Result<User, Error> {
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
        if self.user_named(&new.name).await?.is_some() {
            return Err(Error::NameTaken);
        }
        let password_hash = self.hash_password(&new.password).await?;
        let id = id();
        let created_at = self.now();
        if creator == Creator::Visitor {
            self.check_new_names(id, &[new.name.clone(), display.clone()]).await?;
        }
        let Some(claim_version) = self.claim(&new.name, id).await? else { return Err(Error::NameTaken) };
        let first = if creator == Creator::Visitor { None } else { self.claim(FIRST_USER, id).await? };
        if creator == Creator::SetupLink && first.is_none() {
            return Err(setup::REFUSED);
        }
        let user = User { id, name: new.name, display, admin: new.admin || first.is_some(), created_at, last_seen: None };
        self.announce(id, features::webhooks::AccountChange::Created).await?;
        self.put(&Credential { user: id, password_hash, changed_at: created_at }, Expect::Absent).await?;
        self.index_new_user(&user).await?;
        self.put(&user, Expect::Absent).await?;
        if let Some(version) = first {
            self.confirm(FIRST_USER, id, version).await?;
        }
        if self.confirm(&user.name, id, claim_version).await? {
            metrics().accounts_created.increment(1);
            return Ok(user);
        }
        self.records().delete(User::key_of(id)).await?;
        self.records().delete(Credential::key_of(id)).await?;
        Err(Error::NameTaken)
    }

    /// Returns the account of an imported author, creating it if needed. It has no password until an operator sets one. If the name belongs
    /// to an account that can sign in, the author's name gets a suffix.
    pub async fn ensure_imported_user(&self, name: &str) -> Result<UserId, Error> {
        name::check_username(name)?;
        for name in [name.to_owned(), format!("{name}.imported")] {
            match self.user_named(&name).await? {
                Some(user) if self.is_placeholder(user.id).await? => return Ok(user.id),
                Some(_) => continue,
                None => {}
            }
            if let Some(user) = self.add_without_password(UserId(Uuid::now_v7()), name.clone(), name).await? {
                return Ok(user.id);
            }
        }
        Err(Error::NameTaken)
    }

    async fn is_placeholder(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(Credential::key_of(user)).await?.is_none() && self.managed_account(user).await?.is_none())
    }

    /// Returns the account with this name unchanged, or creates one without a password or admin rights (`true`). Errors: `Rule`.
    pub async fn ensure_user(&self, name: &str, display: &str) -> Result<(User, bool), Error> {
        name::check_username(name)?;
        let display = name::check_display(display)?;
        if let Some(user) = self.user_named(name).await? {
            return Ok((user, false));
        }
        let display = if display.is_empty() { name.to_owned() } else { display };
        match self.add_without_password(UserId(Uuid::now_v7()), name.to_owned(), display).await? {
            Some(user) => Ok((user, true)),
            None => self.user_named(name).await?.map(|user| (user, false)).ok_or(Error::Retry),
        }
    }

    /// Returns `None` if the name is taken.
    pub(super) async fn add_without_password(&self, id: UserId, name: String, display: String) -> Result<Option<User>, Error> {
        let created_at = self.now();
        let Some(claim_version) = self.claim(&name, id).await? else { return Ok(None) };
        let user = User { id, name, display, admin: false, created_at, last_seen: None };
        self.announce(id, features::webhooks::AccountChange::Created).await?;
        self.index_new_user(&user).await?;
        self.put(&user, Expect::Absent).await?;
        if self.confirm(&user.name, id, claim_version).await? {
            metrics().accounts_created.increment(1);
            return Ok(Some(user));
        }
        self.records().delete(User::key_of(id)).await?;
        Ok(None)
    }

    /// Starts a login without a password check, after a sign-up or for the CLI.
    pub async fn start_login(&self, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        self.start_login_by(Delegation::NONE, user, origin).await
    }

    /// Like `start_login`, for a session with limited rights.
    pub async fn start_login_by(&self, delegation: Delegation, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        boxed(async move { self.start_login_with(self.new_grant(user, delegation).await?, user, origin, false).await }).await
    }

    pub(super) async fn start_login_with(
        &self,
        grant: Grant,
        user: UserId,
        origin: Origin,
        from_provider: bool,
    ) -> Result<SignedIn, Error> {
        let identity = Identity { user, login: schema::LoginId(Uuid::now_v7()), device: origin.device };
        let signed_in = self.create_login(identity, &origin, grant, from_provider).await?;
        // Checked afterwards, because a concurrent disabling of the account may have missed this login.
        if let Err(error) = self.check_enabled(user).await {
            self.end_login(user, identity.login).await?;
            return Err(error);
        }
        Ok(signed_in)
    }
}
