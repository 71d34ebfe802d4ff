//! Checks dependency licences against an allowlist. It trusts `cargo metadata` and the npm lock file, and reads no licence texts.

use anyhow::{Context, Result, bail};
use serde_json::Value;
use spdx::{Expression, ParseMode};

use crate::run;

/// Licences that allow distributing Hubbub under Apache-2.0 without conditions on its users' own work.
const ALLOWED: &[&str] = &[
    "0BSD",
    "Apache-2.0",
    "Apache-2.0 WITH LLVM-exception",
    "BlueOak-1.0.0",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    "CC0-1.0",
    "CDLA-Permissive-2.0",
    "ISC",
    "MIT",
    "MIT-0",
    "MPL-2.0",
    "OpenSSL",
    "Unicode-3.0",
    "Unicode-DFS-2016",
    "Unlicense",
    "Zlib",
    "bzip2-1.0.6",
];

/// Packages that are exempt from the list, each with the reason.
const EXCEPTIONS: &[(&str, &str)] =
    &[("@fontsource-variable/inter", "a font under OFL-1.1: may be bundled with software under any licence, and is not sold by itself")];

#[derive(Debug)]
struct Package {
    name: String,
    licence: Option<String>,
}

pub fn run() -> Result<()> {
    let mut packages = crates()?;
    if std::path::Path::new("web/package-lock.json").exists() {
        packages.extend(npm(&std::fs::read_to_string("web/package-lock.json")?)?);
    }
    let violations: Vec<_> = packages.iter().filter_map(violation).collect();
    for message in &violations {
        println!("{message}");
    }
    if !violations.is_empty() {
        bail!("{} dependencies have licences that are not on the list in xtask/src/licences.rs", violations.len());
    }
    println!("licences: {} packages, all on the list", packages.len());
    Ok(())
}

fn violation(package: &Package) -> Option<String> {
    if EXCEPTIONS.iter().any(|(name, _)| *name == package.name) {
        return None;
    }
    match &package.licence {
        None => Some(format!("{} states no licence", package.name)),
        Some(licence) if !is_allowed(licence) => Some(format!("{} is under {licence}", package.name)),
        Some(_) => None,
    }
}

/// Returns the crates for this machine's platform. Those of other platforms are not fetched.
fn crates() -> Result<Vec<Package>> {
    let host = run::capture(std::process::Command::new("rustc").arg("-vV"))?;
    let host = host.lines().find_map(|line| line.strip_prefix("host: ")).context("`rustc -vV` printed no host")?.to_owned();
    let metadata = run::capture(run::cargo().args(["metadata", "--format-version", "1", "--locked", "--filter-platform", &host]))?;
    let metadata: Value = serde_json::from_str(&metadata)?;
    let packages = metadata["packages"].as_array().context("cargo metadata lists no packages")?;
    Ok(packages
        .iter()
        .map(|package| Package {
            name: package["name"].as_str().unwrap_or_default().to_owned(),
            licence: package["license"].as_str().map(str::to_owned),
        })
        .collect())
}

/// Returns the packages that ship to the browser. Development dependencies are never distributed.
fn npm(lock: &str) -> Result<Vec<Package>> {
    let lock: Value = serde_json::from_str(lock).context("the npm lock file is not JSON")?;
    let packages = lock["packages"].as_object().context("the npm lock file lists no packages")?;
    Ok(packages
        .iter()
        .filter(|(path, package)| path.contains("node_modules/") && package["dev"] != true && package["link"] != true)
        .map(|(path, package)| Package {
            name: path.rsplit("node_modules/").next().unwrap_or(path).to_owned(),
            licence: package["license"].as_str().map(str::to_owned),
        })
        .collect())
}

/// Evaluates an SPDX expression: one side of every OR and both sides of every AND must be allowed. `/` is the legacy spelling of OR.
fn is_allowed(expression: &str) -> bool {
    let mode = ParseMode { allow_imprecise_license_names: false, ..ParseMode::LAX };
    Expression::parse_mode(expression, mode).is_ok_and(|parsed| parsed.evaluate(|licence| ALLOWED.contains(&licence.to_string().as_str())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn or_needs_one_allowed_licence_and_and_needs_all() {
        assert!(is_allowed("MIT OR GPL-3.0"));
        assert!(is_allowed("MIT/Apache-2.0"));
        assert!(is_allowed("(MIT OR GPL-2.0) AND Unicode-3.0"));
        assert!(is_allowed("Apache-2.0 WITH LLVM-exception OR MIT"));
        assert!(!is_allowed("MIT AND GPL-3.0"));
        assert!(!is_allowed("AGPL-3.0"));
        assert!(!is_allowed("MIT OR"));
        assert!(!is_allowed(""));
    }

    #[test]
    fn copyleft_and_unlicensed_dependencies_are_reported() {
        let lock = r#"{"packages": {"": {"name": "web"},
            "node_modules/good": {"license": "MIT"},
            "node_modules/a/node_modules/sticky": {"license": "GPL-3.0-only"},
            "node_modules/silent": {},
            "node_modules/tool": {"license": "GPL-3.0-only", "dev": true}}}"#;
        let messages: Vec<_> = npm(lock).unwrap().iter().filter_map(violation).collect();
        assert_eq!(messages, ["sticky is under GPL-3.0-only", "silent states no licence"]);
    }
}
