//! Real clients follow the redirects of real applications behind nginx, and retry (protocol rule E17).

use std::path::Path;
use std::process::Command;

use oncekey_testkit::tls::TestCa;
use oncekey_testkit::{Process, free_address, node, python, scratch_dir, tool_directory};

use super::PROGRAMS;
use super::applications::stop;
use super::proxies::Proxy;
use crate::gateway::harness::Gateway;

/// What a client reports if it gives up because of too many redirects.
const LOOPS: &str = "loops";

/// The paths that clients start at, and the status that they end with. See `redirect_apps.py`.
const SITUATIONS: [(&str, &str); 16] = [
    ("/slash", "201"),
    ("/slash?source=app", "201"),
    ("/https", "201"),
    ("/hidden-https", "201"),
    ("/www", "201"),
    ("/api/prefixed", "201"),
    ("/v1//orders", "201"),
    ("/moved-301", "201"),
    ("/moved-307", "201"),
    ("/moved-308", "201"),
    ("/moved-308?source=app", "201"),
    ("/moved-twice", "201"),
    ("/bank-307", "200"),
    ("/bank-308", "200"),
    ("/with-receipt", "201"),
    ("/own-page", LOOPS),
];

// Each client takes pairs of a key and a URL, and prints the final status and URL of each.
const REQUESTS: &str = r#"
import sys, requests
for key, url in zip(sys.argv[1::2], sys.argv[2::2]):
    try:
        response = requests.post(url, json={"amount": 12}, headers={"Idempotency-Key": key})
        print(response.status_code, response.url)
    except requests.TooManyRedirects:
        print("loops", url)
"#;
const FETCH: &str = r#"
for (const pairs = process.argv.slice(1); pairs.length; ) {
  const [key, url] = pairs.splice(0, 2);
  const headers = { "Idempotency-Key": key, "Content-Type": "application/json" };
  await fetch(url, { method: "POST", headers, body: '{"amount":12}' }).then(
    (response) => console.log(response.status, response.url),
    (error) => console.log(error.cause.message === "redirect count exceeded" ? "loops" : error.cause.code, url),
  );
}
"#;
const CURL: &str = r#"
while [ $# -gt 0 ]; do
  result=$(curl -sL -o /dev/null -w '%{http_code} %{url_effective}' -H "Idempotency-Key: $1" --json '{"amount":12}' "$2")
  if [ $? = 47 ]; then echo "loops $2"; else echo "$result"; fi
  shift 2
done
"#;

/// Sends a request to each URL, and returns the final statuses and URLs.
async fn send(client: &str, authority: &Path, keys: &[String], urls: &[String]) -> (Vec<String>, Vec<String>) {
    let (mut command, arguments) = match client {
        "requests" => (Command::new(python().expect("Python")), &["-c", REQUESTS][..]),
        "fetch" => (node().expect("Node.js"), &["--input-type=module", "-e", FETCH][..]),
        _ => (Command::new("/bin/sh"), &["-c", CURL, "sh"][..]),
    };
    command.args(arguments).args(keys.iter().zip(urls).flat_map(<[_; 2]>::from));
    command.env_clear().env("PATH", tool_directory("curl").expect("curl").join("bin"));
    command.envs(["REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "CURL_CA_BUNDLE"].map(|name| (name, authority)));
    let output = tokio::process::Command::from(command).kill_on_drop(true).output().await.expect("run client");
    assert!(output.status.success(), "{client}: {}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("UTF-8");
    text.lines().map(|line| line.split_once(' ').expect("URL")).map(|(status, url)| (status.into(), url.into())).unzip()
}

/// Runs every situation with every client. `server` is the application's command line, without the port.
async fn each_operation_takes_effect_once(server: &str) {
    let [application, plain, tls] = [(); 3].map(|()| free_address().expect("allocate port"));
    let directory = scratch_dir().expect("create directory");
    let (log, authority_file) = (directory.path().join("executions"), directory.path().join("ca.pem"));
    let authority = TestCa::new("Test CA");
    std::fs::write(&authority_file, authority.pem()).expect("write file");
    authority.issue(&["localhost", "127.0.0.1"]).write(directory.path(), "server").expect("write file");

    let mut command = Command::new(python().expect("Python"));
    command.args(format!("-B -m {server}{}", application.port()).split(' ')).current_dir(PROGRAMS);
    command.env("PROXY_PORT", plain.port().to_string()).env("PROXY_TLS_PORT", tls.port().to_string());
    let mut process = Process::start(command.env("STATE", directory.path())).expect("start application");
    process.wait_until_ready(application, "/health").await.expect("application should become ready");
    let gateway = Gateway::start(&format!("http://{application}"), "defaults.scope = ['static:shop']").await;

    let site = format!(
        "map $uri $proto {{ /hidden-https ''; default $scheme; }}
        server {{
            listen {plain}; listen {tls} ssl; ssl_certificate server.pem; ssl_certificate_key server.key;
            proxy_http_version 1.1;
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-Proto $proto;
            proxy_set_header X-Scheme $scheme;
            location / {{ proxy_pass http://{gateway}; }}
            location /api/ {{ proxy_pass http://{gateway}/; }}
            location = /bank {{ return 200; }}
        }}",
        gateway = gateway.address
    );
    let proxy = Proxy::nginx(plain, directory, &site).await;

    let first_urls = SITUATIONS.map(|(path, _)| format!("{}{path}", proxy.url()));
    let expected = SITUATIONS.map(|(_, status)| status);
    for client in ["requests", "fetch", "curl"] {
        let keys = SITUATIONS.map(|(path, _)| format!("{client}{path}"));
        // The second round retries from the start.
        for _ in 0..2 {
            let (statuses, final_urls) = send(client, &authority_file, &keys, &first_urls).await;
            for (key, (status, expected)) in keys.iter().zip(statuses.iter().zip(expected)) {
                // After a 301, clients continue with a GET, which the application refuses.
                assert!(status == expected || status == "405", "{key}: {status}");
            }
            let (statuses, _) = send(client, &authority_file, &keys, &final_urls).await;
            assert_eq!(statuses, expected, "{client} at {final_urls:?}");
        }
        let executions = std::fs::read_to_string(&log).expect("read log");
        for key in keys {
            assert_eq!(executions.lines().filter(|line| *line == key).count(), 1, "{key}");
        }
    }
    stop(process).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn redirected_operations_take_effect_once_on_fastapi() {
    each_operation_takes_effect_once("uvicorn --factory redirect_apps:fastapi_app --port ").await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn redirected_operations_take_effect_once_on_django() {
    each_operation_takes_effect_once("gunicorn redirect_apps:django_app() --no-control-socket --bind 127.0.0.1:").await;
}
