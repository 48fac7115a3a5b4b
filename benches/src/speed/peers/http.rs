//! A minimal HTTP/1.1 client with keep-alive, for a server on this machine. It does as little as possible, so that the
//! benchmark measures the server.

use crate::Result;
use std::net::Ipv4Addr;
use std::sync::{Mutex, PoisonError};
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// A connection pool that grows to the number of concurrent requests.
pub(super) struct Client {
    port: u16,
    idle: Mutex<Vec<BufReader<TcpStream>>>,
}

impl Client {
    pub(super) fn new(port: u16) -> Client {
        Client { port, idle: Mutex::default() }
    }

    pub(super) async fn get(&self, path: &str) -> Result<String> {
        self.request("GET", path, "").await
    }

    pub(super) async fn post(&self, path: &str, json: &str) -> Result<String> {
        self.request("POST", path, json).await
    }

    /// Returns the body of the response, or an error unless its status is 2xx.
    async fn request(&self, method: &str, path: &str, body: &str) -> Result<String> {
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => {
                let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)).await?;
                stream.set_nodelay(true)?;
                BufReader::new(stream)
            }
        };
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json\r\n\
             content-length: {}\r\n\r\n{body}",
            body.len()
        );
        connection.write_all(request.as_bytes()).await?;
        let (status, response) = read_response(&mut connection).await?;
        if !status.starts_with('2') {
            return Err(format!("{path}: {status} {response}").into());
        }
        // A connection is reused only after its response has been read completely.
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
        Ok(response)
    }
}

/// Reads the status and body of a response, which must have a `Content-Length`.
async fn read_response(connection: &mut (impl AsyncBufRead + Unpin)) -> Result<(String, String)> {
    let mut line = String::new();
    connection.read_line(&mut line).await?;
    let status =
        line.split_once(' ').map(|(_, status)| status.trim().to_owned()).ok_or("expected an HTTP status line")?;
    let mut length = None;
    loop {
        line.clear();
        if connection.read_line(&mut line).await? == 0 {
            return Err("the connection closed during a response".into());
        }
        let Some((name, value)) = line.split_once(':') else { break };
        if name.eq_ignore_ascii_case("content-length") {
            length = Some(value.trim().parse()?);
        }
    }
    let mut body = vec![0; length.ok_or("the response has no Content-Length")?];
    connection.read_exact(&mut body).await?;
    Ok((status, String::from_utf8_lossy(&body).into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_response_ends_after_its_content_length() {
        let mut text =
            &b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n"[..];
        assert_eq!(read_response(&mut text).await.unwrap(), ("200 OK".to_owned(), "{}".to_owned()));
        assert_eq!(read_response(&mut text).await.unwrap(), ("404 Not Found".to_owned(), String::new()));
        assert!(read_response(&mut text).await.is_err());
    }
}
