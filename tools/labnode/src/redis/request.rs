//! Parses requests: RESP arrays of bulk strings, or inline commands typed by hand.
//!
//! RESP libraries buffer anything that a *server* may send, including arbitrarily nested arrays. Requests are simpler
//! and their senders are untrusted, so this parser accepts only requests and buffers only what it can use.

use std::io::{self, BufRead, ErrorKind, Read};

/// The maximum length of a key, in bytes.
pub(super) const KEY_BYTES_MAX: usize = 1 << 10;

/// The maximum length of a value, in bytes. Every value is sent between servers, sometimes more than once.
pub(super) const VALUE_BYTES_MAX: usize = 64 << 10;

/// The maximum length of a line, in bytes. Redis has the same limit.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The maximum number of words in a request, and their total length in bytes. Larger requests are skipped.
const WORDS_MAX: u64 = 1 << 10;
const REQUEST_BYTES_MAX: u64 = 256 << 10;

/// A request from a client.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// A command and its arguments.
    Command(Vec<Vec<u8>>),
    /// An empty line or array, which gets no reply.
    Empty,
    /// A request that is too large. The next one can still be read.
    Refused(String),
    /// Invalid input, after which the start of the next request is unknown.
    Malformed(&'static str),
    /// The client has closed the connection.
    End,
}

/// Waits for a request.
pub(super) fn read_request(reader: &mut impl BufRead) -> io::Result<Request> {
    match read_parts(reader) {
        Ok(Request::Command(words)) if is_from_browser(&words[0]) => {
            Ok(Request::Malformed("this is a database, not a website"))
        }
        Err(error) if error.kind() == ErrorKind::InvalidData => {
            Ok(Request::Malformed("expected an array of bulk strings or an inline command"))
        }
        Err(error) if error.kind() == ErrorKind::QuotaExceeded => {
            Ok(Request::Malformed("an inline command is limited to 64 kB; send an array of bulk strings"))
        }
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(Request::End),
        request => request,
    }
}

/// Returns true for the words that begin the first or second line of an HTTP request. Any web page can make a browser
/// send arbitrary lines to this machine, including commands. Redis checks for the same words.
fn is_from_browser(word: &[u8]) -> bool {
    [&b"POST"[..], b"Host:"].iter().any(|first| word.eq_ignore_ascii_case(first))
}

fn read_parts(reader: &mut impl BufRead) -> io::Result<Request> {
    let line = read_line(reader)?;
    let Some(count) = line.strip_prefix(b"*") else {
        return typed(&line);
    };
    if count == b"-1" {
        return Ok(Request::Empty);
    }
    let count = number(count)?;
    let mut arguments = Vec::new();
    let (mut refusal, mut total) = (None, 0);
    for _ in 0..count {
        let line = read_line(reader)?;
        let length = number(line.strip_prefix(b"$").ok_or(ErrorKind::InvalidData)?)?;
        total += length;
        refusal = refusal.or_else(|| exceeded_limit(count, length, total));
        let is_kept = refusal.is_none();
        let mut argument = Vec::new();
        let mut content = reader.by_ref().take(length);
        let read = if is_kept {
            content.read_to_end(&mut argument)? as u64
        } else {
            io::copy(&mut content, &mut io::sink())?
        };
        if read < length {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        if !read_line(reader)?.is_empty() {
            return Err(ErrorKind::InvalidData.into());
        }
        if is_kept {
            arguments.push(argument);
        }
    }
    Ok(match refusal {
        Some(why) => Request::Refused(why),
        None if arguments.is_empty() => Request::Empty,
        None => Request::Command(arguments),
    })
}

/// Names the limit that a request of `count` words exceeds, given the length of one word and the total so far.
fn exceeded_limit(count: u64, length: u64, total: u64) -> Option<String> {
    if length > VALUE_BYTES_MAX as u64 {
        return Some(format!(
            "an argument of {length} bytes is too long; the limit is {VALUE_BYTES_MAX} for values and {KEY_BYTES_MAX} for keys"
        ));
    }
    (count > WORDS_MAX || total > REQUEST_BYTES_MAX).then(|| {
        format!(
            "a command is limited to {WORDS_MAX} words and {REQUEST_BYTES_MAX} bytes; use one command per key"
        )
    })
}

/// Parses an inline command. As in Redis, quotes group words that contain spaces.
fn typed(mut line: &[u8]) -> io::Result<Request> {
    // Users do not type control characters, but every TLS connection starts with some, and a web page can control
    // the bytes that follow.
    if line.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) {
        return Err(ErrorKind::InvalidData.into());
    }
    let mut words = Vec::new();
    loop {
        line = line.trim_ascii_start();
        if line.is_empty() {
            return Ok(if words.is_empty() { Request::Empty } else { Request::Command(words) });
        }
        match take_word(&mut line) {
            Some(word) => words.push(word),
            None => return Ok(Request::Malformed("unbalanced quotes in an inline command")),
        }
    }
}

/// Consumes the first word of a line; `None` if a quote is unclosed or closes in the middle of a word.
fn take_word(line: &mut &[u8]) -> Option<Vec<u8>> {
    let mut word = Vec::new();
    let mut quote = None;
    while let Some((&byte, rest)) = line.split_first() {
        *line = rest;
        match (quote, byte) {
            (None, b'"' | b'\'') => quote = Some(byte),
            (None, _) if byte.is_ascii_whitespace() => return Some(word),
            (Some(quote), _) if byte == quote => {
                return line.first().is_none_or(u8::is_ascii_whitespace).then_some(word);
            }
            (Some(b'"'), b'\\') => word.push(take_escaped(line)?),
            (Some(b'\''), b'\\') if line.first() == Some(&b'\'') => {
                word.push(b'\'');
                *line = &line[1..];
            }
            _ => word.push(byte),
        }
    }
    quote.is_none().then_some(word)
}

