//! Builds a test program that a student has written. No other build includes it.

use std::collections::BTreeMap;

use labgrading::Test;

use super::cargo::{message_format, program};
use super::current::Builder;
use super::programs::{ROOT, make_runnable};
use super::tracing::{self, Build};
use crate::error::Error;
use crate::kit::own_tests::OwnProgram;
use crate::kit::{Code, PROFILE};
use crate::students::labs;

/// Builds the program of `test`, with labs 2 and 3. Also returns the source hash that the program must report.
pub(super) fn build(builder: &mut Builder<'_>, test: &Test, code: Code) -> Result<(Build, String), Error> {
    let kit = builder.kit;
    let own = OwnProgram::named(kit, &test.id)
        .ok_or_else(|| Error::Usage(format!("there is no file tests/{}.rs", test.stage())))?;
    let format = message_format(builder.log.is_none());
    let command = |features: &[String]| {
        let mut cargo = kit.cargo();
        cargo.args(["test", "--no-run", PROFILE, "--package", ROOT, "--test", &own.name, format]);
        cargo.args(["--no-default-features", "--features=kv"]).args(features);
        cargo.args(code.feature.map(|feature| format!("--features={feature}")));
        cargo
    };
    // Such a program reports only the hash of Raft's files.
    let source = kit.source_of(code, labs().iter().filter(|lab| lab.package == "labraft"))?;
    let traced = labs().iter().filter(|lab| ["labraft", "labkv"].contains(&lab.package.as_str()));
    let built =
        tracing::build(builder, code, traced, "your tests", command).map_err(|error| match error {
            Error::DoesNotCompile { package, errors, .. } if package == ROOT => {
                Error::DoesNotCompile { package: own.path.clone(), is_students: true, errors }
            }
            error => error,
        })?;
    let programs = BTreeMap::from([(test.stage().to_owned(), program(&built.programs, &own.name)?)]);
    let mut built = Build { programs, ..built };
    make_runnable(kit, &mut built)?;
    Ok((built, source))
}
