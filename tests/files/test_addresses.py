import pytest

from cocon.files.addresses import Address


@pytest.mark.parametrize(
    ("typed", "shown"),
    [
        ("rtsp://camera:554/live", "rtsp://camera:554/***2476"),
        ("rtsp://admin:a@b/c d@camera/live", "rtsp://***@camera/***2476"),
        ("rtsp:/admin:secret@camera/live", "rtsp:/***@camera/***2476"),
        ("rtsp://admin:a#b@camera/live", "rtsp://***"),
        ("http://camera/video?user=a&pwd=b", "http://camera/***0cab?***"),
        ("http://camera/video?user=a@b&secret", "http://***"),
        ("rtsp://camera/user=a_password=b.sdp", "rtsp://camera/***04f8=***"),
        ("http://relay/cams/5nPr7RCm/index.m3u8", "http://relay/***2e28"),
        ("http://relay/5nPr@7RCm", "http://***"),
        ("http://camera:8080/", "http://camera:8080/"),
        ("s3://bucket/results", "s3://bucket/results"),
        ("--source=rtsp://a:b@camera", "--source=rtsp://***@camera"),
        ("clips/a@2x?.mp4", "clips/a@2x?.mp4"),
    ],
)
def test_an_address_shows_no_secret(typed: str, shown: str) -> None:
    address = Address(Address(typed))
    assert (f"{address}", repr(address), address.with_secrets) == (shown, repr(shown), typed)
