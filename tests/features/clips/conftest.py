from tests.evaluation.conftest import shards, striped

__all__ = ["shards", "striped"]
