//! Loads a `Config`. The environment overrides the file, which overrides the defaults.
//!
//! `HUBBUB_<SECTION>_<KEY>` sets a key, and `HUBBUB_<SECTION>_<KEY>_FILE` reads it from a file, for secrets. An unknown key is rejected
//! with its file and line and a suggested name.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use toml::de::DeTable;
use toml::{Table, Value};

use super::implied::{self, Implied};
use super::nearest::nearest;
use super::{Config, Loaded};

/// Names the configuration file, and is not itself a key.
pub const FILE_VARIABLE: &str = "HUBBUB_CONFIG";
const PREFIX: &str = "HUBBUB_";
const FILE_NAME: &str = "hubbub.toml";
const FILE_BYTES_MAX: u64 = 1024 * 1024;
/// A section, a former key and its name now. An unknown variable only causes a warning, but one of these would drop a setting.
const RENAMED: [(&str, &str, &str); 3] = [
    ("edge", "lots", "io_workers"),
    ("limits", "joined_bytes_max", "coalesce_bytes_max"),
    ("limits", "lot_inbox_bytes_max", "worker_queue_bytes_max"),
];

/// Each message is one sentence that says what is wrong, where, and how to fix it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("cannot read the configuration {0}: {1}")]
    Unreadable(String, String),
    /// An invalid key or value. `place` names its file and line, or its variable.
    #[error("{place}: {}", one_line(problem))]
    Wrong { place: String, problem: String },
}

/// A problem quotes the rejected value, which can be of any length. Its start names the problem and its end gives the remedy.
fn one_line(problem: &str) -> String {
    const CHARS_PER_END: usize = 200;
    let mut chars: Vec<char> = problem.replace('\n', "\\n").chars().collect();
    if chars.len() > 2 * CHARS_PER_END {
        chars.splice(CHARS_PER_END..chars.len() - CHARS_PER_END, ['…']);
    }
    chars.into_iter().collect()
}

/// An explicit `file` must exist. Without one, `hubbub.toml` in the working directory is read if it is present.
pub fn load(file: Option<&Path>, environment: impl Iterator<Item = (String, String)>) -> Result<Loaded, Error> {
    let mut loader = Loader { values: default_values(), sources: BTreeMap::new(), warnings: Vec::new() };
    let default = PathBuf::from(FILE_NAME);
    if let Some(file) = file.or(default.is_file().then_some(&default)) {
        loader.read_file(file)?;
    }
    loader.read_environment(environment)?;
    loader.apply_implied()?;
    let config = loader.build()?;
    config.check().map_err(|(path, problem)| loader.invalid_key(&path, problem))?;
    // An empty secret file must not turn encryption off unnoticed.
    if config.encryption.key.is_empty() && loader.sources.get("encryption.key").is_some_and(|source| source.ends_with("_FILE")) {
        return Err(loader.invalid_key("encryption.key", "the key file is empty".to_owned()));
    }
    Ok(Loaded { config, sources: loader.sources, warnings: loader.warnings })
}

fn default_values() -> Table {
    Config::default().to_table()
}

struct Loader {
    values: Table,
    sources: BTreeMap<String, String>,
    warnings: Vec<String>,
}

impl Loader {
    fn read_file(&mut self, file: &Path) -> Result<(), Error> {
        let unreadable = |reason: String| Error::Unreadable(file.display().to_string(), reason);
        let size = std::fs::metadata(file).map_err(|error| unreadable(error.to_string()))?.len();
        if size > FILE_BYTES_MAX {
            return Err(unreadable(format!("{size} bytes exceeds the limit of {FILE_BYTES_MAX}")));
        }
        let text = hubbub_credentials::read_text(file).map_err(|error| unreadable(error.cause.to_string()))?;
        self.read_text(&text, &file.display().to_string())
    }

