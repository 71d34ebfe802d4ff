//! `cargo xtask check` runs every check without changing files and reports all failures. `cargo xtask fix` applies automatic fixes.

use anyhow::{Result, bail};

use crate::{doctor, r#gen, licences, linters, run, tidy};

pub fn check() -> Result<()> {
    let mut failed = Vec::new();
    let mut record = |name: &str, outcome: Result<()>| {
        if let Err(error) = outcome {
            eprintln!("{name}: {error:#}");
            failed.push(name.to_owned());
        }
    };
    record("format", format());
    record("tidy", tidy::run());
    record("licences", licences::run());
    record("web-lints", linters::typescript());
    match doctor::missing(&["Python"]) {
        Some(reason) => println!("skipped python-lints: {reason}"),
        None => record("python-lints", linters::python()),
    }
    match doctor::missing(&["ShellCheck"]) {
        Some(reason) => println!("skipped shell-lints: {reason}"),
        None => record("shell-lints", linters::shell()),
    }
    match doctor::missing(&["Dart"]) {
        Some(reason) => println!("skipped dart-lints: {reason}"),
        None => record("dart-lints", linters::dart()),
    }
    record("lints", lints());
    if failed.is_empty() {
        return Ok(());
    }
    bail!("failed: {}. `cargo xtask fix` applies automatic fixes.", failed.join(", "))
}

pub fn fix() -> Result<()> {
    r#gen::run(false)?;
    linters::format()?;
    run::checked(run::cargo().args(["clippy", "--workspace", "--all-targets", "--fix", "--allow-dirty", "--allow-staged"]))?;
    run::checked(run::cargo().args(["fmt", "--all"]))
}

pub fn format() -> Result<()> {
    run::checked(run::cargo().args(["fmt", "--all", "--check"]))
}

pub fn lints() -> Result<()> {
    run::checked(run::cargo().args(["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]))
}
