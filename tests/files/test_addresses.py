import pytest

from cocon.files.addresses import Address, without_credentials


@pytest.mark.parametrize(
    ("typed", "shown"),
    [
        ("rtsp://camera:554/live", "rtsp://camera:554/live"),
        ("rtsp://admin:a@b/c d@camera/live", "rtsp://***@camera/live"),
        ("rtsp:/admin:secret@camera/live", "rtsp:/***@camera/live"),
        ("rtsp://admin:a#b@camera/live", "rtsp://***"),
        ("http://camera/video?user=a&pwd=b", "http://camera/video?***"),
        ("http://camera/video?user=a@b&secret", "http://***"),
        ("rtsp://camera/user=a_password=b.sdp", "rtsp://camera/user=***"),
        ("--source=rtsp://a:b@camera", "--source=rtsp://***@camera"),
        ("clips/a@2x?.mp4", "clips/a@2x?.mp4"),
    ],
)
def test_an_address_shows_no_secret(typed: str, shown: str) -> None:
    address = Address(Address(typed))
    assert (f"{address}", repr(address), address.with_secrets) == (shown, repr(shown), typed)


def test_the_addresses_of_a_table_lose_only_their_credentials() -> None:
    assert without_credentials("rtsp://admin:a@b@camera/live?channel=1") == "rtsp://***@camera/live?channel=1"
    assert without_credentials("https://host/watch?v=1") == "https://host/watch?v=1"
    assert without_credentials("clips/a@2x.mp4") == "clips/a@2x.mp4"
