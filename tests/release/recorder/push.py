"""FCM and APNs tokens, of users who are never notified during the recording."""

import json
import subprocess
from pathlib import Path

from .checks import Checks
from .mocks import Mocks
from .session import Session

TOKENS = {"fcm": "fixture:registration-token", "apns": "0123456789abcdef" * 4}
DATA_ONLY_TOKEN = "fixture:data-only-token"


def generate_key(algorithm: str, option: str) -> str:
    return subprocess.check_output(["openssl", "genpkey", "-quiet", "-algorithm", algorithm, "-pkeyopt", option], text=True)


def configure(directory: Path, mocks: Mocks) -> dict[str, str]:
    """Writes both providers' credentials to the node's directory, and returns the variables that enable them."""
    url = mocks.url.replace("http", "https")
    account = {"project_id": "chat", "client_email": "push@example.org", "token_uri": f"{url}/token"}
    (directory / "fcm.json").write_text(json.dumps(account | {"private_key": generate_key("RSA", "rsa_keygen_bits:2048")}))
    (directory / "apns.p8").write_text(generate_key("EC", "ec_paramgen_curve:P-256"))
    return {
        "HUBBUB_PUSH_FCM_URL": url,
        "HUBBUB_PUSH_FCM_CREDENTIALS": "fcm.json",
        "HUBBUB_PUSH_APNS_URL": url,
        "HUBBUB_PUSH_APNS_KEY": "apns.p8",
        "HUBBUB_PUSH_APNS_KEY_ID": "KEY1234567",
        "HUBBUB_PUSH_APNS_TEAM_ID": "TEAM123456",
        "HUBBUB_PUSH_APNS_TOPIC": "org.example.chat",
    }


def populate(s: Session) -> None:
    s.sign_up("pia")
    s.create("pia", "direct", "pushed", ["ben"])
    for provider, token in TOKENS.items():
        s.call("pia", "POST", "/v1/push/subscriptions", {"provider": provider, "token": token})
    s.sign_up("dana")
    s.create("dana", "direct", "data_only", ["ben"])
    s.call("dana", "POST", "/v1/push/subscriptions", {"provider": "fcm", "token": DATA_ONLY_TOKEN, "data_only": True})


def check(s: Session, c: Checks) -> None:
    c.get("pia", "/v1/push/subscriptions", "apns")
    c.get("dana", "/v1/push/subscriptions", '"data_only": true')
