//! Generates the client and the server of the gRPC service `Stock`, whose messages are in `src/stock.rs`.

use tonic_build::manual::{Builder, Method, Service};

fn method(name: &str, route: &str) -> Method {
    Method::builder()
        .name(name)
        .route_name(route)
        .input_type(format!("super::{route}Request"))
        .output_type(format!("super::{route}Reply"))
        .codec_path("tonic_prost::ProstCodec")
        .build()
}

fn main() {
    let service = Service::builder().name("Stock").package("shop");
    let service = service.method(method("reserve", "Reserve")).method(method("release", "Release"));
    Builder::new().build_transport(false).compile(&[service.build()]);
}