/// Consumes the escape sequence after a backslash in double quotes.
fn take_escaped(line: &mut &[u8]) -> Option<u8> {
    let digit = |at: usize| char::from(*line.get(at)?).to_digit(16);
    if let (Some(b'x'), Some(high), Some(low)) = (line.first(), digit(1), digit(2)) {
        *line = &line[3..];
        return Some((high << 4 | low) as u8);
    }
    let (&byte, rest) = line.split_first()?;
    *line = rest;
    Some(match byte {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'b' => 8,
        b'a' => 7,
        _ => byte,
    })
}

/// Reads a line and returns it without the line terminator.
fn read_line(reader: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    if line.pop() != Some(b'\n') {
        let is_long = line.len() as u64 + 1 >= LINE_BYTES_MAX;
        return Err(if is_long { ErrorKind::QuotaExceeded } else { ErrorKind::UnexpectedEof }.into());
    }
    if line.last() == Some(&b'\r') {
        line.pop();
    }
    Ok(line)
}

fn number(digits: &[u8]) -> io::Result<u64> {
    let number = std::str::from_utf8(digits).ok().and_then(|digits| digits.parse::<u32>().ok());
    number.map(u64::from).ok_or(ErrorKind::InvalidData.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(mut bytes: &[u8]) -> Vec<Request> {
        let mut requests = Vec::new();
        loop {
            let request = read_request(&mut bytes).unwrap();
            let is_last = matches!(request, Request::End | Request::Malformed(_));
            requests.push(request);
            if is_last {
                return requests;
            }
        }
    }

    fn command(words: &[&str]) -> Request {
        Request::Command(words.iter().map(|word| word.as_bytes().to_vec()).collect())
    }

    #[test]
    fn requests_are_lists_or_lines() {
        let text =
            b"*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n  PING  you \n\r\n*0\r\n*1\r\n$0\r\n\r\n*1\r\n$4\r\nPI";
        let two = [command(&["GET", "a\r\nb"]), command(&["PING", "you"])];
        let rest = [Request::Empty, Request::Empty, command(&[""]), Request::End];
        assert!(read(text).iter().eq(two.iter().chain(&rest)));
    }

    #[test]
    fn a_request_is_kept_whole_or_refused() {
        let request = |words: &[&str]| {
            let bulks: String = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
            read(format!("*{}\r\n{bulks}*-1\r\n", words.len()).as_bytes())
        };
        assert_eq!(request(&["a"; 1024]), [command(&["a"; 1024]), Request::Empty, Request::End]);
        let long = "x".repeat(VALUE_BYTES_MAX);
        for words in [&["a"; 1025][..], &[&*long; 5]] {
            let requests = request(words);
            assert!(
                matches!(&requests[0], Request::Refused(why) if why.contains("1024 words and 262144 bytes"))
            );
            assert_eq!(requests[1..], [Request::Empty, Request::End]);
        }
    }

    #[test]
    fn typed_words_can_have_quotes() {
        let text = br#"SET "my key" 'it\'s "here"' a"b c" "" "\x41\n\"\q\xg" 'a\n'
"#;
        let words = ["SET", "my key", "it's \"here\"", "ab c", "", "A\n\"qxg", "a\\n"];
        assert!(read(text).iter().eq(&[command(&words), Request::End]));
        for unbalanced in ["SET \"a\n", "SET 'a\\'\n", "SET \"a\"b c\n", "SET a\"\n", "SET \"a\\\n"] {
            let requests = read([unbalanced, "PING\n"].concat().as_bytes());
            assert!(
                matches!(requests[..], [Request::Malformed(why)] if why.contains("quotes")),
                "{unbalanced}"
            );
        }
    }

    #[test]
    fn nothing_is_read_after_what_a_browser_sends() {
        for first in [
            "POST / HTTP/1.1\r\n",
            "GET /a HTTP/1.1\r\nHost: 127.0.0.1:7100\r\n",
            "GET /a HTTP/1.1\r\nhost: 127.0.0.1:7100\r\n",
            "*1\r\n$4\r\npost\r\n",
            // An encrypted connection.
            "\x16\x03\x01\x02\0\x01\r\n",
        ] {
            let requests = read([first, "SET a b\r\n"].concat().as_bytes());
            assert!(matches!(requests.last(), Some(Request::Malformed(_))), "{first}");
            assert!(!requests.contains(&command(&["SET", "a", "b"])), "{first}");
        }
    }

    #[test]
    fn what_is_too_long_is_skipped_and_nonsense_ends_the_connection() {
        let long = "x".repeat(VALUE_BYTES_MAX + 1);
        let text = format!("*2\r\n${}\r\n{long}\r\n$1\r\na\r\nPING\r\n", long.len());
        let requests = read(text.as_bytes());
        assert!(matches!(&requests[0], Request::Refused(why) if why.contains("65537 bytes")));
        assert_eq!(requests[1], command(&["PING"]));
        let endless = "x".repeat(1 << 20);
        for nonsense in
            ["*1\r\n*1\r\n", "*1\r\n:1\r\n", "*one\r\n", "*99999999999\r\n", "*1\r\n$1\r\nab\r\n", &endless]
        {
            assert!(matches!(read(nonsense.as_bytes())[..], [Request::Malformed(_)]), "{nonsense:.20}");
        }
    }
}
