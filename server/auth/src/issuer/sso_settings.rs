//! The `[oidc]` configuration section.

use std::path::PathBuf;

use anyhow::Context;
use features::tenants::Permission;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::list_entry::has_stray_syntax;
use super::rules::ClaimRules;
use super::settings::{Problem, is_http_url};

/// The providers that depart from plain OpenID Connect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ProviderKind {
    Auto,
    Oidc,
    Google,
    Entra,
    Github,
}

/// A boolean, or `"auto"` if the operator has not chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub enum CreateUsers {
    Auto,
    Yes,
    No,
}

impl TryFrom<Value> for CreateUsers {
    type Error = &'static str;

    /// A variable gives the boolean as text.
    fn try_from(value: Value) -> Result<Self, Self::Error> {
        match value.as_bool().or_else(|| value.as_str()?.parse().ok()) {
            Some(true) => Ok(Self::Yes),
            Some(false) => Ok(Self::No),
            None if value == "auto" => Ok(Self::Auto),
            None => Err("expected true, false or \"auto\""),
        }
    }
}

impl From<CreateUsers> for Value {
    fn from(choice: CreateUsers) -> Self {
        match choice {
            CreateUsers::Auto => "auto".into(),
            CreateUsers::Yes => true.into(),
            CreateUsers::No => false.into(),
        }
    }
}

/// Single sign-on with OpenID Connect providers or GitHub.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OidcSettings {
    /// The provider's issuer URL.
    pub issuer: String,
    /// The full URL of the provider's discovery document, if that is not under `issuer`, as with Azure AD B2C.
    pub discovery_url: String,
    /// The client id. Register the web client's URL plus `/oidc` as its redirect URI.
    pub client_id: String,
    /// The client secret. Leave it empty for a public client.
    pub client_secret: String,
    /// A file that contains the client secret, for entries of `providers`.
    pub client_secret_path: PathBuf,
    /// `oidc`, `google`, `entra` or `github`. `auto` recognises their public hosts.
    #[schemars(with = "String")]
    pub kind: ProviderKind,
    /// The provider's name on the sign-in button.
    pub name: String,
    /// Scopes to request besides `openid`.
    pub scopes: Vec<String>,
    /// Disable password sign-in, sign-up and reset.
    pub only: bool,
    /// Create an account at a user's first sign-in, regardless of `auth.signup`: `true`, `false` or `auto`.
    ///
    /// `auto` creates them, but a provider at which anybody can register, such as Google or GitHub, then needs an admission rule or
    /// `auth.signup = "open"`.
    #[schemars(with = "String")]
    pub create_users: CreateUsers,
    /// Admit only users with a verified e-mail address in one of these domains. Empty admits all of the provider's users.
    pub allowed_domains: Vec<String>,
    /// What the provider's users may not do. It takes the same values as `jwt.deny`.
    #[schemars(with = "Vec<String>")]
    pub deny: Vec<Permission>,
    #[serde(flatten)]
    pub claims: ClaimRules,
    /// More providers, as `[[oidc.providers]]` tables with the same keys except `only`. Not available as a variable.
    #[schemars(with = "Vec<Value>")]
    pub providers: Vec<OidcSettings>,
}

impl Default for OidcSettings {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            discovery_url: String::new(),
            client_id: String::new(),
            client_secret: String::new(),
            name: "SSO".to_owned(),
            scopes: vec!["profile".to_owned(), "email".to_owned()],
            only: false,
            create_users: CreateUsers::Auto,
            allowed_domains: Vec::new(),
            deny: Vec::new(),
            client_secret_path: PathBuf::new(),
            kind: ProviderKind::Auto,
            claims: ClaimRules::default(),
            providers: Vec::new(),
        }
    }
}

impl OidcSettings {
    /// The section's own provider, if it has one, and then the listed ones.
    pub fn all(&self) -> Vec<Self> {
        let entries = Some(self).filter(|own| !own.issuer.is_empty()).into_iter().chain(&self.providers);
        entries.map(|entry| Self { only: self.only, providers: Vec::new(), ..entry.clone() }).collect()
    }

