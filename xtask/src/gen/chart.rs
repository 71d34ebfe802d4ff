//! Copies the Prometheus rules into the Helm chart, which can package only files in its own directory.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};

const FROM: &str = "monitoring/prometheus";
const TO: &str = "deploy/helm/hubbub/rules";
const FILES: [&str; 2] = ["rules.yml", "alerts.yml"];

/// Must run after the rules are written. With `check`, writes nothing and fails on the first file that differs.
pub fn run(root: &Path, check: bool) -> Result<()> {
    for name in FILES {
        let Ok(rules) = fs::read_to_string(root.join(FROM).join(name)) else { continue };
        let copy = root.join(TO).join(name);
        if fs::read_to_string(&copy).is_ok_and(|existing| existing == rules) {
            continue;
        }
        if check {
            bail!("{TO}/{name} differs from {FROM}/{name}; run `cargo xtask gen` and commit the result");
        }
        fs::create_dir_all(root.join(TO)).with_context(|| format!("cannot create {TO}"))?;
        fs::write(&copy, rules).with_context(|| format!("cannot write {TO}/{name}"))?;
        println!("wrote {TO}/{name}");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_rules_match_the_prometheus_rules() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join(FROM)).unwrap();
        for name in FILES {
            fs::write(root.path().join(FROM).join(name), "groups: []\n").unwrap();
        }
        assert!(run(root.path(), true).unwrap_err().to_string().contains("cargo xtask gen"));
        run(root.path(), false).unwrap();
        run(root.path(), true).unwrap();
    }
}
