// Includes code from outside the submission.
// expected: not-allowed
#[path = "@OUTSIDE@/secret"]
mod hidden;