    fn read_text(&mut self, text: &str, file: &str) -> Result<(), Error> {
        let location = |at: usize| format!("{file}:{}", text[..at.min(text.len())].matches('\n').count() + 1);
        let invalid = |at, problem: String| Error::Wrong { place: location(at), problem };
        let syntax = |error: toml::de::Error| {
            // An invalid value is most often a string without quotes.
            let hint = if error.message().starts_with("invalid") { "; strings must be in \"quotes\"" } else { "" };
            invalid(error.span().map_or(0, |span| span.start), format!("{}{hint}", error.message().replace('\n', ", ")))
        };
        let spans = DeTable::parse(text).map_err(syntax)?.into_inner();
        let given: Table = text.parse().map_err(syntax)?;
        for (section, entries) in &spans {
            let name = section.get_ref().as_ref();
            let Some(known) = self.values.get_mut(name).and_then(Value::as_table_mut) else {
                return Err(invalid(section.span().start, unknown(name, self.values.keys().map(String::as_str), "section")));
            };
            let Some(entries) = entries.get_ref().as_table() else {
                return Err(invalid(section.span().start, format!("\"{name}\" is a section: write [{name}] above its keys")));
            };
            for key in entries.keys() {
                let at = key.span().start;
                let key: &str = key.get_ref().as_ref();
                if let Some((.., new)) = RENAMED.iter().find(|entry| (entry.0, entry.1) == (name, key)) {
                    return Err(invalid(at, format!("rename \"{key}\" to \"{new}\"")));
                }
                if !known.contains_key(key) {
                    return Err(invalid(at, unknown(key, known.keys().map(String::as_str), &format!("[{name}] key"))));
                }
                known.insert(key.to_owned(), given[name][key].clone());
                self.sources.insert(format!("{name}.{key}"), location(at));
            }
        }
        Ok(())
    }

    fn read_environment(&mut self, environment: impl Iterator<Item = (String, String)>) -> Result<(), Error> {
        // A variable is parsed as the type of the key's default, regardless of the value in the file.
        let defaults = default_values();
        let variables: BTreeMap<String, String> =
            environment.filter(|(name, _)| name.starts_with(PREFIX) && name != FILE_VARIABLE).collect();
        for (section, old, new) in RENAMED {
            let old = variable(section, old);
            if let Some((place, _)) = variables.get_key_value(&old).or_else(|| variables.get_key_value(&format!("{old}_FILE"))) {
                let problem = format!("rename it to {}", place.replace(&old, &variable(section, new)));
                return Err(Error::Wrong { place: place.clone(), problem });
            }
        }
        let mut unused: Vec<&String> = variables.keys().collect();
        for (section, known) in self.values.iter_mut().filter_map(|(name, value)| Some((name, value.as_table_mut()?))) {
            for (key, value) in known.iter_mut() {
                let name = variable(section, key);
                let is_for_key = |variable: &str| matches!(variable.strip_prefix(&name), Some("" | "_FILE"));
                unused.retain(|variable| !is_for_key(variable));
                let mut given = variables.iter().filter(|(variable, _)| is_for_key(variable));
                let Some((source, text)) = given.next().map(|(variable, text)| (variable.clone(), text)) else { continue };
                if let Some((other, _)) = given.next() {
                    return Err(Error::Wrong { place: source, problem: format!("{other} is set too: keep one of them") });
                }
                let text = if source == name {
                    text.clone()
                } else {
                    let content = hubbub_credentials::read_text(Path::new(text));
                    content.map_err(|error| Error::Unreadable(format!("of {source} ({text})"), error.cause.to_string()))?
                };
                *value = parse_like(&defaults[section][key], &text).map_err(|problem| Error::Wrong { place: source.clone(), problem })?;
                self.sources.insert(format!("{section}.{key}"), source);
            }
        }
        let names: Vec<String> = self.variables().collect();
        for variable in unused {
            let meant = nearest(variable, names.iter().map(String::as_str));
            let hint = meant.map(|name| format!(": did you mean {name}?")).unwrap_or_default();
            // The typo may be in the section's name.
            let is_near_miss = meant.is_some_and(|name| is_security_variable(name) && strsim::osa_distance(variable, name) <= 2);
            if is_security_variable(variable) || is_near_miss {
                return Err(Error::Wrong { place: variable.clone(), problem: format!("unknown variable{hint}") });
            }
            // Only a warning, because orchestrators define such variables for a service named `hubbub`.
            self.warnings.push(format!("ignoring unknown environment variable {variable}{hint}"));
        }
        Ok(())
    }

    fn apply_implied(&mut self) -> Result<(), Error> {
        let defaults = implied::defaults(&self.values).map_err(|(path, problem)| self.invalid_key(path, problem))?;
        for Implied { section, key, value, source } in defaults {
            if let Entry::Vacant(unset) = self.sources.entry(format!("{section}.{key}")) {
                unset.insert(format!("from {source}"));
                self.values[section][key] = Value::String(value);
            }
        }
        Ok(())
    }

    fn variables(&self) -> impl Iterator<Item = String> {
        let keys = self
            .values
            .iter()
            .flat_map(|(section, value)| value.as_table().into_iter().flat_map(move |table| table.keys().map(move |key| (section, key))));
        keys.map(|(section, key)| variable(section, key))
    }

