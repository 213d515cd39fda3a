//! Confinement on Linux: Landlock for files, seccomp for system calls.

use std::collections::BTreeMap;
use std::fmt::Display;

use landlock::{
    ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetStatus, Scope,
    path_beneath_rules,
};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    apply_filter,
};

use crate::Permissions;

/// The Landlock ABI of Linux 6.12. On an older kernel, unsupported restrictions are skipped.
const NEWEST: ABI = ABI::V6;

/// System calls that no confined code needs: they affect other processes, or parts of the kernel with a large
/// attack surface.
const FORBIDDEN: [libc::c_long; 17] = [
    libc::SYS_bpf,
    libc::SYS_io_uring_setup,
    libc::SYS_keyctl,
    libc::SYS_kill,
    libc::SYS_mount,
    libc::SYS_perf_event_open,
    libc::SYS_pidfd_getfd,
    libc::SYS_pidfd_open,
    libc::SYS_pidfd_send_signal,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_ptrace,
    libc::SYS_setns,
    libc::SYS_socket,
    libc::SYS_umount2,
    libc::SYS_unshare,
    libc::SYS_userfaultfd,
];

/// System calls that change file metadata: modes, owners, timestamps and extended attributes. Landlock has no access
/// right for them, which does not matter under bubblewrap. A linker needs them to make programs executable, but a
/// test does not.
const MARKS: [libc::c_long; 12] = [
    libc::SYS_fchmod,
    libc::SYS_fchmodat,
    libc::SYS_fchown,
    libc::SYS_fchownat,
    libc::SYS_fremovexattr,
    libc::SYS_fsetxattr,
    libc::SYS_lremovexattr,
    libc::SYS_lsetxattr,
    libc::SYS_removexattr,
    libc::SYS_setxattr,
    libc::SYS_utimensat,
    // `fchmodat2`, which libc does not define on all platforms. It has this number on every platform the filter
    // supports.
    452,
];

/// Legacy variants of these calls, which newer platforms lack.
#[cfg(target_arch = "x86_64")]
const OLD_MARKS: [libc::c_long; 6] = [
    libc::SYS_chmod,
    libc::SYS_chown,
    libc::SYS_futimesat,
    libc::SYS_lchown,
    libc::SYS_utime,
    libc::SYS_utimes,
];

/// Restricts file access, TCP, and signals to processes outside the sandbox.
pub(crate) fn restrict_files(permissions: &Permissions) -> Result<(), String> {
    let reading = AccessFs::from_read(NEWEST);
    let reading = if permissions.programs { reading } else { reading & !AccessFs::Execute };
    let status = Ruleset::default()
        .handle_access(AccessFs::from_all(NEWEST))
        .and_then(|rules| rules.handle_access(AccessNet::from_all(NEWEST)))
        .and_then(|rules| rules.scope(Scope::from_all(NEWEST)))
        .and_then(Ruleset::create)
        .and_then(|rules| rules.add_rules(path_beneath_rules(&permissions.read, reading)))
        .and_then(|rules| rules.add_rules(path_beneath_rules(&permissions.write, AccessFs::from_all(NEWEST))))
        .and_then(|rules| rules.restrict_self())
        .map_err(describe)?;
    match status.ruleset {
        RulesetStatus::NotEnforced => Err("Landlock is missing or disabled in this kernel".into()),
        RulesetStatus::PartiallyEnforced | RulesetStatus::FullyEnforced => Ok(()),
    }
}

/// Restricts system calls.
pub(crate) fn restrict_calls(permissions: &Permissions) -> Result<(), String> {
    let mut calls: BTreeMap<i64, Vec<SeccompRule>> =
        FORBIDDEN.into_iter().map(|call| (call, Vec::new())).collect();
    if !permissions.programs {
        calls.extend([libc::SYS_execve, libc::SYS_execveat].map(|call| (call, Vec::new())));
        calls.extend(MARKS.map(|call| (call, Vec::new())));
        #[cfg(target_arch = "x86_64")]
        calls.extend(OLD_MARKS.map(|call| (call, Vec::new())));
        #[cfg(target_arch = "x86_64")]
        calls.extend([libc::SYS_fork, libc::SYS_vfork].map(|call| (call, Vec::new())));
        // Allow creating threads, but not processes.
        let thread = libc::CLONE_THREAD as u64;
        let is_process = SeccompCondition::new(0, SeccompCmpArgLen::Qword, SeccompCmpOp::MaskedEq(thread), 0);
        let rule = is_process.and_then(|condition| SeccompRule::new(vec![condition])).map_err(describe)?;
        calls.insert(libc::SYS_clone, vec![rule]);
        // A filter cannot read this call's arguments, which are in memory. On ENOSYS, programs fall back on `clone`.
        apply([(libc::SYS_clone3, Vec::new())].into(), libc::ENOSYS)?;
    }
    apply(calls, libc::EPERM)
}

/// Makes the given system calls fail with errno `error`.
fn apply(calls: BTreeMap<i64, Vec<SeccompRule>>, error: i32) -> Result<(), String> {
    let here = std::env::consts::ARCH.try_into().map_err(describe)?;
    let fail = SeccompAction::Errno(error.unsigned_abs());
    let filter = SeccompFilter::new(calls, SeccompAction::Allow, fail, here).map_err(describe)?;
    let program = BpfProgram::try_from(filter).map_err(describe)?;
    apply_filter(&program).map_err(describe)
}

fn describe(error: impl Display) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::ErrorKind;
    use std::os::unix::fs::{PermissionsExt, chown};
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn a_test_cannot_change_the_marks_of_a_file() {
        let path = std::env::temp_dir().join(format!("labconfine-{}", std::process::id()));
        fs::write(&path, "x").unwrap();
        let changed = |path: &std::path::Path| {
            [
                fs::set_permissions(path, fs::Permissions::from_mode(0o640)),
                chown(path, None, None),
                File::options().write(true).open(path).and_then(|file| file.set_modified(SystemTime::now())),
            ]
        };
        assert!(changed(&path).iter().all(Result::is_ok), "{:?}", changed(&path));
        let confined = path.clone();
        // The restrictions apply only to this thread.
        let refused = std::thread::spawn(move || {
            restrict_calls(&Permissions::default()).unwrap();
            changed(&confined).map(|result| result.unwrap_err().kind())
        });
        assert_eq!(refused.join().unwrap(), [ErrorKind::PermissionDenied; 3]);
        fs::remove_file(&path).unwrap();
    }
}
