//! Python virtual environments for tests and linters, under the target directory.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use crate::run;

/// Returns the interpreter of a virtual environment with these requirements. The environment is recreated when they change.
pub fn python(requirements: &str) -> Result<PathBuf> {
    // Each requirements file has its own environment: `tests/foreign/requirements.txt` uses `foreign-python`.
    let list = PathBuf::from(requirements);
    let name = list.parent().and_then(|folder| folder.file_name()).unwrap_or_default();
    let folder = run::target_folder()?.join(format!("{}-python", name.display()));
    let python = folder.join("bin/python");
    let stamp = folder.join("requirements.txt");
    let wanted = std::fs::read_to_string(requirements)?;
    if std::fs::read_to_string(&stamp).is_ok_and(|installed| installed == wanted) && python.exists() {
        return Ok(python);
    }
    run::capture(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&folder))?;
    run::capture(Command::new(&python).args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", requirements]))?;
    std::fs::write(stamp, wanted)?;
    Ok(python)
}
