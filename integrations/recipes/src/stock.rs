//! The gRPC service `Stock`, as `protoc` would generate it.
#![allow(missing_docs, unused_qualifications, clippy::all, clippy::unwrap_used, reason = "generated code")]

#[derive(Clone, prost::Message)]
pub struct ReserveRequest {
    #[prost(uint32, tag = "1")]
    pub quantity: u32,
}

#[derive(Clone, prost::Message)]
pub struct ReserveReply {
    #[prost(string, tag = "1")]
    pub shelf: String,
}

#[derive(Clone, prost::Message)]
pub struct ReleaseRequest {
    #[prost(string, tag = "1")]
    pub reservation_key: String,
}

#[derive(Clone, prost::Message)]
pub struct ReleaseReply {}

include!(concat!(env!("OUT_DIR"), "/shop.Stock.rs"));
