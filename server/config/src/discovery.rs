//! The `discovery_url` key of `[oidc]` and of its listed providers, which the released `OidcSettings` has no field for.

use hubbub_auth::issuer::OidcSettings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

const KEY: &str = "discovery_url";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OidcAdditions {
    /// The full URL of the provider's discovery document, if that is not under `issuer`, as with Azure AD B2C.
    pub discovery_url: String,
    /// Not a key: the value of each entry of `providers`.
    #[serde(skip)]
    listed: Vec<String>,
}

impl OidcAdditions {
    /// In the order of `OidcSettings::all`. Empty stands for the standard location.
    pub fn discovery_urls(&self, settings: &OidcSettings) -> Vec<String> {
        let own = Some(&self.discovery_url).filter(|_| !settings.issuer.is_empty());
        own.into_iter().chain(&self.listed).cloned().collect()
    }

    pub(super) fn check(&self, settings: &OidcSettings) -> Result<(), (&'static str, String)> {
        const EXPECTED: &str = "expected an http or https URL";
        let is_invalid = |url: &str| !url.is_empty() && !url::Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
        if is_invalid(&self.discovery_url) {
            return Err(("oidc.discovery_url", EXPECTED.to_owned()));
        }
        if !self.discovery_url.is_empty() && settings.issuer.is_empty() {
            return Err(("oidc.discovery_url", "requires oidc.issuer".to_owned()));
        }
        match self.listed.iter().position(|url| is_invalid(url)) {
            Some(index) => Err(("oidc.providers", format!("entry {}: {KEY}: {EXPECTED}", index + 1))),
            None => Ok(()),
        }
    }

    pub(super) fn take_from_providers(&mut self, sections: &mut Table) -> Result<(), toml::de::Error> {
        for provider in providers(sections) {
            let url: Option<String> = provider.remove(KEY).map(|value| value.try_into()).transpose()?;
            self.listed.push(url.unwrap_or_default());
        }
        Ok(())
    }

    pub(super) fn insert_into_providers(&self, sections: &mut Table) {
        for (provider, url) in providers(sections).zip(&self.listed).filter(|(_, url)| !url.is_empty()) {
            provider.insert(KEY.to_owned(), Value::String(url.clone()));
        }
    }
}

fn providers(sections: &mut Table) -> impl Iterator<Item = &mut Table> {
    let list = sections.get_mut("oidc").and_then(|section| section.get_mut("providers")).and_then(Value::as_array_mut);
    list.into_iter().flatten().filter_map(Value::as_table_mut)
}
