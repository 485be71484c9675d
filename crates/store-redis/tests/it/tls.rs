//! TLS, a password, and a user who may do what serving takes and no more.

use std::sync::LazyLock;

use oncekey_store::{Store as _, StoreError};
use oncekey_store_redis::{RedisOptions, RedisStore, survey};
use oncekey_store_test::{Fixture, granted, samples};
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::{RedisRelease, RedisServer};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

use crate::place;

/// The rights that the book names.
pub(crate) const RIGHTS: &str = "resetchannels -@all +@connection +@scripting +@read +@write -@dangerous +role +info +config|get +wait +time \
     +memory|usage +publish +subscribe +cluster|slots";

/// A server that requires TLS and a password, and grants only [`RIGHTS`].
static GUARDED: LazyLock<RedisServer> = LazyLock::new(|| {
    let authority = |name: &str| {
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("parameters");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority")
    };
    let (ours, other) = (authority("ours"), authority("other"));
    let key = KeyPair::generate().expect("a key");
    let params = CertificateParams::new(vec!["localhost".to_owned()]).expect("parameters");
    let certificate = params.signed_by(&key, &ours).expect("a certificate").pem();
    let settings = format!(
        "tls-port PORT\ntls-cert-file DIR/cert.pem\ntls-key-file DIR/key.pem\ntls-ca-cert-file DIR/cert.pem\n\
         tls-auth-clients no\nuser default off\nuser oncekey on >p@ss ~{{test-* &test-* {RIGHTS}\n\
         user reader on >p@ss ~* &* +@all -@write"
    );
    let files = [
        ("cert.pem", certificate),
        ("key.pem", key.serialize_pem()),
        ("ours.pem", ours.pem()),
        ("other.pem", other.pem()),
    ];
    let files = files.each_ref().map(|(name, content)| (*name, content.as_bytes()));
    RedisServer::start_with(RedisRelease::Redis7, &settings, &files).expect("Redis 7 starts")
});

fn url(user: &str, host: &str, roots: &str) -> String {
    let roots = GUARDED.directory().join(roots);
    format!("rediss://{user}@{host}:{}?tls_ca={}", GUARDED.address().port(), roots.display())
}

fn options(url: &str) -> RedisOptions {
    let mut options = place::options(url).with_prefix(&key_prefix());
    options.patience = std::time::Duration::from_secs(2);
    options
}

/// For the suite.
pub(crate) fn guarded() -> Fixture {
    place::fixture(&url("oncekey:p%40ss", "localhost", "ours.pem"))
}

#[tokio::test]
async fn a_user_with_the_rights_that_the_book_names_lacks_none() {
    let options = options(&url("oncekey:p%40ss", "localhost", "ours.pem"));
    let survey = survey(options.clone()).await.expect("surveyed");
    assert_eq!(survey.missing, Vec::<&str>::new());
    let promise = RedisStore::open(options).await.expect("opened").promise().await.expect("a promise");
    assert!(!promise.shortfalls.iter().any(|why| why.contains("can't be read")), "{promise:?}");
}

#[tokio::test]
async fn what_is_missing_is_named() {
    let found = survey(options(&url("reader:p%40ss", "localhost", "ours.pem"))).await.expect("surveyed");
    assert!(found.missing.contains(&"HSET") && !found.missing.contains(&"HGET"), "{found:?}");
}

#[tokio::test]
async fn a_wrong_password_or_certificate_is_refused() {
    for (user, host, roots, is_final) in [
        ("oncekey:wrong", "localhost", "ours.pem", true),
        ("nobody:p%40ss", "localhost", "ours.pem", true),
        ("oncekey:p%40ss", "localhost", "none.pem", true),
        // A server that shows the wrong certificate may show the right one once it has been seen to.
        ("oncekey:p%40ss", "localhost", "other.pem", false),
        ("oncekey:p%40ss", "127.0.0.1", "ours.pem", false),
    ] {
        let error = RedisStore::open(options(&url(user, host, roots))).await.expect_err(host);
        assert_eq!(matches!(error, StoreError::Misconfigured(_)), is_final, "{user} {host} {roots}: {error:?}");
        assert!(!error.to_string().contains("p@ss"), "{error}");
    }
}

/// Who may not publish is served, and those who wait poll.
#[tokio::test]
async fn without_the_right_to_publish_outcomes_are_written_all_the_same() {
    let server = RedisServer::start_with(RedisRelease::Redis7, "user quiet on >p ~* resetchannels +@all\n", &[]);
    let server = server.expect("Redis 7 starts");
    let url = server.url().replace("redis://", "redis://quiet:p@");
    let store = RedisStore::open(options(&url)).await.expect("opened");
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    granted(&store.claim(claim.clone()).await);
    oncekey_store_test::written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
}
