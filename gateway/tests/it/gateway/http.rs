//! HTTP/1, HTTP/2 and TLS on both sides of the gateway, including limits and attacks.

mod applications;
mod clients;
mod connections;
mod floods;
mod framing;
mod http2_clients;
mod http2_upstream;
mod limits;
mod passthrough;
mod protocols;
mod smuggling;
mod tls;
