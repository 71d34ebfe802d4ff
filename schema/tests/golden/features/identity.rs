//! Record samples for external identities and second factors.

use schema::record::*;

use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

pub fn records() {
    let user = ann();
    check("external_identity", &ExternalIdentity { digest: [7; 32], user });
    let identities = vec![schema::rest::LinkedIdentity { issuer: "https://id.example.org".into(), subject: "auth0|123".into() }];
    let record = ManagedAccount { user, identities, ..ManagedAccount::default() };
    check("managed_account", &record);
    let grant = Grant { account: Some(Basis { user, epoch: AT }), issuer: Issuer::Server, ceiling: Ceiling::Full, proved_at: AT };
    let identity = record.identities[0].clone();
    let linked = ManagedAccount { origin: Some(identity.clone()), grants: vec![(identity, grant)], ..record.clone() };
    check_added("identity_grants", &record, &linked);
    let changes = vec![schema::rest::CredentialChange { kind: schema::rest::CredentialChangeKind::PasswordSet, at: AT }];
    check("account_recovery", &AccountRecovery { user, epoch: AT, email: Some(grant), export: None, changes });
    let recovery_hashes = vec!["07".repeat(32)];
    check("totp_factor", &TotpFactor { user, secret: "A".repeat(32), enabled: true, last_step: AT / 30_000, recovery_hashes });
}