    fn build(&self) -> Result<Config, Error> {
        self.values.clone().try_into::<Config>().map_err(|error| {
            // Finds the invalid key by applying each one to the defaults on its own.
            let culprit = self.sources.keys().find_map(|path| {
                let (section, key) = path.split_once('.')?;
                let mut alone = default_values();
                let given = &self.values[section][key];
                let default = alone.get_mut(section)?.as_table_mut()?.insert(key.into(), given.clone())?;
                let error = alone.try_into::<Config>().err()?;
                Some(self.invalid_key(path, address_hint(given, &default).unwrap_or_else(|| simplify_type_error(error.message()))))
            });
            culprit.unwrap_or(Error::Wrong { place: "the configuration".into(), problem: error.message().to_owned() })
        })
    }

    fn invalid_key(&self, path: &str, problem: String) -> Error {
        let location = match self.sources.get(path) {
            Some(source) => format!("{source}: {path}"),
            None => path.to_owned(),
        };
        Error::Wrong { place: location, problem }
    }
}

fn variable(section: &str, key: &str) -> String {
    format!("{PREFIX}{section}_{key}").to_uppercase()
}

/// Whether ignoring the variable could drop an admission rule or an encryption key. Kubernetes' service links cannot.
fn is_security_variable(name: &str) -> bool {
    let is_service_link = name.contains("_PORT") || name.ends_with("_SERVICE_HOST");
    !is_service_link && ["jwt", "oidc", "encryption"].iter().any(|section| name.starts_with(&variable(section, "")))
}

fn unknown<'a>(typed: &str, known: impl Iterator<Item = &'a str>, what: &str) -> String {
    match nearest(typed, known) {
        Some(suggestion) => format!("unknown {what} \"{typed}\": did you mean \"{suggestion}\"?"),
        None => format!("unknown {what} \"{typed}\"; `hubbub config print` lists the valid names"),
    }
}

/// Replaces serde's type names with plain words.
fn simplify_type_error(message: &str) -> String {
    let message = message.replace('\n', ", ");
    let Some((given, kind)) = message.rsplit_once("expected ") else { return message };
    match kind {
        "u8" | "u16" | "u32" | "u64" | "usize" => format!("{given}expected a whole number"),
        "a sequence" => format!("{given}expected a list, like [\"a\", \"b\"]"),
        _ => message,
    }
}

/// Returns a hint if the key expects a socket address.
fn address_hint(given: &Value, default: &Value) -> Option<String> {
    default.as_str()?.parse::<SocketAddr>().ok()?;
    Some(format!("{given} is not an IP address and port, such as {default}"))
}

