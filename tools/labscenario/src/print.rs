//! Prints a scenario as its file.

use std::fmt::{self, Display, Formatter};

use labgrading::scenario::GROUPS;
use serde_json::Value;

use crate::nodes::Target;
use crate::scenario::{Action, MessageId, Point, Scenario, Step, Trigger, Unlock, Which};

impl Display for Scenario {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.settings.fmt(f)?;
        for step in &self.steps {
            writeln!(f, "{step}")?;
        }
        Ok(())
    }
}

/// The alternate form, `{:#}`, omits the time.
impl Display for Step {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if !f.alternate() {
            write!(f, "at {}s ", self.at.as_micros() as f64 / 1e6)?;
        }
        if let Some(trigger) = self.trigger {
            write!(f, "{trigger} ")?;
        }
        f.write_str(self.action.verb())?;
        match &self.action {
            Action::Submit(server, command) => write!(f, " {server} {}", Value::from(command.as_str())),
            Action::Drop(message)
            | Action::Hold(message)
            | Action::Duplicate(message)
            | Action::Deliver(message) => {
                write!(f, " {message}")
            }
            Action::DropOne(which, message) | Action::DeliverOne(which, message) => {
                write!(f, " {} {message}", if *which == Which::Copy { "copy" } else { "original" })
            }
            Action::Reconfigure(Target::Leader, _, server) => write!(f, " {server}"),
            Action::Reconfigure(asked, _, server) => write!(f, " {server} via {asked}"),
            Action::FinishWithCuts => f.write_str(" with cuts"),
            Action::Intercept(_) => f.write_str(" it"),
            Action::DeliverHeld => f.write_str(" held"),
            Action::Invoke(client, key, operation) => {
                write!(f, " C{client} {}", operation.operands(key).join(" "))
            }
            Action::Transact(client, operations) => {
                write!(f, " C{client}")?;
                for (key, operation) in operations {
                    write!(f, " {} {}", operation.verb(), operation.operands(key).join(" "))?;
                }
                Ok(())
            }
            Action::Change(controller, among) => {
                write!(f, " K{controller}")?;
                for &group in among {
                    write!(f, " {}", GROUPS[group])?;
                }
                Ok(())
            }
            Action::Stall(server, Unlock { file, line, function, ordinal }, span) => {
                let line = function.clone().unwrap_or(line.to_string());
                let ordinal = if *ordinal > 1 { format!(" {ordinal}") } else { String::new() };
                write!(f, " {server} {file}:{line}{ordinal} for {span:?}")
            }
            action => {
                for node in action.targets() {
                    write!(f, " {node}")?;
                }
                Ok(())
            }
        }
    }
}

impl Display for Trigger {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Trigger::Server(server, Point::BeforeSave) => write!(f, "before {server} saves"),
            Trigger::Server(server, Point::AfterSave) => write!(f, "after {server} saves"),
            Trigger::Server(server, Point::AfterSend) => write!(f, "after {server} sends"),
            Trigger::Leadership(span) => write!(f, "after {}ms of leadership", span.as_micros() as f64 / 1e3),
            Trigger::Message(message) => message.fmt(f),
        }
    }
}

impl Display for MessageId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let MessageId { from, to, kind, is_reply, ordinal } = self;
        let is_word = !kind.is_empty() && kind.chars().all(char::is_alphanumeric);
        let kind = if is_word { kind.to_string() } else { Value::from(&**kind).to_string() };
        write!(f, "{from}->{to} {kind} {}{ordinal}", if *is_reply { "reply " } else { "" })
    }
}
