//! `oncekey completions` and `oncekey man`, generated from the clap definition.

use std::io;
use std::path::Path;

use clap::{Command, CommandFactory as _};
use clap_complete::Shell;
use clap_mangen::Man;

use crate::cli::arguments::Arguments;
use crate::cli::console::Console;
use crate::error::Error;

/// Additional roff sections for the main page.
const EXTRA_SECTIONS: &str = r#".SH "EXIT STATUS"
.TP
0
success
.TP
1
failure
.TP
64
invalid arguments or configuration
.TP
69
a required service is unavailable
.SH ENVIRONMENT
Each setting has a variable: ONCEKEY_ and its name in upper case, with _ for a dot. Flags override the environment,
which overrides the file, which overrides the defaults. RUST_LOG sets the log filter.
.SH SIGNALS
\fBoncekey serve\fR shuts down gracefully on SIGTERM or SIGINT and exits immediately on a second signal.
SIGHUP reloads the configuration.
"#;

/// Prints the completion script for `shell`.
pub(crate) fn print_completions(shell: Shell, console: &mut Console<'_>) -> Result<(), Error> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "oncekey", &mut script);
    print(script, console)
}

/// Prints the main man page, or writes a page for each command into `dir`.
pub(crate) fn write_pages(dir: Option<&Path>, console: &mut Console<'_>) -> Result<(), Error> {
    let mut program = Arguments::command().disable_help_subcommand(true);
    program.build();
    let Some(dir) = dir else {
        let (_, page) = render_page(&program).map_err(Error::failed)?;
        return print(page, console);
    };
    let write_error = |error: io::Error| Error::failed(format_args!("cannot write to {}: {error}", dir.display()));
    std::fs::create_dir_all(dir).map_err(write_error)?;
    let mut commands = vec![&program];
    while let Some(command) = commands.pop() {
        let (name, page) = render_page(command).map_err(write_error)?;
        std::fs::write(dir.join(name), page).map_err(write_error)?;
        commands.extend(command.get_subcommands().filter(|command| !command.is_hide_set()));
    }
    Ok(())
}

/// Returns the file name and contents of a command's man page.
fn render_page(command: &Command) -> io::Result<(String, Vec<u8>)> {
    let man = Man::new(command.clone());
    let mut page = Vec::new();
    man.render(&mut page)?;
    if command.get_name() == "oncekey" {
        page.extend(EXTRA_SECTIONS.as_bytes());
    }
    Ok((man.get_filename(), page))
}

fn print(text: Vec<u8>, console: &mut Console<'_>) -> Result<(), Error> {
    console.print(&String::from_utf8(text).map_err(Error::failed)?).map(drop)
}
