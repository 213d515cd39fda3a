//! Checks that a step suits its scenario's settings, which may follow it in the file.

use crate::nodes::Target;
use crate::scenario::{Action, Operation, Point, Scenario, Step, Trigger};
use crate::sharding::ShardStage;

pub(crate) fn check_step(step: &Step, scenario: &Scenario) -> Result<(), String> {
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
    for target in targets {
        scenario.layout().check(target)?;
    }
    let has_message = matches!(step.trigger, Some(Trigger::Message(_)));
    let why = match step.action {
        Action::Submit(..) if scenario.clients > 0 || scenario.sharding.is_some() => {
            "with clients, use `put` or `append` instead of `submit`"
        }
        Action::Cut(one, other) | Action::HealLink(one, other) if one.is_caller() && other.is_caller() => {
            "there is no link between clients"
        }
        Action::Cut(one, other) | Action::HealLink(one, other) if one == other => {
            "a link connects two different servers"
        }
        Action::Intercept(_) if !has_message => "`it` needs a trigger, such as `after C0 sends Execute`",
        _ => match &scenario.sharding {
            Some(sharding) => return check_stage(&step.action, sharding.stage),
            None if has_message || needs_lab_4(&step.action) => {
                "this needs lab 4; add a line such as `stage 4e`"
            }
            None => return Ok(()),
        },
    };
    Err(why.into())
}

fn needs_lab_4(action: &Action) -> bool {
    match action {
        Action::Crash(node) | Action::Restart(node) | Action::Pause(node) | Action::Resume(node) => {
            node.is_caller()
        }
        Action::Transact(..) | Action::Invoke(.., Operation::AppendUnique) => true,
        _ => false,
    }
}

/// A correct solution of a stage need not survive what only later chapters introduce.
fn check_stage(action: &Action, stage: ShardStage) -> Result<(), String> {
    let (needed, what) = match action {
        Action::Change(..) | Action::Recover(_) if !stage.has_migrations() => {
            (ShardStage::MovingTransactions, "a controller beside transactions")
        }
        Action::Invoke(.., Operation::Put(_) | Operation::Append(_)) if stage >= ShardStage::Transactions => {
            return Err(
                "from 4D on, the kit chooses the values; write `append C0 \"k0\"`, for example".into()
            );
        }
        Action::Change(1.., _) => (ShardStage::Controllers, "a second controller"),
        Action::Recover(_) => (ShardStage::Controllers, "`recover`"),
        Action::Crash(Target::Controller(_)) | Action::Restart(Target::Controller(_)) => {
            (ShardStage::Controllers, "a crash of a controller")
        }
        Action::Transact(..) => (ShardStage::Transactions, "a transaction"),
        Action::Crash(Target::Client(_)) | Action::Restart(Target::Client(_)) => {
            (ShardStage::Recovery, "a crash of a client")
        }
        _ => return Ok(()),
    };
    if stage < needed { Err(format!("{what} needs `stage {needed}`")) } else { Ok(()) }
}
