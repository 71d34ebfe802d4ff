//! GitHub signs users in with plain OAuth 2, so their claims come from its REST API.

use reqwest::Client;
use serde_json::{Value, json};

use super::remote::read_json;
use super::sso_settings::OidcSettings;

const PAGE_ITEMS: usize = 100;
const PAGES_MAX: usize = 10;

/// OpenID Connect's scopes mean nothing to GitHub.
pub fn scope(settings: &OidcSettings) -> &'static str {
    if settings.claims.allowed_groups.is_empty() { "read:user user:email" } else { "read:user user:email read:org" }
}

/// The subject is the numeric id, because a login can be renamed and then taken. Groups are `org` and `org/team`.
pub async fn claims(client: &Client, settings: &OidcSettings, token: &str) -> Result<Value, String> {
    let api = Api { client, base: api_base(settings.issuer.trim_end_matches('/')), token };
    let mut claims = api.get("/user").await?;
    let id = claims["id"].as_u64().ok_or("GET /user: the response has no `id`")?;
    let emails = api.list("/user/emails").await?;
    let preference =
        |email: &&Value| (email["email"].as_str().is_some_and(|address| settings.allows_address(address)), email["primary"] == true);
    let email = emails.iter().filter(|email| email["verified"] == true).max_by_key(preference);
    let mut groups = Vec::new();
    if !settings.claims.allowed_groups.is_empty() {
        groups.extend(api.list("/user/orgs").await?.iter().filter_map(|org| org["login"].as_str().map(str::to_owned)));
        let name = |team: &Value| Some(format!("{}/{}", team["organization"]["login"].as_str()?, team["slug"].as_str()?));
        groups.extend(api.list("/user/teams").await?.iter().filter_map(name));
    }
    // GitHub's names ignore case.
    let matching = settings.claims.allowed_groups.iter().filter(|allowed| groups.iter().any(|group| group.eq_ignore_ascii_case(allowed)));
    claims["groups"] = matching.cloned().collect();
    claims["sub"] = json!(id);
    claims["preferred_username"] = claims["login"].clone();
    claims["email"] = json!(email.map(|email| &email["email"]));
    claims["email_verified"] = json!(email.is_some());
    Ok(claims)
}

fn api_base(site: &str) -> String {
    if site == "https://github.com" || site.ends_with(".ghe.com") { site.replacen("://", "://api.", 1) } else { format!("{site}/api/v3") }
}

struct Api<'a> {
    client: &'a Client,
    base: String,
    token: &'a str,
}

impl Api<'_> {
    async fn get(&self, path: &str) -> Result<Value, String> {
        let request = self.client.get(format!("{}{path}", self.base)).bearer_auth(self.token);
        read_json(request, &[self.token]).await.map_err(|reason| format!("GET {path}: {reason}"))
    }

    async fn list(&self, path: &str) -> Result<Vec<Value>, String> {
        let mut items = Vec::new();
        for page in 1..=PAGES_MAX {
            if let Value::Array(more) = self.get(&format!("{path}?per_page={PAGE_ITEMS}&page={page}")).await? {
                items.extend(more);
            }
            if items.len() < page * PAGE_ITEMS {
                break;
            }
        }
        Ok(items)
    }
}
