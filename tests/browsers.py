"""Opens pages in Chromium and in Firefox. A test that uses these fixtures runs in each."""

import os
import shutil
import time
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

_FIREFOX_PREFERENCES: dict[str, str | float | bool] = {
    # Beyond what the driver turns off: nothing runs in the background, and no name is looked up.
    "network.dns.disabled": True,
    "network.proxy.type": 0,
    "network.trr.mode": 5,
    "network.captive-portal-service.enabled": False,
    "dom.push.connection.enabled": False,
    "browser.region.update.enabled": False,
    "browser.region.network.url": "",
    "services.settings.server": "data:,#remote-settings-dummy/v1",
    "toolkit.telemetry.enabled": False,
    # As for users, and unlike the driver's default: each file has a storage of its own.
    "security.fileuri.strict_origin_policy": True,
    "browser.download.alwaysOpenPanel": False,
}
#: The folder into which each open browser downloads.
_DOWNLOADS: dict[object, Path] = {}
#: On a busy machine, Chromium may give a storage that keeps nothing to a page that asks for it too early (see
#: DOMStorageContextWrapper::IsRequestValid in its source). With this script, asking early is always an error.
_STRICT_STORAGE = """
const storage = Object.getOwnPropertyDescriptor(window, "localStorage").get;
let registered = false;
navigator.storage?.persisted().then(() => (registered = true));
Object.defineProperty(window, "localStorage", {
  get() {
    if (!registered) reportError(new Error("the storage was used too early"));
    return storage.call(window);
  },
});
"""


@pytest.fixture(scope="module", params=["chromium", "firefox-esr"])
def browser(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator["Browser"]:
    program = shutil.which(request.param) or pytest.skip(f"needs {request.param}")
    from playwright.sync_api import sync_playwright

    downloads = tmp_path_factory.mktemp("downloads")
    with sync_playwright() as driver:
        if request.param == "chromium":
            launched = driver.chromium.launch(executable_path=program, downloads_path=downloads)
        else:
            launched = driver.firefox.launch(
                channel="moz-firefox",  # an unpatched Firefox, by WebDriver BiDi
                executable_path=program,
                downloads_path=downloads,
                firefox_user_prefs=_FIREFOX_PREFERENCES,
                env={**os.environ, "MOZ_REMOTE_SETTINGS_DEVTOOLS": "1"},  # or it ignores the server above
            )
        _DOWNLOADS[launched] = downloads
        yield launched
        launched.close()


@pytest.fixture
def tab(browser: "Browser") -> Iterator["Page"]:
    """A tab with an empty storage. An error in a script fails the test."""
    errors: list[object] = []
    with browser.new_context() as context:
        context.add_init_script(_STRICT_STORAGE)
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error))
        yield page
    assert not errors


def save(page: "Page", target: Path) -> Path:
    """Press Save, and move the downloaded table. The driver does not report the downloads of Firefox."""
    folder = _DOWNLOADS[page.context.browser]
    page.locator("#save").click()
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        files = list(folder.iterdir())
        if len(files) == 1 and files[0].suffix in ("", ".csv") and files[0].stat().st_size:
            target.parent.mkdir(exist_ok=True)
            return Path(shutil.move(files[0], target))
        page.wait_for_timeout(20)
    pytest.fail("nothing was downloaded")


def double_click(page: "Page", selector: str) -> None:
    """Double-click where an element is, whatever the first click puts there."""
    box = page.locator(selector).first.bounding_box()
    assert box
    x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    if page.context.browser and page.context.browser.browser_type.name == "chromium":
        page.mouse.dblclick(x, y)
        return
    # The driver would give Firefox two single clicks.
    page.mouse.click(x, y)
    second = "new MouseEvent('click', {detail: 2, bubbles: true, cancelable: true})"
    page.evaluate(f"document.elementFromPoint({x}, {y}).dispatchEvent({second})")


def visit(page: "Page", file: Path) -> None:
    page.goto(file.as_uri())
    _wait_for_start(page)


def reload(page: "Page") -> None:
    page.reload()
    _wait_for_start(page)


def _wait_for_start(page: "Page") -> None:
    page.wait_for_selector("#progress:not(:empty)")
