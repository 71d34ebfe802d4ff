//! Enforces the import table: which workspace crates a crate may depend on, and which external names it must not use. Both manifests and
//! source paths are checked. Tests are exempt.

use super::{Finding, code_lines, has_word};
use crate::repo::Source;

struct Row {
    folder: &'static str,
    /// The workspace crates that it may depend on.
    internal: &'static [&'static str],
    /// Names that must not appear in it.
    forbidden: &'static [&'static str],
    /// If not empty, the only external crates that it may depend on.
    external: &'static [&'static str],
}

const SERVER_MAY_USE: &[&str] =
    &["schema", "credentials", "store", "cluster", "actors", "features", "telemetry", "auth", "config", "edge", "backup", "admin", "http"];
/// Any dependency named `hubbub-NAME` is a workspace crate too.
const WORKSPACE_CRATES: &[&str] = &["schema", "store", "cluster", "actors", "features", "media", "search", "loadtest", "hubbub"];
const DRIVERS: &[&str] = &["fjall", "scylla", "redis"];

const TABLE: &[Row] = &[
    Row {
        folder: "schema/",
        internal: &[],
        forbidden: &["tokio", "ractor", "futures_util", "std::fs", "std::net"],
        external: &[
            "bytes",
            "foldhash",
            "memchr",
            "rmp",
            "rmp-serde",
            "schemars",
            "serde",
            "serde_json",
            "sha2",
            "thiserror",
            "utoipa",
            "uuid",
        ],
    },
    Row { folder: "store/", internal: &["schema", "credentials"], forbidden: &["ractor", "hyper", "axum", "openraft"], external: &[] },
    Row {
        folder: "cluster/",
        internal: &["schema", "credentials"],
        forbidden: &["ractor", "fjall", "scylla", "RoomKind", "EventBody"],
        external: &[],
    },
    Row {
        folder: "actors/",
        internal: &["schema", "store", "cluster"],
        forbidden: &[
            "hyper",
            "hyper_util",
            "axum",
            "mio",
            "socket2",
            "fastwebsockets",
            "fjall",
            "scylla",
            "redis",
            "openraft",
            "TcpStream",
        ],
        external: &[],
    },
    // The first matching row applies: only `host/` may reach into the core.
    Row { folder: "features/src/platform/host/", internal: &[], forbidden: &["ractor"], external: &[] },
    Row { folder: "features/src/", internal: &[], forbidden: &["actors", "ractor"], external: &[] },
    Row {
        folder: "features/",
        internal: &["schema", "credentials", "store", "actors", "media", "search"],
        forbidden: DRIVERS,
        external: &[],
    },
    Row { folder: "credentials/", internal: &[], forbidden: DRIVERS, external: &[] },
    Row { folder: "media/", internal: &[], forbidden: DRIVERS, external: &[] },
    Row { folder: "search/", internal: &[], forbidden: DRIVERS, external: &[] },
    Row { folder: "loadtest/", internal: &["schema", "credentials"], forbidden: &["ractor", "fjall"], external: &[] },
    // Cargo rejects a cycle between these crates.
    Row { folder: "server/", internal: SERVER_MAY_USE, forbidden: &["scylla", "openraft"], external: &[] },
    Row { folder: "src/", internal: SERVER_MAY_USE, forbidden: &["scylla", "openraft"], external: &[] },
];

pub fn check(source: &Source) -> Vec<Finding> {
    if source.name() == "Cargo.toml" {
        return manifest(source);
    }
    if source.extension() != "rs" {
        return Vec::new();
    }
    let Some(row) = TABLE.iter().find(|row| source.path.starts_with(row.folder)) else { return Vec::new() };
    let mut findings = Vec::new();
    let tests = super::first_test_line(source);
    for (number, line) in code_lines(source).take_while(|(number, _)| *number < tests) {
        for word in row.forbidden {
            if has_word(line, word) {
                findings.push(Finding::new(source, number, format!("`{}` must not use `{word}`", row.folder.trim_end_matches('/'))));
            }
        }
        if row.folder == "store/" && is_public_api(source) {
            findings.extend(driver_in_signature(source, number, line));
        }
    }
    findings
}

