//! A warning names the test that charges for it, so that test must fail. Otherwise it does not reach the situation that
//! another test has reached.
//!
//! Where the warning alone is right, a patch names the rule in its `warns` header, and its description says why.

use std::collections::BTreeSet;

use lab::Error;
use lab::run::runner;
use labgrading::{Catalog, SeedRange, Test, Warning};

use super::builder::Builder;

/// The first warning of each rule that is not `declared`, with its owner. A precaution has a stage instead of an owner,
/// and is left out.
fn undeclared<'a>(
    catalog: &'a Catalog,
    warnings: &'a [Warning],
    declared: &[&str],
) -> Vec<(&'a Warning, Option<&'a Test>)> {
    let mut seen = BTreeSet::new();
    let is_new = |warning: &&'a Warning| {
        catalog.stage(&warning.owner).is_none()
            && !declared.contains(&warning.rule_name())
            && seen.insert((warning.rule_name(), &warning.owner))
    };
    warnings.iter().filter(is_new).map(|warning| (warning, catalog.test(&warning.owner))).collect()
}

/// A line for each of `warnings` that is not `declared`, and whose owner passes on its default seeds.
pub(super) fn uncharged(
    builder: &Builder<'_>,
    warnings: &[Warning],
    declared: &[&str],
) -> Result<String, Error> {
    let mut lines = String::new();
    for (warning, owner) in undeclared(builder.catalog, warnings, declared) {
        let why = match owner {
            Some(owner) if fails(builder, owner)? => continue,
            Some(owner) => format!("{} passes", owner.id),
            None => "it has no owner".into(),
        };
        let rule = warning.rule_name();
        let seen = warning.seen.lines().next().unwrap_or_default();
        lines += &format!("  warns of {rule}, but {why}\n    seed {}: {seen}\n", warning.seed);
    }
    Ok(lines)
}

/// A line for each `declared` rule that none of `warnings` cites.
pub(super) fn unseen(warnings: &[Warning], declared: &[&str]) -> String {
    let unseen = declared.iter().filter(|&&rule| warnings.iter().all(|warning| warning.rule_name() != rule));
    unseen.map(|rule| format!("  no test warns of {rule}, which is listed in `warns`\n")).collect()
}

fn fails(builder: &Builder<'_>, test: &Test) -> Result<bool, Error> {
    let seeds = SeedRange { first: 1, last: test.seeds };
    Ok(runner::failure_of(test, &builder.build(&[test])?.verdicts_only(), seeds)?.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(id: &str, owner: &str) -> Warning {
        Warning {
            rule: "the same text".into(),
            rule_id: Some(id.into()),
            owner: owner.into(),
            seed: 1,
            seen: String::new(),
        }
    }

    #[test]
    fn every_warning_needs_an_owner_or_a_declaration_except_for_precautions() {
        let catalog = Catalog::load().unwrap();
        let warnings = [
            warning("IDLE_TRAFFIC", "2b::random_peers"),
            warning("IDLE_TRAFFIC", "2b::random_peers"),
            warning("SAVED_BEFORE_ANSWER", "2c"),
            warning("WAITS_AFTER_STEPPING_DOWN", ""),
        ];
        let owners = |declared| {
            let undeclared = undeclared(&catalog, &warnings, declared).into_iter();
            Vec::from_iter(undeclared.map(|(_, owner)| owner.map(|test| test.id.as_str())))
        };
        assert_eq!(owners(&[]), [Some("2b::random_peers"), None]);
        assert_eq!(owners(&["IDLE_TRAFFIC", "WAITS_AFTER_STEPPING_DOWN"]), []);
        assert_eq!(unseen(&warnings, &["IDLE_TRAFFIC"]), "");
        assert!(unseen(&warnings, &["IDLE_CATCH_UP"]).contains("IDLE_CATCH_UP"));
    }
}
