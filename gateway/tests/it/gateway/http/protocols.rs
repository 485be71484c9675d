//! Every combination of client and upstream HTTP version, with and without TLS on each side.

mod grpc;
mod lifecycle;
mod resends;
mod resets;

use oncekey_testkit::frames::{EndStream, encode_headers, error_code, kind};
use oncekey_testkit::tls::TlsProxy;
use oncekey_testkit::{CountingUpstream, FrameClient, Http2Client, TestRequest, TestResponse};

use super::tls::{TestCa, TlsFixture, tls_client};
use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS, assert_problem, order};

#[derive(Clone, Copy, Debug)]
struct UpstreamKind {
    http2: bool,
    /// Protocols offered through ALPN. `None` disables TLS.
    alpn: Option<&'static [&'static [u8]]>,
    /// The gateway's `upstream_http` setting.
    setting: &'static str,
}

const UPSTREAM_KINDS: [UpstreamKind; 5] = [
    UpstreamKind { http2: false, alpn: None, setting: "auto" },
    UpstreamKind { http2: true, alpn: None, setting: "2" },
    UpstreamKind { http2: false, alpn: Some(&[]), setting: "auto" },
    UpstreamKind { http2: true, alpn: Some(&[b"h2", b"http/1.1"]), setting: "auto" },
    UpstreamKind { http2: true, alpn: Some(&[b"h2"]), setting: "2" },
];

struct TestUpstream {
    upstream: CountingUpstream,
    _tls_proxy: Option<TlsProxy>,
    settings: String,
}

impl TestUpstream {
    async fn start(kind: UpstreamKind, certs: &TlsFixture) -> Self {
        let upstream = if kind.http2 { CountingUpstream::start_http2().await } else { CountingUpstream::start().await };
        let mut tls_proxy = None;
        if let Some(alpn) = kind.alpn {
            let mut config = TestCa::server_config(&certs.authority.issue(&["localhost"]), None);
            config.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
            tls_proxy = Some(TlsProxy::start(upstream.address(), config).await);
        }
        let url = tls_proxy.as_ref().map_or_else(|| upstream.url(), TlsProxy::local_url);
        let ca = if tls_proxy.is_some() { certs.upstream_settings() } else { String::new() };
        let settings = format!("upstream = \"{url}\"\nupstream_http = \"{}\"\n{ca}", kind.setting);
        Self { upstream, _tls_proxy: tls_proxy, settings }
    }
}

/// One client per HTTP version.
struct Clients {
    http1: oncekey_testkit::Client,
    http2: Http2Client,
}

impl Clients {
    async fn connect(gateway: &Gateway, certs: Option<&TlsFixture>) -> Self {
        match certs {
            None => {
                let http2 = Http2Client::connect(gateway.address).await.expect("connect");
                Self { http1: gateway.client(), http2 }
            }
            Some(certs) => {
                let http2 = Http2Client::over_tls(gateway.address, &certs.connector()).await.expect("negotiate HTTP/2");
                Self { http1: tls_client(gateway, &certs.connector()), http2 }
            }
        }
    }

    async fn call(&self, http2: bool, request: &TestRequest) -> TestResponse {
        let response = if http2 { self.http2.call(request).await } else { self.http1.call(request).await };
        response.expect("response")
    }
}

#[tokio::test]
async fn replay_matches_for_all_protocol_combinations() {
    let certs = TlsFixture::new();
    for (kind, use_tls) in UPSTREAM_KINDS.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let backend = TestUpstream::start(kind, &certs).await;
        let tls = if use_tls { certs.listener_settings() } else { String::new() };
        let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("{}{tls}", backend.settings)).await;
        let clients = Clients::connect(&gateway, use_tls.then_some(&certs)).await;
        for http2 in [false, true] {
            let label = format!("{kind:?}, TLS: {use_tls}, first request over HTTP/2: {http2}");
            let key = format!("k-{http2}");
            let request = order(&key).header("te", "trailers").header("x-test-framing", "chunked");
            let request = request.header("x-test-trailer", "X-Sum: 42").header("x-test-header", "Set-Cookie: s=1");
            // HTTP/2 clients may split cookies over several headers, which the gateway must join.
            let request = if http2 {
                request.header("cookie", "a=1").header("cookie", "b=2")
            } else {
                request.header("cookie", "a=1; b=2").header("connection", "te")
            };

            // The retry uses the other HTTP version.
            let first = clients.call(http2, &request).await;
            let replay = clients.call(!http2, &order(&key).header("te", "trailers")).await;
            assert_eq!((first.status.as_u16(), first.is_replay()), (201, false), "{label}: {first:?}");
            assert_eq!((replay.status.as_u16(), replay.is_replay()), (201, true), "{label}: {replay:?}");
            assert_eq!((first.header("set-cookie"), replay.header("set-cookie")), (Some("s=1"), None), "{label}");
            assert_eq!(first.body, replay.body, "{label}");
            assert_eq!(first.trailers["x-sum"], "42", "{label}");
            assert_eq!(replay.trailers["x-sum"], "42", "{label}");
            assert_eq!(backend.upstream.executions("acc-1", &key), 1, "{label}");

            // The upstream sees the same request, whatever the protocols.
            let arrival = backend.upstream.requests().pop().expect("at least one item");
            let authority = gateway.address.to_string();
            let host = arrival.headers.get("host").map_or(&*arrival.target, |host| host.to_str().expect("string"));
            assert!(host == authority || arrival.target.contains(&format!("://{authority}/")), "{label}: {arrival:?}");
            for (name, value) in [
                ("cookie", "a=1; b=2"),
                ("x-forwarded-proto", if use_tls { "https" } else { "http" }),
                ("via", if http2 { "2.0 oncekey" } else { "1.1 oncekey" }),
                ("x-forwarded-for", "127.0.0.1"),
                ("content-length", "15"),
                ("te", "trailers"),
            ] {
                assert!(arrival.headers.get_all(name).iter().eq([value]), "{label}: {name}: {arrival:?}");
            }

            // An unprotected request streams in both directions, with trailers.
            let put = TestRequest::new(http::Method::PUT, "/f").body(vec![7; 300_000]).header("x-test-body", "echo");
            let put = put.header("x-test-framing", "chunked").header("te", "trailers");
            let put = if http2 { put } else { put.header("connection", "te") };
            let echoed = clients.call(http2, &put.header("x-test-trailer", "X-Sum: 1")).await;
            assert_eq!((echoed.status.as_u16(), echoed.body.len()), (200, 300_000), "{label}");
            if http2 {
                assert_eq!(echoed.trailers["x-sum"], "1", "{label}");
            }
            assert_eq!(clients.call(http2, &TestRequest::new(http::Method::HEAD, "/f")).await.status, 200, "{label}");
        }
        gateway.stop().await;
    }
}

