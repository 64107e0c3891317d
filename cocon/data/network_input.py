from cocon.data.augmentation import normalise as normalise, to_network_input as to_network_input, unit_range as unit_range  # SHIM  # noqa: D100, E501, I001  # fmt: skip
