//! Reads records by ID.

use oncekey_core::RecordId;
use oncekey_store::RecordSnapshot;

use crate::error::Error;
use crate::keys;
use crate::record::{METADATA_FIELDS, RawRecord};
use crate::scripts::GET;
use crate::servers::{Call, Servers};
use crate::value::{Fields, Value};

fn get_call(servers: &Servers, id: RecordId, fields: &[&str]) -> Call {
    let arguments = std::iter::once(servers.time_override()).chain(fields.iter().map(|name| name.as_bytes().to_vec()));
    Call::script(&GET, keys::bucket(id), servers.keys().for_record(id), arguments)
}

/// Parses `{time}` (no record) or `{time, alive, fields}`. An empty `fields` means that the whole
/// hash was read.
pub(crate) fn parse_reply(reply: Value, fields: &[&str]) -> Result<Option<RawRecord>, Error> {
    let mut reply = reply.into_vec()?.into_iter();
    let (now, alive, values) = (reply.next().ok_or(Error::UnexpectedReply)?, reply.next(), reply.next());
    let (Some(alive), Some(values)) = (alive, values) else { return Ok(None) };
    let fields = if fields.is_empty() { Fields::from_hgetall(values)? } else { Fields::from_hmget(fields, values)? };
    RawRecord::new(&now, &alive, fields).map(Some)
}

/// Reads a record and its response.
pub(crate) async fn get(servers: &Servers, id: RecordId) -> Result<Option<RecordSnapshot>, Error> {
    let reply = servers.run(get_call(servers, id, &[])).await?;
    parse_reply(reply, &[])?.map(|raw| raw.decode(id)).transpose()
}

/// Reads undecoded records without their responses, in the order of `ids`.
pub(crate) async fn get_raw(servers: &Servers, ids: &[RecordId]) -> Result<Vec<Option<RawRecord>>, Error> {
    let replies = servers.run_all(ids.iter().map(|id| get_call(servers, *id, &METADATA_FIELDS))).await;
    replies.into_iter().map(|reply| parse_reply(reply?, &METADATA_FIELDS)).collect()
}

/// Reads records without their responses, skipping missing ones.
pub(crate) async fn get_metadata(servers: &Servers, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, Error> {
    let raw = get_raw(servers, ids).await?;
    ids.iter().zip(raw).filter_map(|(id, raw)| Some(raw?.decode(*id))).collect()
}
