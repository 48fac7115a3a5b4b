//! Starts a login to learn how the server authenticates the user, which sqlx neither reports nor restricts.

use super::parameters::Parameters;
use sqlx::postgres::PgConnectOptions;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The code of the message `AuthenticationSASL`.
const SASL: u32 = 10;

/// The values of `require_auth`.
const METHODS: [&str; 7] = ["none", "password", "md5", "gss", "sspi", "scram-sha-256", "oauth"];

/// A limit on the length of a message during the login.
const MAX_MESSAGE: usize = 1 << 16;

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The methods that `require_auth` allows.
#[derive(Clone)]
pub(super) struct RequiredAuth {
    /// The name of the parameter or variable.
    pub(super) source: String,
    allowed: Vec<&'static str>,
}

impl RequiredAuth {
    pub(super) fn new(parameters: &Parameters) -> Result<Option<RequiredAuth>, String> {
        let Some(list) = parameters.get("require_auth") else { return Ok(None) };
        let source = parameters.source("require_auth").to_owned();
        let is_negated = list.starts_with('!');
        let known_method = |entry: &str| {
            let name = if is_negated { entry.strip_prefix('!')? } else { entry };
            METHODS.into_iter().find(|method| *method == name)
        };
        let names: Option<Vec<&str>> = list.split(',').map(known_method).collect();
        let Some(names) = names else {
            let methods = METHODS.join("`, `");
            return Err(format!("`{source}` must list some of `{methods}`, either all with `!` or all without"));
        };
        // `password,md5` allows only those two methods, and `!password,!md5` allows all others.
        let allowed = METHODS.into_iter().filter(|method| names.contains(method) != is_negated).collect();
        Ok(Some(RequiredAuth { source, allowed }))
    }

    pub(super) fn check(&self, challenge: &Challenge) -> io::Result<()> {
        let method = match challenge.code {
            0 => "none",
            3 => "password",
            5 => "md5",
            7 => "gss",
            9 => "sspi",
            SASL if challenge.offers("SCRAM-SHA-256") => "scram-sha-256",
            SASL if challenge.offers("OAUTHBEARER") => "oauth",
            _ => "unknown",
        };
        if self.allowed.contains(&method) {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "`{}` does not allow the server's authentication method, `{method}`",
            self.source
        )))
    }
}

/// An authentication message from the server.
pub(super) struct Challenge {
    code: u32,
    data: Vec<u8>,
}

impl Challenge {
    fn offers(&self, mechanism: &str) -> bool {
        self.code == SASL && self.data.split(|byte| *byte == 0).any(|name| name == mechanism.as_bytes())
    }
}

/// Sends the startup message of protocol 3.0, which has no password.
pub(super) async fn start(stream: &mut impl Stream, options: &PgConnectOptions) -> io::Result<Challenge> {
    let parameters = [
        ("user", Some(options.get_username())),
        ("database", options.get_database()),
        ("options", options.get_options()),
    ];
    let text: String =
        parameters.into_iter().filter_map(|(name, value)| Some(format!("{name}\0{}\0", value?))).collect();
    exchange(stream, &[&[0, 3, 0, 0], text.as_bytes(), &[0]].concat()).await
}

/// Sends one message, and reads the server's response.
async fn exchange(stream: &mut impl Stream, body: &[u8]) -> io::Result<Challenge> {
    let length = u32::try_from(body.len() + 4).map_err(io::Error::other)?;
    stream.write_all(&[length.to_be_bytes().as_slice(), body].concat()).await?;
    stream.flush().await?;
    let unexpected = || io::Error::other("expected an authentication message of PostgreSQL");
    let tag = stream.read_u8().await?;
    let length = stream.read_u32().await? as usize;
    // The length includes its own four bytes.
    let body_length = length.checked_sub(4).filter(|length| *length <= MAX_MESSAGE).ok_or_else(unexpected)?;
    let mut body = vec![0; body_length];
    stream.read_exact(&mut body).await?;
    match (tag, body.split_first_chunk()) {
        (b'R', Some((code, data))) => Ok(Challenge { code: u32::from_be_bytes(*code), data: data.to_vec() }),
        (b'E', _) => {
            let message = body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(b"M"));
            Err(io::Error::other(String::from_utf8_lossy(message.ok_or_else(unexpected)?)))
        }
        _ => Err(unexpected()),
    }
}
