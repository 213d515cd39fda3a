//! Checks that a configuration is balanced and moves as few shards as possible.

use std::collections::BTreeSet;

use harness_core::{Violation, rule};
use shard_types::{Config, GroupId, SHARDS};

/// Checks that `next` has the next configuration number.
pub(super) fn check_number(last: Option<Config>, next: Config) -> Result<(), Violation> {
    let number = last.map_or(1, |last| last.number + 1);
    if next.number != number {
        let seen = last.map_or(format!("the first configuration is `{next}`"), |last| {
            format!("`{next}` follows `{last}`")
        });
        return Err(Violation::new(rule::NEXT_NUMBER, format!("configuration number {number}"), seen));
    }
    Ok(())
}

/// Checks that `next` assigns the shards evenly.
pub(super) fn check_even(next: Config) -> Result<(), Violation> {
    let mut shares = next.owners.map(|group| (share(next, group), group));
    shares.sort_unstable();
    let [(least, poorest), .., (most, richest)] = shares;
    if most > least + 1 {
        let seen = format!("`{next}` assigns {most} shards to {richest}, but {least} to {poorest}");
        return Err(Violation::new(rule::DIVIDED_EVENLY, "shard counts that differ by at most 1", seen));
    }
    Ok(())
}

/// Checks a configuration that a controller has appended. An unbalanced one violates a rule of the controller, which may
/// have passed the wrong arguments to a correct `divide`.
pub(super) fn check_change(last: Option<Config>, next: Config) -> Result<(), Violation> {
    check_number(last, next)?;
    let balanced = check_even(next).and(last.map_or(Ok(()), |last| check_few_moves(last, next)));
    balanced.map_err(|violation| Violation { rule: rule::CHANGE_IS_BALANCED, ..violation })
}

/// Checks that no balanced assignment to the same groups moves fewer shards.
pub(super) fn check_few_moves(last: Config, next: Config) -> Result<(), Violation> {
    let moved = (0..SHARDS).filter(|&shard| last.owners[shard] != next.owners[shard]).count();
    let needed = fewest_moves(last, &next.owners.into());
    if moved > needed {
        let seen = format!("from `{last}` to `{next}`, {moved} shards move; the minimum is {needed}");
        return Err(Violation::new(
            rule::FEWEST_MOVES,
            "each group keeps as many of its shards as possible",
            seen,
        ));
    }
    Ok(())
}

/// Checks that the configuration returned by `call` has exactly these groups.
pub(super) fn check_groups(call: &str, among: &BTreeSet<GroupId>, config: Config) -> Result<(), Violation> {
    if BTreeSet::from(config.owners) != *among {
        let expected = format!("a configuration with the groups {among:?}");
        return Err(Violation::new(rule::GROUPS_AS_ASKED, expected, format!("{call} returned `{config}`")));
    }
    Ok(())
}

fn share(config: Config, group: GroupId) -> usize {
    config.owners.iter().filter(|&&owner| owner == group).count()
}

fn fewest_moves(last: Config, among: &BTreeSet<GroupId>) -> usize {
    let (each, rest) = (SHARDS / among.len(), SHARDS % among.len());
    let shares = || among.iter().map(|&group| share(last, group));
    let kept: usize = shares().map(|had| had.min(each)).sum();
    SHARDS - kept - shares().filter(|&had| had > each).count().min(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fewest_moves_are_those_of_the_best_of_all_even_divisions() {
        let config = |digits: usize| Config {
            number: 1,
            owners: std::array::from_fn(|shard| GroupId(['W', 'X', 'Y', 'Z'][digits >> (2 * shard) & 3])),
        };
        let even: Vec<Config> = (0..1 << 16).map(config).filter(|&one| check_even(one).is_ok()).collect();
        for last in (0..1 << 16).step_by(997).map(config) {
            let mut best = std::collections::BTreeMap::new();
            for next in &even {
                let moved = last.owners.iter().zip(next.owners).filter(|(old, new)| **old != *new).count();
                let least = best.entry(BTreeSet::from(next.owners)).or_insert(moved);
                *least = moved.min(*least);
            }
            assert_eq!(best.len(), 15);
            best.iter().for_each(|(among, least)| assert_eq!(fewest_moves(last, among), *least, "{last}"));
        }
    }
}
