"""Copies the guards' SQL and Lua from the Go module, which has them committed because Go has no build step."""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class CopyGuardFiles(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        root = Path(self.root)
        # An editable install reads the files in place, and a source archive already has them.
        if version == "editable" or (root / "PKG-INFO").exists():
            return
        target = "src/fencepost/fencing" if self.target_name == "sdist" else "fencepost/fencing"
        for guard in ("sqlfence", "redisfence"):
            source = root.resolve().parent / "go" / guard / "fencing"
            if not source.is_dir():
                raise FileNotFoundError(f"{source} is missing. Build in a whole clone, or install a release's wheel.")
            build_data["force_include"][str(source)] = target
