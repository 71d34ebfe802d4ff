//! Validates sessions, links and codes against what they rest on.

use schema::UserId;
use schema::future::boxed;
use schema::record::{AccountRecovery, ApiKeyRecord, Basis, Ceiling, Credential, DisabledAccount, Grant, Issuer, LastDisabled, User};
use store::records::decode;
use store::{Error, Range, Records, RecordsExt};

/// The account's current security epoch, and whether it is disabled.
pub async fn standing(records: &dyn Records, user: UserId) -> Result<(Basis, bool), Error> {
    // The password's own row carries its part of the epoch, so that no crash can separate the two.
    let found = records.scan_all(vec![Range::one(Credential::key_of(user)), Range::all(DisabledAccount::key_of(user), 2)]).await?;
    let mut epoch = 0;
    let mut is_disabled = false;
    for row in found.iter().flatten() {
        if row.key == Credential::key_of(user) {
            epoch = epoch.max(decode::<Credential>(row)?.changed_at);
        } else if row.key == LastDisabled::key_of(user) {
            epoch = epoch.max(decode::<LastDisabled>(row)?.at);
        } else {
            is_disabled = true;
        }
    }
    Ok((Basis { user, epoch }, is_disabled))
}

/// What a credential that is issued now rests on.
pub async fn basis(records: &dyn Records, user: UserId) -> Result<Basis, Error> {
    Ok(standing(records, user).await?.0)
}

/// What is suspended. After a reset that failed halfway, the account's own epoch is the lower one, and must be able to confirm.
pub async fn recovery(records: &dyn Records, user: UserId) -> Result<AccountRecovery, Error> {
    boxed(async move {
        let row = records.fetch::<AccountRecovery>(AccountRecovery::key_of(user)).await?.map(|(row, _)| row).unwrap_or_default();
        let epoch = if row.epoch > 0 { row.epoch.min(basis(records, user).await?.epoch) } else { 0 };
        Ok(AccountRecovery { user, epoch, ..row })
    })
    .await
}

/// The grant of a link or code. An epoch is a time, so one that predates grants rests on the time when it was issued.
pub fn code_grant(account: Option<Basis>, issuer: Issuer) -> Grant {
    Grant { account, issuer, ceiling: Ceiling::Full, proved_at: 0 }
}

/// Whether the credential still holds: its account and its issuer are enabled, and neither's epoch has risen.
pub async fn is_valid(records: &dyn Records, grant: &Grant) -> Result<bool, Error> {
    let (issuer, may_issue) = match grant.issuer {
        Issuer::Server => (None, true),
        Issuer::User(basis) => (Some(basis), true),
        Issuer::Admin(basis) => (Some(basis), records.fetch::<User>(User::key_of(basis.user)).await?.is_some_and(|(user, _)| user.admin)),
        Issuer::ApiKey(id) => {
            (None, records.fetch::<ApiKeyRecord>(ApiKeyRecord::key_of(&id)).await?.is_some_and(|(key, _)| key.revoked_at.is_none()))
        }
    };
    for basis in grant.account.into_iter().chain(issuer) {
        let (current, is_disabled) = standing(records, basis.user).await?;
        if is_disabled || current.epoch > basis.epoch {
            return Ok(false);
        }
    }
    Ok(may_issue)
}