/// With `auto`, upgrades use HTTP/1.1 and fail if the upstream does not support it.
#[tokio::test]
async fn tls_upgrade_does_not_offer_http2() {
    let certs = TlsFixture::new();
    let upgrade = "GET /socket HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n";
    let http1 =
        TestUpstream::start(UpstreamKind { http2: false, alpn: Some(&[b"http/1.1"]), setting: "auto" }, &certs).await;
    let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &http1.settings).await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    let mut raw = gateway.raw().await;
    raw.write(upgrade).await.expect("send");
    let head = raw.read_until("\r\n\r\n").await.expect("response head");
    assert!(head.starts_with(b"HTTP/1.1 101 "), "{}", String::from_utf8_lossy(&head));
    raw.write("ping").await.expect("send");
    raw.read_until("ping").await.expect("echo should arrive");
    drop(raw);
    gateway.stop().await;

    let http2 = TestUpstream::start(UpstreamKind { http2: true, alpn: Some(&[b"h2"]), setting: "auto" }, &certs).await;
    let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &http2.settings).await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    let rejected = gateway.exchange(upgrade).await;
    assert_eq!((rejected.status, rejected.values("oncekey-problem")), (502, vec!["upstream-unreachable"]));
    assert_eq!(gateway.send(&order("k2")).await.status, 201);
    assert_eq!(http2.upstream.total(), 2);
    gateway.stop().await;
}

#[tokio::test]
async fn failed_http2_negotiation_sends_nothing() {
    const ALPN_LISTS: [&[&[u8]]; 2] = [&[], &[b"http/1.1"]];
    let certs = TlsFixture::new();
    for alpn in ALPN_LISTS {
        let backend = TestUpstream::start(UpstreamKind { http2: false, alpn: Some(alpn), setting: "2" }, &certs).await;
        let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &backend.settings).await;
        let response = gateway.send(&order("k")).await;
        assert_problem(&response, 502, "upstream-unreachable");
        assert_eq!(backend.upstream.total(), 0);
        let record = &gateway.admin_get("/api/v1/records").await.json()["records"][0];
        assert_eq!(record["state"], "failed");
        gateway.stop().await;
    }
}

/// The upstream's reset code must not be forwarded. Some clients treat a body ending in `NO_ERROR`
/// or `CANCEL` as complete, and `REFUSED_STREAM` would imply that nothing ran.
#[tokio::test]
async fn truncated_response_resets_with_internal_error() {
    let upstream = CountingUpstream::start_http2().await;
    let gateway = Gateway::start(&upstream.url(), "upstream_http = \"2\"\n[defaults]\nstream = true\n").await;
    let aborts = [
        ("x-test-reset", "NO_ERROR"),
        ("x-test-reset", "CANCEL"),
        ("x-test-reset", "REFUSED_STREAM"),
        ("x-test-go-away", "yes"),
        ("x-test-cut", "rst"),
    ];
    for (method, (name, value)) in aborts.into_iter().flat_map(|abort| [("GET", abort), ("POST", abort)]) {
        let gate = format!("{method}-{name}-{value}");
        let head = encode_headers(&[
            (":method", method),
            (":scheme", "http"),
            (":authority", "a"),
            (":path", "/orders"),
            ("x-account-id", "acc-1"),
            ("idempotency-key", &gate),
            ("x-test-framing", "chunked"),
            ("x-test-body-bytes", "40000"),
            ("x-test-cut-after", "20000"),
            ("x-test-body-gate", &gate),
            (name, value),
        ]);
        let mut client = FrameClient::connect(gateway.address).await.expect("connect");
        client.head(1, head, EndStream::Yes).await.expect("send");
        while client.read().await.expect("frames").expect("partial response").kind != kind::DATA {}
        upstream.open_gate(&gate);
        assert_eq!(client.reset_code(1).await.expect("frames"), Some(error_code::INTERNAL_ERROR), "{gate}");
    }
    gateway.stop().await;
}
