//! Linters for TypeScript, Python, Dart, shell scripts and the workflows. `.lintignore` and `ruff.toml` list the files that predate them.
//! Kotlin's linter is part of its Maven build, in the stage `clients/packages`.

use std::process::Command;

use anyhow::Result;

use crate::repo::{self, Source};
use crate::test::venv;
use crate::{client, doctor, run};

pub fn typescript() -> Result<()> {
    client::install()?;
    let lint = run::checked(run::npm("web").args(["run", "lint"]));
    lint.and(run::checked(run::npm("web").args(["run", "format", "--", "--check"])))
}

pub fn python() -> Result<()> {
    let lint = run::checked(python_tool("ruff")?.arg("check"));
    let format = run::checked(python_tool("ruff")?.args(["format", "--check"]));
    let files = run::capture(python_tool("ruff")?.args(["check", "--show-files"]))?;
    let sources = files.lines().filter(|file| file.ends_with(".py") && !file.ends_with("_test.py"));
    lint.and(format).and(run::checked(python_tool("mypy")?.arg("--strict").args(sources)))
}

pub fn dart() -> Result<()> {
    resolve_dart_package()?;
    let lint = run::checked(dart_tool().args(["analyze", "--fatal-infos"]));
    lint.and(run::checked(dart_tool().args(["format", "--output=none", "--set-exit-if-changed", "."])))
}

/// Records the package's language version, on which the analyser and the formatter depend. It downloads nothing.
fn resolve_dart_package() -> Result<()> {
    run::checked(dart_tool().args(["pub", "get", "--offline"]))
}

fn dart_tool() -> Command {
    let mut command = Command::new("dart");
    command.arg("--suppress-analytics").current_dir("dart");
    command
}

pub fn shell() -> Result<()> {
    let scripts = repo::sources()?.into_iter().filter(is_shell_script);
    run::checked(Command::new("shellcheck").args(scripts.map(|script| script.path)))
}

fn is_shell_script(source: &Source) -> bool {
    let interpreter = source.text.lines().next().and_then(|line| line.strip_prefix("#!")).unwrap_or_default();
    source.extension() == "sh" || interpreter.split([' ', '/']).any(|word| word == "sh" || word == "bash")
}

pub fn workflow() -> Result<()> {
    run::checked(&mut Command::new("actionlint"))
}

/// Rewrites files in place.
pub fn format() -> Result<()> {
    client::install()?;
    run::checked(run::npm("web").args(["run", "format"]))?;
    if doctor::missing(&["Python"]).is_none() {
        run::checked(python_tool("ruff")?.arg("format"))?;
    }
    if doctor::missing(&["Dart"]).is_none() {
        resolve_dart_package()?;
        run::checked(dart_tool().args(["format", "."]))?;
    }
    Ok(())
}

fn python_tool(name: &str) -> Result<Command> {
    let target = run::target_folder()?;
    let mut command = Command::new(venv::python("xtask/requirements.txt")?);
    command.args(["-m", name]).env("RUFF_CACHE_DIR", target.join("ruff")).env("MYPY_CACHE_DIR", target.join("mypy"));
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_scripts_are_found_by_extension_or_interpreter() {
        let is_script = |path: &str, text: &str| is_shell_script(&Source { path: path.into(), text: text.into() });
        assert!(is_script("a.sh", "") && is_script(".ci/run", "#!/usr/bin/env bash\n") && is_script("postinst", "#!/bin/sh -e\n"));
        assert!(!is_script("a.py", "#!/usr/bin/env python3\n") && !is_script("a.md", "run sh\n#!/bin/sh\n"));
    }
}
