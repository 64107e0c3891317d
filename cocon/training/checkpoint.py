from cocon.training.network_file import CHOSEN_BY as CHOSEN_BY, EncoderInfo as EncoderInfo, load_encoder as load_encoder, save_encoder as save_encoder  # SHIM  # noqa: D100, E501, I001  # fmt: skip

read_info = lambda path: load_encoder(path)[1]  # SHIM for tests/export/test_write.py  # noqa: E731
