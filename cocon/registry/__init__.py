"""The tables of views, backends, encoders, pretrained models, pretrainings and protocols."""
