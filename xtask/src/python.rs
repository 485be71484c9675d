//! Installs the Python package's extension module, and checks and tests the package.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{cargo, root, run};
use crate::{Result, tools};

/// The oldest supported and the newest stable Python, with replacements for the pinned packages that do not run on them.
const OTHER_PYTHONS: [(&str, &[&str]); 2] =
    [("3.11", &["Deprecated==1.3.1", "Django==5.2.20", "rpds-py==2026.9.1"]), ("3.15", &[])];

/// Further environments for the tests, as names and the packages that replace the pinned ones.
const OTHER_VERSIONS: [(&str, &[&str]); 2] = [
    (
        "oldest",
        &[
            "fastapi==0.118.0",
            "Django==4.2",
            "djangorestframework==3.15.0",
            // In 2.0.36, a connection from `engine.execution_options(...)` rejects event listeners.
            "SQLAlchemy==2.0.38",
            "asyncpg==0.29.0",
            "psycopg[binary]==3.1.18",
        ],
    ),
    // The version in FastAPI's official project template.
    ("template", &["fastapi==0.141.1"]),
];

/// The packages that `cargo xtask latest` upgrades.
const FRAMEWORKS: [&str; 7] =
    ["fastapi", "starlette", "anyio", "SQLAlchemy", "Django", "djangorestframework", "django-ninja"];

/// Raises the two time limits of `pyproject.toml` to about an hour for each test.
const LONG_TIMEOUTS: [&str; 2] = ["--timeout=3600", "--override-ini=faulthandler_timeout=3660"];

/// Builds only what the package's tests need.
pub(crate) fn build() -> Result {
    let packages = ["--package", "oncekey-python", "--package", "oncekey-testkit"];
    run(cargo().args(["build", "--locked", "--lib", "--bins"]).args(packages))?;
    place_extension()
}

/// Prepares plain `pytest`: it links the environment to `python/.venv`, where editors look for it.
pub(crate) fn set_up() -> Result {
    build()?;
    link_server_starter()?;
    let environment = directory().join(".venv");
    if environment.is_dir() && !environment.is_symlink() {
        return Err("python/.venv is another environment; move it away, and run the command again".into());
    }
    tools::link(&tools::install_python_apps()?, &environment)?;
    println!("To test the Python package: cd python && . .venv/bin/activate && pytest");
    Ok(())
}

/// Links the program that starts the servers to where `conftest.py` looks for it.
fn link_server_starter() -> Result {
    tools::link(&built_file("with-servers")?, &root().join("target/test-tools/with-servers"))
}

/// Copies the library that Cargo has built to where Python imports it.
pub(crate) fn place_extension() -> Result {
    let library = built_file(&format!("lib_core{}", std::env::consts::DLL_SUFFIX))?;
    // Overwriting the file in place would crash the processes that have loaded it.
    let temporary = directory().join(format!("oncekey/_core.{}.so", std::process::id()));
    fs::copy(&library, &temporary).map_err(|error| format!("cannot copy {}: {error}", library.display()))?;
    Ok(fs::rename(temporary, directory().join("oncekey/_core.abi3.so"))?)
}

/// Runs ruff on the whole repository, and import-linter and mypy on the package.
pub(crate) fn lint() -> Result {
    let programs = tools::install_python_apps()?.join("bin");
    for arguments in [&["format", "--check"][..], &["check"]] {
        let mut ruff = command(&programs.join("ruff"));
        run(ruff.args(arguments).args(["--no-cache", "--config", "pyproject.toml"]).arg(root()))?;
    }
    run(command(&programs.join("lint-imports")).arg("--no-cache"))?;
    run(command(&programs.join("mypy")).arg("--cache-dir").arg(root().join("target/python/mypy")))
}

/// Runs the package's tests that pytest's arguments `selection` select, and writes their [`report`].
pub(crate) fn test(selection: &[&str]) -> Result {
    run(pytest(&tools::install_python_apps()?.join("bin"))?.args(selection).arg("--junitxml").arg(report()))
}

/// Returns the path of pytest's JUnit report.
pub(crate) fn report() -> PathBuf {
    root().join("target/python/junit.xml")
}

