//! Pure. Reads names, groups and the verified address from an issuer's claims, and decides who is admitted.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

use super::list_entry::has_stray_syntax;

const USERNAME_CLAIMS: [&str; 5] = ["preferred_username", "nickname", "cognito:username", "username", "user_metadata.user_name"];
const OTHER_NAME_CLAIMS: [&str; 3] = ["full_name", "user_metadata.full_name", "user_metadata.name"];
const GROUP_CLAIMS: [&str; 2] = ["groups", "cognito:groups"];
const RULES_EXPECTED: &str = "expected rules such as amr=mfa or is_anonymous!=true, one per entry and without quotes or brackets \
    inside it; in a variable, separate them with commas. To exclude several values, write one rule for each";
const GROUPS_EXPECTED: &str =
    "expected one group per entry, without quotes or brackets around it; in a variable, separate them with commas";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClaimRules {
    /// The claim that a new account's username comes from. Dots reach into objects. Empty: the usual claims.
    pub username_claim: String,
    /// The claim with the display name. Empty: the usual claims.
    pub name_claim: String,
    /// The claim that lists the user's groups. Empty: `groups` or `cognito:groups`.
    pub groups_claim: String,
    /// Admit only members of at least one of these groups.
    pub allowed_groups: Vec<String>,
    /// Admit only users who meet these rules, each `claim=value` or `claim!=value`. Several `=` rules for one claim are alternatives.
    pub required_claims: Vec<String>,
    /// Treat `email` as verified. Safe only if users cannot choose their own address at the provider.
    pub trust_email: bool,
}

struct Rule<'a> {
    claim: &'a str,
    value: &'a str,
    excludes: bool,
}

impl<'a> Rule<'a> {
    /// A misread `!=` rule would exclude nobody, so a rule that looks miscopied is invalid.
    fn parse(text: &'a str) -> Option<Self> {
        let (claim, value) = text.split_once('=')?;
        let rule = Self { claim: claim.trim_end_matches('!').trim(), value: value.trim(), excludes: claim.ends_with('!') };
        (rule.has_valid_claim() && rule.has_valid_value() && !rule.excludes_list()).then_some(rule)
    }

    fn has_valid_claim(&self) -> bool {
        let is_letter = |c: char| c.is_alphanumeric() || c == '_';
        let has_only_listed = self.claim.chars().all(|c| is_letter(c) || "-.:/#@ ".contains(c));
        has_only_listed && self.claim.starts_with(is_letter) && self.claim.ends_with(|c| is_letter(c) || c == '/')
    }

    /// A value may contain spaces and `=`, as in `CN=Blocked Users,OU=Groups`. In a second rule, a separator precedes the first `=`.
    fn has_valid_value(&self) -> bool {
        let is_separator = |c: char| c.is_whitespace() || ",;&|".contains(c);
        let value = self.value;
        let has_second_rule = value.contains("!=") || value.split_once('=').is_some_and(|(before, _)| before.contains(is_separator));
        !(value.is_empty() || value.starts_with('=') || value.ends_with(is_separator) || has_second_rule || has_stray_syntax(value))
    }

    /// Whether a `!=` rule joins several values. A distinguished name, `Acme, Inc.` and Auth0's subject `auth0|42` are single values.
    fn excludes_list(&self) -> bool {
        let value = self.value;
        let has_bar = value.contains(if self.claim == "sub" { "||" } else { "|" });
        let has_bare_comma = value.split(',').skip(1).any(|rest| !rest.starts_with(' '));
        self.excludes && !value.contains('=') && (has_bar || has_bare_comma || value.contains(';'))
    }

    fn matches(&self, claims: &Value) -> bool {
        items(claim(claims, self.claim)).iter().any(|item| self.equals(item) == Some(true))
    }

