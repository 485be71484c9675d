//! Identifies the current user for the audit log.

use rustix::process::{geteuid, getuid};

use crate::config::Environment;

/// Describes the user running this process. Includes the unverified `SUDO_USER`, if set.
pub(crate) fn current_user(environment: &Environment) -> String {
    let uid = getuid().as_raw();
    // Omit the name in a setuid process. It would be that of the effective user, who did not run the command.
    let name = whoami::username().ok().filter(|_| geteuid() == getuid());
    let user = name.map_or_else(|| format!("uid {uid}"), |name| format!("{name} (uid {uid})"));
    match environment.get("SUDO_USER") {
        Ok(Some(sudo_user)) if !sudo_user.is_empty() && !sudo_user.contains('\0') => {
            format!("{user}, via sudo from {sudo_user}")
        }
        _ => user,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_includes_name_uid_and_sudo_user() {
        let id =
            |option| String::from_utf8(std::process::Command::new("id").arg(option).output().unwrap().stdout).unwrap();
        assert_eq!(current_user(&Environment::default()), format!("{} (uid {})", id("-un").trim(), id("-u").trim()));
        let by_sudo = current_user(&Environment::from([("SUDO_USER", "alice")]));
        assert!(by_sudo.ends_with(", via sudo from alice"), "{by_sudo}");
    }
}
