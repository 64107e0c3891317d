from view_extractors.pipeline.run import from_names as from_names  # noqa: D100  # SHIM
from view_extractors.registry import extractor_of as extractor_of  # SHIM
