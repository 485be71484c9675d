//! Follows the guides step by step, as a reader would.

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{docs, scratch_dir};

use super::deployments::start_node_on_port;
use super::docs::example;
use crate::command::{guide_block, run, run_script, stdout, stdout_json};
use crate::gateway::harness::{Gateway, assert_problem, order, setup};
use crate::server::{database, start_postgres};

#[tokio::test]
#[ignore = "runs third-party software"]
async fn postgres_setup_leads_to_exactly_once() {
    let server = start_postgres("fsync = on").await;
    let url = |role: &str| format!("postgres://{role}@{}/shop", server.address());
    server.execute("postgres", "CREATE DATABASE shop").await.unwrap();
    server.execute("shop", "CREATE ROLE shop LOGIN; CREATE SCHEMA shop AUTHORIZATION shop").await.unwrap();
    server.execute("shop", "SET ROLE shop; CREATE TABLE shop.orders (id serial)").await.unwrap();
    let (_application, upstream) = start_node_on_port(&format!(
        "const express = require('express'), server = express(), pool = new (require('pg').Pool)({{connectionString: {:?}}});
         const insertOrder = async (client) => (await client.query('INSERT INTO orders DEFAULT VALUES RETURNING id')).rows[0];
         server.post('/orders', async (req, res) => {{ const client = await pool.connect(); {} }});",
        url("shop"),
        example("gateway/exactly-once", "Call the function", "js")
    ))
    .await;

    // One block creates the gateway's role. All others need the tables that the gateway creates.
    let blocks = docs::samples().into_iter().filter(|sample| sample.is_in_guide() && sample.language == "sql");
    let (setup, blocks): (Vec<_>, Vec<_>) = blocks.partition(|block| block.code.contains("GRANT pg_monitor"));
    server.execute("shop", &setup[0].code).await.unwrap();
    let settings = example("gateway/protect-an-api", "Write the configuration", "toml");
    let mut gateway = Gateway::on_store(&url("oncekey"), &upstream, &settings).await;
    // The guide for transactional routes sends its reader to these grants, which the schema's owner runs.
    let grants = example("sql/interface", "Install", "sql");
    server.execute("shop", &format!("SET ROLE oncekey; {grants}")).await.unwrap();
    for block in blocks {
        // A reader fills in an operation's ID, and PostgreSQL would reject the placeholder.
        let code = block.code.replace("'ID'", "gen_random_uuid()");
        server.execute("shop", &code).await.unwrap_or_else(|error| panic!("{block:?}: {error}"));
    }
    let check = gateway.run_cli(&["check", "--config", gateway.config_file(), "--upstream", &upstream]);
    assert!(check.status.success(), "{}", stdout(&check));

    gateway.reload(&example("gateway/exactly-once", "Configure the route", "toml")).await;
    for is_replay in [false, true] {
        let response = gateway.send(&order("k")).await;
        assert_eq!((response.is_replay(), &response.body[..]), (is_replay, &br#"{"id":1}"#[..]));
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn gateways_grants_cover_a_later_releases_tables() {
    let database = database().await;
    let role = format!("role_of_{database}");
    let execute = async |sql: &str| POSTGRES_15.execute(&database, sql).await;
    execute(&docs::read("sql/oncekey.sql")).await.unwrap();
    execute(&format!("CREATE ROLE {role}")).await.unwrap();

    let grants = guide_block("gateway/postgresql.md", "Run without DDL privileges", "sql");
    let grants = grants.replace("TO oncekey", &format!("TO {role}"));
    let (control, _) = grants.split_once("ALTER DEFAULT PRIVILEGES").unwrap();
    for (table, grants, is_covered) in [("control", control, false), ("later", &grants, true)] {
        execute(&format!("{grants} CREATE TABLE oncekey.{table} (id serial)")).await.unwrap();
        let result = execute(&format!("SET ROLE {role}; INSERT INTO oncekey.{table} DEFAULT VALUES")).await;
        assert_eq!(result.is_ok(), is_covered, "{table}: {result:?}");
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn unknown_outcomes_are_resolved() {
    const GUIDE: &str = "operations/unknown-outcomes.md";
    let (_upstream, gateway) = setup("").await;
    let directory = scratch_dir().unwrap();
    std::fs::write(directory.path().join("response.json"), guide_block(GUIDE, "If it took effect", "json")).unwrap();
    let store = format!("sqlite:{}", gateway.store_file().display());
    for (key, resolution, is_replay) in [("a", "If it took effect", true), ("b", "If it had no effect", false)] {
        let lost = gateway.send(&order(key).header("x-test-cut", "rst")).await;
        assert_problem(&lost, 504, "outcome-unknown");
        let script = ["1. Find the record", resolution].map(|heading| guide_block(GUIDE, heading, "sh")).concat();
        let script = script.replace("/etc/oncekey/oncekey.toml", gateway.config_file());
        let variables = [("ONCEKEY_STORE", &*store), ("ID", lost.header("oncekey-operation-id").unwrap())];
        let output = run_script(&format!("cd {}\n{script}", directory.path().display()), &variables);
        assert!(output.contains("connection lost"), "{output}");
        let retry = gateway.send(&order(key)).await;
        assert_eq!((retry.status.as_u16(), retry.is_replay()), (201, is_replay));
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn request_file_verifies_a_gateway() {
    let (_upstream, gateway) = setup("").await;
    let file = gateway.file.with_file_name("order.http");
    std::fs::write(&file, example("reference/cli", "verify", "http")).unwrap();
    let url = format!("http://{}", gateway.address);
    let verify = move || run(&["verify", &url, "--json", "--request", file.to_str().unwrap()]);
    assert_eq!(stdout_json(&tokio::task::spawn_blocking(verify).await.unwrap())["checks"][0]["status"], "pass");
}
