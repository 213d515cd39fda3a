//! The value of `--keep`: numbers and ranges, such as `3,8-12`.

/// No run has this many faults or steps.
const NUMBER_MAX: usize = 100_000;

/// Writes three or more consecutive numbers as a range.
pub fn format_ranges(numbers: &[usize]) -> String {
    let mut parts = Vec::new();
    for run in numbers.chunk_by(|one, next| one.checked_add(1) == Some(*next)) {
        match run {
            [first, _, .., last] => parts.push(format!("{first}-{last}")),
            _ => parts.extend(run.iter().map(usize::to_string)),
        }
    }
    parts.join(",")
}

/// The numbers in such a list.
///
/// # Errors
///
/// If a part is neither a number nor an ascending range.
pub fn parse_ranges(text: &str) -> Result<Vec<usize>, String> {
    let mut numbers = Vec::new();
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        match (first.trim().parse::<usize>(), last.trim().parse::<usize>()) {
            (Ok(first), Ok(last)) if first < last && last > NUMBER_MAX => {
                return Err(format!("a range must end by {NUMBER_MAX}"));
            }
            (Ok(first), Ok(last)) if first <= last => numbers.extend(first..=last),
            _ => return Err("expected numbers or ascending ranges, such as 3,8-12".into()),
        }
    }
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_numbers_form_a_range() {
        let numbers = [1, 3, 4, 8, 9, 10, 11, 20];
        assert_eq!(format_ranges(&numbers), "1,3,4,8-11,20");
        assert_eq!(parse_ranges("1,3-4,8-11,20").unwrap(), numbers);
        for text in ["", "5-3", "1-", "-1", "1-2-3", "a", "1-99999999999"] {
            assert!(parse_ranges(text).is_err(), "{text}");
        }
    }
}
