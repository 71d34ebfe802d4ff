//! Pure. Recognises a provider at which anybody can register, and whether a rule keeps strangers out.

use url::Url;

use super::admission::CONSUMER_TENANT;
use super::settings::Problem;
use super::sso_settings::{CreateUsers, OidcSettings, ProviderKind};

const PUBLIC_HOSTS: [&str; 24] = [
    "access.line.me",
    "account.apple.com",
    "accounts.google.com",
    "accounts.spotify.com",
    "api.login.yahoo.com",
    "appleid.apple.com",
    "auth.atlassian.com",
    "codeberg.org",
    "discord.com",
    "dropbox.com",
    "facebook.com",
    "gitea.com",
    "github.com",
    "gitlab.com",
    "huggingface.co",
    "id.twitch.tv",
    "kauth.kakao.com",
    "linkedin.com",
    "login.live.com",
    "login.salesforce.com",
    "orcid.org",
    "paypal.com",
    "slack.com",
    "zoom.us",
];
const SHARED_ENTRA_TENANTS: [&str; 4] = ["common", "organizations", "consumers", CONSUMER_TENANT];
/// The claims that name a user or an organisation. `roles` does not, because each Entra tenant assigns its own.
const IDENTIFYING_CLAIMS: [&str; 13] = [
    "email",
    "groups",
    "groups_direct",
    "hd",
    "https://gitlab.org/claims/groups/owner",
    "https://slack.com/team_id",
    "login",
    "nickname",
    "oid",
    "organization_id",
    "preferred_username",
    "sub",
    "tid",
];

impl OidcSettings {
    /// Fails if a provider would give an account to anybody, although the operator has not asked for that.
    pub fn check_public_providers(&self) -> Result<(), Problem> {
        let admits_anybody = |entry: &&Self| entry.create_users == CreateUsers::Auto && entry.is_public() && !entry.has_restriction();
        let Some(entry) = [self].into_iter().chain(&self.providers).find(admits_anybody) else { return Ok(()) };
        let key = if entry.issuer == self.issuer { "oidc.issuer" } else { "oidc.providers" };
        let problem = format!(
            "anybody can register at {}; name your users with allowed_domains, allowed_groups or a required claim such as sub or \
             tid, or set create_users = true to admit everybody who meets your other rules",
            entry.issuer
        );
        Err((key.to_owned(), problem))
    }

    fn is_public(&self) -> bool {
        let Ok(url) = Url::parse(&self.issuer) else { return false };
        let host = url.host_str().unwrap_or_default().trim_start_matches("www.");
        let tenant = url.path_segments().and_then(|mut segments| segments.next()).unwrap_or_default().to_ascii_lowercase();
        PUBLIC_HOSTS.contains(&host) || self.kind() == ProviderKind::Entra && SHARED_ENTRA_TENANTS.contains(&tenant.as_str())
    }

    /// An exclusion is no restriction, because it admits everybody else.
    fn has_restriction(&self) -> bool {
        let restricts = |claim: &str| IDENTIFYING_CLAIMS.contains(&claim);
        let groups_claim = &self.claims.groups_claim;
        let has_groups = !self.claims.allowed_groups.is_empty() && (groups_claim.is_empty() || restricts(groups_claim));
        !self.allowed_domains.is_empty() || has_groups || self.claims.required_values().any(restricts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRA: &str = "https://login.microsoftonline.com/organizations/v2.0";

    /// The verdict must be the same for the section's own provider and for a listed one.
    fn is_accepted(issuer: &str, keys: &str) -> bool {
        let [own, listed] = ["", "[[providers]]\n"].map(|heading| {
            toml::from_str::<OidcSettings>(&format!("{heading}issuer = '{issuer}'\n{keys}")).unwrap().check_public_providers().is_ok()
        });
        assert_eq!(own, listed);
        own
    }

    #[test]
    fn a_public_provider_needs_a_rule_or_an_explicit_choice() {
        for issuer in ["https://github.com", "https://GitLab.com/", "https://www.linkedin.com/oauth", ENTRA] {
            assert!(!is_accepted(issuer, ""), "{issuer}");
        }
        for keys in ["allowed_domains = ['a.test']", "allowed_groups = ['a']", "required_claims = ['tid=a']", "create_users = true"] {
            assert!(is_accepted(ENTRA, keys), "{keys}");
        }
        for issuer in ["https://id.example.org", "https://login.microsoftonline.com/t1/v2.0"] {
            assert!(is_accepted(issuer, ""), "{issuer}");
        }
    }

    #[test]
    fn a_rule_that_a_stranger_can_meet_does_not_count() {
        for keys in ["required_claims = ['tid!=a', 'amr=mfa', 'azp=chat']", "groups_claim = 'roles'\nallowed_groups = ['Chat.User']"] {
            assert!(!is_accepted(ENTRA, keys), "{keys}");
        }
    }
}
