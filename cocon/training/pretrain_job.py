from cocon.training.pretrain import PretrainJob as PretrainJob, PretrainSettings as PretrainSettings  # SHIM  # noqa: D100, I001  # fmt: skip
