//! Pure. Which address a single sign-on provider really vouches for, and whether `allowed_domains` admits its user.

use serde_json::Value;

use super::rules::{is_true, text};
use super::sso_settings::{OidcSettings, ProviderKind};

/// The Entra tenant of all personal Microsoft accounts.
pub(super) const CONSUMER_TENANT: &str = "9188040d-6c67-4c5b-b112-36a304b66dad";

impl OidcSettings {
    pub(super) fn verified_email(&self, claims: &Value) -> Option<String> {
        // Entra has no `email_verified`, and any tenant can give its users any address. `xms_edov` says that it owns the domain.
        let is_owned = claims.get("xms_edov").map_or_else(|| self.is_own_entra_member(claims), is_true);
        self.claims.verified_email(claims).or_else(|| text(claims, "email").filter(|_| self.kind() == ProviderKind::Entra && is_owned))
    }

    /// Stricter than `verified_email`: `trust_email` does not override the provider's own denial or extend to other Entra tenants, and
    /// a personal account's address does not count, since its owner keeps it after leaving the company.
    pub(super) fn claiming_email(&self, claims: &Value) -> Option<String> {
        let address = self.verified_email(claims)?;
        let is_denied = ["email_verified", "xms_edov"].iter().any(|name| !claims[name].is_null() && !is_true(&claims[name]));
        let is_foreign = match self.kind() {
            ProviderKind::Google => claims["hd"].is_null() && !address.ends_with("@gmail.com"),
            ProviderKind::Entra => self.is_entra_outsider(claims) || !self.names_tenant(claims) && !is_true(&claims["xms_edov"]),
            _ => false,
        };
        (!is_denied && !is_foreign).then_some(address)
    }

    /// The error is for the log.
    pub(super) fn admit(&self, claims: &Value) -> Result<(), String> {
        self.claims.admit(claims)?;
        if self.allowed_domains.is_empty() {
            return Ok(());
        }
        // A member's principal name is always in a domain that the tenant has verified.
        let principal = text(claims, "preferred_username").filter(|_| self.is_own_entra_member(claims));
        let addresses: Vec<String> = self.verified_email(claims).into_iter().chain(principal).collect();
        let problem = match addresses.iter().find(|address| self.allows_address(address)) {
            None if !addresses.is_empty() => "the user's address is not in allowed_domains",
            None if self.kind() == ProviderKind::Entra => {
                "Entra did not verify the address; add the optional claims `email` and `xms_edov`"
            }
            None => "allowed_domains needs a verified address; check the `email` scope, or see trust_email",
            // A personal Google account can have any address, and keeps it after its owner has left that company.
            Some(address) if self.kind() == ProviderKind::Google && !address.ends_with("@gmail.com") => match claims["hd"].as_str() {
                Some(domain) if self.allows_domain(domain) => return Ok(()),
                Some(_) => "the user's Workspace domain (`hd`) is not in allowed_domains",
                None => "this is a personal Google account (no `hd`), not one of the domain's Workspace",
            },
            // `xms_edov` also covers these, whose owners keep them after leaving the company.
            Some(_) if self.kind() == ProviderKind::Entra && self.is_entra_outsider(claims) => {
                "this is a personal Microsoft account or another tenant's guest"
            }
            Some(_) => return Ok(()),
        };
        Err(problem.to_owned())
    }

    pub(super) fn allows_address(&self, address: &str) -> bool {
        address.rsplit_once('@').is_some_and(|(_, domain)| self.allows_domain(domain))
    }

    fn allows_domain(&self, domain: &str) -> bool {
        self.allowed_domains.iter().any(|allowed| allowed.trim_start_matches('@').eq_ignore_ascii_case(domain))
    }

    fn is_own_entra_member(&self, claims: &Value) -> bool {
        self.kind() == ProviderKind::Entra && self.names_tenant(claims) && !is_guest(claims)
    }

