//! Starts a private localstripe process.

use saga_core::http::Remote;
use saga_programs::Program;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// A server with no data. It also exits if the test is killed, because its stdin then closes.
#[derive(Debug)]
pub struct Localstripe(Child);

impl Localstripe {
    pub fn start() -> (Localstripe, Remote) {
        let (venv, advice) = (Program::Localstripe.find().unwrap(), Program::Localstripe.advice());
        let mut python = Command::new(venv.join("bin/python"));
        python.arg("-I").arg(super::file("serve.py")).stdin(Stdio::piped()).stdout(Stdio::piped());
        let child = python.spawn().unwrap_or_else(|error| panic!("localstripe did not start ({error}): {advice}"));
        let (mut server, mut line) = (Localstripe(child), String::new());
        BufReader::new(server.0.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let port: u16 = line.trim().parse().unwrap_or_else(|_| panic!("localstripe did not start: {advice}"));
        (server, Remote::builder(format!("http://127.0.0.1:{port}/v1")).bearer("sk_test_contract").build().unwrap())
    }
}

impl Drop for Localstripe {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
