//! Reserves the ports of a real cluster before it is built. The build can take minutes, and a port conflict should be
//! reported immediately.

use std::ffi::OsString;
use std::net::{Ipv4Addr, TcpListener};

use crate::error::Error;

/// The option that sets the first port.
const OPTION: &str = "--port";

/// The base ports to try if the user specifies none. Ephemeral ports start at 32768.
const TRIED: std::ops::Range<u16> = 7100..32_000;
const STEP: usize = 100;

/// The number of server IDs that a new cluster may use, and the number that membership changes may reach.
const NEW_IDS: u16 = 9;
const ALL_IDS: u16 = 48;

/// The ports of a cluster with this many IDs, given its base port: for clients, for peers, and for control commands.
fn above(first: u16, ids: u16) -> impl Iterator<Item = u16> {
    (0..ids).chain(50..50 + ids).chain([99]).filter_map(move |offset| first.checked_add(offset))
}

/// Ports that stay bound until this value is dropped.
#[derive(Debug)]
pub(crate) struct ReservedPorts {
    /// The base port, if it was chosen automatically.
    chosen: Option<u16>,
    _listeners: Vec<TcpListener>,
}

impl ReservedPorts {
    /// Reserves the ports specified in `options`, or else the first free range.
    ///
    /// # Errors
    ///
    /// If any of the ports is in use.
    pub(crate) fn take(options: &[OsString]) -> Result<ReservedPorts, Error> {
        let Some(named) = named(options) else {
            let found = TRIED.step_by(STEP).find_map(|first| Some((first, hold(first, ALL_IDS)?)));
            let (first, listeners) =
                found.ok_or_else(|| Error::Kit("this machine has no free ports for a cluster".into()))?;
            return Ok(ReservedPorts { chosen: Some(first), _listeners: listeners });
        };
        // `labnode` reports an invalid port number itself.
        let Some(first) = named.to_str().and_then(|port| port.parse().ok()) else {
            return Ok(ReservedPorts { chosen: None, _listeners: Vec::new() });
        };
        // If the cluster has higher IDs, `labnode` checks their ports.
        let listeners = hold(first, NEW_IDS).ok_or_else(|| {
            Error::Usage(format!(
                "one of the ports {first} to {} is in use, possibly by an earlier cluster that is still running; \
                 choose another --port, or omit the option",
                u32::from(first) + 99
            ))
        })?;
        Ok(ReservedPorts { chosen: None, _listeners: listeners })
    }

    /// Releases the ports. If they were chosen automatically, returns the option that selects them.
    pub(crate) fn release(self) -> Option<[OsString; 2]> {
        self.chosen.map(|first| [OPTION.into(), first.to_string().into()])
    }
}

fn hold(first: u16, ids: u16) -> Option<Vec<TcpListener>> {
    above(first, ids).map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()).collect()
}

/// The value of `--port` in `options`.
fn named(options: &[OsString]) -> Option<OsString> {
    let mut words = options.iter();
    while let Some(word) = words.next() {
        if word == OPTION {
            return words.next().cloned();
        }
        if let Some(port) = word.to_str().and_then(|word| word.strip_prefix(OPTION)?.strip_prefix('=')) {
            return Some(port.into());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// A child that another test has forked keeps copies of the listeners until it calls `exec`, so a released port can
    /// still be bound. The assertions therefore run in a process without other tests.
    #[test]
    fn a_port_that_is_in_use_is_passed_over_or_named() {
        let (_crate, module) = module_path!().split_once("::").unwrap();
        let name = format!("{module}::reserve_and_release");
        let output =
            Command::new(std::env::current_exe().unwrap()).args(["--ignored", "--exact", &name]).output();
        let stdout = String::from_utf8(output.unwrap().stdout).unwrap();
        assert!(stdout.contains("1 passed"), "{stdout}");
    }

    #[test]
    #[ignore = "the test above runs it in a child process"]
    fn reserve_and_release() {
        let words = |text: &str| text.split_whitespace().map(OsString::from).collect::<Vec<_>>();
        let held = ReservedPorts::take(&[]).unwrap();
        let first = held.chosen.unwrap();
        let second = ReservedPorts::take(&words("--nodes 5")).unwrap();
        assert!(second.chosen.unwrap() > first);
        for options in [format!("--port {first}"), format!("--nodes 5 --port={first}")] {
            let refused = ReservedPorts::take(&words(&options)).unwrap_err().to_string();
            assert!(refused.contains(&format!("ports {first} to {}", first + 99)), "{refused}");
        }
        let option = held.release().unwrap();
        assert_eq!(option, ["--port".into(), OsString::from(first.to_string())]);
        assert_eq!(ReservedPorts::take(&option).unwrap().release(), None);
    }
}
