//! TLS, authentication and least-privilege ACLs.

use std::time::Duration;

use oncekey_redis::{RedisStore, preflight};
use oncekey_store::StoreError;
use oncekey_testkit::shared::Shared;
use oncekey_testkit::store::{Fixture, insert_completed};
use oncekey_testkit::{RedisRelease, RedisServer, TEST_TIMEOUT};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

use crate::fixture::{from_url, open, options, server};

/// The permissions listed in the user guide.
const PERMISSIONS: &str = "resetchannels -@all +@connection +@scripting +@read +@write -@dangerous +role +info +config|get +wait +time \
     +publish +subscribe +cluster|slots";

/// A server that requires TLS and a password, and grants only [`PERMISSIONS`].
static SECURED: Shared<RedisServer> = Shared::new(|| {
    let authority = |name: &str| {
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("parameters");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        CertifiedIssuer::self_signed(params, KeyPair::generate().expect("key should be valid"))
            .expect("authority should be valid")
    };
    let (trusted, other) = (authority("ours"), authority("other"));
    let key = KeyPair::generate().expect("key should be valid");
    let params = CertificateParams::new(vec!["localhost".to_owned()]).expect("parameters");
    let certificate = params.signed_by(&key, &trusted).expect("certificate should be valid").pem();
    let settings = format!(
        "tls-port PORT\ntls-cert-file DIR/cert.pem\ntls-key-file DIR/key.pem\ntls-ca-cert-file DIR/cert.pem\n\
         tls-auth-clients no\nuser default off\nuser oncekey on >p@ss ~{{test-* &test-* {PERMISSIONS}\n\
         user reader on >p@ss ~* &* +@all -@write -get -getrange -hscan -zrangebyscore -scan"
    );
    let files = [
        ("cert.pem", certificate),
        ("key.pem", key.serialize_pem()),
        ("ours.pem", trusted.pem()),
        ("other.pem", other.pem()),
    ];
    let files = files.each_ref().map(|(name, content)| (*name, content.as_bytes()));
    RedisServer::start_with(RedisRelease::Redis7, &settings, &files).expect("start Redis 7")
});

fn url(user: &str, host: &str, roots: &str) -> String {
    let roots = SECURED.directory().join(roots);
    format!("rediss://{user}@{host}:{}?tls_ca={}", SECURED.address().port(), roots.display())
}

pub(crate) fn secured() -> Fixture {
    from_url(&url("oncekey:p%40ss", "localhost", "ours.pem"))
}

#[tokio::test]
async fn documented_permissions_are_sufficient() {
    let options = options(&url("oncekey:p%40ss", "localhost", "ours.pem"));
    let report = preflight(options.clone()).await.expect("run preflight check");
    assert_eq!(report.missing, Vec::<&str>::new());
    let guarantee = open(options).await.guarantee().await.expect("read guarantee");
    assert!(!guarantee.limits.iter().any(|reason| reason.contains("cannot be read")), "{guarantee:?}");
}

#[tokio::test]
async fn preflight_reports_missing_permissions() {
    let report = preflight(options(&url("reader:p%40ss", "localhost", "ours.pem"))).await.expect("run preflight check");
    for command in ["GET", "GETRANGE", "SET", "HSET", "ZRANGEBYSCORE", "SCAN"] {
        assert!(report.missing.contains(&command.to_owned()), "{command}: {report:?}");
    }
    assert!(!report.missing.contains(&"HGET".to_owned()), "{report:?}");
}

#[tokio::test]
async fn wrong_password_or_certificate_is_rejected() {
    for (user, host, roots, is_permanent) in [
        ("oncekey:wrong", "localhost", "ours.pem", true),
        ("unknown-user:p%40ss", "localhost", "ours.pem", true),
        ("oncekey:p%40ss", "localhost", "none.pem", true),
        // A bad server certificate is retryable, since it can be fixed on the server.
        ("oncekey:p%40ss", "localhost", "other.pem", false),
        ("oncekey:p%40ss", "127.0.0.1", "ours.pem", false),
    ] {
        let timeout = if is_permanent { TEST_TIMEOUT } else { Duration::from_secs(2) };
        let error = RedisStore::open(options(&url(user, host, roots)).with_timeout(timeout)).await.expect_err(host);
        assert_eq!(matches!(error, StoreError::Misconfigured(_)), is_permanent, "{user} {host} {roots}: {error:?}");
        assert!(!error.to_string().contains("p@ss"), "{error}");
    }
}

/// Waiters fall back to polling.
#[tokio::test]
async fn outcomes_are_recorded_without_publish_permission() {
    let server = server("user quiet on >p ~* resetchannels +@all").await;
    let url = server.url().replace("redis://", "redis://quiet:p@");
    let store = open(options(&url)).await;
    insert_completed(&store, "k", "x").await;
}
