//! Account creation: claim the username, write the user, then confirm the claim.
//!
//! A crash in between leaves a claim without a user. It blocks the name for a minute, after which another sign-up can take it over. The
//! confirmation is conditional on the claim's version, so a very slow sign-up detects that it has lost the name.

use schema::UserId;
use schema::future::boxed;
use schema::record::{Credential, Grant, Record, User};
use schema::rest::{ServerSettings, SignUpMode};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::claims::FIRST_USER;
use super::metrics::metrics;
use super::{Auth, Delegation, Error, Identity, Origin, SignUpPolicy, SignedIn, name};

pub struct NewUser {
    pub name: String,
    pub display: String,
    pub password: String,
    pub admin: bool,
}

impl Auth {
    /// The restriction in `auth.signup`, which administrators cannot change.
    pub fn locked_signup_mode(&self) -> Option<SignUpMode> {
        match self.signup_policy() {
            SignUpPolicy::Open => None,
            SignUpPolicy::Invite => Some(SignUpMode::Invite),
            SignUpPolicy::Closed => Some(SignUpMode::Closed),
        }
    }

    /// Who may sign up now. It is not cached, so that a change holds on every node at once.
    pub async fn signup_mode(&self) -> Result<SignUpMode, Error> {
        if let Some(mode) = self.locked_signup_mode() {
            return Ok(mode);
        }
        Ok(self.stored_signup_mode().await?.unwrap_or(SignUpMode::Open))
    }

    /// An administrator's choice.
    pub(super) async fn stored_signup_mode(&self) -> Result<Option<SignUpMode>, Error> {
        let settings = self.records().fetch::<ServerSettings>(ServerSettings::default().key()).await?;
        Ok(settings.and_then(|(settings, _)| settings.signup))
    }

    /// Errors: `Forbidden`, `Rule`, `NameTaken`, `Limited`, `Busy`.
    pub async fn sign_up(&self, request: schema::rest::SignUp, origin: Origin) -> Result<SignedIn, Error> {
        self.check_passwords_allowed()?;
        let mode = self.signup_mode().await?;
        if mode == SignUpMode::Closed {
            return Err(Error::Forbidden("sign-up is closed; ask an administrator for an account"));
        }
        let key = super::log_in::address_key(origin.address);
        self.count(self.0.sign_ups, &key).await?;
        let schema::rest::SignUp { name, display, password, invite, device: _, label: _ } = request;
        let used = match mode {
            SignUpMode::Invite => Some(self.use_invite(invite.as_deref()).await?),
            SignUpMode::Open | SignUpMode::Closed => None,
        };
        let added = self.add_signed_up_user(NewUser { name, display, password, admin: false }, || UserId(Uuid::now_v7())).await;
        if let (Err(_), Some(invite)) = (&added, used) {
            self.refund_invite(invite).await?;
        }
        self.start_login(added?.id, origin).await
    }

    /// Creates an account regardless of the sign-up policy. The first account becomes an administrator.
    pub async fn add_user(&self, new: NewUser) -> Result<User, Error> {
        self.add_user_with_id(new, false, || UserId(Uuid::now_v7())).await
    }

    pub(super) async fn add_signed_up_user(&self, new: NewUser, id: impl FnOnce() -> UserId) -> Result<User, Error> {
        self.add_user_with_id(new, true, id).await
    }

    /// `id` is called after hashing, because the time in the id dates the claim.
    async fn add_user_with_id(&self, new: NewUser, is_sign_up: bool, id: impl FnOnce() -> UserId) -> Result<User, Error> {
        let promote_first = !is_sign_up || !self.is_setup_closed().await?;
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
        if is_sign_up {
            self.check_new_names(id, &[new.name.clone(), display.clone()]).await?;
        }
        let Some(claim_version) = self.claim(&new.name, id).await? else { return Err(Error::NameTaken) };
        let first = self.claim(FIRST_USER, id).await?;
        let user =
            User { id, name: new.name, display, admin: new.admin || (promote_first && first.is_some()), created_at, last_seen: None };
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
            None => self.user_named(name).await?.map(|user| (user, false)).ok_or(Error::Again),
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
        boxed(async move { self.start_login_with(self.new_grant(user, delegation).await?, user, origin).await }).await
    }

    pub(super) async fn start_login_with(&self, grant: Grant, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        let identity = Identity { user, login: schema::LoginId(Uuid::now_v7()), device: origin.device };
        let signed_in = self.create_login(identity, &origin, grant).await?;
        // Checked afterwards, because a concurrent disabling of the account may have missed this login.
        if let Err(error) = self.check_enabled(user).await {
            self.end_login(user, identity.login).await?;
            return Err(error);
        }
        Ok(signed_in)
    }
}
