//! The command-line reference, from the same definitions as `--help`.

use clap::{Arg, Command};

use super::{Setting, check, settings, table};

const INTRODUCTION: &str = "# Command-line reference

Commands connect to the node running on `node.data_dir`, through a socket that only its operating system user can open.
If no node is running, they open the data directly. Only `serve`, `user add`, `user add-all`, `user invite`, `import` and `restore`
create a new installation; the others fail on an empty directory, so that a wrong path is not mistaken for an empty server.

Exit codes: 0 success, 1 failure, 2 invalid arguments, 3 the node was removed from its cluster. Errors go to standard error.
For the load harness, see `hubbub-bench --help`.

";

/// The runnable commands at or below `command`.
fn runnable(command: &Command) -> Vec<&Command> {
    let children = command.get_subcommands().filter(|child| child.get_name() != "help" && !child.is_hide_set());
    let itself = (!command.is_subcommand_required_set()).then_some(command);
    itself.into_iter().chain(children.flat_map(runnable)).collect()
}

fn argument(arg: &Arg) -> Setting {
    let mut description = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
    let choices: Vec<_> = arg.get_possible_values().iter().map(|value| format!("`{}`", value.get_name())).collect();
    if !choices.is_empty() {
        description += &format!(" ({})", choices.join(", "));
    }
    if let Some(variable) = arg.get_env() {
        description += &format!(" (also `{}`)", variable.display());
    }
    let default = arg.get_default_values().first().filter(|_| arg.get_action().takes_values());
    Setting { name: arg.to_string(), default: default.map(|value| value.to_string_lossy().into_owned()).unwrap_or_default(), description }
}

fn section(command: &Command) -> String {
    let name = command.get_bin_name().unwrap();
    let about = command.get_long_about().or(command.get_about()).unwrap_or_else(|| panic!("`{name}` needs a doc comment"));
    let usage = command.clone().render_usage().to_string();
    let own = command.get_arguments().filter(|arg| !arg.is_global_set() && !arg.is_hide_set() && arg.get_id() != "help");
    format!("## {name}\n\n```\n{}\n```\n\n{about}\n\n{}", usage.trim_start_matches("Usage: "), settings("Argument", own.map(argument)))
}

#[test]
fn the_page_is_current() {
    let mut root = hubbub::cli::command();
    root.build();
    let commands = runnable(&root);
    assert!(commands.iter().any(|command| command.get_name() == "backup"), "a command with an optional subcommand is missing");
    let index = commands.iter().map(|command| {
        let name = command.get_bin_name().unwrap();
        [format!("[`{name}`](#{})", name.replace(' ', "-")), command.get_about().map(ToString::to_string).unwrap_or_default()]
    });
    let mut page = INTRODUCTION.to_owned();
    page += &settings("Global option", root.get_arguments().filter(|arg| arg.is_global_set()).map(argument));
    page += &table(["Command", "Description"], index);
    page.extend(commands.into_iter().map(section));
    check("cli.md", &page);
}
