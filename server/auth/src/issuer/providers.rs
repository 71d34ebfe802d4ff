//! All single sign-on providers of the server.

use schema::ErrorCode;
use schema::rest::{OidcGrant, SingleSignOn};

use super::oidc::OidcProvider;
use super::sso_settings::OidcSettings;
use crate::Error;

/// In the order of the configuration.
pub struct OidcProviders(Vec<OidcProvider>);

impl OidcProviders {
    /// Reads secret files, and makes no request. `secret` must be the same on all nodes.
    pub fn new(settings: &OidcSettings, client: &reqwest::Client, secret: &[u8]) -> anyhow::Result<Self> {
        let provider = |entry: OidcSettings| Ok(OidcProvider::new(entry.with_secret()?, client, secret));
        settings.all().into_iter().map(provider).collect::<anyhow::Result<_>>().map(Self)
    }

    pub fn all(&self) -> &[OidcProvider] {
        &self.0
    }

    pub fn list(&self) -> Vec<SingleSignOn> {
        self.0.iter().map(OidcProvider::describe).collect()
    }

    /// Without an issuer, the first provider.
    pub fn named(&self, issuer: Option<&str>) -> Result<&OidcProvider, Error> {
        if self.0.is_empty() {
            return Err(Error::Forbidden("single sign-on is not configured; set `oidc.issuer`"));
        }
        let provider = self.0.iter().find(|provider| issuer.is_none_or(|issuer| provider.is_issuer(issuer)));
        provider.ok_or_else(|| Error::Invalid("`issuer` is none of those in `GET /v1/auth/providers`".to_owned()))
    }

    /// The provider that started the grant's flow. A verifier from release 0.2.0 has no tag.
    pub fn of(&self, grant: &OidcGrant) -> Result<&OidcProvider, Error> {
        let first = self.named(None)?;
        let Some((_, tag)) = grant.verifier.rsplit_once('.') else { return Ok(first) };
        let provider = self.0.iter().find(|provider| provider.tag() == tag);
        provider.ok_or_else(|| {
            Error::refused(ErrorCode::Unauthenticated, "`verifier` belongs to no configured provider; sign in again".to_owned())
        })
    }

    /// Fails while the latest use of a provider on this node showed a fault in its set-up.
    pub fn check(&self) -> Result<(), String> {
        self.0.iter().try_for_each(OidcProvider::check)
    }
}
