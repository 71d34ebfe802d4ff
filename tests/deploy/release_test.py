"""Runs the workflows' scripts in a scratch repository, with stand-ins for Cargo, npm, Docker and the other tools they call."""

import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHANGELOG = """# Changelog

## Unreleased

Next.

## 1.2.30

Other.

## 1.2.3 (2030-01-01)

### Added

- [Search](docs/search.md#limits), [a site](https://example.com/a) and [above](#added).

```
## not a heading
```

## 1.2.2

## 1.2.1

Old.
"""


class Scripts(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "GITHUB_STEP_SUMMARY": str(self.root / "summary")}
        shutil.copytree(ROOT / ".github/scripts", self.root / ".github/scripts")
        self.write("CHANGELOG.md", CHANGELOG)
        self.set_version("1.2.3")
        self.git("init")
        self.git("-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "--message", "Start")

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def set_version(self, version, chart=None):
        self.write("Cargo.toml", f'[workspace.package]\nversion = "{version}"\n\n[dependencies.other]\nversion = "9.9.9"\n')
        self.write("deploy/helm/hubbub/Chart.yaml", f'appVersion: "{chart or version}"\n')
        for package in ["sdk", "server"]:
            self.write(f"web/{package}/package.json", f'{{"version": "{version}"}}')
        self.write("python/pyproject.toml", f'version = "{version}"')
        self.write("kotlin/pom.xml", f"<version>{version}</version>")

    def git(self, *args):
        subprocess.run(["git", *args], cwd=self.root, env=self.env, check=True, capture_output=True)

    def stand_in(self, name, body=""):
        self.write(f"bin/{name}", f'#!/bin/sh\necho "{name} $*" >>"{self.root}/calls"\n{body}\n').chmod(0o755)

    def calls(self):
        return (self.root / "calls").read_text()

    def run_script(self, script, *args):
        command = [self.root / ".github/scripts" / script, *args]
        return subprocess.run(command, cwd=self.root, env=self.env, capture_output=True, text=True, timeout=60)

    def passes(self, *command):
        result = self.run_script(*command)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def fails(self, message, *command):
        result = self.run_script(*command)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(message, result.stdout + result.stderr)

    def test_only_the_highest_stable_version_is_latest(self):
        for tag in ["v1.2.1", "v1.2.3", "v2.0.0-rc.1", "vendor"]:
            self.git("tag", tag)
        self.assertEqual(self.passes("release.sh", "check", "v1.2.3"), "version=1.2.3\nprerelease=false\nlatest=true\n")
        self.git("tag", "v1.10.0")
        self.assertIn("latest=false", self.passes("release.sh", "check", "v1.2.3"))

    def test_a_prerelease_is_never_latest_and_uses_the_unreleased_notes(self):
        self.set_version("2.0.0-rc.1")
        self.assertEqual(self.passes("release.sh", "check", "v2.0.0-rc.1"), "version=2.0.0-rc.1\nprerelease=true\nlatest=false\n")
        self.assertEqual(self.passes("release.sh", "notes"), "Next.\n")

    def test_a_prerelease_prefers_the_notes_of_its_final_version(self):
        final = self.passes("release.sh", "notes")
        self.set_version("1.2.3-rc.1")
        self.assertEqual(self.passes("release.sh", "notes"), final)

    def test_malformed_and_mismatched_tags_are_rejected(self):
        for tag in ["", "1.2.3", "v1.2", "v1.2.3-rc", "v1.2.3+build", "v1.2.3 "]:
            self.fails("must look like", "release.sh", "check", tag)
        for tag in ["v1.2.4", "v1.2.3-rc.1", "v9.9.9"]:
            self.fails("does not match", "release.sh", "check", tag)
        self.set_version("1.2.3", chart="1.2.1")
        self.fails("appVersion", "release.sh", "check", "v1.2.3")
        self.fails("usage", "release.sh", "check")

    def test_each_sdk_must_have_the_version_of_the_release(self):
        for name in ["web/sdk/package.json", "web/server/package.json", "python/pyproject.toml", "kotlin/pom.xml"]:
            self.set_version("1.2.3")
            self.write(name, (self.root / name).read_text().replace("1.2.3", "1.2.30"))
            self.fails(f"{name} has another version", "release.sh", "check", "v1.2.3")

    def test_a_release_needs_a_changelog_section_with_text(self):
        for version in ["1.2.2", "1.2.4"]:
            self.set_version(version)
            self.fails("CHANGELOG.md has no text", "release.sh", "check", f"v{version}")

    def test_notes_are_one_section_with_absolute_links(self):
        url = "https://example.com/v1.2.3"
        links = f"[Search]({url}/docs/search.md#limits), [a site](https://example.com/a) and [above]({url}/CHANGELOG.md#added)"
        self.assertEqual(self.passes("release.sh", "notes", url), f"### Added\n\n- {links}.\n\n```\n## not a heading\n```\n")

    def test_package_archives_a_binary_of_the_current_version(self):
        self.stand_in("cargo")
        self.stand_in("dpkg", "echo arm64")
        self.stand_in("rustc", "echo aarch64-unknown-linux-gnu")
        self.write("LICENSE", "text")
        self.fails("is missing", "release.sh", "package", "out")
        self.write("target/dist/hubbub", "#!/bin/sh\necho hubbub 1.2.1").chmod(0o755)
        self.fails("is not version 1.2.3", "release.sh", "package", "out")
        self.write("target/dist/hubbub", "#!/bin/sh\necho hubbub 1.2.3")
        self.fails("hubbub-bench is missing", "release.sh", "package", "out")
        self.write("target/dist/hubbub-bench", "#!/bin/sh").chmod(0o755)
        self.passes("release.sh", "package", "out")
        with tarfile.open(self.root / "out/hubbub-1.2.3-linux-arm64.tar.gz") as archive:
            self.assertEqual(archive.getnames(), ["hubbub", "hubbub-bench", "LICENSE"])
            self.assertEqual(archive.getmember("hubbub").mode, 0o755)
        self.assertIn("/out/hubbub_1.2.3_arm64.deb", self.calls())

    def test_package_refuses_a_server_that_replaced_the_optimised_one(self):
        self.stand_in("cargo")
        self.stand_in("dpkg", "echo amd64")
        self.write("LICENSE", "text")
        for name in ["hubbub", "hubbub-bench"]:
            self.write(f"target/dist/{name}", "#!/bin/sh\necho hubbub 1.2.3").chmod(0o755)
        optimised = self.write("target/x86_64-unknown-linux-gnu/dist/hubbub", "#!/bin/sh\necho hubbub 1.2.3 # optimised")
        self.stand_in("rustc", "echo x86_64-unknown-linux-gnu")
        self.fails("is not the server that `cargo xtask dist` built", "release.sh", "package", "out")
        self.assertFalse((self.root / "out").exists())
        self.write("target/dist/hubbub", optimised.read_text())
        self.passes("release.sh", "package", "out")

    def test_sdks_are_built_only_with_valid_arguments_and_working_tools(self):
        self.stand_in("node")
        self.stand_in("npm")
        self.stand_in("mvn", "exit 127")
        self.fails("usage", "pack-sdks.sh")
        self.fails("the first argument is the directory", "pack-sdks.sh", "python")
        self.fails("unknown SDK 'swift'", "pack-sdks.sh", "out", "npm", "swift")
        self.fails("the kotlin SDK needs `mvn --version`", "pack-sdks.sh", "out", "npm", "kotlin")
        self.assertNotIn("pack.mjs", self.calls())

    def test_sdk_packages_are_written_only_if_every_build_passes(self):
        self.write("LICENSE", "text")
        self.stand_in("node", '[ "$1" = --version ] || echo tarball >"$2/hubbub-sdk-1.2.3.tgz"')
        self.stand_in("npm")
        self.stand_in("python3", '[ "$3" = --version ] || { echo no wheel; exit 1; }')
        self.fails("no wheel", "pack-sdks.sh", "my sdks", "npm", "python")
        self.assertEqual(list((self.root / "my sdks").iterdir()), [])
        self.assertEqual(self.passes("pack-sdks.sh", "my sdks", "npm"), "my sdks/hubbub-sdk-1.2.3.tgz\n")
        self.assertEqual((self.root / "my sdks/hubbub-sdk-1.2.3.tgz").read_text(), "tarball\n")

    def test_checksums_expect_the_wheel_of_a_prerelease_under_its_normalised_version(self):
        for version, normalised in [("2.0.0-alpha.1", "2.0.0a1"), ("2.0.0-beta.2", "2.0.0b2"), ("2.0.0-rc.3", "2.0.0rc3")]:
            self.set_version(version)
            for package in ["sdk", "chat", "server"]:
                self.write(f"out/hubbub-{package}-{version}.tgz", package)
            self.fails(f"hubbub_chat-{normalised}-py3-none-any.whl is missing", "release.sh", "checksums", "out")

    def test_checksums_need_the_sdks_and_both_architectures_and_detect_damage(self):
        (self.root / "out").mkdir()
        tarballs = [f"hubbub-{package}-1.2.3.tgz" for package in ["sdk", "chat", "server"]]
        for name in [*tarballs, "hubbub_chat-1.2.3-py3-none-any.whl", "hubbub-1.2.3.jar"]:
            self.fails(f"{name} is missing", "release.sh", "checksums", "out")
            self.write(f"out/{name}", name)
        for name in ["hubbub-1.2.3-linux-amd64.tar.gz", "hubbub_1.2.3_amd64.deb", "hubbub-1.2.3-linux-arm64.tar.gz"]:
            self.write(f"out/{name}", name)
        self.fails("hubbub_1.2.3_arm64.deb is missing", "release.sh", "checksums", "out")
        self.write("out/hubbub_1.2.3_arm64.deb", "package")
        self.write("out/hubbub-1.2.3-image.txt", "reference")
        self.assertEqual(len(self.passes("release.sh", "checksums", "out").splitlines()), 10)
        verify = ["sha256sum", "--check", "--status", "SHA256SUMS"]
        self.assertEqual(subprocess.call(verify, cwd=self.root / "out"), 0)
        self.write("out/hubbub_1.2.3_arm64.deb", "damaged")
        self.assertEqual(subprocess.call(verify, cwd=self.root / "out"), 1)

    def test_the_image_is_tagged_latest_only_on_request(self):
        self.stand_in("docker", """case "$*" in *inspect*) echo '"sha256:abc"' ;; *) echo progress ;; esac""")
        self.assertEqual(self.passes("push-image.sh", "example.com/A/B", "1.2.3", "false"), "example.com/a/b:1.2.3@sha256:abc\n")
        self.assertNotIn("latest", self.calls())
        self.passes("push-image.sh", "example.com/A/B", "1.2.3", "true")
        self.assertIn("--tag example.com/a/b:latest", self.calls())
        self.fails("usage", "push-image.sh", "example.com/a/b", "1.2.3", "")

    def test_a_variant_replaces_no_tag_of_the_default_image(self):
        self.stand_in("docker", "true")
        self.passes("push-image.sh", "example.com/a", "1.2.3", "true", "ffmpeg")
        tags = {"amd64-ffmpeg", "arm64-ffmpeg", "1.2.3-ffmpeg-amd64", "1.2.3-ffmpeg-arm64", "1.2.3-ffmpeg", "latest-ffmpeg"}
        self.assertEqual(set(re.findall(r":(\S+)", self.calls())), tags)

    def test_the_image_must_serve_the_client(self):
        self.stand_in("docker", "echo container")
        self.stand_in("curl", "echo no client")
        self.fails("does not serve", "check-image.sh", "hubbub")
        self.assertIn("docker rm", self.calls())
        self.stand_in("curl", "echo '<script src=app.js>'")
        self.passes("check-image.sh", "hubbub")

    def test_property_tests_receive_the_printed_seed(self):
        self.stand_in("cargo", 'echo "rust $PROPTEST_RNG_SEED $FUZZ_SEED"')
        self.stand_in("npm", 'echo "web $FUZZ_SEED"')
        output = self.passes("property-tests.sh", "")
        seed = re.match(r"Seed (\d+)", output)[1]
        self.assertIn(f"\nrust {seed} {seed}\n", output)
        self.assertIn(f"\nweb {seed}\n", output)
        for bad in ["x", "-1", "007", "1; true", "12345678901"]:
            self.fails("must be a number", "property-tests.sh", bad)

    def test_a_failed_property_test_reports_its_command_and_the_rest_still_run(self):
        self.stand_in("cargo", "exit 1")
        self.stand_in("npm")
        self.fails("Reproduce with: `PROPTEST_RNG_SEED=42 FUZZ_SEED=42 cargo test", "property-tests.sh", "42")
        self.assertIn("Reproduce with", (self.root / "summary").read_text())
        self.assertIn("npm --prefix web test", self.calls())

    def test_an_advisory_fails_the_check_and_the_other_audits_still_run(self):
        self.git("add", self.write("web/package-lock.json", "{}"), self.write("tools/requirements.txt", ""))
        for tool in ["cargo", "npm", "pip-audit"]:
            self.stand_in(tool)
        self.passes("advisories.sh")
        self.stand_in("cargo", "exit 1")
        self.fails("Failed: cargo audit", "advisories.sh")
        self.assertEqual(self.calls().count("--prefix web\npip-audit --requirement tools/requirements.txt"), 2)


if __name__ == "__main__":
    unittest.main()
