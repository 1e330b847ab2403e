"""Reads a client's folder, as `fencepost deploy` and `fencepost cert` write it."""

from pathlib import Path

from ._errors import InvalidOptionsError

FOLDER_VARIABLE = "FENCEPOST_CLIENT_DIR"


class ClientFolder:
    """The paths are absolute, because a program may change its working directory. The caller validates their files."""

    def __init__(self, path: str) -> None:
        # Ignoring an empty path could turn TLS off.
        if not path.strip():
            raise InvalidOptionsError(f"{FOLDER_VARIABLE} is empty: give the path of a folder, or unset it.")
        self._path = folder = Path(path).absolute()
        try:
            names = {each.name for each in folder.iterdir()}
        except OSError as error:
            raise self._invalid(f"cannot be read: {error}") from None
        has_certificate = "client.pem" in names or "client-key.pem" in names
        self.endpoints_file = folder / "endpoints"
        self.ca_file = str(folder / "ca.pem")
        self.cert_file = str(folder / "client.pem") if has_certificate else None
        self.key_file = str(folder / "client-key.pem") if has_certificate else None
        self._token_file = str(folder / "token") if "token" in names else None

    def endpoints(self) -> list[str]:
        try:
            text = self.endpoints_file.read_text("utf-8-sig", "replace")
        except FileNotFoundError:
            raise self._invalid(
                'has no file "endpoints": run `fencepost deploy sync`, and copy the new folder'
            ) from None
        except OSError as error:
            raise self._invalid(f"cannot be read: {error}") from None
        if not text.replace(",", "").strip():
            raise self._invalid('lists no node in "endpoints": give one host:port on each line')
        return text.splitlines()

    def token_file(self, has_certificate: bool) -> str | None:
        """Only a client with a certificate can do without the file."""
        if self._token_file is None and self.cert_file is None and not has_certificate:
            raise self._invalid('has neither "token" nor "client.pem": name the folder of one client')
        return self._token_file

    def _invalid(self, problem: str) -> InvalidOptionsError:
        return InvalidOptionsError(f"{FOLDER_VARIABLE} ({self._path}) {problem}.")
