//! Converts the static tables of traced code to the types of a trace.

use labrpc::watching;
use labtrace::execution::FieldRead;
use labtrace::steps::{Site, SiteKind, StatementKind, Syntax};

pub(super) fn site(site: &watching::Site) -> Site {
    let kind = match site.kind {
        watching::SiteKind::Argument => SiteKind::Argument,
        watching::SiteKind::Local => SiteKind::Local,
        watching::SiteKind::Condition | watching::SiteKind::Negated => SiteKind::Condition,
        watching::SiteKind::Operand => SiteKind::Operand,
        watching::SiteKind::Arm => SiteKind::Arm,
    };
    Site {
        kind,
        name: site.name.into(),
        span: site.span,
        is_negated: site.kind == watching::SiteKind::Negated,
    }
}

pub(super) fn syntax(syntax: &watching::Syntax) -> Syntax {
    let names = |names: &[&str]| names.iter().map(|&name| name.into()).collect();
    Syntax {
        kind: match syntax.kind {
            watching::StatementKind::Other => StatementKind::Other,
            watching::StatementKind::Routine => StatementKind::Routine,
            watching::StatementKind::Exit => StatementKind::Exit,
            watching::StatementKind::Variable => StatementKind::Variable,
            watching::StatementKind::Refutable => StatementKind::Refutable,
        },
        span: syntax.span,
        subject: syntax.subject,
        blocks: syntax.blocks.into(),
        binds: names(syntax.binds),
        uses: names(syntax.uses),
    }
}

pub(super) fn reads(syntax: &watching::Syntax) -> Vec<FieldRead> {
    syntax
        .reads
        .iter()
        .map(|&(field, key, nesting)| FieldRead { field: field.into(), key: key.map(String::from), nesting })
        .collect()
}
