//! How the gateway starts, reloads its configuration and reports its status to a supervisor.

mod reload;
mod startup;
mod supervision;
