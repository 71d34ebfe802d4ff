//! Public keys: queries, cross-signing identities and signatures.

use schema::error::RequestError;
use schema::record::{KeyAccount, KeyIdentity, VerifiedUsers};
use schema::rest::{PublicDevice, PutKeyIdentity, UploadSignature, UserKeys};
use schema::{ErrorCode, UserId};

use super::{CALLS_AT_ONCE, KeyServer, SIGNAL, backup, check_count, signed};
use crate::platform::batches::in_batches;
use crate::platform::rows;

const QUERY_USERS_MAX: usize = 100;
/// About 1,500 verified users.
const VERIFIED_BYTES_MAX: usize = 640 << 10;

impl KeyServer {
    /// Needs no shared room, because a member must be able to check the messages of one who has left.
    pub async fn query(&self, caller: UserId, users: Vec<UserId>) -> Result<Vec<UserKeys>, RequestError> {
        check_count("users", users.len(), QUERY_USERS_MAX)?;
        let verified = rows::load(&self.host, VerifiedUsers { user: caller, signatures: Vec::new() }).await?;
        let calls: Vec<_> = users.into_iter().map(|user| self.live_account(user)).collect();
        Ok(in_batches(CALLS_AT_ONCE, calls).await?.into_iter().map(|account| public_keys(account, &verified)).collect())
    }

    pub async fn put_identity(&self, user: UserId, request: PutKeyIdentity) -> Result<(), RequestError> {
        let PutKeyIdentity { master, self_signing, user_signing, replace, .. } = request;
        signed::check("master", &master)?;
        signed::check("self_signing", &self_signing)?;
        signed::check("user_signing", &user_signing)?;
        let identity = KeyIdentity { master, self_signing, user_signing };
        let change = |account: &mut KeyAccount| {
            match account.identity.as_ref().map(|current| signed::merge(&current.master, &identity.master)) {
                Some(Ok(_)) => return Ok(()),
                Some(Err(error)) if !replace => return Err(error),
                Some(Err(_)) => backup::retire(account),
                None => {}
            }
            account.identity = Some(identity.clone());
            Ok(())
        };
        self.change_account(user, change).await
    }

    pub async fn add_signature(&self, caller: UserId, request: UploadSignature) -> Result<(), RequestError> {
        if request.user != caller {
            return self.sign_user(caller, request).await;
        }
        let change = |account: &mut KeyAccount| {
            let target = match request.device {
                Some(id) => account.devices.iter_mut().find(|device| device.id == id).map(|device| &mut device.keys),
                None => account.identity.as_mut().map(|identity| &mut identity.master),
            };
            let target = target.ok_or(ErrorCode::NotFound)?;
            *target = signed::merge(target, &request.signed)?;
            Ok(())
        };
        self.change_account(caller, change).await
    }

    async fn sign_user(&self, caller: UserId, request: UploadSignature) -> Result<(), RequestError> {
        if request.device.is_some() {
            return Err(RequestError::new(ErrorCode::Forbidden, "only the master key of another user can be signed"));
        }
        let identity = self.account(request.user).await?.identity.ok_or(ErrorCode::NotFound)?;
        signed::merge(&identity.master, &request.signed)?;
        let change = |verified: &mut VerifiedUsers| {
            verified.signatures.retain(|(user, _)| *user != request.user);
            verified.signatures.push((request.user, request.signed.clone()));
            let fits = verified.signatures.iter().map(|(_, text)| text.len()).sum::<usize>() <= VERIFIED_BYTES_MAX;
            if fits { Ok(()) } else { Err(RequestError::new(ErrorCode::QuotaExceeded, "you have verified the maximum number of users")) }
        };
        rows::modify(&self.host, VerifiedUsers { user: caller, signatures: Vec::new() }, change).await?;
        self.host.signal_user(caller, SIGNAL, "");
        Ok(())
    }
}

/// The account as the owner of `verified` sees it.
fn public_keys(account: KeyAccount, verified: &VerifiedUsers) -> UserKeys {
    let user = account.user;
    let devices = account.devices.into_iter().map(|device| PublicDevice { id: device.id, keys: device.keys }).collect();
    let Some(KeyIdentity { master, self_signing, user_signing }) = account.identity else {
        return UserKeys { user, devices, master: None, self_signing: None, user_signing: None };
    };
    let signature = verified.signatures.iter().find(|(signed, _)| *signed == user);
    let master = signature.and_then(|(_, text)| signed::merge(&master, text).ok()).unwrap_or(master);
    UserKeys {
        user,
        devices,
        master: Some(master),
        self_signing: Some(self_signing),
        user_signing: (user == verified.user).then_some(user_signing),
    }
}