    /// A personal Microsoft account, or another tenant's guest.
    fn is_entra_outsider(&self, claims: &Value) -> bool {
        claims["tid"] == CONSUMER_TENANT || is_guest(claims) && !self.names_tenant(claims)
    }

    /// Whether the issuer is that of the token's organisation alone.
    fn names_tenant(&self, claims: &Value) -> bool {
        claims["tid"].as_str().is_some_and(|tenant| tenant != CONSUMER_TENANT && self.issuer.split('/').nth(3) == Some(tenant))
    }
}

/// An Entra guest has the `idp` of their own organisation.
fn is_guest(claims: &Value) -> bool {
    is_true(&claims["acct"]) || claims.get("idp").is_some_and(|idp| *idp != claims["iss"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn admits(issuer: &str, claims: Value) -> bool {
        OidcSettings { issuer: issuer.into(), allowed_domains: vec!["corp.test".into()], ..OidcSettings::default() }.admit(&claims).is_ok()
    }

    #[test]
    fn only_an_address_that_the_provider_stands_behind_claims_an_account() {
        let claims_with = |issuer: &str, trust_email: bool, mut claims: Value| {
            let mut settings = OidcSettings { issuer: issuer.into(), ..OidcSettings::default() };
            settings.claims.trust_email = trust_email;
            claims["email"] = json!("a@corp.test");
            settings.claiming_email(&claims).is_some()
        };
        let flags = [json!(true), json!("true"), Value::Null, json!(false), json!("false")];
        let by_flag =
            |trust_email| flags.clone().map(|flag| claims_with("https://id.test", trust_email, json!({ "email_verified": flag })));
        assert_eq!(by_flag(false), [true, true, false, false, false]);
        assert_eq!(by_flag(true), [true, true, true, false, false]);
        let google = |hd: Value| claims_with("https://accounts.google.com", false, json!({ "email_verified": true, "hd": hd }));
        assert_eq!([json!("corp.test"), Value::Null].map(google), [true, false]);
        let common = "https://login.microsoftonline.com/common/v2.0";
        let entra = |tenant: &str| claims_with(common, false, json!({ "tid": tenant, "xms_edov": true }));
        assert_eq!(["t1", CONSUMER_TENANT].map(entra), [true, false]);
        let trusted = |issuer: &str| claims_with(issuer, true, json!({ "tid": "t1" }));
        assert_eq!(["https://login.microsoftonline.com/t1/v2.0", common].map(trusted), [true, false], "any tenant can set any address");
    }

    #[test]
    fn google_needs_the_workspace_domain() {
        let with = |hd: Value| admits("https://accounts.google.com", json!({ "email": "a@Corp.test", "email_verified": true, "hd": hd }));
        assert_eq!([json!("corp.test"), json!("other.test"), Value::Null].map(with), [true, false, false]);
    }

    #[test]
    fn entra_vouches_for_own_members_and_verified_domains() {
        let at = |tenant: &str, claims| admits(&format!("https://login.microsoftonline.com/{tenant}/v2.0"), claims);
        assert!(at("t1", json!({ "tid": "t1", "preferred_username": "a@corp.test" })));
        assert!(!at("t1", json!({ "tid": "t1", "email": "a@corp.test", "preferred_username": "a@corp.test", "idp": "elsewhere" })));
        assert!(!at("t1", json!({ "tid": "t1", "email": "a@corp.test", "xms_edov": false })));
        assert!(!at(CONSUMER_TENANT, json!({ "tid": CONSUMER_TENANT, "email": "a@corp.test" })));
        assert!(!at("common", json!({ "tid": "t2", "email": "a@corp.test", "preferred_username": "a@corp.test" })));
        assert!(at("common", json!({ "tid": "t2", "email": "a@corp.test", "xms_edov": true })));
        assert!(!admits("https://id.test/t1", json!({ "tid": "t1", "email": "a@corp.test", "xms_edov": true })));
    }
}