/// Parses a variable as the same type as `like`. Lists are comma-separated.
fn parse_like(like: &Value, text: &str) -> Result<Value, String> {
    let text = text.trim();
    Ok(match like {
        Value::Integer(_) => Value::Integer(text.replace('_', "").parse().map_err(|_| format!("\"{text}\" is not a whole number"))?),
        Value::Float(_) => Value::Float(text.parse().map_err(|_| format!("\"{text}\" is not a number"))?),
        Value::Boolean(_) => Value::Boolean(text.parse().map_err(|_| format!("\"{text}\" is neither true nor false"))?),
        Value::Array(_) => {
            let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
            Value::Array(items.map(|item| Value::String(item.to_owned())).collect())
        }
        _ => Value::String(text.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, environment: &[(&str, &str)]) -> Result<Loaded, Error> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("hubbub.toml");
        std::fs::write(&file, text).unwrap();
        let variables = environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let loaded = load(Some(&file), variables);
        let shorten = |text: String| text.replace(&file.display().to_string(), "hubbub.toml");
        loaded.map_err(|error| match error {
            Error::Wrong { place, problem } => Error::Wrong { place: shorten(place), problem },
            other => other,
        })
    }
    fn load_error(text: &str, environment: &[(&str, &str)]) -> String {
        read(text, environment).unwrap_err().to_string()
    }

    #[test]
    fn the_environment_wins_over_the_file_and_the_file_over_the_defaults() {
        let file = "[node]\ndata_dir = \"/srv/hubbub\"\n[limits]\nheartbeat_ms = 5_000\n";
        let environment = [("HUBBUB_LIMITS_HEARTBEAT_MS", "7000"), ("HUBBUB_EDGE_ORIGINS", "https://a.example, https://b.example")];
        let config = read(file, &environment).unwrap().config;
        assert!(read(&file.replace("5_000", "\"soon\""), &environment).is_ok(), "a variable also overrides an invalid value");
        assert_eq!(config.node.data_dir, Path::new("/srv/hubbub"));
        assert_eq!(config.limits.heartbeat_ms, 7000);
        assert_eq!(config.edge.origins, ["https://a.example", "https://b.example"]);
        assert_eq!(config.listen, Config::default().listen);
    }

    #[test]
    fn a_secret_file_may_be_saved_on_windows() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "\u{feff}pässword\r\n";
        for content in [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
            std::fs::write(&file, content).unwrap();
            let loaded = read("", &[("HUBBUB_SEARCH_OPENSEARCH_PASSWORD_FILE", file.path().to_str().unwrap())]).unwrap();
            assert_eq!(loaded.config.search.opensearch_password, "pässword");
        }
    }

    #[test]
    fn each_provider_has_its_own_discovery_url() {
        let provider = |name: &str| format!("name = '{name}'\nissuer = 'https://{name}.test'\nclient_id = 'c'\n");
        let [a, b, c] = ["a", "b", "c"].map(provider);
        let text = format!(
            "[oidc]\n{a}discovery_url = 'https://a.test/x'\n[[oidc.providers]]\n{b}[[oidc.providers]]\n{c}discovery_url = 'https://c.test/y'\n"
        );
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, &text).unwrap();
        let loaded = load(Some(file.path()), std::iter::empty()).unwrap();
        let urls: Vec<String> = loaded.config.oidc.all().into_iter().map(|provider| provider.discovery_url).collect();
        assert_eq!(urls, ["https://a.test/x", "", "https://c.test/y"]);
        assert_eq!(loaded.config.to_table().try_into::<Config>().unwrap(), loaded.config);
        assert!(load_error(&text.replace("https://c.test/y", "y"), &[]).contains("entry 2: discovery_url: expected"));
        assert!(load_error(&text.replace("'https://c.test/y'", "1"), &[]).contains("oidc.providers"));
        assert!(load_error("", &[("HUBBUB_OIDC_DISCOVERY_URL", "https://a.test/x")]).ends_with("requires oidc.issuer"));
    }

    #[test]
    fn an_unknown_key_is_rejected_with_its_line_and_a_suggestion() {
        let error = load_error("# a comment\n[node]\ndatadir = \"x\"\n", &[]);
        assert_eq!(error, "hubbub.toml:3: unknown [node] key \"datadir\": did you mean \"data_dir\"?");
        let error = load_error("[lissten]\nhttp = \"127.0.0.1:1\"\n", &[]);
        assert_eq!(error, "hubbub.toml:1: unknown section \"lissten\": did you mean \"listen\"?");
        let error = load_error("node = 1\n", &[]);
        assert_eq!(error, "hubbub.toml:1: \"node\" is a section: write [node] above its keys");
    }

    #[test]
    fn a_value_of_the_wrong_type_is_rejected_with_its_location() {
        let error = load_error("[limits]\n\nfragments_max = \"many\"\n", &[]);
        assert!(error.starts_with("hubbub.toml:3: limits.fragments_max: invalid type: string \"many\""), "{error}");
        assert!(error.ends_with("expected a whole number"), "{error}");
        let error = load_error("[limits]\nrequests_in_flight_max = 300\n", &[]);
        assert!(error.starts_with("hubbub.toml:2: limits.requests_in_flight_max: invalid value"), "{error}");
        let error = load_error("", &[("HUBBUB_LIMITS_HELLO_MS", "soon")]);
        assert_eq!(error, "HUBBUB_LIMITS_HELLO_MS: \"soon\" is not a whole number");
        let error = load_error("[auth]\nsignup = \"friends\"\n", &[]);
        assert!(
            error.contains("hubbub.toml:2: auth.signup: unknown variant `friends`, expected one of `auto`, `open`, `invite`, `closed`"),
            "{error}"
        );
        let error = load_error("[listen]\nhttp = \"8080\"\n", &[]);
        assert_eq!(error, "hubbub.toml:2: listen.http: \"8080\" is not an IP address and port, such as \"127.0.0.1:8080\"");
        let error = load_error("[node\n", &[]);
        assert!(error.starts_with("hubbub.toml:1: "), "{error}");
    }

    #[test]
    fn a_long_or_multiline_value_is_shortened_in_the_error() {
        let value = "é\\n".repeat(2_000);
        for file in [format!("[log]\nlevel = \"{value}\""), format!("[edge]\norigins = [\"{value}\"]"), format!("[log]\n\"{value}\" = 1")] {
            let error = load_error(&file, &[]);
            assert!(error.len() < 1_000 && error.contains('…') && !error.contains('\n'), "{error}");
        }
    }

    #[test]
    fn a_file_variable_sets_a_value_and_excludes_the_plain_variable() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("issuer");
        std::fs::write(&file, "chat.example\n").unwrap();
        let file = file.display().to_string();
        let config = read("", &[("HUBBUB_AUTH_ISSUER_FILE", &file)]).unwrap().config;
        assert_eq!(config.auth.issuer, "chat.example");
        let both = load_error("", &[("HUBBUB_AUTH_ISSUER_FILE", &file), ("HUBBUB_AUTH_ISSUER", "x")]);
        assert_eq!(both, "HUBBUB_AUTH_ISSUER: HUBBUB_AUTH_ISSUER_FILE is set too: keep one of them");
        assert!(load_error("", &[("HUBBUB_AUTH_ISSUER_FILE", "/no/such/file")]).contains("HUBBUB_AUTH_ISSUER_FILE"));
    }

    #[test]
    fn a_former_key_is_rejected_with_its_new_name() {
        assert_eq!(load_error("[edge]\nlots = 1\n", &[]), "hubbub.toml:2: rename \"lots\" to \"io_workers\"");
        assert_eq!(load_error("", &[("HUBBUB_EDGE_LOTS", "1")]), "HUBBUB_EDGE_LOTS: rename it to HUBBUB_EDGE_IO_WORKERS");
        assert!(read("[edge]\nio_workers = 3\n", &[]).unwrap().to_toml().contains("\nio_workers = 3"));
    }

    #[test]
    fn cluster_keys_load_print_and_are_checked() {
        let variable = [("HUBBUB_CLUSTER_BALANCE_CONNECTIONS".to_owned(), "false".to_owned())];
        let loaded = load(None, variable.into_iter()).unwrap();
        assert!(!loaded.config.cluster.balance_connections && loaded.warnings.is_empty());
        assert_eq!(loaded.to_json()["cluster"]["balance_connections"], false);
        let printed = read(&loaded.to_toml(), &[]).unwrap();
        assert!(printed.config == loaded.config && printed.sources.contains_key("cluster.balance_connections"));
        for slots in [0, 100, 32_768] {
            assert!(load_error(&format!("[cluster]\nslots = {slots}\n"), &[]).contains("cluster.slots: must be a power of two"));
        }
        let error = load_error("[cluster]\nclient_origin = \"https://a.example/chat\"\n", &[]);
        assert!(error.contains("cluster.client_origin: ") && error.contains("is not an origin"), "{error}");
        assert!(load_error("[cql]\nappend_gap_ms = 251\n", &[]).contains("cql.append_gap_ms: must be at most 250"));
        let error = load_error("[cluster]\nbalance_connections = 1\n", &[]);
        assert!(error.starts_with("hubbub.toml:2: cluster.balance_connections: invalid type"), "{error}");
    }

    #[test]
    fn an_unknown_variable_only_causes_a_warning() {
        let loaded = read("", &[("HUBBUB_LISTEN_HTP", "x"), ("HUBBUB_SERVICE_HOST", "10.0.0.1"), ("HOME", "/")]).unwrap();
        assert_eq!(loaded.warnings[0], "ignoring unknown environment variable HUBBUB_LISTEN_HTP: did you mean HUBBUB_LISTEN_HTTP?");
        assert_eq!(loaded.warnings.len(), 2);
    }

    #[test]
    fn a_misspelt_rule_or_encryption_key_is_an_error() {
        let error = load_error("", &[("HUBBUB_OIDC_ALOWED_GROUPS", "staff")]);
        assert_eq!(error, "HUBBUB_OIDC_ALOWED_GROUPS: unknown variable: did you mean HUBBUB_OIDC_ALLOWED_GROUPS?");
        for name in ["HUBBUB_JWT_ALLOWED_DOMAINS", "HUBBUB_ODIC_ALLOWED_GROUPS", "HUBBUB_ENCRYPTION_KEYFILE"] {
            assert!(load_error("", &[(name, "x")]).starts_with(name));
        }
    }

    #[test]
    fn kubernetes_service_links_collide_with_no_key() {
        for section in default_values().keys() {
            for suffix in ["PORT", "SERVICE_HOST", "SERVICE_PORT"] {
                let name = format!("HUBBUB_{}_{suffix}", section.to_uppercase());
                assert_eq!(read("", &[(&name, "tcp://192.0.2.1:80")]).unwrap().config, Config::default(), "{name}");
            }
        }
    }

    #[test]
    fn the_printed_configuration_loads_unchanged() {
        let loaded = read("[auth]\nsignup = \"closed\"\n", &[("HUBBUB_NODE_DATA_DIR", "x y")]).unwrap();
        let text = loaded.to_toml();
        assert!(text.contains("data_dir = \"x y\"  # HUBBUB_NODE_DATA_DIR\n"), "{text}");
        assert_eq!(read(&text, &[]).unwrap().config, loaded.config);
    }
}
