//! Client certificate identities for the `client-cert` scope source.
//!
//! An identity must survive renewal, so it excludes the key and serial number. A prefix keeps
//! different kinds of names from colliding.

use rustls::pki_types::CertificateDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;

use super::distinguished_name;

/// Returns the identity of a verified certificate.
///
/// In order of preference, this is `uri:` with the first URI, `dns:` with the first DNS name in
/// lowercase, or `dn:` with the RFC 4514 subject. Returns `Ok(None)` if there is no name and an
/// error if the names cannot be parsed.
pub(crate) fn identity(certificate: &CertificateDer<'_>) -> Result<Option<String>, IdentityError> {
    let (_, certificate) = X509Certificate::from_der(certificate).map_err(|_| IdentityError)?;
    let names = certificate.subject_alternative_name().map_err(|_| IdentityError)?;
    let names = names.map(|extension| extension.value.general_names.as_slice()).unwrap_or_default();
    if names.iter().any(|name| matches!(name, GeneralName::Invalid(..))) {
        return Err(IdentityError);
    }
    let uri = names.iter().find_map(|name| match name {
        GeneralName::URI(uri) => Some(format!("uri:{uri}")),
        _ => None,
    });
    let dns = || {
        names.iter().find_map(|name| match name {
            GeneralName::DNSName(name) => Some(format!("dns:{}", name.to_ascii_lowercase())),
            _ => None,
        })
    };
    let subject = || {
        let text = distinguished_name::to_rfc4514(certificate.subject());
        (!text.is_empty()).then(|| format!("dn:{text}"))
    };
    Ok(uri.or_else(dns).or_else(subject))
}

/// The names in a certificate could not be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdentityError;
