//! Identifies the current user for the audit log.

use crate::config::Environment;

/// Describes the user running this process. Includes the unverified `SUDO_USER`, if set.
pub(crate) fn current_user(environment: &Environment) -> String {
    let uid = rustix::process::getuid().as_raw();
    let name = std::fs::read_to_string("/etc/passwd").ok().and_then(|users| lookup_name(&users, uid));
    let user = name.map_or_else(|| format!("uid {uid}"), |name| format!("{name} (uid {uid})"));
    match environment.get("SUDO_USER") {
        Ok(Some(sudo_user)) if !sudo_user.is_empty() && !sudo_user.contains('\0') => {
            format!("{user}, via sudo from {sudo_user}")
        }
        _ => user,
    }
}

/// Looks up `uid` in the contents of `/etc/passwd`. Users from other databases are not found.
fn lookup_name(users: &str, uid: u32) -> Option<String> {
    users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let (name, _password, user_id) = (fields.next()?, fields.next()?, fields.next()?);
        (user_id.parse() == Ok(uid)).then(|| name.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_includes_uid_and_sudo_user() {
        let users = "root:x:0:0:root:/:/bin/sh\nbroken\nalice:x:1000:1000::/:/bin/sh\n";
        assert_eq!(lookup_name(users, 1000).as_deref(), Some("alice"));
        assert_eq!(lookup_name(users, 10), None);
        let uid = rustix::process::getuid().as_raw();
        assert!(current_user(&Environment::default()).contains(&format!("uid {uid}")));
        let by_sudo = current_user(&Environment::from([("SUDO_USER", "alice")]));
        assert!(by_sudo.ends_with(", via sudo from alice"), "{by_sudo}");
    }
}
