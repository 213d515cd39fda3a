//! Finds the events in a file, in any of the supported formats.
//!
//! Read `edn.rs` first, then `events.rs`, which reads the events.

/// The supported formats, for error messages.
const FORMATS: &str = "expected a history in one of these formats:
  {:process 0, :type :invoke, :f :read, :value nil}   one event per line
  [{:process 0, ...} {:process 0, ...}]               a vector of events
  INFO jepsen.util - 0 :invoke :read nil              Jepsen log or history.txt
";

/// Characters that separate the logger name from the event.
const AFTER_LOGGER: [char; 4] = [' ', '\t', ':', '-'];

/// Returns each event as an EDN map, along with its line number.
///
/// If several events in a vector share a line, each event's position is returned instead of its line number.
///
/// # Errors
///
/// If the format is not supported, the error lists the supported formats and the first line that does not match.
pub(super) fn events(text: &str) -> Result<Vec<(usize, String)>, (usize, String)> {
    let lines = (1..).zip(text.lines().map(str::trim));
    // `#_` discards the event after it.
    let is_event = |line: &str| !line.is_empty() && !line.starts_with(';') && !line.starts_with("#_");
    let lines: Vec<(usize, &str)> = lines.filter(|(_, line)| is_event(line)).collect();
    let Some(&(number, first)) = lines.first() else { return Ok(Vec::new()) };
    if is_json(text) {
        return Err((number, format!("{FORMATS}found JSON, which is not supported")));
    }
    if first.starts_with(['[', '(']) {
        let mut events = in_vector(text);
        events.retain(|(_, event)| !event.starts_with("#_"));
        return Ok(events);
    }
    if first.starts_with(['{', '#']) {
        return Ok(lines.into_iter().map(|(number, line)| (number, line.to_owned())).collect());
    }
    let logged: Vec<_> = lines.iter().filter_map(|&(number, line)| Some((number, in_log(line)?))).collect();
    if logged.is_empty() {
        let found: String = first.split_whitespace().next().unwrap_or_default().chars().take(20).collect();
        return Err((number, format!("{FORMATS}found {found}")));
    }
    Ok(logged)
}

/// True if the text starts with a JSON object, recognised by a string key followed by a colon.
fn is_json(text: &str) -> bool {
    let object =
        text.trim_start_matches(|letter: char| letter == '[' || letter.is_whitespace()).strip_prefix('{');
    let key = object.and_then(|object| object.trim_start().strip_prefix('"'));
    key.and_then(|key| key.split_once('"')).is_some_and(|(_, rest)| rest.trim_start().starts_with(':'))
}

/// Extracts the event (process, type, function and value) from a log line. It may stand alone or follow `jepsen.util`
/// and a separator, which varies between Jepsen releases. Returns `None` for all other lines.
fn in_log(line: &str) -> Option<String> {
    let event = match line.find("jepsen.") {
        Some(start) => {
            let logged = line[start..].trim_start_matches(|letter: char| !AFTER_LOGGER.contains(&letter));
            // Older releases log additional fields before the dash.
            logged.split_once(" - ").map_or(logged, |(_, event)| event).trim_start_matches(AFTER_LOGGER)
        }
        None => line,
    };
    let mut words = event.split_whitespace();
    let (process, kind, function) = (words.next()?, words.next()?, words.next()?);
    let is_event = process.parse::<u64>().is_ok() && [":invoke", ":ok", ":fail", ":info"].contains(&kind);
    if !is_event || !function.starts_with(':') {
        return None;
    }
    // For a failure or a timeout, the rest of the line is the reason.
    let value = match kind {
        ":invoke" | ":ok" => words.collect::<Vec<_>>().join(" "),
        _ => String::new(),
    };
    let value = if value.is_empty() { "nil" } else { &value };
    Some(format!("{{:process {process}, :type {kind}, :f {function}, :value {value}}}"))
}

/// Returns the items of a vector. Stray text between items is attached to the next item, which then fails to parse.
fn in_vector(text: &str) -> Vec<(usize, String)> {
    let (mut events, mut event) = (Vec::new(), String::new());
    let (mut line, mut depth, mut is_quoted, mut is_escaped, mut is_comment) =
        (1, 0_usize, false, false, false);
    for letter in text.chars() {
        line += usize::from(letter == '\n');
        is_comment &= letter != '\n';
        if is_comment {
            continue;
        }
        if is_quoted {
            is_quoted = letter != '"' || is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
        } else {
            match letter {
                ';' => {
                    is_comment = true;
                    continue;
                }
                '"' => is_quoted = true,
                '{' | '[' | '(' => depth += 1,
                '}' | ']' | ')' => depth = depth.saturating_sub(1),
                _ => {}
            }
            // The brackets of the vector itself, and the whitespace between its items.
            let is_outside = depth == 0 || depth == 1 && event.is_empty();
            if is_outside && (letter.is_whitespace() || "[](),".contains(letter)) {
                continue;
            }
        }
        event.push(letter);
        if depth == 1 && letter == '}' && !is_quoted {
            events.push((line, std::mem::take(&mut event)));
        }
    }
    if !event.trim().is_empty() {
        events.push((line, event));
    }
    if events.windows(2).any(|pair| pair[0].0 == pair[1].0) {
        (1..).zip(&mut events).for_each(|(number, event)| event.0 = number);
    }
    events
}
