//! Derives the guarantee level from the database settings and file system (protocol rules G1, G5).

use std::path::Path;

use oncekey_store::{Guarantee, GuaranteeLevel};
use rusqlite::Connection;

use crate::error::Error;

/// The value of `PRAGMA synchronous = FULL`. Higher values are stricter.
const SYNCHRONOUS_FULL: i64 = 2;

/// Derives the guarantee from the settings of the writer's connection.
pub(crate) fn read(connection: &Connection, path: &Path) -> Result<Guarantee, Error> {
    let mut guarantee = expected_guarantee(path);
    if connection.pragma_query_value(None, "synchronous", |row| row.get::<_, i64>(0))? < SYNCHRONOUS_FULL {
        let reason = "`PRAGMA synchronous` is below FULL: a power failure loses recent commits";
        guarantee.limit(GuaranteeLevel::BestEffort, reason);
    }
    let journal: String = connection.pragma_query_value(None, "journal_mode", |row| row.get(0))?;
    if journal != "wal" {
        guarantee.limit(GuaranteeLevel::BestEffort, format!("`PRAGMA journal_mode` is {journal} instead of wal"));
    }
    Ok(guarantee)
}

/// Returns the guarantee that a store at `path` would have, without creating or opening the file.
pub fn expected_guarantee(path: &Path) -> Guarantee {
    let mut guarantee = Guarantee::default();
    let reason = |file_system| format!("the database file {} is on {file_system}", path.display());
    // A file that does not exist yet will be on the file system of its directory.
    match file_system_type(path).or_else(|| file_system_type(&path.with_file_name("."))) {
        None => guarantee.limit_unless_assumed(GuaranteeLevel::BestEffort, &reason("an unidentified file system")),
        Some(magic) => {
            if let Some((_, name)) = NON_DURABLE.iter().find(|(known, _)| *known == magic) {
                guarantee.limit(GuaranteeLevel::BestEffort, reason(name));
            }
        }
    }
    guarantee
}

/// File systems that may lose committed writes, by Linux magic number.
const NON_DURABLE: [(u32, &str); 19] = [
    (0x794c_7630, "overlayfs, which is lost when the container is removed"),
    (0x0102_1994, "tmpfs, which is lost on reboot"),
    (0x8584_58f6, "ramfs, which is lost on reboot"),
    (0x0000_6969, "NFS, a network file system"),
    (0x0000_517b, "SMB, a network file system"),
    (0xfe53_4d42, "SMB, a network file system"),
    (0xff53_4d42, "CIFS, a network file system"),
    (0x0102_1997, "9p, a remote file system"),
    (0x00c3_6400, "Ceph, a network file system"),
    (0x5346_414f, "AFS, a network file system"),
    (0x7375_7245, "Coda, a network file system"),
    (0x4750_4653, "GPFS, a network file system"),
    (0x0bd0_0bd0, "Lustre, a network file system"),
    (0x0116_1970, "GFS2, a shared file system"),
    (0x7461_636f, "OCFS2, a shared file system"),
    (0x1983_0326, "BeeGFS, a network file system"),
    (0x786f_4256, "vboxsf, a folder shared with a virtual machine"),
    (0xbacb_acbc, "vmhgfs, a folder shared with a virtual machine"),
    (0x6573_5546, "FUSE, whose durability is unknown"),
];

#[cfg(target_os = "linux")]
fn file_system_type(file: &Path) -> Option<u32> {
    let stats = rustix::fs::statfs(file).ok()?;
    // The width of `f_type` varies by platform, but magic numbers always fit in 32 bits.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "only the low 32 bits are used")]
    Some(stats.f_type as u32)
}

#[cfg(not(target_os = "linux"))]
fn file_system_type(_file: &Path) -> Option<u32> {
    None
}
