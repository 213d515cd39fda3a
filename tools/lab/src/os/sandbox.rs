//! A sandbox for untrusted code, on Linux only.
//!
//! It has two independent layers. **Bubblewrap** runs a program in its own namespaces, where it sees the system's
//! programs and libraries, the Rust toolchain, and one copy of the kit with its target folder, but no other file,
//! no network and no other process. **Kernel confinement** (Landlock and seccomp, in the `labconfine` package)
//! imposes the same restrictions without namespaces. A compiler can write only its output; a test can write nothing.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The program for the first layer.
const BUBBLEWRAP: &str = "bwrap";

/// The system paths that contain programs and libraries. Missing paths are skipped.
const SYSTEM: [&str; 10] = [
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/etc/alternatives",
    "/etc/ld.so.cache",
    "/etc/ld.so.conf",
];

/// The parts of cargo's home that a build reads. The rest may contain credentials, and so may a file that `config` includes.
const OF_CARGO: [&str; 6] = ["bin", "config", "config.toml", "env", "git", "registry"];

/// The address space limit for a test, in KiB. The largest test needs a tenth of this.
const MEMORY: u64 = 8 << 20;

/// What a sandboxed program may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    /// Build, with limits on each compiler's CPU time and address space.
    Build {
        /// CPU seconds.
        seconds: u64,
        /// Address space in KiB.
        memory: u64,
    },
    /// Run a test.
    Test,
}

/// The layers of a sandbox, and the folders that are accessible inside.
#[derive(Clone, Debug)]
pub struct Sandbox {
    has_bubblewrap: bool,
    /// The launcher that applies Landlock and seccomp.
    labconfine: Option<PathBuf>,
    toolchain: Vec<PathBuf>,
    root: PathBuf,
    target: PathBuf,
}

