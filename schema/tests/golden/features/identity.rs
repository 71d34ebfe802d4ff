//! Record samples for external identities and second factors.

use schema::record::*;

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let user = ann();
    check("external_identity", &ExternalIdentity { digest: [7; 32], user });
    let identities = vec![schema::rest::LinkedIdentity { issuer: "https://id.example.org".into(), subject: "auth0|123".into() }];
    check("managed_account", &ManagedAccount { user, identities });
    let recovery_hashes = vec!["07".repeat(32)];
    check("totp_factor", &TotpFactor { user, secret: "A".repeat(32), enabled: true, last_step: AT / 30_000, recovery_hashes });
}
