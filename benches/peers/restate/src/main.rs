//! The shapes as Restate services. Each handler returns the number that it was given or sent.
//!
//! The program prints its port on the loopback interface, and runs until its parent kills it.

use restate_sdk::prelude::*;
use std::error::Error;
use std::time::Duration;
use tokio::net::TcpSocket;

/// A handler's input: a number, and 64 bytes of data.
type Input = Json<(u64, String)>;

/// The duration of a realistic step.
const STEP_TIME: Duration = Duration::from_millis(20);

const APPROVAL: &str = "approval";

/// Returns a step's output: 62 characters, which are 64 bytes as JSON.
async fn step() -> Result<String, HandlerError> {
    Ok("x".repeat(62))
}

async fn slow_step() -> Result<String, HandlerError> {
    tokio::time::sleep(STEP_TIME).await;
    step().await
}

/// The shapes without state or signals, for which a service is the cheapest form.
struct Stateless;

#[service]
impl Stateless {
    #[handler]
    async fn plain(&self, context: Context<'_>, input: Input) -> Result<u64, HandlerError> {
        for _ in 0..3 {
            context.run(step).await?;
        }
        Ok(input.0.0)
    }

    #[handler]
    async fn parent(&self, context: Context<'_>, input: Input) -> Result<u64, HandlerError> {
        context.run(step).await?;
        let number = context.service_client::<StatelessClient>().child(input.0.0).call().await?;
        context.run(step).await?;
        Ok(number)
    }

    #[handler]
    async fn child(&self, context: Context<'_>, number: u64) -> Result<u64, HandlerError> {
        context.run(step).await?;
        Ok(number)
    }

    #[handler]
    async fn slow_child(&self, context: Context<'_>, number: u64) -> Result<u64, HandlerError> {
        context.run(slow_step).await?;
        Ok(number)
    }
}

/// A virtual object runs one handler at a time for each key.
struct Exclusive;

#[object]
impl Exclusive {
    #[handler]
    async fn run(&self, context: ObjectContext<'_>, input: Input) -> Result<u64, HandlerError> {
        for _ in 0..3 {
            context.run(step).await?;
        }
        Ok(input.0.0)
    }
}

struct Signal;

#[workflow]
impl Signal {
    #[handler]
    async fn run(&self, context: WorkflowContext<'_>, _input: Input) -> Result<u64, HandlerError> {
        context.run(step).await?;
        let number = context.promise(APPROVAL).await?;
        context.run(step).await?;
        context.run(step).await?;
        Ok(number)
    }

    #[handler]
    async fn approve(&self, context: SharedWorkflowContext<'_>, number: u64) -> Result<(), HandlerError> {
        context.resolve_promise(APPROVAL, number);
        Ok(())
    }
}

struct Realistic;

#[workflow]
impl Realistic {
    #[handler]
    async fn run(&self, context: WorkflowContext<'_>, _input: Input) -> Result<u64, HandlerError> {
        context.run(slow_step).await?;
        let number = context.promise(APPROVAL).await?;
        let number = context.service_client::<StatelessClient>().slow_child(number).call().await?;
        context.run(slow_step).await?;
        Ok(number)
    }

    #[handler]
    async fn approve(&self, context: SharedWorkflowContext<'_>, number: u64) -> Result<(), HandlerError> {
        context.resolve_promise(APPROVAL, number);
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let socket = TcpSocket::new_v4()?;
    // Connections inherit this. The SDK does not set it, and Nagle's algorithm could delay a step by 40 ms.
    socket.set_nodelay(true)?;
    socket.bind("127.0.0.1:0".parse()?)?;
    let listener = socket.listen(1_024)?;
    println!("{}", listener.local_addr()?.port());
    let endpoint = Endpoint::builder().bind(Stateless).bind(Exclusive).bind(Signal).bind(Realistic).build();
    HttpServer::new(endpoint).serve(listener).await;
    Ok(())
}
