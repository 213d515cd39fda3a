//! Checks that a step suits its scenario's nodes and stage.

use labgrading::scenario::{Feature, Settings, System};

use crate::nodes::{Layout, Target};
use crate::scenario::{Action, Operation, Point, Step, Trigger};

pub(crate) fn check_step(step: &Step, settings: &Settings) -> Result<(), String> {
    let rules = settings.rules();
    let mut targets = step.action.targets();
    match step.trigger {
        Some(Trigger::Server(server, Point::BeforeSave))
            if ![Action::Crash(server), Action::Restart(server)].contains(&step.action) =>
        {
            return Err(format!(
                "only `crash {server}` or `restart {server}` can follow `before {server} saves`"
            ));
        }
        Some(Trigger::Server(server, _)) => targets.push(server),
        Some(Trigger::Message(message)) => targets.push(message.caller),
        _ => {}
    }
    if let Action::Change(_, among) = &step.action {
        targets.extend(among.iter().map(|&group| Target::LeaderOf(group)));
    }
    let has_message = matches!(step.trigger, Some(Trigger::Message(_)));
    match step.action {
        Action::Submit(..) if rules.has(Feature::Gets) => {
            return Err("with clients, use `put` or `append` instead of `submit`".into());
        }
        Action::Invoke(.., Operation::Put(_) | Operation::Append(_)) if rules.has(Feature::Transactions) => {
            return Err(
                "from 4D on, the kit chooses the values; write `append C0 \"k0\"`, for example".into()
            );
        }
        Action::Invoke(.., Operation::AppendUnique) if rules.system == System::Service => {
            return Err("`append` needs a key and a value, as in `append C0 \"k\" \"v\"`".into());
        }
        // Adding a client would only lead to the next error.
        Action::UseLock(..) | Action::Invoke(.., Operation::Swap(..)) => check_stage(&step.action, settings)?,
        _ => {}
    }
    for target in targets {
        Layout::of(settings).check(target)?;
    }
    if has_message {
        rules.require(&[Feature::MessageTriggers], "this trigger")?;
    }
    let why = match step.action {
        Action::Cut(one, other) | Action::HealLink(one, other) if one.is_caller() && other.is_caller() => {
            "there is no link between clients"
        }
        Action::Cut(one, other) | Action::HealLink(one, other) if one == other => {
            "a link connects two different servers"
        }
        Action::Intercept(_) if !has_message => "`it` needs a trigger, such as `after C0 sends Execute`",
        _ => return check_stage(&step.action, settings),
    };
    Err(why.into())
}

/// A correct solution of a stage need not survive what only later chapters introduce.
fn check_stage(action: &Action, settings: &Settings) -> Result<(), String> {
    let require = |features: &[Feature], what: &str| settings.rules().require(features, what);
    let verb = &format!("`{}`", action.verb());
    match action {
        Action::Submit(..) => require(&[Feature::Commands], verb),
        Action::Read(_) => require(&[Feature::ReadIndex], verb),
        Action::Reconfigure(..) => require(&[Feature::Membership], verb),
        Action::FinishWithCuts => require(&[Feature::LastingCuts], "`finish with cuts`"),
        Action::Invoke(.., Operation::Get) => require(&[Feature::Gets], verb),
        Action::Invoke(.., Operation::Swap(..)) => require(&[Feature::Swaps], verb),
        Action::Invoke(.., Operation::AppendUnique) => require(&[Feature::UniqueValues], verb),
        Action::Invoke(..) => require(&[Feature::ChosenValues], verb),
        Action::UseLock(..) => require(&[Feature::Locking], verb),
        Action::Transact(..) => require(&[Feature::Transactions], "a transaction"),
        Action::Change(0, _) => require(&[Feature::Migrations], verb),
        Action::Change(..) => {
            require(&[Feature::Migrations, Feature::ControllerCrashes], "a second controller")
        }
        Action::Recover(_) => require(&[Feature::Migrations, Feature::ControllerCrashes], verb),
        Action::Crash(Target::Controller(_)) | Action::Restart(Target::Controller(_)) => {
            require(&[Feature::ControllerCrashes], "a crash of a controller")
        }
        Action::Crash(Target::Client(_)) | Action::Restart(Target::Client(_)) => {
            require(&[Feature::ClientCrashes], "a crash of a client")
        }
        Action::Restart(_) => require(&[Feature::Restarts], verb),
        Action::Pause(node) | Action::Resume(node) if node.is_caller() => {
            require(&[Feature::ClientPauses], "a pause of a client")
        }
        _ => Ok(()),
    }
}