impl Sandbox {
    /// Creates a sandbox for the copy of the kit in `root` and its `target` folder. Pass the path of `labconfine` to
    /// enable kernel confinement.
    ///
    /// # Errors
    ///
    /// If the sandbox does not work on this machine; the error gives the reason.
    pub fn new(
        root: &Path,
        target: &Path,
        has_bubblewrap: bool,
        labconfine: Option<PathBuf>,
    ) -> Result<Sandbox, String> {
        let home = |variable: &str, folder: &str| {
            let default = || Some(PathBuf::from(std::env::var_os("HOME")?).join(folder));
            std::env::var_os(variable).map(PathBuf::from).or_else(default)
        };
        let mut toolchain: Vec<PathBuf> = home("RUSTUP_HOME", ".rustup").into_iter().collect();
        toolchain.extend(
            home("CARGO_HOME", ".cargo").iter().flat_map(|home| OF_CARGO.map(|part| home.join(part))),
        );
        // Without rustup, the compiler may be anywhere.
        let cargo = std::env::var_os("CARGO").map(PathBuf::from);
        toolchain.extend(cargo.as_deref().and_then(|cargo| cargo.parent()?.parent()).map(Path::to_owned));
        let (root, target) = (root.to_owned(), target.to_owned());
        let sandbox = Sandbox { has_bubblewrap, labconfine, toolchain, root, target };
        let mut trial = sandbox.wrap(&Command::new("true"), Task::Build { seconds: 10, memory: MEMORY });
        let output = trial
            .stdin(Stdio::null())
            .output()
            .map_err(|error| format!("{} cannot be run: {error}", trial.get_program().to_string_lossy()))?;
        match output.status.success() {
            true => Ok(sandbox),
            false => Err(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
        }
    }

    /// True if programs run in their own namespaces.
    pub fn has_bubblewrap(&self) -> bool {
        self.has_bubblewrap
    }

    /// True if tests enable Landlock and seccomp before they run a student's code.
    pub fn has_kernel_confinement(&self) -> bool {
        self.labconfine.is_some()
    }

    /// The command that runs `inner` in the sandbox.
    pub(crate) fn wrap(&self, inner: &Command, task: Task) -> Command {
        let mut outer = match (&self.labconfine, task) {
            _ if self.has_bubblewrap => self.bubblewrap(task),
            (Some(labconfine), Task::Build { .. }) => self.confined(labconfine),
            // A test confines itself. It needs only the limits below.
            _ => Command::new("env"),
        };
        let limits = match task {
            // At the hard limit, the compiler would be killed without an explanation.
            Task::Build { seconds, memory } => format!(
                "ulimit -S -t {seconds}; ulimit -H -t {}; ulimit -v {memory}",
                seconds + seconds / 10 + 1
            ),
            Task::Test => format!("ulimit -v {MEMORY}"),
        };
        if let Some(folder) = inner.get_current_dir() {
            outer.current_dir(folder);
        }
        for (name, value) in inner.get_envs() {
            match value {
                Some(value) => outer.env(name, value),
                None => outer.env_remove(name),
            };
        }
        outer.args(["/bin/sh", "-c", &format!("{limits}; exec \"$0\" \"$@\"")]);
        outer.arg(inner.get_program()).args(inner.get_args());
        outer
    }

    /// The command prefix that runs a program under bubblewrap.
    fn bubblewrap(&self, task: Task) -> Command {
        let mut outer = Command::new(BUBBLEWRAP);
        outer.args([
            "--unshare-all",
            "--die-with-parent",
            "--new-session",
            "--proc",
            "/proc",
            "--dev",
            "/dev",
        ]);
        let mut open = |way: &str, place: &OsStr| {
            outer.arg(way).arg(place).arg(place);
        };
        SYSTEM.iter().for_each(|place| open("--ro-bind-try", place.as_ref()));
        self.toolchain.iter().for_each(|place| open("--ro-bind-try", place.as_ref()));
        open("--ro-bind", self.root.as_ref());
        open(if task == Task::Test { "--ro-bind" } else { "--bind" }, self.target.as_ref());
        match task {
            // Keep the compiler's temporary files in memory.
            Task::Build { .. } => outer.args(["--setenv", "TMPDIR", "/dev/shm"]),
            Task::Test => outer.args(["--remount-ro", "/dev"]),
        };
        outer.args(["--remount-ro", "/", "--"]);
        outer
    }

    /// The command prefix that runs a compiler under `labconfine`.
    fn confined(&self, labconfine: &Path) -> Command {
        let mut outer = Command::new(labconfine);
        let system = SYSTEM.iter().map(Path::new);
        for place in system.chain(self.toolchain.iter().map(PathBuf::as_path)).chain([&*self.root]) {
            outer.arg("--read").arg(place);
        }
        // Cargo looks for its configuration in all parent folders, and fails if it finds a file that it cannot read.
        for folder in self.root.ancestors() {
            for settings in ["config.toml", "config"] {
                outer.arg("--read").arg(folder.join(".cargo").join(settings));
            }
        }
        for place in [&*self.target, Path::new("/dev/null")] {
            outer.arg("--write").arg(place);
        }
        outer.env("TMPDIR", &self.target).arg("--");
        outer
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::fs;

    use super::*;

    /// The output of a sandboxed shell command, or `None` if it failed.
    fn inside(sandbox: &Sandbox, task: Task, script: &str) -> Option<String> {
        let mut shell = Command::new("sh");
        shell.args(["-c", script]);
        let output = sandbox.wrap(&shell, task).output().expect("bubblewrap has run before");
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().into())
    }

    #[test]
    fn nothing_outside_can_be_reached_and_a_test_changes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let [root, target] = ["kit", "target"].map(|name| folder.path().join(name));
        [&root, &target].into_iter().for_each(|folder| fs::create_dir(folder).unwrap());
        fs::write(folder.path().join("secret"), "hidden").unwrap();
        fs::write(root.join("file"), "open").unwrap();
        let sandbox = match Sandbox::new(&root, &target, true, None) {
            Ok(sandbox) => sandbox,
            // `staff/ci/submissions/run` sets this variable on machines that support sandboxes.
            Err(why) if std::env::var_os("LAB_HAS_SANDBOX").is_some() => panic!("{why}"),
            Err(_) => return,
        };
        let build = Task::Build { seconds: 10, memory: 1 << 20 };
        let say = |task, script: &str| {
            inside(&sandbox, task, &script.replace("HERE", folder.path().to_str().unwrap()))
        };
        for task in [build, Task::Test] {
            assert_eq!(say(task, "cat HERE/kit/file").unwrap(), "open");
            assert_eq!(say(task, "cat HERE/secret"), None);
            assert_eq!(say(task, "echo x >HERE/kit/file"), None);
            assert_eq!(say(task, "echo x >/usr/x"), None);
            assert_eq!(say(task, "echo x >/x"), None);
            // Only the loopback interface exists, and only the sandbox's own processes are visible.
            assert_eq!(say(task, "grep -c : /proc/net/dev").unwrap(), "1");
            assert!(say(task, "ls -d /proc/[0-9]* | wc -l").unwrap().parse::<u32>().unwrap() < 8);
        }
        assert!(say(build, "echo x >HERE/target/built && echo x >$TMPDIR/x").is_some());
        assert_eq!(fs::read_to_string(target.join("built")).unwrap(), "x\n");
        assert_eq!(say(Task::Test, "echo x >HERE/target/built"), None);
        assert_eq!(say(Task::Test, "echo x >/dev/shm/x"), None);
        assert_eq!(say(Task::Test, "ulimit -v").unwrap(), MEMORY.to_string());
    }
}