    /// Whether a `!=` rule may be meant for the user. In doubt it is, because a misspelt exclusion must not admit everybody.
    fn may_match(&self, claims: &Value) -> bool {
        let exact = claim(claims, self.claim);
        let found = if exact.is_null() { similar_claim(claims, self.claim) } else { exact };
        let may_equal = |item: &Value| match item {
            Value::Null => false,
            Value::String(text) => text.to_lowercase() == self.value.to_lowercase(),
            _ => self.equals(item) != Some(false),
        };
        // Entra replaces a long list with a reference to it.
        items(found).iter().any(may_equal) || !claims["_claim_names"][self.claim].is_null()
    }

    /// `None` if the rule's value cannot be one of the item's type.
    fn equals(&self, item: &Value) -> Option<bool> {
        match item {
            Value::String(text) => Some(text == self.value),
            Value::Bool(flag) => self.value.to_ascii_lowercase().parse().ok().map(|value: bool| value == *flag),
            Value::Number(number) => self.value.parse().ok().map(|value: Number| value == *number),
            _ => None,
        }
    }
}

impl ClaimRules {
    pub(super) fn problem(&self) -> Option<(&'static str, &'static str)> {
        if self.required_claims.iter().any(|rule| Rule::parse(rule).is_none()) {
            return Some(("required_claims", RULES_EXPECTED));
        }
        self.allowed_groups.iter().any(|group| has_stray_syntax(group)).then_some(("allowed_groups", GROUPS_EXPECTED))
    }

    pub(super) fn has_rule_on(&self, claim: &str) -> bool {
        self.required_claims.iter().filter_map(|rule| Rule::parse(rule)).any(|rule| rule.claim == claim)
    }

    /// The claims that must have a particular value.
    pub(super) fn required_values(&self) -> impl Iterator<Item = &str> {
        self.required_claims.iter().filter_map(|rule| Rule::parse(rule)).filter(|rule| !rule.excludes).map(|rule| rule.claim)
    }

    /// The error names the rule, and none of the user's values.
    pub(super) fn admit(&self, claims: &Value) -> Result<(), String> {
        let rules =
            self.required_claims.iter().map(|rule| Rule::parse(rule)).collect::<Option<Vec<_>>>().ok_or("required_claims is invalid")?;
        let has_alternative = |claim: &str| rules.iter().any(|rule| rule.claim == claim && !rule.excludes && rule.matches(claims));
        if let Some(rule) = rules.iter().find(|rule| if rule.excludes { rule.may_match(claims) } else { !has_alternative(rule.claim) }) {
            return Err(format!("`{}` does not satisfy required_claims", rule.claim));
        }
        let names = if self.groups_claim.is_empty() { &GROUP_CLAIMS[..] } else { &[self.groups_claim.as_str()] };
        match names.iter().map(|name| claim(claims, name)).find(|groups| !groups.is_null()) {
            _ if self.allowed_groups.is_empty() => Ok(()),
            Some(groups) if values(groups).any(|group| self.allowed_groups.contains(&group)) => Ok(()),
            Some(_) => Err("the user is in none of allowed_groups".to_owned()),
            None if !claims["_claim_names"]["groups"].is_null() => {
                Err("the user has too many groups for a token; use application roles".to_owned())
            }
            None => Err(format!("allowed_groups is set, but the provider sent no `{}` claim", names[0])),
        }
    }

    /// Cognito repeats the subject as the username of a user who has none.
    pub(super) fn username(&self, claims: &Value) -> Option<String> {
        let is_name = |name: &String| claims["sub"] != *name || uuid::Uuid::try_parse(name).is_err();
        // The non-standard claims can be ids or phone numbers, so a real name makes a better username.
        let usual = if self.display(claims).is_some() { &USERNAME_CLAIMS[..2] } else { &USERNAME_CLAIMS[..] };
        text(claims, &self.username_claim).or_else(|| usual.iter().filter_map(|name| text(claims, name)).find(is_name))
    }

    pub(super) fn display(&self, claims: &Value) -> Option<String> {
        text(claims, &self.name_claim).or_else(|| text(claims, "name").map(|name| without_domains(&name)))
    }

