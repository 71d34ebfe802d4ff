//! A provider's endpoints and issuer identifier (OpenID Connect Discovery).

use serde::Deserialize;

use super::remote::printable;
use super::settings::is_http_url;
use super::sso_settings::{OidcSettings, ProviderKind};

/// Stands for the token's `tid` in the issuer of Entra's `common` and `organizations` endpoints.
pub const TENANT: &str = "{tenantid}";

#[derive(Default, Deserialize)]
pub struct Metadata {
    pub issuer: String,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
    pub jwks_uri: String,
    pub userinfo_endpoint: Option<String>,
    pub token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

impl Metadata {
    pub(crate) fn standard_url(settings: &OidcSettings) -> String {
        format!("{}/.well-known/openid-configuration", settings.issuer.trim_end_matches('/'))
    }

    /// The endpoints of a provider without discovery.
    pub fn fixed(settings: &OidcSettings) -> Option<Self> {
        let site = settings.issuer.trim_end_matches('/');
        (settings.kind() == ProviderKind::Github).then(|| Self {
            issuer: site.to_owned(),
            authorization_endpoint: format!("{site}/login/oauth/authorize"),
            token_endpoint: format!("{site}/login/oauth/access_token"),
            token_endpoint_auth_methods_supported: Some(Vec::new()),
            ..Self::default()
        })
    }

    /// `url` is where the document came from. The advice keeps it, because there may be none under the right issuer.
    pub fn check(&self, settings: &OidcSettings, url: &str) -> Result<(), String> {
        if !["common", "organizations"].iter().any(|alias| settings.is_issuer(&self.issuer.replace(TENANT, alias))) {
            let keep =
                if url == Self::standard_url(settings) { format!(", and `discovery_url` to {}", printable(url)) } else { String::new() };
            return Err(format!("the provider calls itself {:.200}; set `issuer` to exactly that{keep}", self.issuer));
        }
        if is_http_url(&self.authorization_endpoint) { Ok(()) } else { Err("the provider's metadata has no authorization URL".to_owned()) }
    }
}
