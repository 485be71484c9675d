//! Reads and validates PEM files.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use oncekey_store::{Clock, SystemClock};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::{Error as PemError, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey};
use rustls::{Error, InconsistentKeys, RootCertStore};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

/// The size limit for a PEM file, about four times the size of a system CA bundle.
const MAX_FILE_SIZE: u64 = 1024 * 1024;

const MICROS_PER_SECOND: i64 = 1_000_000;

/// An error or warning about a TLS file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsDiagnostic {
    /// The setting that refers to the file.
    pub setting: &'static str,
    /// A one-sentence description that includes the path.
    pub message: String,
    /// The file could not be read. It may still exist on the deployment host.
    pub unreadable: bool,
}

impl fmt::Display for TlsDiagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.setting, self.message)
    }
}

pub(super) fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// A file path and the setting that specifies it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Source {
    pub(super) setting: &'static str,
    pub(super) path: PathBuf,
}

/// The contents of a PEM file. Does not implement `Debug` because it may hold a private key.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Pem {
    source: Source,
    bytes: Vec<u8>,
}

impl Source {
    pub(super) fn new(setting: &'static str, path: &Path) -> Self {
        Self { setting, path: path.to_owned() }
    }

    /// Reads the file with blocking I/O.
    pub(super) fn read(&self) -> Result<Pem, TlsDiagnostic> {
        let mut bytes = Vec::new();
        let read = File::open(&self.path).and_then(|file| file.take(MAX_FILE_SIZE + 1).read_to_end(&mut bytes));
        match read {
            Err(error) => {
                Err(TlsDiagnostic { unreadable: true, ..self.diagnostic(format_args!("cannot read file: {error}")) })
            }
            Ok(_) if bytes.len() as u64 > MAX_FILE_SIZE => Err(self.diagnostic("file is larger than 1 MiB")),
            Ok(_) => Ok(Pem { source: self.clone(), bytes }),
        }
    }

    fn diagnostic(&self, message: impl fmt::Display) -> TlsDiagnostic {
        TlsDiagnostic {
            setting: self.setting,
            message: format!("{}: {message}", self.path.display()),
            unreadable: false,
        }
    }
}

impl Pem {
    fn diagnostic(&self, message: impl fmt::Display) -> TlsDiagnostic {
        self.source.diagnostic(message)
    }

    fn contains(&self, text: &str) -> bool {
        self.bytes.windows(text.len()).any(|window| window == text.as_bytes())
    }

    /// Reports that `item` is missing and describes what the file contains instead.
    fn missing(&self, item: &str) -> TlsDiagnostic {
        if !self.contains("-----BEGIN ") {
            self.diagnostic(format_args!("no {item} found; the file must be in PEM format (-----BEGIN …)"))
        } else if self.contains("-----BEGIN CERTIFICATE-----") {
            self.diagnostic(format_args!("expected a {item}, found a certificate"))
        } else if self.contains("PRIVATE KEY-----") {
            self.diagnostic(format_args!("expected a {item}, found a private key"))
        } else {
            self.diagnostic(format_args!("no {item} found"))
        }
    }

    /// Returns the certificates in file order. Fails if there are none or any is malformed.
    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, TlsDiagnostic> {
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.bytes).collect();
        let certificates = read.map_err(|error| self.diagnostic(describe_pem_error(&error)))?;
        if certificates.is_empty() {
            return Err(self.missing("certificate"));
        }
        for (number, certificate) in (1..).zip(&certificates) {
            if X509Certificate::from_der(certificate).is_err() {
                return Err(self.diagnostic(format_args!("certificate {number} is malformed")));
            }
        }
        Ok(certificates)
    }

    /// Parses the certificates as trust anchors.
    pub(super) fn root_store(&self) -> Result<RootCertStore, TlsDiagnostic> {
        let mut roots = RootCertStore::empty();
        for (number, certificate) in (1..).zip(self.certificates()?) {
            let unusable =
                |error| self.diagnostic(format_args!("certificate {number} cannot be used as a CA: {error}"));
            roots.add(certificate).map_err(unusable)?;
        }
        Ok(roots)
    }

    fn key(&self) -> Result<Arc<dyn SigningKey>, TlsDiagnostic> {
        if self.contains("-----BEGIN ENCRYPTED PRIVATE KEY-----") || self.contains("Proc-Type: 4,ENCRYPTED") {
            let text = "the private key is encrypted; remove the passphrase with `openssl pkey -in OLD -out NEW`";
            return Err(self.diagnostic(text));
        }
        let key = PrivateKeyDer::from_pem_slice(&self.bytes).map_err(|error| match error {
            PemError::NoItemsFound => self.missing("private key"),
            error => self.diagnostic(describe_pem_error(&error)),
        })?;
        let unusable = |_| self.diagnostic("unsupported private key; use RSA (2048 bits or more), ECDSA or Ed25519");
        provider().key_provider.load_private_key(key).map_err(unusable)
    }

    /// Warns about validity periods. If `is_chain` is set, also checks that each certificate is issued
    /// by the next.
    pub(super) fn warnings(&self, is_chain: bool) -> Vec<TlsDiagnostic> {
        let Ok(certificates) = self.certificates() else { return Vec::new() };
        let parsed = certificates.iter().filter_map(|der| X509Certificate::from_der(der).ok());
        let parsed: Vec<_> = parsed.map(|(_, certificate)| certificate).collect();
        let now = SystemClock.now().as_micros() / MICROS_PER_SECOND;
        let mut warnings = Vec::new();
        for (number, certificate) in (1..).zip(&parsed) {
            let validity = certificate.validity();
            if validity.not_after.timestamp() < now {
                warnings.push(self.diagnostic(format_args!("certificate {number} expired on {}", validity.not_after)));
            } else if validity.not_before.timestamp() > now {
                let text = format_args!("certificate {number} is not valid before {}", validity.not_before);
                warnings.push(self.diagnostic(text));
            }
        }
        if !is_chain {
            return warnings;
        }
        for (number, pair) in (1..).zip(parsed.windows(2)) {
            if pair[0].issuer() != pair[1].subject() {
                let text =
                    format_args!("certificate {number} is not issued by the next one; clients may reject the chain");
                warnings.push(self.diagnostic(text));
            }
        }
        warnings
    }
}

/// Pairs a certificate chain with its private key and checks that they match.
pub(super) fn certified_key(cert: &Pem, key: &Pem) -> Result<Arc<CertifiedKey>, TlsDiagnostic> {
    let chain = cert.certificates()?;
    let signing = key.key()?;
    let matches_key = |chain: Vec<CertificateDer<'static>>| {
        let matched = CertifiedKey::new(chain, Arc::clone(&signing)).keys_match();
        !matches!(matched, Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)))
    };
    if matches_key(chain[..1].to_vec()) {
        return Ok(Arc::new(CertifiedKey::new(chain, signing)));
    }
    let misordered = chain.iter().skip(1).any(|certificate| matches_key(vec![certificate.clone()]));
    Err(if misordered {
        cert.diagnostic("certificates are out of order; put the leaf first, then its issuer")
    } else {
        key.diagnostic(format_args!("the private key does not match the certificate in {}", cert.source.path.display()))
    })
}

fn describe_pem_error(error: &PemError) -> &'static str {
    match error {
        PemError::MissingSectionEnd { .. } => "a PEM section has no -----END line",
        PemError::IllegalSectionStart { .. } => "a PEM section has a malformed -----BEGIN line",
        _ => "a PEM section is not valid base64",
    }
}
