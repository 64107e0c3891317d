from view_extractors.base import network_key as network_key  # noqa: D100  # SHIM