    /// Cognito sends the flag as a string.
    pub(super) fn verified_email(&self, claims: &Value) -> Option<String> {
        text(claims, "email").filter(|_| self.trust_email || is_true(&claims["email_verified"]))
    }
}

/// A display name for a new account whose token has no proper one.
pub(crate) fn other_display(claims: &Value) -> Option<String> {
    let parts: Vec<String> = ["given_name", "family_name"].iter().filter_map(|name| text(claims, name)).collect();
    let name = (!parts.is_empty()).then(|| parts.join(" ")).or_else(|| OTHER_NAME_CLAIMS.iter().find_map(|name| text(claims, name)));
    name.map(|name| without_domains(&name))
}

/// Cuts each e-mail address at its `@`. Providers such as Auth0 send the address as the name of a user who has none.
fn without_domains(name: &str) -> String {
    let words = name.split(' ').map(|word| match word.split_once('@') {
        Some((local, domain)) if !local.is_empty() && domain.contains('.') => local.trim_start_matches(['<', '(']),
        _ => word,
    });
    words.collect::<Vec<_>>().join(" ")
}

pub(crate) fn is_true(value: &Value) -> bool {
    values(value).any(|value| value == "true" || value == "1")
}

pub fn text(claims: &Value, name: &str) -> Option<String> {
    claim(claims, name).as_str().map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned)
}

/// A name may itself contain dots, as Auth0's namespaced claims do.
fn claim<'a>(claims: &'a Value, path: &str) -> &'a Value {
    let nested = || path.match_indices('.').find_map(|(at, _)| Some(claim(claims.get(&path[..at])?, &path[at + 1..])));
    claims.get(path).filter(|_| !path.is_empty()).or_else(nested).unwrap_or(&Value::Null)
}

/// Like [`claim`], ignoring case, `_` and `-`, so that `isAnonymous` finds `is_anonymous`.
fn similar_claim<'a>(claims: &'a Value, path: &str) -> &'a Value {
    let fold = |name: &str| name.to_lowercase().replace(['_', '-'], "");
    let field = |name: &str| claims.as_object()?.iter().find(|(key, _)| fold(key) == fold(name)).map(|(_, value)| value);
    let nested = || path.match_indices('.').find_map(|(at, _)| Some(similar_claim(field(&path[..at])?, &path[at + 1..])));
    field(path).or_else(nested).unwrap_or(&Value::Null)
}

