//! The benchmark's saga as a Restate service: three steps that do nothing and return 64 bytes each.
//!
//! It prints its port on the loopback interface, and runs until its parent kills it.

use restate_sdk::prelude::*;
use std::error::Error;
use tokio::net::TcpListener;

/// Returns a step's output: 62 characters, which are 64 bytes as JSON.
fn payload() -> String {
    "x".repeat(62)
}

struct ThreeSteps;

#[service]
impl ThreeSteps {
    #[handler]
    async fn run(&self, context: Context<'_>, input: String) -> Result<(), HandlerError> {
        let _ = input;
        for step in ["reserve", "record", "publish"] {
            context.run(async || Ok(payload())).name(step).await?;
        }
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?.port());
    HttpServer::new(Endpoint::builder().bind(ThreeSteps).build()).serve(listener).await;
    Ok(())
}