/// A backend's directory is private, except for what its `mod.rs` exports.
fn is_public_api(source: &Source) -> bool {
    let in_backend = ["embedded/", "cql/", "remote/"].iter().any(|backend| source.path.contains(backend));
    !in_backend || source.name() == "mod.rs"
}

/// A driver's type in the store's public API would tie its users to that driver.
fn driver_in_signature(source: &Source, number: usize, line: &str) -> Option<Finding> {
    let declaration = line.trim_start().strip_prefix("pub ")?;
    let driver = DRIVERS.iter().find(|driver| has_word(declaration, &format!("{driver}::")))?;
    Some(Finding::new(source, number, format!("the store's public API must not expose a `{driver}` type")))
}

fn manifest(source: &Source) -> Vec<Finding> {
    let folder = source.path.trim_end_matches("Cargo.toml");
    let folder = if folder.is_empty() { "src/" } else { folder };
    let row = TABLE.iter().find(|row| folder.starts_with(row.folder));
    let Some(row) = row else { return Vec::new() };
    let Ok(parsed) = source.text.parse::<toml::Table>() else {
        return vec![Finding::new(source, 1, "not valid TOML")];
    };
    let mut findings = Vec::new();
    let names = parsed.get("dependencies").and_then(toml::Value::as_table).map(|table| table.keys().cloned().collect::<Vec<_>>());
    for name in names.unwrap_or_default() {
        let crate_name = name.trim_start_matches("hubbub-");
        let line = source.text.lines().position(|line| line.contains(name.as_str())).map_or(1, |index| index + 1);
        let is_internal = name.starts_with("hubbub-") || WORKSPACE_CRATES.contains(&crate_name);
        if is_internal && !row.internal.contains(&crate_name) {
            findings.push(Finding::new(source, line, format!("must not depend on the workspace crate `{crate_name}`")));
        } else if !row.external.is_empty() && !is_internal && !row.external.contains(&name.as_str()) {
            findings.push(Finding::new(source, line, format!("may depend only on {}, not `{name}`", row.external.join(", "))));
        } else if row.forbidden.contains(&name.replace('-', "_").as_str()) {
            findings.push(Finding::new(source, line, format!("must not depend on `{name}`")));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn upward_dependency_is_rejected() {
        let findings = check(&source_file("store/Cargo.toml", "[dependencies]\nschema = \"1\"\nactors = \"1\"\n"));
        assert_eq!(findings.len(), 1);
        assert_eq!(findings[0].line, 3);
        assert_eq!(check(&source_file("loadtest/Cargo.toml", "[dependencies]\nhubbub = \"1\"\n")).len(), 1);
        assert_eq!(check(&source_file("features/Cargo.toml", "[dependencies]\nhubbub-auth = \"1\"\n")).len(), 1);
        assert_eq!(check(&source_file("server/http/Cargo.toml", "[dependencies]\nhubbub-auth = \"1\"\nloadtest = \"1\"\n")).len(), 1);
    }

    #[test]
    fn schema_accepts_only_allowlisted_dependencies() {
        assert_eq!(check(&source_file("schema/Cargo.toml", "[dependencies]\ntokio = \"1\"\n")).len(), 1);
        assert_eq!(check(&source_file("schema/Cargo.toml", "[dependencies]\nserde = \"1\"\n")), []);
    }

    #[test]
    fn forbidden_name_is_rejected_in_code_but_not_in_comments() {
        assert_eq!(check(&source_file("actors/src/a.rs", "use hyper::Request;\n")).len(), 1);
        assert_eq!(check(&source_file("actors/src/a.rs", "// never hyper\n")), []);
        assert_eq!(check(&source_file("src/a.rs", "use hyper::Request;\n")), []);
        assert_eq!(check(&source_file("actors/tests/a.rs", "use hyper::Request;\n")), []);
    }

    #[test]
    fn driver_type_in_the_public_store_api_is_rejected() {
        assert_eq!(check(&source_file("store/src/a.rs", "pub fn open() -> fjall::Result<()> {\n")).len(), 1);
        assert_eq!(check(&source_file("store/src/embedded/mod.rs", "pub fn open() -> fjall::Result<()> {\n")).len(), 1);
        assert_eq!(check(&source_file("store/src/a.rs", "fn open() -> fjall::Result<()> {\n")), []);
    }
}