/// Runs pytest with other versions of Python, the frameworks and the drivers.
pub(crate) fn test_other_versions() -> Result {
    let mut environments = Vec::new();
    for (version, overrides) in OTHER_PYTHONS {
        environments.push((version, tools::install_other_python(version, overrides)?));
    }
    for (name, overrides) in OTHER_VERSIONS {
        environments.push((name, tools::install_python_variant(name, overrides)?));
    }
    let mut failed = Vec::new();
    for (name, environment) in environments {
        println!("-- {name} --");
        if let Err(error) = run(&mut pytest(&environment.join("bin"))?) {
            failed.push(format!("{name}: {error}"));
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(failed.join("\n").into()) }
}

/// Runs the tests of Django on psycopg2, which Django uses only if it cannot import psycopg 3.
pub(crate) fn test_django_on_psycopg2() -> Result {
    // A test's parameter names Django by its server. The three files have tests of Django whose names show neither.
    const TESTS: &str = "django or gunicorn or uvicorn or test_pending_writes or test_pgbouncer or test_streams";
    let environment = tools::install_python_variant("psycopg2", &["psycopg2-binary"])?;
    let startup_module = environment.join("lib/python3.12/site-packages/sitecustomize.py");
    fs::copy(directory().join("tests/support/hide_psycopg.py"), startup_module)?;
    run(pytest(&environment.join("bin"))?.args(["-k", TESTS]).env("ONCEKEYTEST_DJANGO_DRIVER", "psycopg2"))
}

/// Runs pytest with the newest releases of the frameworks. No tier includes it, because it can fail without a commit.
pub(crate) fn test_latest_releases() -> Result {
    let programs = tools::install_python_variant("latest", &FRAMEWORKS)?.join("bin");
    // The environment is cached, so it may be from before the last release.
    run(Command::new(programs.join("pip")).args(["install", "--upgrade", "--no-warn-conflicts"]).args(FRAMEWORKS))?;
    run(&mut pytest(&programs)?)
}

/// Runs the long forms of the recovery matrix and the crash tests.
pub(crate) fn test_crashes() -> Result {
    let programs = tools::install_python_apps()?.join("bin");
    let run_long = |arguments: &[&str]| {
        run(pytest(&programs)?.args(LONG_TIMEOUTS).args(arguments).env("ONCEKEYTEST_TIER", "full"))
    };
    run_long(&["tests/modes/test_recovery.py", "tests/examples/test_long_operations.py"])?;
    // These crash the shared PostgreSQL server, so they run one at a time.
    run_long(&["--numprocesses=0", "tests/examples/test_orders.py", "tests/examples/test_payments.py"])
}

/// Protects Wagtail's API and runs Wagtail's own tests of it.
pub(crate) fn test_wagtail() -> Result {
    let mut pytest = pytest_with_requirements("wagtail")?;
    run(pytest.args(LONG_TIMEOUTS).args(["--numprocesses=0", "-m", "wagtail", "tests/compatibility"]))
}

/// Tests the package under nginx, uWSGI and Mangum, and beside libraries that hook into Django and the drivers.
pub(crate) fn test_addons() -> Result {
    let redis = tools::install_redis()?.join("bin/redis-server");
    let mut pytest = pytest_with_requirements("addons")?;
    pytest.env("ONCEKEYTEST_NGINX_DIRECTORY", tools::install_nginx()?);
    run(pytest.args(["-m", "addons", "tests/compatibility"]).env("ONCEKEYTEST_REDIS_PROGRAM", redis))
}

/// Runs every recipe for queueing a job through every fault, including the Rust recipe, which is outside the workspace.
pub(crate) fn test_jobs() -> Result {
    let application = root().join("testkit/apps/graphile");
    run(cargo().current_dir(&application).args(["fmt", "--check"]))?;
    run(cargo().current_dir(&application).args(["build", "--locked", "--target-dir"]).arg(root().join("target/jobs")))?;
    let mut pytest = pytest_with_requirements("jobs")?;
    run(pytest.args(LONG_TIMEOUTS).arg("tests/docs/test_jobs.py").env("ONCEKEYTEST_TIER", "full"))
}

/// Returns a pytest command whose environment also has the packages of `requirements-NAME.txt`.
fn pytest_with_requirements(name: &str) -> Result<Command> {
    let requirements = fs::read_to_string(root().join(format!("testkit/apps/requirements-{name}.txt")))?;
    let packages: Vec<_> = requirements.lines().filter(|line| !line.starts_with('#')).collect();
    pytest(&tools::install_python_variant(name, &packages)?.join("bin"))
}

fn pytest(programs: &Path) -> Result<Command> {
    link_server_starter()?;
    let mut command = command(&built_file("with-servers")?);
    command.arg("POSTGRES_15").arg(root().join("target/python/server-logs"));
    command.arg(programs.join("python")).args(["-m", "pytest", "--numprocesses=3", "--dist=worksteal"]);
    Ok(command)
}

fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(directory()).env("PYTHONPATH", directory());
    command
}

fn directory() -> PathBuf {
    root().join("python")
}

/// The build step puts its programs and libraries next to our own executable.
fn built_file(name: &str) -> Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name(name))
}