/// A single value, or the items of a list.
fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// The [`items`] as text.
fn values(value: &Value) -> impl Iterator<Item = String> {
    items(value).iter().filter_map(|item| match item {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(item.to_string()),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_claim_needs_one_of_its_values_and_none_of_the_excluded() {
        let required_claims = ["tid=a", "tid = b", "amr=mfa", "app.guest!=true"].map(String::from).into();
        let admits = |claims| ClaimRules { required_claims: Vec::clone(&required_claims), ..ClaimRules::default() }.admit(&claims).is_ok();
        assert!(admits(json!({ "tid": "b", "amr": ["pwd", "mfa"] })));
        assert!(!admits(json!({ "tid": "c", "amr": "mfa" })));
        assert!(!admits(json!({ "tid": "a" })));
        assert!(!admits(json!({ "tid": "a", "amr": "mfa", "app": { "guest": true } })));
    }

    fn admits(rule: &str, claims: Value) -> bool {
        ClaimRules { required_claims: vec![rule.to_owned()], ..ClaimRules::default() }.admit(&claims).is_ok()
    }

    #[test]
    fn a_misspelt_exclusion_still_excludes() {
        for rule in ["app.is_guest!=True", "app.is_guest!=TRUE", "App.isGuest!=true"] {
            for (flag, is_admitted) in [(json!(true), false), (json!("true"), false), (json!(false), true), (Value::Null, true)] {
                assert_eq!(admits(rule, json!({ "app": { "is_guest": flag } })), is_admitted, "{rule} with {flag}");
            }
        }
        assert!(!admits("role!=Guest", json!({ "role": ["staff", "guest"] })));
        assert!(!admits("role=Staff", json!({ "role": "staff" })));
        assert!(admits("mfa=True", json!({ "mfa": true })));
    }

    #[test]
    fn an_exclusion_of_the_wrong_type_admits_nobody() {
        for (value, claim) in [("yes", json!(false)), ("1", json!(false)), ("true", json!(0)), ("guest", json!({ "name": "staff" }))] {
            assert!(!admits(&format!("kind!={value}"), json!({ "kind": claim })), "{value} with {claim}");
        }
        assert_eq!([0, 1].map(|level| admits("level!=0", json!({ "level": level }))), [false, true]);
    }

    #[test]
    fn an_address_is_a_display_name_only_on_request() {
        let display = |name: &str| ClaimRules::default().display(&json!({ "name": name })).unwrap();
        assert_eq!(
            ["ada@example.org", "Ada <a@example.org>", "Ada @ home", "@ada.l"].map(display),
            ["ada", "Ada a", "Ada @ home", "@ada.l"]
        );
        assert_eq!(other_display(&json!({ "given_name": "ada@example.org" })).as_deref(), Some("ada"));
        let explicit = ClaimRules { name_claim: "email".into(), ..ClaimRules::default() };
        assert_eq!(explicit.display(&json!({ "email": "ada@example.org" })).as_deref(), Some("ada@example.org"));
    }

    #[test]
    fn a_miscopied_rule_is_invalid() {
        let incomplete = ["tid", "=a", "tid==a", "tid!=", "tid!==a"];
        let claims = ["- role!=guest", "$.role!=guest", "\"role\"!=guest", "roles[0]!=guest", "role ! = guest", "role\r\ntid!=a"];
        let values = ["role != \"guest\"", "role!='guest'", "role!=“guest”", "role!=guest\"", "role!=[guest, bot]", "role!=guest;"];
        let joined = ["role!=guest tid!=a", "role!=guest tid=a", "role!=guest,tid=a", "role!=guest&&tid=a", "role!=guest\r\ntid=a"];
        let lists = ["role!=guest|bot", "role!=guest | bot", "role!=guest;bot", "role!=guest,bot", "role!=a, b,c", "sub!=a|1||a|2"];
        let symbols = ["role~!=guest", "role()!=guest", "role:!=guest", "roles.*!=guest", "role\u{200b}!=guest", "a|b!=guest"];
        for text in incomplete.into_iter().chain(symbols).chain(claims).chain(values).chain(joined).chain(lists) {
            assert!(Rule::parse(text).is_none(), "{text}");
        }
    }

    #[test]
    fn unusual_names_and_values_are_matched() {
        for (name, value) in [
            ("groups", "CN=Blocked Users, OU=Groups"),
            ("Cost Center", "Research & Development"),
            ("https://a.example/org", "Acme, Inc."),
            ("custom:name", "O'Brien"),
            ("login", "renovate[bot]"),
            ("team", "[EU] Team #2"),
            ("sub", "YWJjZA=="),
            ("sub", "oauth2|github|42"),
            ("groups", "CN=Blocked,OU=Groups"),
        ] {
            let text = format!("{name} != {value}\r\n");
            assert!(Rule::parse(&text).is_some_and(|rule| rule.excludes && rule.matches(&json!({ name: value }))), "{text}");
        }
    }

    #[test]
    fn groups_come_only_from_the_configured_claim() {
        let rules = ClaimRules {
            groups_claim: "https://a.example/app.roles".into(),
            allowed_groups: vec!["staff".into()],
            ..ClaimRules::default()
        };
        assert_eq!(rules.admit(&json!({ "https://a.example/app": { "roles": ["x", "staff"] } })), Ok(()));
        assert!(rules.admit(&json!({ "https://a.example/app.roles": "Staff" })).is_err());
        assert!(rules.admit(&json!({ "groups": ["staff"] })).unwrap_err().contains("sent no"));
    }
}
