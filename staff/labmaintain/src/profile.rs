//! Build profiles, which trade build time against run time. The choice of profile never affects a verdict.

use lab::kit::Kit;
use lab::students::labs;

/// The number of seeds at which faster runs outweigh a slower build.
const LONG_SWEEP: u64 = 200;

/// Overrides of cargo's `dev` profile. Cargo caches the build for each one separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Profile {
    /// For a few runs per build: the labs are not optimized.
    Unoptimized,
    /// For a bundle of bugs: only this package, which has all their copies, is not optimized.
    UnoptimizedLab(&'static str),
    /// The profile that students use.
    Dev,
    /// For long sweeps: each lab is optimized as a single codegen unit.
    Optimized,
}

impl Profile {
    /// The profile for running whole stages on this many seeds.
    pub(crate) fn for_seeds(seeds: u64) -> Profile {
        if seeds >= LONG_SWEEP { Profile::Optimized } else { Profile::Dev }
    }

    /// The same kit, built with this profile.
    pub(crate) fn configure(self, kit: &Kit) -> Kit {
        let of_labs = labs().iter().map(|lab| lab.package.as_str());
        let set = |package: &str, setting| format!("profile.dev.package.{package}.{setting}");
        kit.clone().with_cargo_config(match self {
            Profile::Unoptimized => {
                of_labs.flat_map(|name| [set(name, "opt-level=0"), set(name, "debug=false")]).collect()
            }
            Profile::UnoptimizedLab(package) => ["opt-level=0", "debug=false", "incremental=false"]
                .map(|setting| set(package, setting))
                .into(),
            Profile::Dev => Vec::new(),
            Profile::Optimized => {
                let settings = ["opt-level=2", "codegen-units=1", "incremental=false"];
                of_labs.flat_map(|name| settings.map(|setting| set(name, setting))).collect()
            }
        })
    }
}