    pub fn check(&self) -> Result<(), Problem> {
        if !self.discovery_url.is_empty() && self.issuer.is_empty() {
            return Err(("oidc.discovery_url".to_owned(), "requires oidc.issuer".to_owned()));
        }
        // A rule in a section without an issuer would look as if it applied to the listed providers.
        let has_own = match self.providers.as_slice() {
            [] => !self.issuer.is_empty() || !self.client_id.is_empty() || self.only,
            providers => *self != Self { only: self.only, providers: providers.to_vec(), ..Self::default() },
        };
        if has_own && self.issuer.is_empty() && !self.providers.is_empty() {
            return Err((
                "oidc.providers".to_owned(),
                "entries inherit no key of [oidc] except `only`; move the others into them".to_owned(),
            ));
        }
        if let Some((key, problem)) = self.problem().filter(|_| has_own) {
            return Err((format!("oidc.{key}"), problem.to_owned()));
        }
        for (index, entry) in self.providers.iter().enumerate() {
            let is_repeated = self.providers[..index].iter().chain([self]).any(|other| other.is_issuer(&entry.issuer));
            let problem = entry.problem().or(is_repeated.then_some(("issuer", "another provider has the same one")));
            let is_misplaced = entry.only || !entry.providers.is_empty();
            if let Some((key, problem)) = problem.or(is_misplaced.then_some(("only, providers", "these belong directly under [oidc]"))) {
                return Err(("oidc.providers".to_owned(), format!("entry {}: {key}: {problem}", index + 1)));
            }
        }
        let all = self.all();
        match all.iter().enumerate().find(|(index, entry)| all[..*index].iter().any(|other| other.name == entry.name)) {
            Some((_, entry)) => Err(("oidc.providers".to_owned(), format!("two providers have the `name` \"{}\"", entry.name))),
            None => Ok(()),
        }
    }

    fn problem(&self) -> Option<(&'static str, &'static str)> {
        let secrets = usize::from(!self.client_secret.is_empty()) + usize::from(!self.client_secret_path.as_os_str().is_empty());
        let rules = [
            (
                !is_http_url(&self.issuer) || self.issuer.contains("/.well-known/"),
                "issuer",
                "expected the issuer URL, such as \"https://id.example.org/realms/main\"; a discovery URL belongs in discovery_url",
            ),
            (!self.discovery_url.is_empty() && !is_http_url(&self.discovery_url), "discovery_url", "expected an http or https URL"),
            (self.client_id.is_empty(), "client_id", "is required with oidc.issuer"),
            (
                self.kind() == ProviderKind::Github && self.claims.has_rule_on("groups"),
                "required_claims",
                "use allowed_groups for GitHub's groups",
            ),
            (
                self.allowed_domains.iter().any(|domain| has_stray_syntax(domain) || domain.contains([' ', ','])),
                "allowed_domains",
                "expected one domain per entry, without quotes or brackets around it; in a variable, separate them with commas",
            ),
            (secrets > 1, "client_secret_path", "set either it or client_secret"),
            (secrets == 0 && self.kind() == ProviderKind::Github, "client_secret", "is required for GitHub"),
        ];
        rules.into_iter().find(|(is_broken, ..)| *is_broken).map(|(_, key, problem)| (key, problem)).or(self.claims.problem())
    }

    /// Reads `client_secret_path` into `client_secret`.
    pub fn with_secret(self) -> anyhow::Result<Self> {
        let path = &self.client_secret_path;
        if path.as_os_str().is_empty() {
            return Ok(self);
        }
        let text = hubbub_credentials::read_text(path).context("oidc.client_secret_path")?;
        Ok(Self { client_secret: text.trim().to_owned(), ..self })
    }

    /// Providers differ in whether their issuer URL ends with a slash.
    pub(super) fn is_issuer(&self, issuer: &str) -> bool {
        issuer.trim_end_matches('/') == self.issuer.trim_end_matches('/')
    }

    /// Never `Auto`.
    pub(super) fn kind(&self) -> ProviderKind {
        match self.issuer.split('/').nth(2).unwrap_or_default() {
            _ if self.kind != ProviderKind::Auto => self.kind,
            "accounts.google.com" => ProviderKind::Google,
            "login.microsoftonline.com" | "login.microsoftonline.us" | "login.partner.microsoftonline.cn" => ProviderKind::Entra,
            "github.com" => ProviderKind::Github,
            _ => ProviderKind::Oidc,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: &str = "[[providers]]\nissuer = 'https://a.test'\nclient_id = 'c'\n";

    #[test]
    fn a_rule_that_would_have_no_effect_is_refused() {
        let check = |text: String| {
            toml::from_str::<OidcSettings>(&text).map_err(|error| error.to_string())?.check().map_err(|(_, problem)| problem)
        };
        assert_eq!(check(format!("only = true\n{ENTRY}allowed_groups = ['staff']")), Ok(()));
        assert!(check(format!("{ENTRY}alowed_groups = ['staff']")).unwrap_err().contains("unknown field"));
        assert!(check(format!("allowed_domains = ['a.test']\n{ENTRY}")).unwrap_err().contains("inherit no key"));
        assert!(check(format!("{ENTRY}only = true")).unwrap_err().contains("directly under"));
        assert!(check(ENTRY.repeat(2)).unwrap_err().starts_with("entry 2: issuer"));
    }
}
