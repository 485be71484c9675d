//! The container image, built with buildah, which needs no daemon.
//!
//! The image has no base image. Besides the binary, it contains only the C library and the public
//! root certificates, which come from this machine's Debian or Ubuntu packages.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::smoke_test::{self, Installation};
use super::{REPOSITORY, VERSION, copy, file_names, licenses, normalize_permissions, scratch_dir, write};
use crate::Result;
use crate::workspace::{read, root, run};

/// The system packages from which the image takes files.
const SYSTEM_PACKAGES: [&str; 2] = ["ca-certificates", "libc6"];

/// The machine's combined bundle is not used, because it may include private authorities.
const PUBLIC_CERTIFICATES: &str = "/usr/share/ca-certificates/mozilla";

/// Returns the name under which the release workflow pushes the image, or a local one if there is no repository.
pub(super) fn name() -> String {
    match REPOSITORY.strip_prefix("https://github.com/") {
        Some(path) => format!("ghcr.io/{}:{VERSION}", path.to_lowercase()),
        None => format!("localhost/oncekey:{VERSION}"),
    }
}

/// Builds the image and saves it in `output`, in the format of `docker save`. Returns the file's path.
pub(super) fn build(binary: &Path, output: &Path) -> Result<PathBuf> {
    let context = scratch_dir("image")?;
    fill_root_directory(&context.join("rootfs"), binary)?;
    fs::create_dir(context.join("data"))?;
    normalize_permissions(&context)?;

    let tag = name();
    let file = output.join(format!("oncekey-{VERSION}-image-{}.tar", std::env::consts::ARCH));
    let storage = Storage::new()?;
    let mut build = storage.buildah("build");
    // Unlike the Docker format, the OCI format cannot store a health check.
    build.args(["--isolation=chroot", "--format=docker", "--tag", &tag, &format!("--build-arg=VERSION={VERSION}")]);
    build.arg(format!("--build-arg=REPOSITORY={REPOSITORY}"));
    run(build.arg("--file").arg(root().join("deploy/image/Containerfile")).arg(&context))?;
    run(storage.buildah("push").args(["--quiet", &tag, &format!("docker-archive:{}:{tag}", file.display())]))?;
    Ok(file)
}

fn fill_root_directory(rootfs: &Path, binary: &Path) -> Result {
    let copy_from_host = |path: &str| copy(Path::new(path), &rootfs.join(path.trim_start_matches('/')));

    copy(binary, &rootfs.join("usr/local/bin/oncekey"))?;
    licenses::copy_to(&rootfs.join("usr/share/doc/oncekey"))?;
    let libraries = read(Command::new("ldd").arg(binary))?;
    libraries.split_whitespace().filter(|word| word.starts_with('/')).try_for_each(copy_from_host)?;

    let mut certificates = String::new();
    for name in file_names(Path::new(PUBLIC_CERTIFICATES))? {
        certificates += &fs::read_to_string(Path::new(PUBLIC_CERTIFICATES).join(name))?;
    }
    write(&rootfs.join("etc/ssl/certs/ca-certificates.crt"), &certificates)?;

    // Vulnerability scanners identify the distribution and the package versions from these files.
    copy_from_host("/etc/os-release")?;
    for package in SYSTEM_PACKAGES {
        let status = read(Command::new("dpkg-query").args(["--status", package]))?;
        write(&rootfs.join("var/lib/dpkg/status.d").join(package), &status)?;
        copy_from_host(&format!("/usr/share/doc/{package}/copyright"))?;
    }
    copy_from_host("/usr/share/common-licenses/LGPL-2.1")?;

    write(&rootfs.join("etc/passwd"), "oncekey:x:65532:65532:oncekey:/var/lib/oncekey:/sbin/nologin\n")?;
    write(&rootfs.join("etc/group"), "oncekey:x:65532:\n")?;
    write(&rootfs.join("etc/nsswitch.conf"), "hosts: files dns\n")
}

/// Loads the saved image and runs it with its own user, environment, command and health check.
pub(super) fn check(file: &Path) -> Result {
    let storage = Storage::new()?;
    let container = read(storage.buildah("from").args(["--quiet", &format!("docker-archive:{}", file.display())]))?;
    let container = container.trim();
    let description: Value = serde_json::from_str(&read(storage.buildah("inspect").arg(container))?)?;
    let config = &description["Docker"]["config"];

    let user = config["User"].as_str().and_then(|user| user.split(':').next()?.parse::<u32>().ok());
    if user.is_none_or(|user| user == 0) {
        return Err(format!("the image must run as a numeric user other than root, not {}", config["User"]).into());
    }
    let health_check = strings(&config["Healthcheck"]["Test"]);
    let Some((&"CMD", health_check)) = health_check.split_first() else {
        return Err("the image must have a health check that needs no shell".into());
    };
    let entrypoint = strings(&config["Entrypoint"]);

    // The container shares this machine's network, so the test can reach it on loopback.
    let run_in_container = |environment: &[(&str, String)], program: &[&str]| {
        let mut command = storage.buildah("run");
        command.args(environment.iter().map(|(name, value)| format!("--env={name}={value}")));
        command.args(["--isolation=chroot", container, "--"]).args(program);
        command
    };
    smoke_test::run(&Installation {
        oncekey: &|environment| run_in_container(environment, &entrypoint),
        serve_arguments: &strings(&config["Cmd"]),
        health_check: &|environment| run_in_container(environment, health_check),
    })
}

fn strings(array: &Value) -> Vec<&str> {
    array.as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

/// A private image store, so that the user's own images are not affected. It is emptied on drop.
struct Storage {
    directory: PathBuf,
}

impl Storage {
    fn new() -> Result<Self> {
        // Buildah limits the length of this path, so it cannot be inside the workspace.
        let directory = std::env::temp_dir().join(format!("oncekey-dist-{}", std::process::id()));
        fs::create_dir(&directory)?;
        Ok(Self { directory })
    }

    fn buildah(&self, subcommand: &str) -> Command {
        let mut command = Command::new("buildah");
        command.arg("--root").arg(self.directory.join("root")).arg("--runroot").arg(self.directory.join("run"));
        command.args(["--storage-driver=vfs", subcommand]);
        command
    }
}

impl Drop for Storage {
    fn drop(&mut self) {
        // Without root, only buildah can delete the files that belong to the image's user.
        let _ = read(self.buildah("rm").arg("--all"));
        let _ = read(self.buildah("rmi").args(["--all", "--force"]));
        let _ = fs::remove_dir_all(&self.directory);
    }
}
